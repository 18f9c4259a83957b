package storage

import (
	"testing"

	"port67/internal/feature"
	"port67/storage/access"
	"port67/storage/config"
	"port67/storage/lease"
)

func TestDates_Outage(t *testing.T) {
	for level, dated := range map[uint32]bool{
		feature.Dates - 1: false, feature.Dates: true, Level: true,
	} {
		w := newWorldAt(t, level, office())
		w.must(Checkpoint{Wall: noon})
		l := w.must(selecting(1, "10.67.0.10")).Lease
		w.must(AddToken{Hash: [32]byte{1}, Expires: w.s.clock + hour})
		w.must(Checkpoint{Wall: noon + 60})
		if w.view().NeedsEvent(l.Addr, w.s.clock+hour) || len(w.s.tokens) != 1 {
			t.Errorf("level %d: a short outage has outdated the event, or ended the join token", level)
		}
		w.must(Checkpoint{Wall: noon + 3*day})
		if got := w.view().NeedsEvent(l.Addr, w.s.clock+hour); got != dated || dated != (len(w.s.tokens) == 0) {
			t.Errorf("level %d: needs an event: %t; %d join tokens", level, got, len(w.s.tokens))
		}
		if !dated {
			continue
		}
		r := w.must(Extend{Addr: l.Addr, Key: l.Client, OnlyEvent: true})
		if got := w.lease("10.67.0.10"); got != l || r.AckedTime != hour {
			t.Errorf("got %+v for %d s, want %+v for an hour", got, r.AckedTime, l)
		}
		w.must(AdvanceTime{By: 3 * day})
		if got := w.restored().view().Calendar().Wall(l.Start); got != noon+1 {
			t.Errorf("the lease began at %d, want %d", got, noon+1)
		}
	}
}

func TestDates_BackupOfLowerLevel(t *testing.T) {
	w := newWorldAt(t, feature.Dates-1, office())
	w.must(Checkpoint{Wall: noon})
	l := w.must(selecting(1, "10.67.0.10")).Lease
	first := node("new")
	first.Level = Level
	w.s.Prepare(Found{ClusterID: "restored", Node: first}, noon+day)
	w.must(w.view().FirstCommand(noon + day))
	if c := w.view().Calendar(); c.Wall(l.Start) != noon+1 || c.Wall(w.s.clock) != noon+day {
		t.Errorf("calendar %v, want the lease at %d and the present a day later", c, noon+1)
	}
}

func TestSerial_RFC1982_3_2_NeverGoesBackwards(t *testing.T) {
	conf := office(func(c *config.Config) { c.DDNS.Domain = new("dhcp.example.org") })
	w, wall := newWorld(t, office()), int64(noon)
	w.must(SetConfig{Expected: w.s.revision, Config: conf, Wall: wall})
	for range 60 {
		wall += 30 * day
		w.after(30*day, Checkpoint{Wall: wall})
	}
	if lag := wall - w.s.serials.Wall(); lag > serialStep {
		t.Errorf("after five quiet years the serial number is %d days behind, so a restore cannot pass it", lag/day)
	}
	before := uint32(w.view().LastSerial())
	w.must(SetConfig{Expected: w.s.revision, Config: conf, Wall: wall + 5*365*day})
	if after := uint32(w.view().LastSerial()); int32(after-before) <= 0 {
		t.Errorf("serial number %d after %d", after, before)
	}
}

func TestDates_ExpiredTokensStayForTheirAlarm(t *testing.T) {
	for level, kept := range map[uint32]int{
		feature.ExpiredTokens - 1: 0, feature.ExpiredTokens: 1, Level: 1,
	} {
		w := newWorldAt(t, level, office())
		w.must(PutAccount{Account: access.Account{Name: "ada", Role: access.Viewer}})
		for i, valid := range []lease.Instant{day, 8 * day} {
			w.must(AddAPIToken{access.Token{
				Hash: [32]byte{byte(i)}, Account: "ada", Role: access.Viewer, Expires: w.s.clock + valid,
			}})
		}
		for _, want := range []int{kept, 0} {
			w.after(12*day, Tick{})
			w = w.restored()
			if got := w.s.access.Tokens(); len(got) != want {
				t.Errorf("level %d: got %v, want %d tokens", level, got, want)
			}
		}
	}
}
