package main

import (
	"errors"
	"io"
	"os"
	"strings"
	"syscall"
	"testing"

	"port67/cmd/port67d/node"
)

func TestRebuildCommands(t *testing.T) {
	const (
		end  = "# The log of n1 ends in term 2 with entry 57.\n"
		kill = "kill 9; while kill -0 9 2>/dev/null; do sleep 1; done\n"
		move = "mkdir -m 700 /var/lib/port67-old-1a2b && mv /var/lib/port67/* /var/lib/port67-old-1a2b/\n"
		from = " --restore /var/lib/port67-old-1a2b\n" +
			"# After the start, check and release the withheld credentials and labels:\n" +
			"# dhcpctl cluster recovery confirm --credentials --labels\n"
	)
	plain, intact := []string{"port67d", "run"}, localData{cluster: "1a2b-3c4d", term: 2, index: 57}
	for name, c := range map[string]struct {
		p    process
		v    localData
		want string
	}{
		"systemd": {
			process{pid: 9, args: plain, cgroup: "0::/system.slice/port67.service\n"}, intact,
			end + "systemctl stop port67\n" + move + "port67d init" + from + "systemctl start port67",
		},
		"another unit, with a variable": {
			process{
				pid: 9, args: plain, cgroup: "0::/system.slice/dhcp.service\n",
				environ: []string{"SYSTEMD_EXEC_PID=9", "PORT67_NAME=n1"},
			}, intact,
			end + "systemctl stop dhcp\n" + move + "env PORT67_NAME=n1 port67d init" + from + "systemctl start dhcp",
		},
		"by hand in a login of another service": {
			process{pid: 9, args: plain, cgroup: "0::/system.slice/ssh.service\n", environ: []string{"SYSTEMD_EXEC_PID=4"}},
			intact, end + kill + move + "port67d init" + from + "port67d run",
		},
		"a relative path, and a flag that init lacks": {
			process{pid: 9, args: []string{"port67d", "--node", "my node.yaml", "run", "--wait"}, dir: "/srv"}, intact,
			end + "cd /srv\n" + kill + move + "port67d init --node 'my node.yaml'" + from + "port67d run --node 'my node.yaml'",
		},
		"a container": {
			process{pid: 1, args: plain}, intact, end + "# n1 runs in a container: see docs/operations/backup.md, Containers.",
		},
		"a node that has just joined": {
			process{pid: 9, args: plain}, localData{}, "",
		},
		"a damaged log": {
			process{pid: 9, args: plain}, localData{cluster: "1a2b-3c4d", trouble: "damaged"},
			"# The data of n1 may be incomplete. Prefer another node, or a newer backup.\n" +
				kill + move + "port67d init" + from + "port67d run",
		},
	} {
		s := &node.Settings{Name: "n1", Data: defaultData, AdminSocket: defaultSocket}
		got := strings.Join(rebuildCommands(s, &c.p, c.v), "\n")
		if got != c.want {
			t.Errorf("%s:\n%s\nwant\n%s", name, got, c.want)
		}
	}
}

func TestReadFolder_RefusesTheFolderOfTheNewNode(t *testing.T) {
	dir := t.TempDir()
	_, _, err := readFolder(&node.Settings{Data: dir}, dir+"/", io.Discard)
	if err == nil || !strings.Contains(err.Error(), "move its content") {
		t.Errorf("%v, want the advice to move the content", err)
	}
}

func TestReadFolder_RemediesFitARestore(t *testing.T) {
	emptyFormat := t.TempDir()
	if err := errors.Join(os.Mkdir(emptyFormat+"/log", 0o700), os.WriteFile(emptyFormat+"/format", nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	for dir, want := range map[string]string{
		t.TempDir(): "specify the folder that contains the file node-id",
		emptyFormat: "recreate the missing file",
	} {
		_, _, err := readFolder(&node.Settings{Data: t.TempDir()}, dir, io.Discard)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
	err := withRestoreRemedy("/old", &os.PathError{Op: "open", Path: "/old/lock", Err: syscall.EROFS})
	if want := "restore from the copy"; !strings.Contains(err.Error(), want) {
		t.Errorf("%v, want %q", err, want)
	}
}
