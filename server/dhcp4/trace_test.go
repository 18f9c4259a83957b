package dhcp4

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

// A decision is the same with and without a Trace.
func TestTrace_DecidesNothing(t *testing.T) {
	for _, kind := range []MessageType{Discover, Request, Inform, 0} {
		w := newWorld(t, testConfig())
		q, in := query(kind, 7), heard("", "")
		if kind == Inform {
			q.CIAddr = ip("10.67.0.9")
		}
		plain := Decide(w.view(), q, in, &w.self)
		var trace Trace
		w.self.Trace = &trace
		traced := Decide(w.view(), q, in, &w.self)
		if traced.Silence != trace.Decision.Silence {
			t.Errorf("type %d: why %d, traced as %d", kind, traced.Silence, trace.Decision.Silence)
		}
		traced.trace = nil
		if plain.Silence != traced.Silence || plain.Answer.Result.Lease.Addr != traced.Answer.Result.Lease.Addr || plain.Key != traced.Key ||
			plain.Answer.Hold != traced.Answer.Hold || !cmp.Equal(plain.Classes, traced.Classes) {
			t.Errorf("type %d: %+v, traced %+v", kind, plain, traced)
		}
	}
}

// Without a Trace, tracing allocates nothing. The test pins the cost of Decide and Reply.
func TestTrace_NilCostsNothing(t *testing.T) {
	var none *Trace
	w := newWorld(t, testConfig())
	view := w.view()
	m := Message{}
	c, d := chooser{}, Decision{}
	if n := testing.AllocsPerRun(100, func() {
		_ = none.begin(view, false)
		none.located(&clientLink{}, zero)
		none.decided(&c, &d)
		none.granted(&grant{}, nil)
		none.replied(d.Answer.Result, &m, 0)
	}); n != 0 {
		t.Errorf("%v allocations for a trace that nobody wants", n)
	}
}
