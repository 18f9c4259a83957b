package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"port67/client"
	adminv1 "port67/proto/admin/v1"
)

// Without --interface, simulated devices get leases, and the process has no socket that could carry DHCP.
func TestDev_VirtualLink(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	tmp := t.TempDir()
	dev := exec.CommandContext(ctx, "port67d", "dev") // TestMain has put the program into PATH.
	dev.Env, dev.Stderr = append(os.Environ(), "TMPDIR="+tmp), t.Output()
	stdout, err := dev.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := dev.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { cancel(); dev.Wait() }()
	printed := ""
	for lines := bufio.NewScanner(stdout); !strings.Contains(printed, "/#/link/") && lines.Scan(); {
		printed += lines.Text() + "\n"
	}
	socket := regexp.MustCompile(`(?s)--socket (\S+).*https://127\.0\.0\.1:\d+/#/link/`).FindStringSubmatch(printed)
	if socket == nil {
		t.Fatalf("got\n%swant a command for dhcpctl and a link to the console", printed)
	}

	bound := awaitBound(ctx, t, socket[1], "printer", "laptop-1", "guest-1")
	if got := bound["printer"]; got.GetAddress() != "192.0.2.10" || !got.GetReserved() {
		t.Errorf("the printer has %v, want its reservation 192.0.2.10", got)
	}
	for _, kind := range []string{"udp", "udp6", "raw", "raw6", "packet"} {
		if open := openSockets(t, dev.Process.Pid, kind); len(open) > 0 {
			t.Errorf("%s sockets are open, want none:\n%s", kind, open)
		}
	}
	if open := openSockets(t, dev.Process.Pid, "tcp"); len(open) == 0 {
		t.Error("no TCP socket found, want that of the console")
	}

	if err := dev.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	if err := dev.Wait(); err != nil {
		t.Errorf("after SIGINT: %v, want exit code 0", err)
	}
	if left, err := os.ReadDir(tmp); err != nil || len(left) > 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
}

// awaitBound waits until the clients with these host names are bound, and returns their leases by host name.
func awaitBound(ctx context.Context, t *testing.T, socket string, names ...string) map[string]*adminv1.Lease {
	t.Helper()
	conn, err := client.Dial(client.Options{Socket: socket})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	bound := map[string]*adminv1.Lease{}
	for tick := time.Tick(50 * time.Millisecond); len(names) > 0; <-tick {
		resp, err := adminv1.NewLeaseServiceClient(conn).ListLeases(ctx, &adminv1.ListLeasesRequest{})
		if ctx.Err() != nil {
			t.Fatalf("%s has no lease; bound are %v: %v", names[0], bound, err)
		}
		for _, l := range resp.GetLeases() {
			if l.GetStatus() == adminv1.LeaseStatus_LEASE_STATUS_BOUND {
				bound[l.GetHostname()] = l
			}
		}
		for len(names) > 0 && bound[names[0]] != nil {
			names = names[1:]
		}
	}
	return bound
}

// openSockets returns the lines of /proc/PID/net/KIND that describe sockets of the process.
func openSockets(t *testing.T, pid int, kind string) (lines []string) {
	t.Helper()
	table, err := os.ReadFile(fmt.Sprintf("/proc/%d/net/%s", pid, kind))
	if err != nil && !os.IsNotExist(err) { // A kernel without IPv6 has no tables for it.
		t.Fatal(err)
	}
	inodes := map[string]bool{}
	descriptors, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid))
	for _, fd := range descriptors {
		target, _ := os.Readlink(fd)
		inodes[target] = true
	}
	column := 9
	if kind == "packet" {
		column = 8
	}
	for line := range strings.Lines(string(table)) {
		if f := strings.Fields(line); len(f) > column && inodes["socket:["+f[column]+"]"] {
			lines = append(lines, line)
		}
	}
	return lines
}
