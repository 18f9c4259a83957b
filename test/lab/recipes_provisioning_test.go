//go:build lab

package lab

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

const (
	provisioningPage = "provisioning.md"
	generatedForISC  = `omapi-port 7911;
log-facility local7;
next-server 10.67.0.5;
subnet 10.67.0.0 netmask 255.255.0.0 { range 10.67.1.0 10.67.1.99; option routers 10.67.0.1; }
`
	generatedForDnsmasq = `port=0
dhcp-range=10.67.1.0,10.67.1.99
dhcp-hostsdir=/etc/dnsmasq.hosts
dhcp-boot=boot.ipxe
enable-tftp
enable-tftp=eth0
tftp-root=/srv/tftp
`
	// omshellHost adds a host as Foreman does.
	omshellHost = `server 127.0.0.1
connect
new host
set name = "web1.example.org"
set ip-address = 10.67.0.21
set hardware-address = ` + trialHardware + `
set hardware-type = 1
set statements = "filename = \"boot.ipxe\";"
create
`
	// These are arguments of dhcpctl sync. The first are those of the page.
	ofOMAPI = " isc /etc/dhcp/dhcpd.conf --hosts /var/lib/dhcp/dhcpd.leases --site /etc/port67/site.yaml" +
		" --context dhcp"
	ofDnsmasq = " dnsmasq /etc/dnsmasq.conf --local --site /etc/port67/site.yaml --context dhcp"
)

// TestProvisioning types provisioning.md on a fourth machine with systemd. A real dhcpd and a real dnsmasq run
// there without answering clients. The first node is down while QEMU boots from the network.
//
//lab:heavy
func TestProvisioning(t *testing.T) {
	r := newBareRig(t, Options{Nodes: 4, Members: 3})
	first := r.at(1)
	first.types("echo 'subnets: [{prefix: 10.99.0.0/24}]' | dhcpctl config apply - --yes") // another writer
	o := r.withSystemd(4)
	o.types("dpkg --install port67.deb")
	o.sees("systemctl is-enabled port67-sync.timer", `^disabled`)
	o.writes("/etc/dhcp/dhcpd.conf", generatedForISC)
	o.writes("/etc/dnsmasq.conf", generatedForDnsmasq)
	o.types(`mkdir -p /srv/tftp /etc/dnsmasq.hosts; printf '#!ipxe\nshell\n' >/srv/tftp/boot.ipxe
: >/var/lib/dhcp/dhcpd.leases; systemd-run -u old-dhcpd dhcpd -f -p 6767 eth0
systemd-run -u old-dnsmasq dnsmasq -d`)

	first.types(first.blockOf(provisioningPage, "user add"))
	o.writes("/etc/port67/sync.token", readFile(t, filepath.Join(r.Node(1).Dir, "sync.token")))
	o.writes("/etc/port67/ca.crt", readFile(t, filepath.Join(r.Node(1).Data(), "ca.crt")))
	_, site, _ := strings.Cut(readFile(t, "../../docs/operations/"+provisioningPage), "```yaml\n")
	site, _, _ = strings.Cut(site, "   ```")
	o.writes("/etc/port67/site.yaml", site)
	o.types(o.blockOf(provisioningPage, "context add"))
	o.types(o.blockOf(provisioningPage, "nft add"))
	o.types(o.blockOf(provisioningPage, "enable --now"))

	t.Log("A server gets another card, and has its address when the command returns.")
	for _, card := range []string{"02:67:00:00:03:01", "02:67:00:00:03:02"} {
		o.writes("/etc/dhcp/dhcpd.conf", generatedForISC+"host db { hardware ethernet "+card+"; fixed-address 10.67.3.1; }\n")
		o.types("dhcpctl sync" + ofOMAPI)
		o.finds(o.types("dhcpctl probe --interface eth0 --bind --hardware "+card), `(?s)(ACK.*10\.67\.3\.1)\b`)
	}

	t.Log("A node fails. The timer brings a host from OMAPI, and its machine boots.")
	r.must(r.Node(1).Kill())
	o.writes("host.omapi", omshellHost)
	o.types("omshell <host.omapi")
	o.sees("dhcpctl --context dhcp config show --part provisioning", `(?s)service-address: 10\.67\.0\.67.*10\.67\.0\.21`)
	r.switchOn("pc", "-m 128 -boot n "+trialCard)
	o.sees("journalctl -u old-dnsmasq", `sent /srv/tftp/boot\.ipxe to 10\.67\.0\.21`)

	t.Log("A half-written file fails the unit, and the next good file needs no person.")
	o.types("cp /etc/dhcp/dhcpd.conf whole; head -c -4 whole >/etc/dhcp/dhcpd.conf")
	o.sees("systemctl restart port67-sync; systemctl is-failed port67-sync", `(?m)^failed`)
	o.sees("journalctl -u port67-sync", `dhcpd\.conf:5:`)
	o.types("cp whole /etc/dhcp/dhcpd.conf; systemctl restart port67-sync")
	o.followsDnsmasq(r.at(2), r.at(3))
	o.types(o.blockOf(provisioningPage, "sync forget"))
	o.types("dhcpctl --context dhcp subnet show 10.99.0.0/24")
}

