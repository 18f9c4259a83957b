package waiting

import (
	"fmt"
	"testing"
	"time"

	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp4"
	"port67/server/diag/delivery"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/storagetest"
)

// bench is a node with an empty configuration, and its table.
type bench struct {
	*storagetest.NoQuorum
	now       time.Time
	elsewhere time.Time
	table     Table
}

func (b *bench) Now() time.Time               { return b.now }
func (b *bench) Upper() (lease.Instant, bool) { return b.At, true }
func (*bench) InTouch() bool                  { return true }
func (*bench) Elsewhere(dhcp.Exchange) bool   { return false }

func (b *bench) LastElsewhere(dhcp.Exchange) time.Time { return b.elsewhere }

func newBench(t *testing.T) *bench {
	b := &bench{NoQuorum: storagetest.New(), now: time.Unix(1_800_000_000, 0)}
	b.table.Node = b
	if err := b.Found("test", storagetest.Member("n1", "10.67.0.2")); err != nil {
		t.Fatal(err)
	}
	if err := b.Must(storage.SetConfig{Config: &config.Config{}}); err != nil {
		t.Fatal(err)
	}
	return b
}

// say enters one message for each of n devices, after a pause.
func (b *bench) say(pause time.Duration, name string, n int, s step, o outcome.Outcome) {
	b.now = b.now.Add(pause)
	r := Record{Ingress: &dhcp.Ingress{}, Outcome: o}
	for i := range n {
		m := r.message(s, "rack", false)
		m.key = lease.ClientIDKey(fmt.Append(nil, name, i))
		b.table.enter(delivery.Origin{}, &m)
	}
}

func (b *bench) group(o outcome.Outcome) Group {
	return ByCause(b.table.Devices())[Cause{Outcome: o, Link: "rack"}]
}

func TestTable_ANewOutcomeCounts(t *testing.T) {
	const future = outcome.Outcome(250)
	b := newBench(t)
	for range 4 {
		b.say(8*time.Second, "device", many, seeks, future)
	}
	if g := b.group(future); !g.IsOutage() {
		t.Errorf("got %+v, want an outage", g)
	}
}

// The cause stays the same during all steps of the loop.
func TestTable_Declines(t *testing.T) {
	b := newBench(t)
	for round := range 5 {
		for i, o := range []outcome.Outcome{outcome.Offered, outcome.Acknowledged, outcome.Declined} {
			b.say([]time.Duration{10 * time.Second, 0, time.Second}[i], "device", several, step(i+1), o)
			if g := b.group(outcome.Declined); round > 2 && !g.IsOutage() {
				t.Errorf("round %d, after %v: got %+v, want an outage", round, o, g)
			}
		}
	}
	b.say(10*time.Second, "device", several, seeks, outcome.Offered)
	b.say(0, "device", several, requests, outcome.Acknowledged)
	b.now = b.now.Add(firstRepeat)
	if got := b.table.Devices(); len(got) != 0 {
		t.Errorf("after the devices have kept their addresses: got %v, want none", got)
	}
}

// A survey must not skip a young entry that becomes suspect without another message.
func TestTable_SuspectByTime(t *testing.T) {
	b := newBench(t)
	b.say(0, "device", 1, seeks, outcome.SendFailed)
	b.now = b.now.Add(acceptMax)
	if got := b.table.Devices(); len(got) != 1 {
		t.Errorf("got %v, want one device", got)
	}
}

// All nodes may grant a lease, but only one commits its DECLINE.
func TestTable_DeclinesThatAnotherNodeCommits(t *testing.T) {
	for _, o := range []outcome.Outcome{outcome.HandledElsewhere, outcome.NotHolder} {
		b := newBench(t)
		for range 4 {
			b.say(10*time.Second, "device", several, requests, outcome.Acknowledged)
			b.now = b.now.Add(time.Second)
			for i := range several + 1 { // The last device has not asked this node.
				var d dhcp4.Decision
				d.Key = lease.ClientIDKey(fmt.Append(nil, "device", i))
				b.table.Read4(&Record{Ingress: &dhcp.Ingress{}, Outcome: o}, &dhcp4.Query{Type: dhcp4.Decline}, &d)
			}
		}
		if g := b.group(outcome.Declined); !g.IsOutage() || len(b.table.Devices()) != several {
			t.Errorf("%v: got %v, want an outage of three devices", o, b.table.Devices())
		}
	}
}

func TestTable_Flood(t *testing.T) {
	b := newBench(t)
	for range 4 {
		b.say(8*time.Second, "device", many, seeks, outcome.Offered)
	}
	b.say(0, "forged", 4*entriesMax, seeks, outcome.Offered)
	if g := b.group(outcome.Offered); g.Len() != many || len(b.table.entries) != entriesMax {
		t.Errorf("%d devices wait among %d entries, want %d among %d", g.Len(), len(b.table.entries), many, entriesMax)
	}
}

// The service address has moved after the third try.
func TestTable_TriesAtAnotherNode(t *testing.T) {
	b := newBench(t)
	for range 3 {
		b.say(6*time.Second, "device", many, seeks, outcome.Offered)
	}
	b.now = b.now.Add(30 * time.Second)
	before := b.group(outcome.Offered).IsOutage()
	b.elsewhere = b.now.Add(-14 * time.Second)
	if after := b.group(outcome.Offered).IsOutage(); before || !after {
		t.Errorf("an outage without the fourth try: %t; with it: %t; want false and true", before, after)
	}
	b.elsewhere = b.now
	if !b.group(outcome.Offered).IsOutage() {
		t.Error("the outage has ended with the fifth try")
	}
}
