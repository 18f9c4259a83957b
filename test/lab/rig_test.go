//go:build lab

package lab

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"port67/ops/load"
)

// rigConfig serves the servers' link and a network that exists only for the load generator. The pools are
// large enough for all clients of a test.
const rigConfig = `lease: {default: 1h, min: 10s, max: 24h}
subnets:
  - prefix: 10.67.0.0/16
    pools:
      - range: 10.67.1.0-10.67.255.250
  - prefix: 10.70.0.0/16
    pools:
      - range: 10.70.1.0-10.70.255.250
`

const (
	// pauseMax is the longest pause between two new bindings when one of three nodes fails under load, as the
	// README states it. The benchmark judges the median by 1.5 s. A test that judges this pause runs alone.
	pauseMax = 2 * time.Second
	// quorumBack is the longest time from the return of a majority to the next new binding.
	quorumBack = 3 * time.Second
)

// full reports whether tests play all their variants at full size, and save screenshots. Otherwise they play a
// sample, with the same limits.
func full() bool { return os.Getenv("LAB_FULL") != "" }

// rig is a lab with a load generator on the servers' link; see AddLoad.
type rig struct {
	*Lab
	t    *testing.T
	host *Host
	load *load.Load
}

// via returns a simulated relay agent that forwards to the given nodes.
func via(giaddr string, nodes ...int) load.Relay {
	r := load.Relay{GIAddr: netip.MustParseAddr(giaddr)}
	for _, i := range nodes {
		r.Servers = append(r.Servers, addrOf(i))
	}
	return r
}

func addrOf(node int) netip.Addr { return netip.AddrFrom4([4]byte{10, 67, 0, byte(node + 1)}) }

// TestMain lets the tests share their programs, unless the caller has named a folder for that.
func TestMain(m *testing.M) {
	if os.Getenv(programsVariable) == "" {
		folder, err := os.MkdirTemp("", spacePrefix+strconv.Itoa(os.Getpid())+"-programs-")
		if err != nil {
			panic(err)
		}
		defer os.RemoveAll(folder)
		os.Setenv(programsVariable, folder)
	}
	m.Run()
}

// newRig creates a lab and a load generator that runs until the test ends.
func newRig(t *testing.T, o Options, lo load.Options) *rig {
	t.Helper()
	r := newBareRig(t, o)
	r.must(r.plugLoad(t.Context(), lo))
	r.run(r.load)
	return r
}

// newBareRig creates a lab without a load generator. If the test fails, the last lines of the nodes' logs are
// printed.
func newBareRig(t *testing.T, o Options) *rig {
	t.Helper()
	if o.Config == "" {
		o.Config = rigConfig
	}
	o.Log = t.Output()
	l, err := New(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	r := &rig{Lab: l, t: t}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(l.logTails())
		}
		if err := l.Close(); err != nil {
			t.Error(err)
		}
	})
	return r
}

// run runs a load generator until the test ends, and then prints its report. In every test, it checks that no
// address was held by two clients, and that no client was refused an address that it had just been offered.
func (r *rig) run(l *load.Load) {
	t := r.t
	ctx, cancel := context.WithCancel(context.Background())
	ran := make(chan error, 1)
	go func() { ran <- l.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-ran; err != nil {
			t.Error(err)
		}
		report := l.Report()
		t.Logf("%s at the end:\n%v", t.Name(), report)
		if len(report.Violations) > 0 {
			t.Errorf("P1: %d addresses held by two clients, %v", len(report.Violations), report.Violations[0])
		}
		for _, c := range l.Checker().Complaints() {
			t.Error(c)
		}
	})
}

func (r *rig) plugLoad(ctx context.Context, lo load.Options) error {
	host, err := r.AddLoad(ctx)
	if err != nil {
		return err
	}
	r.host = host
	if lo.Checker == nil {
		lo.Checker = load.NewChecker(time.Now())
	}
	lo.Checker.Started = func(server netip.Addr) (at time.Time) {
		for _, n := range r.Nodes() {
			if n.Addr == server.String() {
				at = n.Began()
			}
		}
		return at
	}
	lo.Checker.Killed = func() time.Time {
		var last int64
		for _, n := range r.Nodes() {
			last = max(last, n.killed.Load())
		}
		return time.Unix(0, last)
	}
	return host.In(func() (err error) {
		r.load, err = load.Open(lo)
		return err
	})
}

