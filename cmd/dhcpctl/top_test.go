//go:build linux

package main

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"
	"github.com/creack/pty"

	"port67/cmd/dhcpctl/invocation"
	"port67/server/admin/admintest"
)

// onTerminal runs dhcpctl on a terminal of the given size, and returns its output.
func onTerminal(t *testing.T, socket string, rows, cols uint16, args ...string) string {
	t.Helper()
	master, slave, err := pty.Open()
	if err != nil {
		t.Fatal(err)
	}
	defer master.Close()
	if err := pty.Setsize(master, &pty.Winsize{Rows: rows, Cols: cols}); err != nil {
		t.Fatal(err)
	}
	var got bytes.Buffer
	read := make(chan struct{})
	go func() {
		defer close(read)
		_, _ = io.Copy(&got, master) // The copy ends with an error when the other end is closed.
	}()
	code := run(append([]string{"--socket", socket}, args...), invocation.Terminal{
		In: slave, Out: slave, Err: slave, Getenv: func(string) string { return "" }, Interactive: true,
	})
	_ = slave.Close()
	<-read
	if code != 0 {
		t.Errorf("dhcpctl %q ended with %d: %s", args, code, got.String())
	}
	return got.String()
}

// The output of top neither wraps nor scrolls, and all tables are visible even on a 24-line terminal.
func TestTop_FitsTheTerminal(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "admin.sock")
	stop, err := serve(socket, admintest.Sample(t))
	if err != nil {
		t.Fatal(err)
	}
	defer stop()
	for _, size := range []struct{ rows, cols uint16 }{{24, 80}, {50, 200}, {5, 20}} {
		out := onTerminal(t, socket, size.rows, size.cols, "top", "--count", "1")
		_, page, begun := strings.Cut(out, screenHome)
		page, _, ended := strings.Cut(page, screenBack)
		if !begun || !ended {
			t.Fatalf("%dx%d: no screen of its own: %q", size.cols, size.rows, out)
		}
		lines := strings.Split(page, "\r\n")
		t.Logf("%dx%d\n%s", size.cols, size.rows, strings.Join(lines, "\n"))
		if len(lines) > int(size.rows) {
			t.Errorf("%dx%d: %d lines", size.cols, size.rows, len(lines))
		}
		for _, l := range lines {
			if n := len([]rune(l)); n > int(size.cols) {
				t.Errorf("%dx%d: %d columns: %s", size.cols, size.rows, n, l)
			}
		}
		if size.rows >= 24 && !(strings.Contains(page, "MESSAGE") && strings.Contains(page, "NODE") &&
			strings.Contains(page, "SUBNET")) {
			t.Errorf("%dx%d: a table is missing:\n%s", size.cols, size.rows, page)
		}
	}
}

// An import shows its progress on a terminal.
func TestImport_ShowsProgress(t *testing.T) {
	dir := t.TempDir()
	socket, file := filepath.Join(dir, "admin.sock"), filepath.Join(dir, "leases.csv")
	stop, err := serve(socket, admintest.Sample(t))
	if err != nil {
		t.Fatal(err)
	}
	defer stop()
	text := "address,hwaddr,client_id,valid_lifetime,expire,subnet_id,fqdn_fwd,fqdn_rev,hostname,state,user_context,pool_id\n"
	for i := range 501 { // one more than a page
		text += fmt.Sprintf("10.67.%d.%d,02:67:00:00:%02x:%02x,,4000000000,5700000000,7,0,0,,0,,0\n", 2+i/256, i%256, i/256,
			i%256)
	}
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	out := onTerminal(t, socket, 24, 80, "import", "kea", "--leases", file)
	for _, want := range []string{
		"\r\x1b[K[############################# ]  99 %  500 of 501 leases", "] 100 %  501 of 501 leases\r\x1b[K",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("no %q in %.300q", want, out)
		}
	}
}

// Calls run at the same time, and each result must reach the line of its lease.
func TestImport_ReportsTheLinesOfAllPages(t *testing.T) {
	dir := t.TempDir()
	socket, file := filepath.Join(dir, "admin.sock"), filepath.Join(dir, "leases.csv")
	stop, err := serve(socket, admintest.Sample(t))
	if err != nil {
		t.Fatal(err)
	}
	defer stop()
	const row = "10.%d.%d.%d,06:00:00:00:%02[2]x:%02[3]x,,4000000000,5700000000,7,0,0,\n"
	text := []byte("address,hwaddr,client_id,valid_lifetime,expire,subnet_id,fqdn_fwd,fqdn_rev,hostname\n")
	text = fmt.Appendf(text, row, 99, 0, 1) // in no subnet, and in the last page
	for i := range 3000 {
		text = fmt.Appendf(text, row, 67, 20+i/256, i%256)
	}
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	out := onTerminal(t, socket, 24, 200, "import", "kea", "--leases", file)
	for _, want := range []string{"leases.csv:2", "lease 10.99.0.1", "3,001 of 3,001", "1 changed"} {
		if !strings.Contains(out, want) {
			t.Errorf("no %q in %q", want, out)
		}
	}
}

// A backup shows its progress on a terminal, and clears it before the result. JSON output has no progress.
func TestBackup_ShowsProgress(t *testing.T) {
	dir := t.TempDir()
	socket, file := filepath.Join(dir, "admin.sock"), filepath.Join(dir, "one.backup")
	stop, err := serve(socket, admintest.Sample(t))
	if err != nil {
		t.Fatal(err)
	}
	defer stop()
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	out := onTerminal(t, socket, 24, 80, "backup", "create", file, "--recipient", key.Recipient().String())
	for _, want := range []string{"\r\x1b[K0 MB received\r\x1b[K", " %  checked\r\x1b[Kbackup "} {
		if !strings.Contains(out, want) {
			t.Errorf("no %q in %q", want, out)
		}
	}
	if out := onTerminal(t, socket, 24, 80, "backup", "verify", file, "-o", "json"); !strings.HasPrefix(out, "{") {
		t.Errorf("a program reads %.100q", out)
	}
}

func TestTrafficRows(t *testing.T) {
	for _, c := range []struct{ rows, nodes, want int }{{0, 3, 12}, {24, 3, 7}, {24, 7, 5}, {50, 3, 20}, {5, 3, 3}} {
		if got := trafficRows(c.rows, c.nodes); got != c.want {
			t.Errorf("%d rows and %d nodes: %d, want %d", c.rows, c.nodes, got, c.want)
		}
	}
}
