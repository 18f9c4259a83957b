//go:build lab

package lab

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"port67/ops/load"
)

// TestRestart_UnderLoad performs routine maintenance while 500 new clients arrive per second. It restarts
// each node, the leader last, so that the nodes renew their certificates, and then changes the configuration.
//
//lab:alone
func TestRestart_UnderLoad(t *testing.T) {
	r := newRig(t, Options{Build: []string{"-tags", "faults,grpcnotrace"}}, load.Options{
		Relays: []load.Relay{via("10.70.0.1", 1, 2, 3)},
	})
	r.during("nothing", func() {})
	leader := r.leader()
	for _, i := range []int{leader%3 + 1, (leader+1)%3 + 1, leader} {
		n, what := r.Node(i), "a planned restart of a follower"
		if i == r.leader() {
			what = "a planned restart of the leader"
		}
		pair := filepath.Join(n.Data(), "node.pem")
		was, err := os.ReadFile(pair)
		r.must(err)
		r.during(what, func() {
			r.must(n.Terminate(t.Context()))
			// Advance the clock by 300 days, so that less than a third of the certificate's lifetime remains.
			r.must(n.Break(`{"Wall": 25920000000000000}`))
			r.restart(i)
			r.must(Poll(t.Context(), "a new certificate", time.Minute, func(context.Context) error {
				is, err := os.ReadFile(pair)
				if err == nil && bytes.Equal(is, was) {
					err = errors.New("it has the old one")
				}
				return err
			}))
		})
		r.steady(i)
	}
	r.during("five changes of the configuration", func() {
		for i := range 5 {
			file := filepath.Join(r.Dir(), "changed.yaml")
			r.must(os.WriteFile(file, fmt.Appendf(nil, "options: {domain-name: r%d.example.org}\n%s", i, rigConfig), 0o600))
			_, err := r.Ctl(t.Context(), i%3+1, "config", "apply", file, "--yes")
			r.must(err)
		}
	})
}

// during calls f while 500 new clients arrive per second, for at least three seconds. No client may need more
// than one retransmission. While clients move from one node to another, both nodes may offer the same
// address. The client that requests it second is refused and starts over.
func (r *rig) during(what string, f func()) {
	r.t.Helper()
	crowd := r.load.Add(load.Group{Clients: 1500, Rate: 500})
	f()
	r.holding(crowd, 1500)
	rep := crowd.Report()
	again := 0
	for _, n := range rep.Answered[1:] {
		again += n
	}
	r.t.Logf("FIGURE %s, 500 new clients/s: bound within %v (median), %v (99 %%), %v (all); sent again %d, denied %d",
		what, rep.Quantile(500).Round(time.Millisecond), rep.Quantile(990).Round(time.Millisecond),
		rep.Quantile(1000).Round(time.Millisecond), again, rep.Refused)
	r.allAnswered(what, rep)
}

// allAnswered checks that no exchange needed more than one retransmission, and that no client was refused an
// address that it held.
func (r *rig) allAnswered(what string, rep load.Report) {
	r.t.Helper()
	if rep.GaveUp > 0 || rep.Expired > 0 || len(rep.Answered) > 2 {
		r.t.Errorf("%s: exchanges failed beyond a retransmission:\n%v", what, rep)
	}
	if denials := r.load.Checker().Denials(); len(denials) > 0 {
		r.t.Errorf("%s: %d clients were denied the addresses that they held, %+v", what, len(denials), denials[0])
	}
}
