//go:build lab

package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"port67/ops/load"
)

// bootScript runs systemd as the first process of new namespaces. Its root is an overlay of this machine's
// root without the enabled units and generators. It can change neither kernel settings, devices nor the clock,
// and sees only its own control group.
const bootScript = `mount -t tmpfs port67 own
mkdir own/upper own/work own/root
mount -t overlay -o lowerdir=/,upperdir=own/upper,workdir=own/work port67 own/root
cp "$0" own/root/root/port67.deb
cd own/root
rm -rf etc/port67 var/lib/port67 etc/systemd/system/* lib/systemd/system/*.wants lib/systemd/system-generators
rm -f var/lib/man-db/auto-update
printf '[Unit]\nWants=basic.target systemd-journald.service\n' >etc/systemd/system/default.target
mount -t proc proc proc
mount --bind -o ro proc/sys proc/sys
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
for d in dev run tmp; do mount -t tmpfs -o mode=755 port67 $d; done
cp -a /dev/null /dev/zero /dev/full /dev/random /dev/urandom /dev/tty /dev/ptmx dev
mkdir dev/pts dev/shm
mount -t devpts -o newinstance devpts dev/pts
pivot_root . mnt
umount --lazy mnt
exec setpriv --bounding-set -sys_time,-sys_module,-sys_boot,-sys_rawio,-syslog \
	env -i container=port67-lab /lib/systemd/systemd`

// superviseScript creates the control group of the machine, and removes it after the machine has ended.
const superviseScript = `cd "$1"; mkdir own groups
mount -t cgroup2 cgroup2 groups
group=$PWD/groups/$2
mkdir "$group"
sh -c 'echo $$ >"$0/cgroup.procs"; exec "$@"' "$group" setpriv --pdeathsig KILL \
	unshare --pid --fork --kill-child --mount --uts --ipc --cgroup sh -ec "$3" "$4" &
until first=$(pgrep --parent $!); do kill -0 $!; sleep 0.1; done
echo "$first" >pid
trap 'kill -KILL "$first"' TERM
wait || wait
find "$group" -depth -type d -delete`

// withSystemd boots systemd on the machine of node i, and returns a root shell there. The package for Debian
// is in the shell's working directory as port67.deb.
func (r *rig) withSystemd(i int) operator {
	r.t.Helper()
	o := r.at(i)
	b, err := o.node.StartBackground("sh", "-ec", superviseScript, "sh", o.node.Dir, o.node.Space, bootScript,
		debOf(r.t, newerRelease))
	r.must(err)
	r.t.Cleanup(func() {
		if r.t.Failed() && o.systemd != "" {
			journal, _ := o.node.Exec(context.Background(), "env", o.shell("journalctl -n 80")...)
			r.t.Logf("systemd wrote:\n%s\n%s", b.Output(), journal)
		}
		_ = b.Signal(syscall.SIGTERM) // The test may have killed the machine already.
		if err := b.Wait(context.Background()); err != nil {
			r.t.Errorf("%v: %s", err, b.Output())
		}
	})
	r.must(Poll(r.t.Context(), "systemd starts", time.Minute, func(context.Context) error {
		pid, _ := os.ReadFile(filepath.Join(o.node.Dir, "pid"))
		o.systemd = strings.TrimSpace(string(pid))
		if name, _ := os.ReadFile("/proc/" + o.systemd + "/comm"); string(name) != "systemd\n" {
			o.systemd = ""
			return fmt.Errorf("the script wrote %q", b.Output())
		}
		return nil
	}))
	o.sees("systemctl is-active systemd-journald", `(?m)^active`)
	return o
}

