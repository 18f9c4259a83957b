package storage

import (
	"fmt"
	"math/rand"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/reservation"
)

// hw is the hardware address of client n.
func hw(n byte) []byte { return []byte{2, 0x67, 0, 0, 0, n} }

// recordOf returns a record in the office subnet that reserves a for client n.
func recordOf(n byte, a string) reservation.Record {
	r := reservation.Record{Subnet: netip.MustParsePrefix(link), Hardware: [][]byte{hw(n)}}
	if a != "" {
		r.Address = addr(a)
	}
	return r
}

// printerRecord returns a Record with every field set.
func printerRecord(a string) reservation.Record {
	r := recordOf(9, a)
	r.Number, r.Revision, r.Hostname, r.Name, r.Note = 3, 5, "printer", "Printer, 2nd floor", "paper: A3"
	r.Labels = []reservation.Label{{Key: "rack", Value: "b12"}}
	r.ClientID, r.DUID = [][]byte{{1, 2, 3}}, [][]byte{{0, 3, 0, 1, 2, 0x67, 0, 0, 0, 9}}
	r.Created, r.Changed = reservation.Stamp{At: 67, By: "anna"}, reservation.Stamp{At: 68, By: "ben"}
	return r
}

func change(rs ...reservation.Record) ChangeReservations {
	c := ChangeReservations{Author: "anna"}
	for _, r := range rs {
		c.Changes = append(c.Changes, ReservationChange{Record: r, Choose: !r.Address.IsValid() && r.Hostname == ""})
	}
	return c
}

// TestChangeReservations_P5: a record reserves its address for its client, like a reservation in the
// configuration, as soon as the previous holder has left the address.
func TestChangeReservations_P5(t *testing.T) {
	w := newWorld(t, office())
	w.must(selecting(1, "10.67.0.12"))
	r := w.must(change(recordOf(2, "10.67.0.12"), recordOf(3, "10.67.0.200")))
	if len(r.Reserved) != 2 || r.Reserved[0] != (ReservationResult{1, addr("10.67.0.12")}) {
		t.Errorf("Reserved = %+v", r.Reserved)
	}
	w.must(bindIn(Renewing, 1, "10.67.0.12")) // The holder is not told to leave before its lease has ended.
	w.want(InUse, selecting(2, "10.67.0.12"))
	w.must(selecting(3, "10.67.0.200"))
	w.want(Reserved, selecting(4, "10.67.0.200"))
	w.must(Release{Addr: addr("10.67.0.12"), Key: client(1).Key})
	w.after(1<<20, Tick{})
	w.want(Reserved, selecting(1, "10.67.0.12"))
	w.must(selecting(2, "10.67.0.12"))
	for n := byte(10); n < 19; n++ {
		if a, _ := w.view().Suitable(client(n), link, netip.Addr{}, nil, nil); a == addr("10.67.0.12") {
			t.Errorf("client %d is offered what another one has reserved", n)
		} else {
			w.must(selecting(n, a.String()))
		}
	}
	pool := w.s.config.Subnets()[0].Pools[0]
	if u := w.view().PoolUsage(pool); u.Size != 9 || u.Held != 9 {
		t.Errorf("PoolUsage = %+v, want 9 of 9: the reserved address is nobody else's", u)
	}
	if _, refusal := w.view().Suitable(client(30), link, netip.Addr{}, nil, nil); refusal != Exhausted {
		t.Errorf("refusal %v", refusal)
	}
	w.must(ChangeReservations{Changes: []ReservationChange{{Record: reservation.Record{Number: 1}, Delete: true}}})
	if u := w.view().PoolUsage(pool); u.Size != 10 || u.Held != 10 {
		t.Errorf("PoolUsage = %+v after the end of the reservation", u)
	}
}

