//go:build linux

package main

import (
	"bufio"
	"bytes"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"port67/cmd/dhcpctl/invocation"
	"port67/server/admin"
	"port67/server/admin/admintest"
	"port67/server/diag/tap"
	"port67/storage"
)

// TestCapture captures two messages from a node in each output format.
func TestCapture(t *testing.T) {
	cluster := admintest.Sample(t)
	messages, dir := new(tap.Tap), t.TempDir()
	socket, file := filepath.Join(dir, "admin.sock"), filepath.Join(dir, "out.pcapng")
	admintest.Serve(t, admin.Options{Cluster: cluster, Socket: socket, Tap: messages})
	octets := func(path string) string {
		b, err := os.ReadFile(path)
		if err != nil {
			t.Error(err)
		}
		return string(b)
	}
	for name, test := range map[string]struct {
		args []string
		want []string
		in   func(stdout string) string
	}{
		"lines": {nil, []string{"heard  eth0", "DISCOVER  02:67:00:00:00:05  0.0.0.0:68 > 255.255.255.255:67  offered"}, nil},
		"json":  {[]string{"-o", "json"}, []string{`"outcome":"offered"`}, nil},
		"file": {
			[]string{"-w", file}, []string{"\x0a\x0d\x0d\x0a", "n1:eth0", "n1: offered: A DISCOVER was answered."},
			func(string) string { return octets(file) },
		},
		"pipe": {[]string{"-w", "-"}, []string{"\x0a\x0d\x0d\x0a", "n1: offered"}, nil},
	} {
		var stdout bytes.Buffer
		said, stderr := io.Pipe()
		code := make(chan int, 1)
		go func() {
			code <- run(append([]string{"--socket", socket, "capture", "--count", "2"}, test.args...),
				invocation.Terminal{In: strings.NewReader(""), Out: &stdout, Err: stderr, Getenv: func(string) string { return "" }})
			_ = stderr.Close()
		}()
		lines := bufio.NewReader(said)
		if line, err := lines.ReadString('\n'); err != nil || line != "capturing on n1, press Ctrl-C to stop\n" {
			t.Fatalf("%s: %q, %v", name, line, err)
		}
		for range 2 {
			messages.Show(sampleMessage()).End("offered", "A DISCOVER was answered.")
		}
		if last, err := io.ReadAll(lines); err != nil || string(last) != "2 messages, 0 more dropped\n" {
			t.Errorf("%s: at the end %q, %v", name, last, err)
		}
		if c := <-code; c != invocation.ExitDone {
			t.Errorf("%s: exit code %d", name, c)
		}
		got := stdout.String()
		if test.in != nil {
			got = test.in(got)
		}
		for _, want := range test.want {
			if strings.Count(got, want) < 1 {
				t.Errorf("%s: %q is not in %q", name, want, got)
			}
		}
	}
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the file: %v, %v; want mode 600", info, err)
	}
}

// With a saved context, dhcpctl captures on the requested node, or on all running nodes. n3 is down.
func TestCapture_OtherNodes(t *testing.T) {
	ours, home := admintest.NewAuthority(t), t.TempDir()
	cert, key, ca := ours.Files(t, ours.Named(t, "port67://"+admintest.ClusterID+"/admin/ada"))
	shown := ours.Named(t, "port67://"+admintest.ClusterID+"/node/"+string(admintest.Self))
	ones, others := admintest.New(t), admintest.New(t)
	one, other := new(tap.Tap), new(tap.Tap)
	oneAddr, otherAddr := serveNode(t, ours, shown, ones, one), serveNode(t, ours, shown, others, other)
	others.Apply(storage.PutNode{Node: storage.Node{ID: admintest.Self, Name: "other", Level: storage.Level}})
	for i, n := range []storage.Node{{Name: "n1", AdminAddr: oneAddr}, {Name: "other", AdminAddr: otherAddr}, {
		Name: "n3", AdminAddr: "127.0.0.1:1",
	}} {
		n.ID, n.Level = ones.Status().Members[i].Node.ID, storage.Level
		if r := ones.Apply(storage.PutNode{Node: n}); r[0].Refusal != storage.Granted {
			t.Fatal(r)
		}
	}
	// dhcpctl returns the output before the capture starts, and the output after two messages from each node.
	dhcpctl := func(args ...string) (before, after string) {
		t.Helper()
		r, w := io.Pipe()
		go func() {
			run(args, invocation.Terminal{In: strings.NewReader(""), Out: w, Err: w, Getenv: func(name string) string {
				return map[string]string{"XDG_CONFIG_HOME": home}[name]
			}})
			_ = w.Close()
		}()
		lines := bufio.NewReader(r)
		for !strings.Contains(before, "capturing") {
			line, err := lines.ReadString('\n')
			if before += line; err != nil {
				return before, ""
			}
		}
		for _, node := range []*tap.Tap{one, other, one, other} {
			if node.Open() {
				node.Show(sampleMessage()).End("offered", "")
			}
		}
		rest, err := io.ReadAll(lines)
		if err != nil {
			t.Fatal(err)
		}
		return before, string(rest)
	}
	dhcpctl("context", "add", "lab", "--server", oneAddr, "--cert", cert, "--key", key, "--ca", ca)
	before, after := dhcpctl("--context", "lab", "capture", "--count", "2", "--node", "other")
	if before != "capturing on other, press Ctrl-C to stop\n" || strings.Count(after, "heard  eth0 ") != 2 {
		t.Errorf("--node other: %s%s", before, after)
	}
	before, after = dhcpctl("--context", "lab", "capture", "--count", "4", "--all-nodes")
	if !strings.HasPrefix(before, "not captured: node n3: no node reachable: ") ||
		!strings.HasSuffix(before, "\ncapturing on n1, other, press Ctrl-C to stop\n") ||
		strings.Count(after, "heard  n1:eth0 ") != 2 || strings.Count(after, "heard  other:eth0 ") != 2 {
		t.Errorf("--all-nodes: %s%s", before, after)
	}
}

func sampleMessage() tap.Message {
	b := make([]byte, 300)
	copy(b, "\x01\x01\x06")
	copy(b[28:], "\x02\x67\x00\x00\x00\x05")
	copy(b[236:], "\x63\x82\x53\x63\x35\x01\x01\xff")
	return tap.Message{
		At: time.Now(), Interface: "eth0", Src: netip.MustParseAddrPort("0.0.0.0:68"),
		Dst: netip.MustParseAddrPort("255.255.255.255:67"), Payload: b,
	}
}
