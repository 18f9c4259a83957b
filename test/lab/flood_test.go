//go:build lab

package lab

import (
	"context"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"port67/ops/load"
)

// floodConfig has a subnet for each of two relay agents.
const floodConfig = rigConfig + `  - prefix: 10.71.0.0/16
    pools:
      - range: 10.71.1.0-10.71.255.250
`

// floodRate is 20,000 messages per second, plus a margin for the start and the end of a flood. floodAtLeast
// is the minimum number of messages that a flood sends to each server, so a flood lasts longer on a slow
// machine.
const (
	floodRate    = 21_000
	floodAtLeast = 5 * floodRate
)

// TestFlood_W_053 sends 20,000 DISCOVERs per second from forged clients through one relay agent, first to
// three helper addresses, then to two, then to one. New and renewing clients behind another relay agent are
// still served, and every message of the flood is counted with its outcome.
//
//lab:alone
func TestFlood_W_053(t *testing.T) {
	r := newRig(t, Options{Config: floodConfig}, load.Options{Relays: []load.Relay{via("10.70.0.1", 1, 2, 3)}})
	_, err := r.host.Exec(t.Context(), "ip", "route", "add", "local", "10.71.0.0/16", "dev", "lo")
	r.must(err)
	for _, n := range r.Nodes() {
		_, err := n.Exec(t.Context(), "ip", "route", "add", "10.71.0.0/16", "via", "10.67.0.9")
		r.must(err)
	}
	calm := r.load.Add(load.Group{Clients: 500, Rate: 50})
	r.holding(calm, 500)
	c := calm.Report()
	t.Logf("FIGURE clients of the other relay agent, answer to a message, before: median %v, 99 %% %v",
		c.Quantile(500), c.Quantile(990))

	total := make([]int, len(r.Nodes()))
	for _, helpers := range [][]int{{1, 2, 3}, {1, 2}, {1}} {
		sent := r.underFlood(helpers)
		for _, i := range helpers {
			total[i-1] += sent
		}
	}
	for i, n := range r.Nodes() {
		r.accounted(n, total[i])
		if log := n.Log(); strings.Contains(log, "elects another one") || strings.Contains(log, "another node takes over") {
			t.Errorf("%s has replaced a leader that was only busy", n.Name)
		}
	}
}

// underFlood lets clients bind and renew while the other relay agent floods the nodes listed in helpers. It
// returns the number of messages that were sent to each of these nodes.
func (r *rig) underFlood(helpers []int) int {
	r.t.Helper()
	// Each flood has its own clients that renew: a client whose renewal was lost in an earlier flood tries
	// again only after half of the time until T2 (RFC 2131 §4.4.5).
	old := r.load.Add(load.Group{Clients: 300, Rate: 300, Plan: load.Plan{RenewAfter: 2 * time.Second}})
	r.holding(old, 300)
	sent, stop := r.flood(load.Flood{Relay: via("10.71.0.1", helpers...), Rate: floodRate})
	r.pass(4 * time.Second) // After this time, the relay agent has used up its burst allowance.
	before := old.Report()
	fresh := r.load.Add(load.Group{Clients: 300, Rate: 50})
	r.holding(fresh, 300)
	r.must(Poll(r.t.Context(), "the flood takes place", time.Minute, func(context.Context) error {
		if n := sent(); n < floodAtLeast {
			return fmt.Errorf("%d messages of %d", n, floodAtLeast)
		}
		return nil
	}))
	during, f := old.Report(), fresh.Report()
	lasted := stop()
	r.t.Logf("FIGURE flood: %d messages to each of %d nodes in %v, %d a second", sent(), len(helpers),
		lasted.Round(time.Millisecond), int(float64(sent())/lasted.Seconds()))
	r.t.Logf("FIGURE clients of the other relay agent, answer to a message, meanwhile: median %v, 99 %% %v",
		f.Quantile(500), f.Quantile(990))
	if during.Renewals == before.Renewals {
		r.t.Error("nobody could renew during the flood")
	}
	if during.NAKs+during.Expired > 0 || f.NAKs > 0 {
		r.t.Errorf("NAKs or expiries during the flood: old %d, %d, fresh %d", during.NAKs, during.Expired, f.NAKs)
	}
	return sent()
}

// accounted checks that a node's metrics account for the messages sent to it, either as received or as socket
// overflows. It also checks that the node dropped the messages above the relay agent's rate limit.
func (r *rig) accounted(n *Node, sent int) {
	r.t.Helper()
	text, err := n.Metrics(r.t.Context())
	r.must(err)
	limited := sum(text, `port67_rate_limited_total{limit="relay"}`)
	seen := sum(text, `port67_packets_total{`, `type="discover"`)
	lost := sum(text, "port67_socket_overflows_total")
	r.t.Logf("%s: sent %d by the flood, %.0f DISCOVERs seen, %.0f of them limited by relay agent, %.0f shed, %.0f lost in "+
		"the socket; %.0f changes of leader; %.1f s of processor", n.Name, sent, seen, limited,
		sum(text, "port67_packets_total{", `outcome="overloaded"`), lost,
		sum(text, "port67_raft_leader_changes_total"), sum(text, "process_cpu_seconds_total"))
	if seen+lost < 0.9*float64(sent) { // The kernel may drop some messages before they reach a socket.
		r.t.Errorf("%s was sent %d messages by the flood, and accounts for %.0f", n.Name, sent, seen+lost)
	}
	if limited == 0 {
		r.t.Errorf("%s limited nothing: what is to be a flood is none, or was let pass", n.Name)
	}
	if !strings.Contains(n.Log(), "relay agent 10.71.0.1") {
		r.t.Errorf("%s does not name the relay agent of the flood in its log", n.Name)
	}
}

// flood starts a flood. stop ends the flood and returns its duration. sent returns the number of messages
// sent to each server so far.
func (r *rig) flood(f load.Flood) (sent func() int, stop func() (lasted time.Duration)) {
	ctx, cancel := context.WithCancel(r.t.Context())
	began, ended := r.load.Now(), make(chan error, 1)
	var count atomic.Int64
	f.Sent = &count
	go func() { ended <- r.host.In(func() error { return f.Run(ctx) }) }()
	r.t.Cleanup(cancel)
	return func() int { return int(count.Load()) }, func() time.Duration {
		r.t.Helper()
		cancel()
		r.must(<-ended)
		return r.load.Now() - began
	}
}

// sum adds up the metric samples whose name and labels contain all of parts.
func sum(text string, parts ...string) (total float64) {
lines:
	for line := range strings.Lines(text) {
		for _, p := range parts {
			if !strings.Contains(line, p) {
				continue lines
			}
		}
		if m := regexp.MustCompile(`^[^#].* ([0-9.e+]+)\n$`).FindStringSubmatch(line); m != nil {
			v, _ := strconv.ParseFloat(m[1], 64)
			total += v
		}
	}
	return total
}
