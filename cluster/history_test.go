package cluster

import (
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"port67/storage"
	"port67/storage/history"
)

// past returns a node's history of an address, oldest first.
func (m *member) past(c storage.Bind) []history.Entry {
	m.t.Helper()
	page, err := m.History(patient(m.t), history.Query{Addr: c.Addr, Limit: 100})
	if err != nil {
		m.t.Fatal(err)
	}
	if len(page.Gaps) > 0 {
		m.t.Errorf("%s has gaps: %+v", m.info.Name, page.Gaps)
	}
	var out []history.Entry
	for i := range page.Events {
		out = append(out, page.Events[len(page.Events)-1-i])
	}
	return out
}

// what lists the kinds of the events, with the index of their entries.
func what(events []history.Entry) (out []history.Position) {
	for _, e := range events {
		out = append(out, history.Position{Index: e.Index, Ordinal: uint32(e.What)})
	}
	return out
}

// TestHistory_OfEveryNode: each node reports the same events exactly once, including after restarts and
// snapshots, and after joining later. Events that a node applied live have their real time.
func TestHistory_OfEveryNode(t *testing.T) {
	t.Parallel()
	first := foundWith(t, Options{HistoryMax: 1 << 20})
	c := bind(1)
	// Until a node knows the cluster time, it estimates the times of events.
	eventually(t, "the cluster time", func() bool { _, known := first.clusterClock.UpperBound(); return known })
	begun := time.Now().Unix() - 1 // The age of an entry is a difference of whole seconds.
	first.mustPropose(c)
	if err := first.raft.Snapshot().Error(); err != nil {
		t.Fatal(err)
	}
	first.mustPropose(storage.Release{Addr: c.Addr, Key: c.Client.Key})
	live := first.past(c)
	for _, e := range live {
		if e.Reckoned || e.Wall < begun || e.Wall > time.Now().Unix() {
			t.Errorf("event %+v: want the time at which it happened, since %d", e, begun)
		}
	}
	for range 2 {
		_ = first.kill()
		first.relisten()
		first.start()
		if err := first.Barrier(patient(t)); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(what(live), what(first.past(c))); diff != "" {
			t.Errorf("after a restart:\n%s", diff)
		}
	}
	second := first.grow("n2")
	second.mustPropose(c)
	if err := first.Barrier(patient(t)); err != nil {
		t.Fatal(err)
	}
	if err := second.Barrier(patient(t)); err != nil {
		t.Fatal(err)
	}
	want := what(first.past(c))
	if len(want) != 3 || history.EventKind(want[0].Ordinal) != history.Bound ||
		history.EventKind(want[1].Ordinal) != history.Released {
		t.Errorf("history %v, want bound, released, and bound again", want)
	}
	if diff := cmp.Diff(want, what(second.past(c))); diff != "" {
		t.Errorf("what the second node knows:\n%s", diff)
	}
	all := first.told(history.Position{})
	if err := second.Barrier(patient(t)); err != nil {
		t.Fatal(err)
	}
	for i, at := range all { // A reader of the first node continues at the second.
		if diff := cmp.Diff(what(all[i+1:]), what(second.told(at.Position)[:len(all)-i-1])); diff != "" {
			t.Errorf("after %v at the second node:\n%s", at.Position, diff)
		}
	}
}

// told returns a node's events after a position.
func (m *member) told(after history.Position) (all []history.Entry) {
	m.t.Helper()
	next, err := m.Follow(after)
	for err == nil {
		var more []history.Entry
		if more, err = next(); len(more) == 0 {
			break
		}
		all = append(all, more...)
	}
	if err != nil {
		m.t.Fatal(err)
	}
	return all
}

// toldFrom returns a node's events after a position, and the number of gaps.
func (m *member) toldFrom(after history.Position) (all []history.Entry, gaps int) {
	m.t.Helper()
	for next := m.HistoryFrom(after); ; {
		list, err := next()
		if err != nil {
			m.t.Fatal(err)
		}
		if len(list) == 0 {
			return all, gaps
		}
		for _, r := range list {
			if r.Gap != nil {
				gaps++
				continue
			}
			all = append(all, r.Entry)
		}
	}
}

// A node that has received a snapshot instead of the log asks the other nodes for the events that its journal
// lacks. If no node answers, it reports a gap.
func TestHistoryFrom_AsksTheOthers(t *testing.T) {
	t.Parallel()
	first := foundWith(t, Options{HistoryMax: 1 << 20, LogLimits: LogLimits{Octets: 100 << 10, KeepOctets: 50 << 10, KeepLeast: 5}})
	for i := range 20 {
		first.mustPropose(bind(i))
	}
	first.reconfigure(15, 20<<10)
	eventually(t, "the log is cut", func() bool { return first.logLen() < 15 })
	second := first.grow("n2")
	first.mustPropose(bind(99))
	if err := second.Barrier(patient(t)); err != nil {
		t.Fatal(err)
	}
	begin := history.Position{Index: 5}
	want, _ := first.toldFrom(begin)
	if got, gaps := second.toldFrom(begin); len(want) < 35 || gaps > 0 || !cmp.Equal(what(want), what(got)) {
		t.Errorf("%d gaps; the node with all of it differs:\n%s", gaps, cmp.Diff(what(want), what(got)))
	}
	if err := first.kill(); err != nil {
		t.Logf("the first node ends: %v", err)
	}
	// Each snapshot leaves a gap, and the leader sends another one if it cuts its log during the transfer.
	if got, gaps := second.toldFrom(begin); gaps == 0 || len(got) == 0 || got[len(got)-1].Index != want[len(want)-1].Index {
		t.Errorf("alone: %d events and %d gaps, want a gap, and the events after it", len(got), gaps)
	}
}

// TestChanges_OfEveryNode: each node reports the changes that it applies, from its own copy of the state.
func TestChanges_OfEveryNode(t *testing.T) {
	t.Parallel()
	first := foundWith(t, Options{})
	second := first.grow("n2")
	for _, m := range []*member{first, second} {
		if err := m.Barrier(patient(t)); err != nil { // The second node may not have applied the first change.
			t.Fatal(err)
		}
		next := m.Changes().Follow()
		c := bind(1)
		first.mustPropose(c)
		<-m.Changes().Grown(next)
		addrs, _, ok := m.Changes().After(nil, next, 10)
		if !ok || len(addrs) != 1 || addrs[0] != c.Addr {
			t.Errorf("%s: %v, %t, want %v", m.info.Name, addrs, ok, c.Addr)
		}
		m.Read(func(v storage.View) {
			if l, ok := v.Lease(c.Addr); !ok || l.Client != c.Client.Key {
				t.Errorf("%s tells of a change before it is in the state", m.info.Name)
			}
		})
	}
}

func TestHistory_Off(t *testing.T) {
	t.Parallel()
	m := found(t)
	if _, err := m.History(patient(t), history.Query{Limit: 1}); !errors.Is(err, storage.ErrRefused) {
		t.Errorf("History = %v, want ErrRefused", err)
	}
}