// TestChangeReservations_AllOrNone: one invalid change prevents all others, and each invalid change gets its
// reason.
func TestChangeReservations_AllOrNone(t *testing.T) {
	w := newWorld(t, office(printer("10.67.0.100")))
	w.must(change(recordOf(2, "10.67.0.50")))
	place := reservation.Record{Subnet: netip.MustParsePrefix(link), Place: reservation.RelayIdentity{Circuit: "p1"}, Address: addr("10.67.0.51")}
	for _, test := range []struct {
		why string
		c   ChangeReservations
	}{
		{"10.67.0.50 is already reserved: reservation 1 of 10.67.0.50", change(recordOf(3, "10.67.0.50"))},
		{"the client already has a reservation on this link: reservation 1", change(recordOf(2, "10.67.0.60"))},
		{"10.67.0.100 is reserved in the configuration", change(recordOf(3, "10.67.0.100"))},
		{"reservation 2 of 2: 10.67.0.61 is listed twice", change(recordOf(3, "10.67.0.61"), recordOf(4, "10.67.0.61"))},
		{"reservation 2 of 2: the client is listed twice", change(recordOf(3, "10.67.0.61"), recordOf(3, "10.67.0.62"))},
		{"network or broadcast", change(recordOf(3, "10.67.0.255"))},
		{"10.68.0.1 is outside", change(recordOf(3, "10.68.0.1"))},
		{"hostname: ", change(func() reservation.Record { r := recordOf(3, "10.67.0.61"); r.Hostname = "a b"; return r }())},
		{"not a subnet of the configuration", change(reservation.Record{Subnet: netip.MustParsePrefix("10.99.0.0/24"), Hardware: [][]byte{hw(1)}, Hostname: "x"})},
		{"there is no reservation 7", change(reservation.Record{Number: 7})},
		{"a device (hardware, client-id, duid) or for a place", change(func() reservation.Record { r := place; r.Hardware = [][]byte{hw(5)}; return r }())},
		{"changed in the meantime", ChangeReservations{Changes: []ReservationChange{{Record: reservation.Record{Number: 1}, Delete: true, Expected: 67}}}},
	} {
		r := w.do(test.c)
		if r.Refusal != BadReservation || !strings.Contains(r.Detail, test.why) {
			t.Errorf("%v: %s; want %q", r.Refusal, r.Detail, test.why)
		}
		if n := w.s.reservations.Len(); n != 1 {
			t.Fatalf("%s: %d records, want the one of before", test.why, n)
		}
	}
	w.must(change(place))
	c := client(7)
	c.RelayInfo = "\x01\x02p1"
	if a, _ := w.view().Suitable(c, link, netip.Addr{}, nil, nil); a != addr("10.67.0.51") {
		t.Errorf("who is at the place is offered %v", a)
	}
	// Two reservations can swap their addresses.
	w.must(change(recordOf(3, "10.67.0.52")))
	one, other := recordOf(2, "10.67.0.52"), recordOf(3, "10.67.0.50")
	one.Number, other.Number = 1, 3
	w.must(change(one, other))
	if r, ok := w.s.reservations.At(addr("10.67.0.52")); !ok || r.Number != 1 || r.Created.At >= r.Changed.At {
		t.Errorf("%+v", r)
	}
}

// TestChangeReservations_Choose: the log chooses free addresses, and never the same address twice.
func TestChangeReservations_Choose(t *testing.T) {
	w := newWorld(t, office())
	w.must(selecting(1, "10.67.0.10"))
	w.must(change(recordOf(2, "10.67.0.11")))
	r := w.must(change(recordOf(3, ""), recordOf(4, "10.67.0.12"), recordOf(5, "")))
	want := []ReservationResult{{2, addr("10.67.0.13")}, {3, addr("10.67.0.12")}, {4, addr("10.67.0.14")}}
	got := slices.Clone(r.Reserved)
	slices.SortFunc(got, func(a, b ReservationResult) int { return a.Address.Compare(b.Address) })
	slices.SortFunc(want, func(a, b ReservationResult) int { return a.Address.Compare(b.Address) })
	for i := range want {
		if got[i].Address != want[i].Address {
			t.Errorf("Reserved = %+v, want the addresses of %+v", r.Reserved, want)
			break
		}
	}
	var more []reservation.Record
	for n := byte(20); n < 26; n++ {
		more = append(more, recordOf(n, ""))
	}
	w.want(BadReservation, change(more...)) // Five are left.
	w.must(change(more[:5]...))
	if u := w.view().PoolUsage(w.s.config.Subnets()[0].Pools[0]); u.Size != 1 || u.Held != 1 {
		t.Errorf("PoolUsage = %+v", u)
	}
}

