//go:build lab

package lab

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// TestHalfDead_L1 makes one of three nodes sick in several ways. New clients are served, the other nodes stay
// ready and name the cause. The sample has six sicknesses.
func TestHalfDead_L1(t *testing.T) {
	for _, faults := range []bool{false, true} {
		all := slices.DeleteFunc(sicknesses(), func(s sickness) bool { return s.faults != faults })
		rand.New(rand.NewPCG(6, 7)).Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
		if !full() {
			all = all[:3]
		}
		t.Run(fmt.Sprint("faults=", faults), func(t *testing.T) {
			t.Parallel()
			o := Options{DataSize: "192m"}
			if faults {
				o.Build = []string{"-tags", "faults,grpcnotrace"}
			}
			r := newPartialRig(t, o)
			for _, s := range all {
				r.suffer(s)
			}
		})
	}
}

// suffer plays one sickness and repairs it.
func (r *rig) suffer(s sickness) {
	ctx, sick := r.t.Context(), r.leader()
	if s.follower {
		sick = r.follower()
	}
	p, healthy := &sickNode{rig: r, node: r.Node(sick)}, []int{sick%3 + 1, (sick+1)%3 + 1}
	defer p.cure()
	before := r.term(healthy[0])
	r.must(s.begin(p))
	wait := r.longestWait(s.name, sick)
	for _, i := range healthy {
		r.must(r.WaitServing(ctx, i))
		r.must(Poll(ctx, s.name+": the status of "+r.Node(i).Name, time.Minute, func(ctx context.Context) error {
			return s.shownAt(ctx, p, i)
		}))
	}
	if s.unready {
		r.must(Poll(ctx, s.name+": the sick node is not ready", time.Minute, func(ctx context.Context) error {
			if text, err := p.node.get(ctx, p.node.MetricsURL()+"/readyz"); err == nil {
				return fmt.Errorf("/readyz says %q", text)
			}
			return nil
		}))
	}
	elections := r.term(healthy[0]) - before
	r.t.Logf("FIGURE %s: longest wait of a new client %v, elections: %d", s.name, wait, elections)
	if elections > electionsMax {
		r.t.Errorf("%s: %d elections, want at most %d", s.name, elections, electionsMax)
	}
	p.cure()
	r.steady(sick)
}

// electionsMax is the number of terms that one sickness may use up. Split votes use up terms, too.
const electionsMax = 5

func (r *rig) term(i int) int64 {
	d, err := r.diagnosis(r.t.Context(), i)
	r.must(err)
	term, err := d.Term.Int64()
	r.must(err)
	return term
}

// shownAt returns an error unless the status of node i describes the sickness of p.
func (s *sickness) shownAt(ctx context.Context, p *sickNode, i int) error {
	cause := regexp.MustCompile(strings.ReplaceAll(s.cause, "SICK", p.node.Name))
	d, err := p.diagnosis(ctx, i)
	switch {
	case err != nil:
		return err
	case !cause.MatchString(fmt.Sprint(d.Impairments)):
		return fmt.Errorf("the impairments are %v, want %s", d.Impairments, cause)
	case s.replaced && d.Leader == p.node.Name:
		return errors.New("the sick node still leads")
	case s.uncounted && d.Losses != 0:
		return fmt.Errorf("it can lose %d nodes, want 0", d.Losses)
	}
	return nil
}
