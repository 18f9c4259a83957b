package storage

import (
	"bytes"
	"fmt"
	"net/netip"
	"testing"

	"port67/internal/feature"
	"port67/storage/lease"
	"port67/storage/zone"
)

func standingRecord(a, name string) zone.Record {
	return zone.Record{Addr: addr(a), Name: name, Client: lease.Key("h" + a), Forward: zone.Present, Reverse: zone.Present, Written: 67}
}

// A former leader can record nothing. Its updates stay Uncertain until the current leader has checked them.
func TestNoteRecords_OnlyInThePresentTerm(t *testing.T) {
	w := newWorld(t, office())
	first := w.must(LeadZones{Node: "a"}).Revision
	w.must(NoteRecords{Term: first, Records: []zone.Record{standingRecord("10.67.0.12", "a.example.org")}})
	second := w.must(LeadZones{Node: "b"}).Revision
	if first == second {
		t.Fatalf("both terms are %d", first)
	}
	w.want(WrongEpoch, NoteRecords{Term: first, Records: []zone.Record{standingRecord("10.67.0.13", "b.example.org")}})
	w.want(Internal, NoteRecords{Term: second, Records: make([]zone.Record, 1)})
	if got := ViewOf(w.s).ZoneRecords(netip.Addr{}, 10); len(got) != 1 || got[0].Name != "a.example.org" {
		t.Errorf("%v", got)
	}
}

// Pages of records are complete, also where several names share an address.
func TestZoneRecords_ByPage(t *testing.T) {
	w := newWorld(t, office())
	term := w.must(LeadZones{}).Revision
	var all []zone.Record
	for i := range 20 {
		all = append(all, standingRecord(fmt.Sprint("10.67.0.", 1+i/3), fmt.Sprintf("host-%02d.example.org", i)))
	}
	w.must(NoteRecords{Term: term, Records: all})
	for limit := 1; limit < 8; limit++ {
		var got []zone.Record
		for after := (netip.Addr{}); ; after = got[len(got)-1].Addr {
			page := ViewOf(w.s).ZoneRecords(after, limit)
			if len(page) == 0 {
				break
			}
			got = append(got, page...)
		}
		if fmt.Sprint(got) != fmt.Sprint(all) {
			t.Errorf("by %d: %v", limit, got)
		}
	}
	if got := ViewOf(w.s).ZoneRecordsOf(addr("10.67.0.2")); fmt.Sprint(got) != fmt.Sprint(all[3:6]) {
		t.Errorf("of one address: %v", got)
	}
	if again := w.restored(); again.s.Digest() != w.s.Digest() || len(ViewOf(again.s).ZoneRecords(netip.Addr{}, 99)) != 20 {
		t.Error("a snapshot loses records")
	}
}

// A cluster without zones writes snapshots that members below feature level 3 can read, and has the same
// digest as these members.
func TestZones_NothingIsWrittenWithoutAny(t *testing.T) {
	w := newWorld(t, office())
	w.s.level = feature.Zones - 1
	w.s.settled.changed()
	w.want(WrongLevel, LeadZones{})
	w.want(WrongLevel, PutZoneKey{zone.Key{Name: "port67", Algorithm: "hmac-sha256", Secret: []byte("x")}})
	if b := w.snapshot(); bytes.Contains(b, []byte("\x05zones")) || bytes.Contains(b, []byte("\x05names")) {
		t.Error("a section for zones")
	}
	w = newWorld(t, office())
	before := w.s.Digest()
	w.must(PutZoneKey{zone.Key{Name: "port67", Algorithm: "hmac-sha256", Secret: []byte("x")}})
	if w.s.Digest() == before {
		t.Error("a key does not show in the digest")
	}
	w.must(DeleteZoneKey{Name: "port67"})
	if b := w.snapshot(); w.s.zones.Empty() && bytes.Contains(b, []byte("\x05zones")) {
		t.Error("a section for zones when the last key is gone")
	}
}