// TestSetConfig_LeavesRecordsAlone: records survive a new configuration, even one without their subnet.
// Reservations in the configuration take precedence over records.
func TestSetConfig_LeavesRecordsAlone(t *testing.T) {
	w := newWorld(t, office())
	w.must(change(recordOf(2, "10.67.0.15")))
	elsewhere := &config.Config{Subnets: []config.Subnet{{Prefix: netip.MustParsePrefix("10.68.0.0/24")}}}
	w.must(SetConfig{Expected: 1, Config: elsewhere})
	w.must(SetConfig{Expected: 2, Config: office()})
	w.want(Reserved, selecting(1, "10.67.0.15"))
	w.must(selecting(2, "10.67.0.15"))
	again := world{t: t, s: w.restored().s, n: w.n}
	again.want(Reserved, selecting(1, "10.67.0.15"))
	w.must(SetConfig{Expected: 3, Config: office(printer("10.67.0.15"))})
	w.want(Reserved, selecting(3, "10.67.0.15"))
	if a, _ := w.view().Suitable(client(2), link, netip.Addr{}, nil, nil); a == addr("10.67.0.15") {
		t.Errorf("client 2 is offered %v, which the configuration has promised to another one since", a)
	}
	old := newWorldAt(t, feature.Records-1, office())
	old.want(WrongLevel, change(recordOf(2, "10.67.0.15")))
}

// TestPlanReservations_InParts: a plan that is built one change at a time while the log advances equals a
// plan that is built at once, except for the log's changes in between.
func TestPlanReservations_InParts(t *testing.T) {
	w := newWorld(t, office())
	w.must(change(recordOf(2, "10.67.0.11")))
	moved := recordOf(2, "10.67.0.12") // Its old address is free for another.
	moved.Number = 1
	for _, test := range []struct {
		name      string
		meanwhile Command
		want      string
	}{
		{"nothing happens", Tick{}, "10.67.0.10 10.67.0.12 10.67.0.11 []"},
		{"the last address is taken", change(recordOf(9, "10.67.0.200")), "10.67.0.10 10.67.0.12 10.67.0.11 " +
			"[{3 10.67.0.200 is already reserved: reservation 2 of 10.67.0.200 address}]"},
	} {
		p := PlanReservations(change(recordOf(3, ""), moved, recordOf(4, "10.67.0.11"), recordOf(5, "10.67.0.200")).Changes, 9)
		parts := 1
		for ; p.Go(w.view(), 1); parts++ {
			if parts == 2 {
				w.must(test.meanwhile)
			}
		}
		r := p.Records
		got := fmt.Sprint(r[0].Address, " ", r[1].Address, " ", r[2].Address, " ", p.Problems)
		if got != test.want || parts != 4 {
			t.Errorf("%s: %s in %d parts, want %s in 4", test.name, got, parts, test.want)
		}
	}
}

// BenchmarkReservations measures the time to add one reservation to 200,000, and the memory per reservation.
func BenchmarkReservations(b *testing.B) {
	c := &config.Config{Subnets: []config.Subnet{{
		Prefix: netip.MustParsePrefix("10.64.0.0/10"), Pools: []config.Pool{{Range: span("10.64.0.10", "10.127.255.200")}},
	}}}
	w := newWorld(b, c)
	n := 0
	some := func(many int) ChangeReservations {
		var c ChangeReservations
		for range many {
			n++
			c.Changes = append(c.Changes, ReservationChange{Choose: true, Record: reservation.Record{
				Subnet: netip.MustParsePrefix("10.64.0.0/10"), Hardware: [][]byte{{2, 0x67, 0, byte(n >> 16), byte(n >> 8), byte(n)}},
				Hostname: fmt.Sprint("host-", n), Name: fmt.Sprint("device ", n),
			}})
		}
		return c
	}
	apply := func(c Command) {
		w.n++
		if r := w.s.Apply(w.n, Entry{At: w.s.clock, Commands: []Command{c}})[0]; r.Refusal != Granted {
			b.Fatal(r.Detail)
		}
	}
	before := heap()
	for range 10 {
		apply(some(ReservationChangesMax))
	}
	each := float64(heap()-before) / float64(n)
	for b.Loop() {
		apply(some(1))
	}
	b.ReportMetric(each, "octets/reservation")
}

