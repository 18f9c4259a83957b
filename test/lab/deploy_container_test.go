//go:build lab

package lab

import (
	"context"
	"crypto/tls"
	"io/fs"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"port67/test/doctest"
)

// box is a machine of the lab with its own Podman.
type box struct {
	*Node
	root string // the file system of the running container
}

// engineScript defines podman and ssh for the commands of the page. Each machine keeps Podman's files in its
// own folder. A container gets the machine's network namespace in place of the host's network, and limits that
// a sandbox can grant.
const engineScript = `podman() {
	if [ "$1" = run ]; then
		shift
		set -- run --network "ns:/run/netns/$SPACE" --no-healthcheck --ulimit nofile=1024:1024 \
			--ulimit nproc=1024:1024 -e PORT67_NAME="$NAME" -e PORT67_ALLOW_SLOW_DISK=on "$@"
	fi
	CONTAINERS_CONF=$DIR/containers.conf command podman --root "$DIR/images" --runroot "$DIR/r" \
		--tmpdir "$DIR/t" --network-config-dir "$DIR/networks" --runtime runc --storage-driver vfs \
		--cgroup-manager cgroupfs --events-backend none "$@"
}
ssh() { (shift; DIR=$FIRST; "$@"); }
cd "$DIR"
`

// sh runs commands on the machine. The machine first is the one that the page calls FIRST.
func (b box) sh(ctx context.Context, first box, script string) (string, error) {
	return run(ctx, "env", "DIR="+b.Dir, "FIRST="+first.Dir, "SPACE="+b.Space, "NAME="+b.Name, "ADDRESS="+b.Addr,
		"sh", "-ec", engineScript+script)
}

// podmanBlocks returns the commands of the page that start a container, and those that create the cluster.
func podmanBlocks(t *testing.T) (start, create string) {
	t.Helper()
	archive := filepath.Join(packaged(t, newerRelease), "port67_"+newerRelease+"_"+runtime.GOARCH+".image.tar")
	here := strings.NewReplacer("port67_${RELEASE}_amd64.image.tar", archive, "$RELEASE", newerRelease,
		"--network host", "")
	blocks, err := doctest.Blocks("../..")
	blocks = slices.DeleteFunc(blocks, func(b doctest.Block) bool { return b.Not != "TestContainer does it" })
	if err != nil || len(blocks) != 2 {
		t.Fatalf("%d blocks for Podman, %v; want 2", len(blocks), err)
	}
	return here.Replace(blocks[0].Text), blocks[1].Text
}

// TestContainer runs three nodes in Podman, by the commands of docs/operations/containers.md. A client is
// served, and a node that crashes prints its stacks and comes back.
//
//lab:heavy
func TestContainer(t *testing.T) {
	ctx := t.Context()
	start, create := podmanBlocks(t)
	l, err := New(ctx, Options{Nodes: 3, Members: -1, Log: t.Output()})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { closeLab(t, l) }()
	first := box{Node: l.Node(1)}
	types := func(b box, script string) string {
		t.Helper()
		out, err := b.sh(ctx, first, script)
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	sees := func(script string) {
		t.Helper()
		if err := Poll(ctx, script, 2*time.Minute, func(ctx context.Context) error {
			_, err := first.sh(ctx, first, script)
			return err
		}); err != nil {
			t.Fatal(err)
		}
	}
	for _, n := range l.Nodes() {
		b := box{Node: n}
		defer b.remove(t)
		types(b, `printf '[engine]\nlock_type = "file"\n' >containers.conf`+"\n"+
			"cat >dhcp.yaml <<'END'\n"+DefaultConfig+"\nEND\n"+start)
		for line := range strings.Lines(create) {
			if strings.Contains(line, "# on the first") == (n == first.Node) {
				types(b, line)
			}
		}
	}
	const whole = "podman exec port67 dhcpctl cluster status | grep 'can lose 1 more node'"
	sees(whole)
	first.root = strings.TrimSpace(types(first, "podman inspect -f '/proc/{{.State.Pid}}/root' port67 2>/dev/null"))
	testClosed(t, first)
	types(first, "kill -ABRT "+filepath.Base(filepath.Dir(first.root)))
	sees("podman logs port67 2>&1 | grep '^goroutine '")
	sees(whole)
	host, err := l.AddHost(ctx, "", LAN, "")
	if err != nil {
		t.Fatal(err)
	}
	client := startClient(t, l, host, Udhcpc, 0)
	defer client.End()
	if _, err := client.Await(ctx, "bound", 30*time.Second); err != nil {
		t.Error(err)
	}
}

// remove checks the log of the container, and removes the container.
func (b box) remove(t *testing.T) {
	log, err := b.sh(context.Background(), b, `podman logs port67 2>&1 || true
podman rm --force --time 0 --ignore port67`)
	if err != nil || strings.Contains(log, "CAP_") {
		t.Errorf("%s: %v; want a container that lacks no capability", b.Name, err)
	}
	if t.Failed() {
		t.Logf("-- %s wrote --\n%s", b.Name, log)
	}
}

// testClosed checks the defaults of a node on which only the peer address is configured. The node listens
// only for clients and for other nodes, which must present a certificate. Only its user can access its data,
// and only its user and group can access its socket.
func testClosed(t *testing.T, b box) {
	t.Helper()
	out, err := b.Exec(t.Context(), "ss", "-H", "-lntu")
	if err != nil {
		t.Fatal(err)
	}
	var open []string
	for line := range strings.Lines(out) {
		if fields := strings.Fields(line); len(fields) > 4 {
			open = append(open, fields[0]+" "+fields[4])
		}
	}
	slices.Sort(open)
	if want := []string{"tcp " + b.Addr + ":6701", "udp 0.0.0.0:67"}; !slices.Equal(open, want) {
		t.Errorf("it listens at %q, want %q", open, want)
	}
	for _, protocol := range []string{"port67-raft/1", "h2"} {
		if err := knock(b.Node, protocol, tls.Certificate{}); err == nil {
			t.Errorf("the peer port opens for %s without a certificate", protocol)
		}
	}
	for top, others := range map[string]fs.FileMode{"var/lib/port67": 0o077, "run/port67/admin.sock": 0o007} {
		err := filepath.WalkDir(filepath.Join(b.root, top), func(path string, d fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			info, err := d.Info()
			if err == nil && info.Mode().Perm()&others != 0 {
				t.Errorf("%s: mode %v, want nothing of %#o", path, info.Mode(), others)
			}
			return err
		})
		if err != nil {
			t.Error(err)
		}
	}
}