// slowGenerator rewrites its file in place, and pauses for ten seconds before each host.
const slowGenerator = `exec >/etc/dhcp/dhcpd.conf
cat /etc/dhcp/head
for n in $*; do
  sleep 10
  echo "host h$n { hardware ethernet 02:67:00:00:03:0$n; fixed-address 10.67.3.$n; }"
done
`

// TestProvisioning_SlowGenerator lets the timer follow a file that belongs to another user.
func TestProvisioning_SlowGenerator(t *testing.T) {
	r := newBareRig(t, Options{Nodes: 2, Members: 1})
	first := r.at(1)
	o := r.withSystemd(2)
	o.types("dpkg --install port67.deb")
	first.types(first.blockOf(provisioningPage, "user add"))
	o.writes("/etc/port67/sync.token", readFile(t, filepath.Join(r.Node(1).Dir, "sync.token")))
	o.writes("/etc/port67/ca.crt", readFile(t, filepath.Join(r.Node(1).Data(), "ca.crt")))
	o.writes("/etc/port67/site.yaml", "")
	o.writes("/etc/dhcp/head", generatedForISC)
	o.writes("/etc/dhcp/generator", slowGenerator)
	o.types("sed /sleep/d /etc/dhcp/generator | sh -s 1 2 3; chown nobody /etc/dhcp/dhcpd.conf")
	o.types("dhcpctl context add dhcp --server 10.67.0.2:6702 --ca /etc/port67/ca.crt " +
		"--token-file /etc/port67/sync.token")
	// The installed unit also reads its arguments from a file.
	o.writes("/etc/port67/sync.env",
		`SYNC="isc /etc/dhcp/dhcpd.conf --site /etc/port67/site.yaml --context dhcp"`+"\n")
	o.types(". /etc/port67/sync.env; dhcpctl sync $SYNC --accept && systemctl enable --now port67-sync.timer")

	o.types("sh /etc/dhcp/generator 1 2 3 && systemctl restart port67-sync")
	history := o.types("dhcpctl --context dhcp config history")
	if got := strings.Count(history, "sync isc"); got != 1 {
		t.Errorf("got %d revisions, want only that of the first run:\n%s", got, history)
	}
	o.sees("journalctl -u port67-sync", "open for writing")

	t.Log("A finished file removes a host.")
	o.types("sed /sleep/d /etc/dhcp/generator | sh -s 1 2")
	o.sees("dhcpctl --context dhcp reservation list | grep -c 10.67.3", `(?m)^2$`)
}

// followsDnsmasq switches to a folder of hosts. Runs overlap, and some are killed.
func (o operator) followsDnsmasq(healthy ...operator) {
	o.types("dhcpctl sync schedule" + ofDnsmasq + "\nsystemctl daemon-reload")
	o.types("dhcpctl sync" + ofDnsmasq + " --accept")
	for i := range 12 {
		address := fmt.Sprint("10.67.2.", i+1)
		o.types(fmt.Sprintf("echo 02:67:00:00:02:%02x,%s >/etc/dnsmasq.hosts/c%[1]d", i, address))
		killed := fmt.Sprintf("timeout -s KILL 0.%03d dhcpctl sync%s", 5+10*i, ofDnsmasq)
		o.types(killed + " & dhcpctl sync" + ofDnsmasq + " & systemctl restart port67-sync && wait $!")
		for _, node := range healthy {
			node.finds(node.types("dhcpctl config show --part provisioning --stale"), "("+address+`)\b`)
		}
	}
	history := o.types("dhcpctl --context dhcp config history --part provisioning")
	if got := strings.Count(history, "sync dnsmasq"); got != 13 {
		o.t.Errorf("got %d revisions, want 13:\n%s", got, history)
	}
}
