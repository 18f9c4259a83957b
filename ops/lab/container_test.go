//go:build lab

package lab

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"
)

// box is a container that runs without a container engine, with the image's files and user. The user has no
// privileges except the file capabilities of the program.
type box struct {
	*Node
	root string
}

// exec returns a shell command line that runs a command of the image in the box.
func (b box) exec(command string) string {
	return fmt.Sprintf("ip netns exec %s env -i PATH=/usr/sbin:/usr/bin PORT67_NAME=%s PORT67_PEER_LISTEN=%s:6701 "+
		"PORT67_ALLOW_SLOW_DISK=on chroot --userspec=6767:6767 %s %s", b.Space, b.Name, b.Addr, b.root, command)
}

// TestContainer runs the image that make image builds. Each container waits for an init or join command, the
// token is piped from one container to the other, and clients are served.
func TestContainer(t *testing.T) {
	ctx := t.Context()
	archive := filepath.Join(packaged(t, newerRelease), "port67_"+newerRelease+"_"+runtime.GOARCH+".image.tar")
	l, err := New(ctx, Options{Nodes: 2, Members: -1, Log: t.Output()})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { closeLab(t, l) }()
	var boxes []box
	for _, n := range l.Nodes() {
		boxes = append(boxes, unpack(t, n, archive))
	}
	file := filepath.Join(boxes[0].root, "etc/port67/dhcp.yaml")
	if err := os.WriteFile(file, []byte(DefaultConfig), 0o644); err != nil {
		t.Fatal(err)
	}
	for _, b := range boxes {
		c, err := b.StartBackground("sh", "-c", "exec "+b.exec("port67d run --wait"))
		if err != nil {
			t.Fatal(err)
		}
		defer func() {
			t.Logf("-- %s wrote --\n%s", b.Name, c.Output())
			if strings.Contains(c.Output(), "CAP_") {
				t.Errorf("%s misses a right", b.Name)
			}
		}()
	}
	sh := func(ctx context.Context, script string) error {
		_, err := run(ctx, "sh", "-ec", script)
		return err
	}
	if err := sh(ctx, boxes[0].exec("port67d init --config /etc/port67/dhcp.yaml")); err != nil {
		t.Fatal(err)
	}
	healthy := func(b box) {
		t.Helper()
		if err := Poll(ctx, b.Name+" is healthy", 30*time.Second, func(ctx context.Context) error {
			return sh(ctx, b.exec("dhcpctl cluster status"))
		}); err != nil {
			t.Fatal(err)
		}
	}
	healthy(boxes[0])
	if err := Poll(ctx, "the second container joins", 30*time.Second, func(ctx context.Context) error {
		return sh(ctx, boxes[0].exec("dhcpctl cluster token")+" | "+
			boxes[1].exec("port67d join --token -"))
	}); err != nil {
		t.Fatal(err)
	}
	healthy(boxes[1])
	testClosed(t, boxes[0])
	host, err := l.AddHost(ctx, "", LAN, "")
	if err != nil {
		t.Fatal(err)
	}
	client, err := l.StartClient(host, Udhcpc, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer client.End()
	if _, err := client.Await(ctx, "bound", 30*time.Second); err != nil {
		t.Error(err)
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
	for folder, others := range map[string]fs.FileMode{"var/lib/port67": 0o077, "run/port67": 0o007} {
		err := filepath.WalkDir(filepath.Join(b.root, folder), func(path string, d fs.DirEntry, err error) error {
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

// unpack extracts the single layer of a Docker archive as the container's file system.
func unpack(t *testing.T, n *Node, archive string) box {
	t.Helper()
	b := box{n, filepath.Join(n.Dir, "root")}
	manifest, err := run(t.Context(), "tar", "-xOf", archive, "manifest.json")
	if err != nil {
		t.Fatal(err)
	}
	var images []struct{ Layers []string }
	if err := json.Unmarshal([]byte(manifest), &images); err != nil || len(images) != 1 || len(images[0].Layers) != 1 {
		t.Fatalf("manifest %s: %v, want one image of one layer", manifest, err)
	}
	if _, err := run(t.Context(), "sh", "-ec", "mkdir "+b.root+" && tar -xOf "+archive+" "+images[0].Layers[0]+
		" | tar -xzp --numeric-owner --xattrs --xattrs-include=security.capability -C "+b.root); err != nil {
		t.Fatal(err)
	}
	return b
}
