//go:build lab

package lab

import (
	"strings"
	"testing"
)

// TestProvisioning_Alarm runs the shipped unit and timer of dhcpctl sync under systemd, and types the advice of
// their alarm.
//
//lab:heavy
func TestProvisioning_Alarm(t *testing.T) {
	o := newBareRig(t, Options{Nodes: 1, Members: -1}).withSystemd(1)
	o.types("dpkg --install port67.deb")
	o.writes("/etc/port67/node.yaml", "name: n1\ninterfaces: [eth0]\npeer: {listen: '"+o.node.Addr+":6701'}\n"+
		"metrics: {listen: '127.0.0.1:6703'}\nallow-slow-disk: true\n")
	o.types("port67d init\nsystemctl enable --now port67")
	o.hasLeader()
	o.writes("/etc/dhcp/dhcpd.conf", generatedForISC)
	// The paths have characters with a meaning in a unit.
	const arguments = ` isc /etc/dhcp/dhcpd.conf --site /etc/port67/'100% "$HOME" \;.yaml' --state '/srv/my $tate %h'`
	o.types(`: >/etc/port67/'100% "$HOME" \;.yaml'`)
	o.types("dhcpctl sync" + arguments + " --accept")
	next := o.types("dhcpctl sync schedule" + arguments)
	o.types(o.finds(next, `(systemctl daemon-reload)`) + "\n" + o.finds(next, `(systemctl start \S+)`))
	o.types("systemd-analyze --man=no verify port67-sync.service port67-sync.timer")
	const (
		alarms   = "dhcpctl alarm list -o json"
		metrics  = "curl -s http://127.0.0.1:6703/metrics"
		tenLater = "dhcpctl cluster advance-time 10m --yes"
	)
	ends := func() { o.sees(alarms+" | grep -c sync_stale", `^0\n`) }

	t.Log("Without the timer, the cluster expects no further run of the unit.")
	o.types("systemctl restart port67-sync\n" + tenLater)
	if out, _ := o.try("dhcpctl cluster status"); strings.Contains(out, "no run has reported") {
		t.Errorf("got an alarm after a single run:\n%s", out)
	}

	t.Log("The timer finds a half-written file, and then a good one.")
	o.types("cp /etc/dhcp/dhcpd.conf whole; head -c -4 whole >/etc/dhcp/dhcpd.conf")
	o.types(o.finds(next, `(systemctl enable .*)`))
	t.Log(o.sees("dhcpctl status -o wide", `(?s)last run has failed.*dhcpd\.conf:4:`))
	o.sees(metrics, `port67_problems\{kind="sync_stale".* 1\n`)
	o.types("cp whole /etc/dhcp/dhcpd.conf")
	ends()

	t.Log("The timer stops, and starts again.")
	o.types("systemctl stop port67-sync.timer port67-sync\n" + tenLater)
	t.Log(o.sees("dhcpctl status -o wide", `no run has reported`))
	o.sees(o.sees(alarms, `(systemctl status [^;]*);`), `inactive \(dead\)`)
	o.types("systemctl start port67-sync.timer")
	ends()

	t.Log("The operator chooses another interval while the timer is active.")
	o.types("dhcpctl sync schedule" + arguments + " --every 1m\nsystemctl daemon-reload\nsystemctl restart port67-sync")
	o.sees("systemctl show port67-sync.timer -p TimersMonotonic | grep -o 'OnUnitInactiveUSec=[^ ]*'", `^\S+=1min\n$`)

	t.Log("The operator gives up sync.")
	o.types("systemctl stop port67-sync.timer port67-sync\n" + tenLater)
	o.types(o.sees(alarms, `\((systemctl disable [^)]*)\)`))
	o.types(o.sees(alarms, `and run (dhcpctl [a-z ]*)`))
	ends()
}
