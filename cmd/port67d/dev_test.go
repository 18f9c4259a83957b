package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	"port67/client"
	adminv1 "port67/proto/admin/v1"
)

// devRun is a running port67d dev, with a browser that has followed its link.
type devRun struct {
	*exec.Cmd
	t                   *testing.T
	tmp, socket, origin string
	browser             *http.Client
}

func startDev(ctx context.Context, t *testing.T, flags ...string) *devRun {
	t.Helper()
	d := &devRun{t: t, tmp: t.TempDir()}
	d.Cmd = exec.CommandContext(ctx, "port67d", append([]string{"dev"}, flags...)...) // TestMain has put it into PATH.
	d.Env, d.Stderr = append(os.Environ(), "TMPDIR="+d.tmp), t.Output()
	stdout, err := d.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	began := time.Now()
	if err := d.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { d.Process.Kill(); d.Wait() })
	printed := ""
	for lines := bufio.NewScanner(stdout); !strings.Contains(printed, "/#/link/") && lines.Scan(); {
		printed += lines.Text() + "\n"
	}
	t.Logf("ready after %v", time.Since(began))
	m := regexp.MustCompile(`(?s)--socket (\S+).*(http://127\.0\.0\.1:\d+)/#/link/(\S+)`).FindStringSubmatch(printed)
	if m == nil {
		t.Fatalf("got\n%swant a command for dhcpctl and a link to the console", printed)
	}
	jar, _ := cookiejar.New(nil)
	d.socket, d.origin, d.browser = m[1], m[2], &http.Client{Jar: jar, Timeout: time.Minute}
	d.call("POST", "/session", fmt.Sprintf(`{"link": %q}`, m[3]), http.StatusOK)
	return d
}