// TestEmergency_Systemd installs the package on a machine with systemd, and types all advice that names systemctl.
// The commands run unchanged, with the default paths, and the node runs in the sandbox of its unit.
//
//lab:heavy
func TestEmergency_Systemd(t *testing.T) {
	r := newRig(t, Options{Nodes: 3, Members: -1}, load.Options{Relays: []load.Relay{via("10.70.0.1", 1)}})
	r.must(r.build(t.Context()))
	o, second := r.withSystemd(1), r.at(2)
	intact := func(before map[string]string) {
		t.Helper()
		for addr, client := range before {
			o.sees("dhcpctl lease show "+addr, client)
		}
		o.sees("dhcpctl reservation list", `10\.67\.0\.77`)
	}

	t.Log("The package is installed, and a cluster is created.")
	o.types("dpkg --install port67.deb")
	o.writes("/etc/port67/node.yaml", "name: n1\ninterfaces: [eth0]\npeer: {listen: '"+o.node.Addr+":6701'}\n"+
		"allow-slow-disk: true\n")
	o.writes("dhcp.yaml", rigConfig+
		"  - {prefix: 10.68.0.0/24, pools: [10.68.0.10-10.68.0.20], lease: {default: infinite, max: infinite}}\n")
	o.types(o.finds(o.types("port67d init --config dhcp.yaml"), `(systemctl enable .*)`))
	o.sees("systemctl is-enabled port67", `^enabled`)
	o.hasLeader()
	o.types(addReservation)
	r.holding(r.load.Add(load.Group{Clients: 5}), 5)
	before := map[string]string{}
	for client, c := range r.claims() {
		before[c.Addr.String()] = client
	}

	t.Log("Backups are scheduled, from a folder that is then removed.")
	recipient := o.finds(o.types("age-keygen -o key"), `(age1\w+)`)
	next := o.types("mkdir gone && cd gone && dhcpctl backup schedule --recipient " + recipient)
	o.types("rmdir gone")
	o.types(indented(next, 2))
	o.sees("systemctl list-timers", `(?s)port67-\S+\.timer.*port67-\S+\.timer`)
	backup := o.sees("ls /var/backups/port67/*", `(/\S+\.backup)`)
	o.types("dhcpctl backup verify --identity key " + backup)

	t.Log("The node crashes, and systemd starts it again. Later somebody stops it.")
	o.types("systemctl kill --signal KILL port67")
	o.sees("systemctl show port67", `NRestarts=1`)
	intact(before)
	o.types("systemctl stop port67")
	o.types(o.sees("dhcpctl doctor", `(systemctl start port67)`))
	o.sees("journalctl -u port67 -n 20", `port67d\[\d+\]: `)
	intact(before)

	t.Log("One of two nodes is lost, and the survivor has restarted.")
	second.joins(o.types("dhcpctl cluster token"))
	r.must(r.WaitVoters(t.Context(), 2, 2))
	r.must(second.node.Kill())
	o.types("systemctl restart port67")
	takeOver := o.sees("dhcpctl cluster status", takeOverAdvice) + " --yes"
	end := o.finds(o.types(takeOver), `run (dhcpctl cluster recovery end --probe)`)
	intact(before)
	o.types(end + " --yes")

	t.Log("Two of three nodes are lost, and the survivor has restarted.")
	r.must(second.node.Start())
	third := r.at(3)
	third.joins(o.types("dhcpctl cluster token"))
	r.must(r.WaitVoters(t.Context(), 2, 3))
	r.must(errors.Join(second.node.Kill(), third.node.Kill()))
	o.types("systemctl restart port67")
	o.sees("dhcpctl status", takeOverAdvice)
	o.types(o.page("take-over"))
	o.types(o.sees(showFile(t, "docs/operations/emergency.md"), "`(dhcpctl cluster recovery confirm .*?)`"))
	intact(before)
	second.rejoinsByItself(2)
	third.rejoinsByItself(3)
	intact(before)
	r.must(errors.Join(second.node.Kill(), third.node.Kill()))

	t.Log("The commands of the page restore the data folder.")
	o.types(o.page("port67d init --restore"))
	intact(before)

	t.Log("A pool with infinite leases stays closed until the operator ends the recovery.")
	o.types(o.sees("dhcpctl cluster status", "until `(dhcpctl.*)`"))
	r.holding(r.load.Add(load.Group{Clients: 5}), 5)
	intact(before)
}

// writes creates a file on the operator's machine.
func (o operator) writes(file, text string) {
	o.t.Helper()
	_, err := o.try("cat >" + file + " <<'END'\n" + text + "END")
	o.must(err)
}
