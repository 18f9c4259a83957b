package zones

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"

	"golang.org/x/net/dns/dnsmessage"

	"port67/server/dns/names"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/reservation"
)

// hostIn returns the address with the number n in a subnet.
func hostIn(p netip.Prefix, n int) netip.Addr {
	a := p.Addr()
	for range n {
		a = a.Next()
	}
	return a
}

// randomSite returns a site with more subnets than serial numbers. The subnets have both IP versions, all
// kinds of sizes, and two domains or none. The hosts 1 to 3 may be reserved, and 8 to 15 are a pool.
func randomSite(t *testing.T, r *rand.Rand) site {
	domains := []string{"a.example.org", "b.example.org", ""}
	c := new(config.Config)
	var records []storage.ReservationChange
	for i := range 80 {
		p := netip.MustParsePrefix([]string{
			fmt.Sprintf("10.%d.%d.0/%d", i/32, i%32*4, 22+r.IntN(5)),
			fmt.Sprintf("10.9.%d.%d/26", i/4, i%4*64),
			fmt.Sprintf("2001:db8:%d:%x::/%d", i/32, i%32*16, 60+r.IntN(5)),
		}[r.IntN(3)])
		sub := config.Subnet{
			Prefix: p, Pools: []config.Pool{{Range: config.AddrRange{First: hostIn(p, 8), Last: hostIn(p, 15)}}},
		}
		sub.DDNS.Domain = &domains[r.IntN(3)]
		for n := 1; n <= 3; n++ {
			own := config.Reservation{Hardware: [][]byte{{2, 0, 0, 0, byte(i), byte(n)}}, Address: hostIn(p, n)}
			if r.IntN(4) > 0 {
				own.Hostname = fmt.Sprintf("srv-%d-%d", i, n)
			}
			switch r.IntN(4) {
			case 0:
				sub.Reservations = append(sub.Reservations, own)
			case 1:
				c.Reservations = append(c.Reservations, own)
			case 2:
				record := reservation.Record{Subnet: p, Hardware: own.Hardware}
				record.Address = own.Address
				record.Hostname = own.Hostname
				records = append(records, storage.ReservationChange{Record: record})
			}
		}
		c.Subnets = append(c.Subnets, sub)
	}
	s := newSite(t)
	if err := s.Must(storage.SetConfig{Expected: 1, Config: c}, storage.ChangeReservations{Changes: records}); err != nil {
		t.Fatal(err)
	}
	return s
}

// wholeSerials returns the serial numbers of all zones. Each zone searches all subnets.
func wholeSerials(v storage.View) map[string]uint32 {
	out := map[string]uint32{}
	all := v.Config().Subnets()
	for _, sub := range all {
		if d := sub.Effective.NameDomain; d != "" {
			out[d] = max(out[d], uint32(v.Serial(sub.Number)))
		}
		for _, p := range reverseZones(sub.Prefix) {
			named := slices.DeleteFunc(slices.Clone(all), func(o *config.CompiledSubnet) bool {
				return o.Effective.NameDomain == "" || !o.Prefix.Overlaps(p)
			})
			if len(named) == 0 || zoneOf(named[0].Prefix, p.Addr()).Bits() < p.Bits() {
				continue
			}
			name := config.ReverseName(p)
			for _, o := range named {
				out[name] = max(out[name], uint32(v.Serial(o.Number)))
			}
		}
	}
	return out
}

func TestNoticesAfter_EqualsASearchOfAllSubnets(t *testing.T) {
	for seed := range uint64(5) {
		r := rand.New(rand.NewPCG(seed, 67))
		s := randomSite(t, r)
		v := storage.ViewOf(s.State)
		got := map[string]uint32{}
		var last uint64
		for step := range 8 {
			changed := NoticesAfter(v, last)
			for _, n := range changed {
				got[n.Zone] = n.Serial
				var m dnsmessage.Message
				z, _ := zoneNamed(v.Config(), n.Zone)
				if err := m.Unpack(n.Message); err != nil || m.Answers[0].Body.GoString() != z.soa(v).GoString() {
					t.Fatalf("seed %d, %s: got %v, %v, want %v", seed, n.Zone, m.Answers, err, z.soa(v))
				}
			}
			if want := wholeSerials(v); !maps.Equal(got, want) {
				t.Fatalf("seed %d, step %d: got %v, want %v", seed, step, got, want)
			}
			if step > 0 && len(changed) > len(got)/4 {
				t.Errorf("seed %d: one name gives %d notices for %d zones, want few", seed, len(changed), len(got))
			}
			last = v.LastSerial()
			sub := v.Config().Subnets()[r.IntN(80)]
			s.bind(byte(step), hostIn(sub.Prefix, 8+step).String(), fmt.Sprint("pc-", step))
		}
	}
}

func TestReverseZone_HasTheNamesOfAllItsAddresses(t *testing.T) {
	for seed := range uint64(5) {
		s := randomSite(t, rand.New(rand.NewPCG(seed, 67)))
		v := storage.ViewOf(s.State)
		named := map[netip.Addr]string{}
		for i, sub := range v.Config().Subnets() {
			s.bind(byte(i), hostIn(sub.Prefix, 8).String(), fmt.Sprint("pc-", i))
			for n := range 16 {
				if a := hostIn(sub.Prefix, n); names.Of(v, a) != "" {
					named[a] = names.Of(v, a)
				}
			}
		}
		leases := s.State.Freeze().Leases
		for _, notice := range NoticesAfter(v, 0) {
			p, _, reverse := config.ParseReverseName(notice.Zone)
			if !reverse {
				continue
			}
			got := map[netip.Addr]string{}
			for name, a := range names.BasisOf(v).Of(p, leases) {
				got[a] += name
			}
			want := maps.Clone(named)
			maps.DeleteFunc(want, func(a netip.Addr, _ string) bool { return !p.Contains(a) })
			if !maps.Equal(got, want) {
				t.Fatalf("seed %d, %v: got %v, want %v", seed, p, got, want)
			}
		}
	}
}