// TestChangeReservations_Names_DD_001: the host name of a record resolves to its address, and no other client
// can take the name. The zone changes with the record.
func TestChangeReservations_Names_DD_001(t *testing.T) {
	domain := "example.org"
	w := newWorld(t, office(func(c *config.Config) { c.DDNS.Domain = &domain }))
	serial := w.view().LastSerial()
	r := recordOf(2, "10.67.0.15")
	r.Hostname = "Printer"
	w.must(change(r))
	c := w.s.config
	if of := c.ReservedName("printer.example.org"); len(of) != 1 || of[0].Address != r.Address || w.view().LastSerial() == serial {
		t.Errorf("%+v, serial number %d after %d", of, w.view().LastSerial(), serial)
	}
	if got := c.ReservedNames(); !slices.Equal(got, []string{"printer.example.org"}) {
		t.Errorf("%q", got)
	}
	if mine, theirs := c.NameOf(r.Address, "other"), c.NameOf(addr("10.67.0.12"), "printer"); mine != "printer.example.org" || theirs != "" {
		t.Errorf("its client is %q, another one %q", mine, theirs)
	}
}

// TestBook_AgreesWithAMap applies random operations to the records and to a plain map.
func TestBook_AgreesWithAMap(t *testing.T) {
	r := rand.New(rand.NewSource(67))
	b, model := reservation.NewBook(), map[uint64]reservation.Record{}
	for range 4000 {
		n := uint64(1 + r.Intn(60))
		one := recordOf(byte(n), fmt.Sprint("10.67.0.", 100+n))
		one.Number, one.Hostname = n, fmt.Sprint("h", r.Intn(5))
		if r.Intn(4) == 0 {
			one.Address = netip.Addr{}
		}
		if r.Intn(3) == 0 {
			b.Delete(n)
			delete(model, n)
		} else {
			b.Put(one)
			model[n] = one
		}
		a, want := addr(fmt.Sprint("10.67.0.", 100+n)), model[n]
		at, ok := b.At(a)
		if has := want.Address == a; ok != has || b.Has(a) != has || ok && at.Number != n {
			t.Fatalf("At(%v) = %+v, %t", a, at, ok)
		}
		named := 0
		for _, o := range model {
			if o.Hostname == one.Hostname {
				named++
			}
		}
		if got := len(b.Called(strings.ToUpper(one.Hostname))); got != named || b.Len() != len(model) {
			t.Fatalf("%d are called %s, want %d; %d in all, want %d", got, one.Hostname, named, b.Len(), len(model))
		}
		if found := b.Having(reservation.HardwareIdentity(hw(byte(n)))); len(found) > 1 || (len(found) == 1) != (want.Number != 0) {
			t.Fatalf("of client %d: %+v", n, found)
		}
	}
	for bits := 24; bits <= 32; bits++ {
		p, want := netip.PrefixFrom(addr("10.67.0.128"), bits).Masked(), 0
		for _, r := range model {
			if p.Contains(r.Spot().Addr) {
				want++
			}
		}
		if got := b.Within(p); got != want {
			t.Errorf("%d records in %v, want %d", got, p, want)
		}
	}
	then, sum := b.Copy(), b.Sum()
	for n := range model {
		b.Delete(n) // A copy stays as it was.
		if r, ok := then.At(model[n].Address); ok != model[n].Address.IsValid() || ok && r.Number != n {
			t.Errorf("in a copy %v has %+v, want record %d", model[n].Address, r, n)
		}
	}
	again := reservation.NewBook()
	again.SetCounters(b.Last, b.Revision)
	for record := range then.Now() {
		again.Put(record)
	}
	if !slices.Equal(again.Sum(), sum) {
		t.Error("P14: the same records have another digest")
	}
}
