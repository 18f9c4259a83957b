package change

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"port67/server/dhcp6/wire6"
	"port67/server/diag/lastseen"
	"port67/server/rehearsal"
	"port67/storage/lease"
)

// bindRouter gives a router the address 2001:db8:67::1f, and a prefix for each IAID.
func (s *site) bindRouter(iaids ...byte) {
	s.Helper()
	const clientID, serverID, iaNA, iaPD, iaAddress = 1, 2, 3, 25, 5
	duid := []byte("\x00\x03\x00\x01router")
	a := netip.MustParseAddr("2001:db8:67::1f")
	ia := func(id byte) []byte { return append([]byte{0, 0, 0, id}, make([]byte, 8)...) }
	m := s.node.FirstMessage(rehearsal.Client{Key: lease.AddressesKey(1, duid)}, a)
	m.Payload = wire6.AppendOption([]byte("\x03xid"), clientID, duid)
	m.Payload = wire6.AppendOption(m.Payload, serverID, s.node.View().ServerDUID())
	named := wire6.AppendOption(ia(1), iaAddress, append(a.AsSlice(), make([]byte, 8)...))
	m.Payload = wire6.AppendOption(m.Payload, iaNA, named)
	for _, id := range iaids {
		m.Payload = wire6.AppendOption(m.Payload, iaPD, ia(id))
	}
	got := s.receive("router", &m)
	if got.Kind != rehearsal.Grant {
		s.Fatal(got.Outcome)
	}
	for i, l := range got.Leases[:min(len(got.Leases), 2)] {
		s.last["router"].Leases[i] = lastseen.Lease{Addr: l.Addr, Bits: l.Bits, Time: got.LeaseTime}
	}
}

func TestRehearse_ComparesEachIA(t *testing.T) {
	const addresses, prefixes = `::1f"}`, `, {range: "2001:db8:1::/55", length: 56}`
	const address, first, second = "2001:db8:67::1f", "2001:db8:1::", "2001:db8:1:100::"
	for _, c := range []struct {
		name       string
		edit       []string
		want, lost string
	}{
		{"no prefix pool", []string{prefixes, ""}, "1 client gets no prefix: outside_pools", first + " " + second},
		{"room for one prefix", []string{"/55", "/56"}, "1 client gets no prefix: outside_pools", second},
		{"other prefixes", []string{"db8:1::", "db8:2::"}, "1 client gets another prefix: outside_pools", first + " " + second},
		{"other addresses", []string{"::1f", "::1e"}, "1 client gets another address: outside_pools", address},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newSite(t, addresses, addresses+prefixes)
			s.bindRouter(1, 2)
			if got := forecast(t, s.options(c.edit...)); got != "1 of 1; "+c.want {
				t.Errorf("got  %s\nwant 1 of 1; %s", got, c.want)
			}
			r, err := Rehearse(s.options(c.edit...))
			if err != nil {
				t.Fatal(err)
			}
			var lost []string
			for a, cause := range r.Holders {
				if cause != nil {
					lost = append(lost, a.String())
				}
			}
			slices.Sort(lost)
			want := strings.Fields(c.lost)
			slices.Sort(want)
			if !slices.Equal(lost, want) || len(r.Holders) != 3 {
				t.Errorf("%v of %d leases are lost, want %v of 3", lost, len(r.Holders), want)
			}
		})
	}
}

// The prefix of a removed pool is still booked, but is on no link.
func TestRehearse_ARouterIsCountedOnceAfterItsPoolIsRemoved(t *testing.T) {
	const addresses, prefixes = `::1f"}`, `, {range: "2001:db8:1::/55", length: 56}`
	s := newSite(t, addresses, addresses+prefixes)
	s.bindRouter(1)
	var err error
	s.node, err = rehearsal.StageOn(s.state, decode(t, siteYAML), s.node.Now())
	if err != nil {
		t.Fatal(err)
	}
	if got, want := forecast(t, s.options()), "1 of 1; 1 client gets a prefix for the first time: served"; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