func (r *rig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// pass waits until the load generator's clock has advanced by d. Tests use it to let a situation last for a
// while.
func (r *rig) pass(d time.Duration) {
	r.t.Helper()
	end := r.load.Now() + d
	r.must(Poll(r.t.Context(), "time passes", d+time.Minute, func(context.Context) error {
		if now := r.load.Now(); now < end {
			return fmt.Errorf("it is %v", now)
		}
		return nil
	}))
}

// bound waits until n clients of a crowd have been bound. holding waits until n clients hold a lease at the
// same time.
func (r *rig) bound(c *load.Crowd, n int) {
	r.t.Helper()
	r.within(2*time.Minute, func(ctx context.Context) error { return c.WaitBound(ctx, n) })
}

func (r *rig) holding(c *load.Crowd, n int) {
	r.t.Helper()
	r.within(2*time.Minute, func(ctx context.Context) error { return c.WaitHolding(ctx, n) })
}

// renewed waits until a crowd has completed the given number of additional renewals.
func (r *rig) renewed(c *load.Crowd, more int) {
	r.t.Helper()
	begin := c.Report().Renewals
	r.must(Poll(r.t.Context(), "renewals", time.Minute, func(context.Context) error {
		if n := c.Report().Renewals - begin; n < more {
			return fmt.Errorf("%d of %d", n, more)
		}
		return nil
	}))
}

// released waits until n clients of a crowd have released their addresses.
func (r *rig) released(c *load.Crowd, n int) {
	r.t.Helper()
	r.must(Poll(r.t.Context(), "releases", time.Minute, func(context.Context) error {
		if got := c.Report().Released; got < n {
			return fmt.Errorf("%d of %d", got, n)
		}
		return nil
	}))
}

func (r *rig) within(d time.Duration, f func(ctx context.Context) error) {
	r.t.Helper()
	ctx, cancel := context.WithTimeout(r.t.Context(), d)
	defer cancel()
	r.must(f(ctx))
}

// restart starts a stopped node and waits until it serves clients.
func (r *rig) restart(i int) {
	r.t.Helper()
	r.must(r.Node(i).Start())
	r.must(r.WaitServing(r.t.Context(), i))
}

// steady waits until node i reports that another node can safely be stopped: all nodes take part and have
// reached the same state (P9, L2).
func (r *rig) steady(i int, flags ...string) {
	r.t.Helper()
	args := append([]string{"cluster", "upgrade", "wait", "--steady", "1s", "--within", "1m"}, flags...)
	_, err := r.Ctl(r.t.Context(), i, args...)
	r.must(err)
}

// steadyButDependent is steady for a site in which a subnet depends on one node. The command names such a
// subnet only if nothing else is wrong.
func (r *rig) steadyButDependent(i int) {
	r.t.Helper()
	r.must(Poll(r.t.Context(), "only a dependent subnet is left", time.Minute, func(ctx context.Context) error {
		_, err := r.Ctl(ctx, i, "cluster", "upgrade", "wait", "--steady", "1s", "--within", "3s")
		if err == nil {
			return errors.New("any node may be stopped, want a refusal because of a subnet")
		}
		if strings.Contains(err.Error(), "no node should be stopped now: if node") {
			return nil
		}
		return fmt.Errorf("want a refusal because of a subnet: %w", err)
	}))
}

// removed waits until a removed node exits by itself, and checks that it logs the reason.
func (r *rig) removed(i int) {
	r.t.Helper()
	n := r.Node(i)
	ctx, cancel := context.WithTimeout(r.t.Context(), 30*time.Second)
	defer cancel()
	var exit *exec.ExitError
	if err := n.Wait(ctx); !errors.As(err, &exit) || exit.ExitCode() != 3 {
		r.t.Errorf("%s was removed and ended with %v, want exit status 3", n.Name, err)
	}
	if !strings.Contains(n.Log(), "this node was removed from the cluster") {
		r.t.Errorf("%s does not say that it was removed", n.Name)
	}
}

// leader returns the index of the leader. follower returns the index of a running follower.
func (r *rig) leader() int {
	r.t.Helper()
	i, err := r.Leader(r.t.Context())
	r.must(err)
	return i
}

func (r *rig) follower() int {
	r.t.Helper()
	i, err := r.Follower(r.t.Context())
	r.must(err)
	return i
}

// pauseIn returns the longest gap between the times from and to in a list of event times, such as
// Report.Bindings.
func pauseIn(list []time.Duration, from, to time.Duration) time.Duration {
	last, longest := from, time.Duration(0)
	for _, b := range list {
		if b >= from && b <= to {
			longest = max(longest, b-last)
			last = b
		}
	}
	return max(longest, to-last)
}

// pause prints the longest pause between two new bindings since the time from, and fails the test if the
// pause exceeds most.
func (r *rig) pause(what string, from, most time.Duration, c *load.Crowd) {
	r.t.Helper()
	p := pauseIn(c.Report().Bindings, from, r.load.Now())
	r.t.Logf("FIGURE %s: longest pause between two new bindings %v", what, p.Round(time.Millisecond))
	if p > most {
		r.t.Errorf("%s: no new binding for %v, want at most %v", what, p, most)
	}
}

// listed is a lease as dhcpctl prints it.
type listed struct {
	Address  string
	Hardware string
	Status   string
	Hostname string
}

// leases returns all leases that node i lists, by address.
func (r *rig) leases(i int) map[string]listed {
	r.t.Helper()
	out, err := r.Ctl(r.t.Context(), i, "lease", "list", "-o", "json")
	r.must(err)
	var page struct {
		Leases []struct {
			Address         string `json:"address"`
			HardwareAddress string `json:"hardware_address"`
			Status          string `json:"status"`
			Hostname        string `json:"hostname"`
		} `json:"leases"`
	}
	r.must(json.Unmarshal([]byte(out), &page))
	all := map[string]listed{}
	for _, l := range page.Leases {
		all[l.Address] = listed{l.Address, l.HardwareAddress, l.Status, l.Hostname}
	}
	return all
}

// allThere checks that node i knows every lease that a client believes it holds.
func (r *rig) allThere(i int, held []load.Claim) {
	r.t.Helper()
	known := r.leases(i)
	missing := 0
	for _, c := range held {
		l, ok := known[c.Addr.String()]
		if !ok || !strings.EqualFold(l.Hardware, c.Client) || !strings.HasSuffix(l.Status, "BOUND") {
			missing++
			if missing <= 5 {
				r.t.Errorf("P2: %s holds %s, told by %s at %v; n%d knows %+v", c.Client, c.Addr, c.Server, c.From, i, l)
			}
		}
	}
	if missing > 0 {
		r.t.Errorf("P2: %d of %d ACKed leases are not there", missing, len(held))
	}
	r.t.Logf("n%d knows all but %d of %d ACKed leases", i, missing, len(held))
}
