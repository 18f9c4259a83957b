//go:build lab

package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// systemctl is a stub that implements, for one unit, the commands that the Ansible role uses. A real systemd
// would need its own machine. The lock is held while the node runs.
const systemctl = `#!/bin/sh
unit=/run/port67-unit
case $1 in
show)
	state=active
	if flock -n $unit.lock true; then state=inactive; fi
	printf 'LoadState=loaded\nActiveState=%s\n' $state
	;;
is-enabled) cat $unit.enabled 2>/dev/null ;;
enable) echo enabled >$unit.enabled ;;
restart) kill "$(cat $unit.pid)" && flock $unit.lock true ;;
esac
case $1 in
start | restart)
	setsid flock -F $unit.lock /usr/bin/port67d run </dev/null >>LOG 2>&1 &
	echo $! >$unit.pid
	;;
esac
`

// furnish gives the host a private, writable overlay of this machine's files, and the systemctl stub. It
// returns the path of a Python wrapper with which Ansible runs its modules on the host.
func furnish(t *testing.T, n *Node) (python string) {
	t.Helper()
	stub := filepath.Join(n.Dir, "systemctl")
	if err := os.WriteFile(stub, []byte(strings.Replace(systemctl, "LOG", n.LogFile(), 1)), 0o755); err != nil {
		t.Fatal(err)
	}
	// The mounts are visible only to this process and to processes that enter its namespace. They disappear
	// when the last of these processes exits.
	b, err := n.StartBackground("sh", "-ec", fmt.Sprintf(`cd %s
mkdir own
mount -t tmpfs port67 own
mkdir own/upper own/work own/root
mount -t overlay -o lowerdir=/,upperdir=own/upper,workdir=own/work port67 own/root
for d in /dev /proc %s; do mount --bind $d own/root$d; done
mount -t tmpfs port67 own/root/run
rm -rf own/root/etc/port67 own/root/var/lib/port67
rm -f own/root/var/lib/man-db/auto-update # Nobody reads manuals there.
rm -f own/root/var/lib/apt/lists/*Packages* # Each task of apt would parse them, and none downloads anything.
cp systemctl own/root/usr/bin/systemctl
echo ready
exec chroot own/root sleep infinity`, n.Dir, n.lab.Dir()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Kill)
	if err := Poll(t.Context(), "files of "+n.Name, 10*time.Second, func(context.Context) error {
		if !strings.Contains(b.Output(), "ready") {
			return fmt.Errorf("it said %q", b.Output())
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	python = filepath.Join(n.Dir, "python3")
	script := fmt.Sprintf("#!/bin/sh\nexec nsenter -t %d -m -n -r -w /usr/bin/python3 \"$@\"\n", b.cmd.Process.Pid)
	if err := os.WriteFile(python, []byte(script), 0o755); err != nil {
		t.Fatal(err)
	}
	return python
}

// TestAnsible applies the role to three hosts, as containers.md describes. The first run creates a cluster,
// the second run changes nothing, and the third run upgrades the nodes one by one.
//
//lab:heavy
func TestAnsible(t *testing.T) {
	ctx := t.Context()
	l, err := New(ctx, Options{Members: -1, Log: t.Output()})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { closeLab(t, l) }()
	inventory := "port67:\n  hosts:\n"
	var python string
	for _, n := range l.Nodes() {
		python = furnish(t, n)
		inventory += fmt.Sprintf("    %s.example.org: {ansible_python_interpreter: %s}\n", n.Name, python)
	}
	inventory += "  vars: {ansible_connection: local, ansible_become: false, port67_steady: 1s,\n" +
		"    port67_arbiter: {folder: /mnt/port67/share/arbiter}}\n"
	file := filepath.Join(l.Dir(), "here.yaml")
	if err := os.WriteFile(file, []byte(inventory), 0o644); err != nil {
		t.Fatal(err)
	}
	play := func(release, more string) string {
		t.Helper()
		out, err := run(ctx, "sh", "-ec", fmt.Sprintf("cd ../../ops/deploy/ansible && "+
			"ANSIBLE_REMOTE_TEMP=%s ANSIBLE_PIPELINING=1 ansible-playbook -i hosts.yaml -i %s %s "+
			"-e port67_package=%s site.yaml", l.Dir(), file, more, debOf(t, release)))
		if err != nil {
			t.Fatal(err)
		}
		if err := Poll(ctx, "three nodes of "+release, time.Minute, func(ctx context.Context) error {
			status, err := run(ctx, python, "-c",
				"import os; os.system('dhcpctl cluster status; dhcpctl cluster upgrade status')")
			if err == nil && (strings.Count(status, release) < 3 || !strings.Contains(status, "can lose 1 more node")) {
				err = errors.New(status)
			}
			return err
		}); err != nil {
			t.Fatal(err)
		}
		return out
	}
	play(olderRelease, "")
	if out, err := run(ctx, python, "-c", "print(open('/etc/port67/node.yaml').read())"); err != nil ||
		!strings.Contains(out, "arbiter:\n    folder: /mnt/port67/share/arbiter\n") {
		t.Errorf("got the node file %q, %v, want the arbiter in it", out, err)
	}
	if out := play(olderRelease, "--limit n2.example.org"); !strings.Contains(out, "changed=0 ") {
		t.Errorf("the second time it changes something:\n%s", out)
	}
	play(newerRelease, "")
}