// call makes a request as the browser, and returns the body of the response.
func (d *devRun) call(method, path, body string, want int) []byte {
	d.t.Helper()
	req, _ := http.NewRequest(method, d.origin+path, strings.NewReader(body))
	resp, err := d.browser.Do(req)
	if err != nil {
		d.t.Fatal(err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != want {
		d.t.Fatalf("%s %s: got %s %s, %v; want status %d", method, path, resp.Status, b, err, want)
	}
	return b
}

func (d *devRun) control(method, path string) (s devState) {
	d.t.Helper()
	if err := json.Unmarshal(d.call(method, "/dev/"+path, "", http.StatusOK), &s); err != nil {
		d.t.Fatal(err)
	}
	return s
}

// await waits until the controls and the status in the console fulfil a condition.
func (d *devRun) await(what string, ok func(devState, *adminv1.GetStatusResponse) bool) *adminv1.GetStatusResponse {
	d.t.Helper()
	began := time.Now()
	for tick := time.Tick(100 * time.Millisecond); ; <-tick {
		s, status := d.control("GET", "state"), new(adminv1.GetStatusResponse)
		if err := protojson.Unmarshal(d.call("GET", "/v1/cluster", "", http.StatusOK), status); err != nil {
			d.t.Fatal(err)
		}
		if s.Devices.HeldTwice > 0 || time.Since(began) > time.Minute {
			d.t.Fatalf("got %+v and %v, want %s and no address held twice", s, status, what)
		}
		if ok(s, status) {
			d.t.Logf("%s after %v: %+v", what, time.Since(began), s.Devices)
			return status
		}
	}
}

// awaitLeases switches on 100 devices, and waits for their leases. A few visitors may leave meanwhile.
func (d *devRun) awaitLeases() *adminv1.GetStatusResponse {
	d.t.Helper()
	before := d.control("GET", "state")
	d.control("POST", "devices?count=100")
	return d.await("new leases", func(s devState, status *adminv1.GetStatusResponse) bool {
		return s.Devices.Holding >= before.Devices.Holding+90 && status.GetHasQuorum()
	})
}

func (d *devRun) awaitMargin(want int32) *adminv1.GetStatusResponse {
	d.t.Helper()
	return d.await(fmt.Sprint("a failure tolerance of ", want), func(_ devState, s *adminv1.GetStatusResponse) bool {
		return s.GetHasQuorum() && s.GetFailureTolerance() == want
	})
}

// interrupt presses Ctrl-C, and checks that nothing is left.
func (d *devRun) interrupt() {
	d.t.Helper()
	if err := d.Process.Signal(os.Interrupt); err != nil {
		d.t.Fatal(err)
	}
	if err := d.Wait(); err != nil {
		d.t.Errorf("after SIGINT: %v, want exit code 0", err)
	}
	if left, err := os.ReadDir(d.tmp); err != nil || len(left) > 0 {
		d.t.Errorf("left behind: %v, %v", left, err)
	}
}

// Simulated devices get leases, and the process has no socket that could carry DHCP.
func TestDev_OneNode(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	d := startDev(ctx, t, "--nodes", "1")
	bound := awaitBound(ctx, t, d.socket, "printer", "laptop-01", "Pixel-1") // The last is a visitor.
	if got := bound["printer"]; got.GetAddress() != "10.10.0.10" || !got.GetReserved() {
		t.Errorf("the printer has %v, want its reservation 10.10.0.10", got)
	}
	for path, want := range map[string]string{
		"/v1/leases?search=dorm-router-1": `"2001:db8:6400:[0-9a-f:]*/56"`,
		"/v1/leases?search=laptop-01":     `"2001:db8:10::1[0-9a-f]{3}"`,
		"/v1/names?search=laptop-01":      `(?s)laptop-01\.dhcp\.example\.org.*"AAAA"`,
	} {
		d.await(want+" in "+path, func(devState, *adminv1.GetStatusResponse) bool {
			return regexp.MustCompile(want).Match(d.call("GET", path, "", http.StatusOK))
		})
	}
	for _, kind := range []string{"udp", "udp6", "raw", "raw6", "packet"} {
		if open := openSockets(t, d.Process.Pid, kind); len(open) > 0 {
			t.Errorf("%s sockets are open, want none:\n%s", kind, open)
		}
	}
	if open := openSockets(t, d.Process.Pid, "tcp"); len(open) == 0 {
		t.Error("no TCP socket found, want that of the console")
	}
	for _, path := range []string{"nodes/n1/stop", "nodes/n2/start", "lines/n1/n2/cut", "devices?count=x"} {
		d.call("POST", "/dev/"+path, "", http.StatusBadRequest)
	}
	d.control("POST", "faults")
	d.await("three causes for devices without an address", func(_ devState, s *adminv1.GetStatusResponse) bool {
		return len(s.GetUnservedClients()) == 3
	})
	d.interrupt()
}

// The service, the login and the socket survive the stop of the leader, the stop of the node that serves the
// console, and cut lines.
func TestDev_Failover(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	d := startDev(ctx, t)
	d.awaitMargin(1)
	d.await("the relay agent 10.10.0.1 on three nodes", func(devState, *adminv1.GetStatusResponse) bool {
		relays := new(adminv1.ListRelaysResponse)
		if err := protojson.Unmarshal(d.call("GET", "/v1/relays", "", http.StatusOK), relays); err != nil {
			t.Fatal(err)
		}
		return slices.ContainsFunc(relays.GetRelays(), func(r *adminv1.Relay) bool {
			return slices.Contains(r.GetAddresses(), "10.10.0.1") && len(r.GetHeardBy()) == 3
		})
	})

	stopped := d.control("POST", "nodes/leader/stop")
	old := stopped.Nodes[slices.IndexFunc(stopped.Nodes, func(n devNodeState) bool { return !n.Running })].Name
	if s := d.awaitLeases(); s.GetLeaderName() == old {
		t.Errorf("the stopped node %s still leads", old)
	}
	d.awaitMargin(0)
	d.control("POST", "nodes/"+old+"/start")

	serving := d.awaitMargin(1).GetNodeName()
	d.control("POST", "nodes/"+serving+"/stop")
	d.awaitLeases()
	awaitBound(ctx, t, d.socket, "printer")
	d.control("POST", "nodes/"+serving+"/start")

	leader := d.awaitMargin(1).GetLeaderName()
	others := slices.DeleteFunc([]string{"n1", "n2", "n3"}, func(name string) bool { return name == leader })
	for _, other := range others {
		d.control("POST", "lines/"+other+"/"+leader+"/cut")
	}
	d.await("another leader", func(_ devState, s *adminv1.GetStatusResponse) bool {
		return slices.Contains(others, s.GetLeaderName()) && s.GetFailureTolerance() == 0
	})
	d.awaitLeases()
	for _, other := range others {
		d.control("POST", "lines/"+leader+"/"+other+"/mend")
	}
	d.awaitMargin(1)
	d.interrupt()
}

// One of two nodes takes over by itself after a stop and after a cut, and the pair becomes ready again.
func TestDev_TwoNodes(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	d := startDev(ctx, t, "--nodes", "2")
	ready := func(_ devState, s *adminv1.GetStatusResponse) bool { return s.GetArbiter().GetReady() }
	first := d.await("a working arbiter", ready).GetLeaderName()
	for _, fault := range [][2]string{{"nodes/" + first + "/stop", "nodes/" + first + "/start"}, {"lines/n1/n2/cut", "lines/n1/n2/mend"}} {
		began := time.Now().Truncate(time.Second)
		d.control("POST", fault[0])
		d.await("an automatic take-over", func(_ devState, s *adminv1.GetStatusResponse) bool {
			return s.GetArbiter().GetTakeOverNode() == s.GetLeaderName() && s.GetArbiter().GetTakeOverTime().AsTime().After(began)
		})
		d.awaitLeases()
		d.control("POST", fault[1])
		d.await("a new ticket", ready)
	}
	d.interrupt()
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
