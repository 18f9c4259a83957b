package zones

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"port67/server/dns/names"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/configfile"
	"port67/storage/reservation"
)

// configure replaces the configuration of s.
func (s site) configure(source string) {
	s.t.Helper()
	c, problems := configfile.Decode("dhcp.yaml", []byte(source))
	if len(problems) > 0 {
		s.t.Fatal(problems)
	}
	if err := s.Must(storage.SetConfig{Expected: storage.ViewOf(s.State).Revision(), Config: c}); err != nil {
		s.t.Fatal(err)
	}
}

// reserveHost adds a record for host n of a subnet.
func (s site) reserveHost(subnet string, n int, hostname string) {
	s.t.Helper()
	r := reservation.Record{Subnet: netip.MustParsePrefix(subnet), Hostname: hostname}
	r.Address = hostIn(r.Subnet, n)
	r.Hardware = [][]byte{{2, 9, 0, 0, byte(n >> 8), byte(n)}}
	s.reserve(r)
}

// compareWithQueries checks that each forward zone has the records that queries return for all reserved
// names, the node, and the labels that clients have sent. It returns the number of records.
func (s site) compareWithQueries(sent ...string) (records int) {
	s.t.Helper()
	v := storage.ViewOf(s.State)
	labels := append([]string{"n1"}, sent...)
	for _, name := range v.Config().ReservedNames() {
		labels = append(labels, config.FirstLabel(name))
	}
	slices.Sort(labels)
	labels = slices.Compact(labels)
	for _, domain := range v.Config().NameDomains() {
		var got, want []string
		for name, a := range names.BasisOf(v).In(domain, s.State.Freeze().Leases) {
			got = append(got, fmt.Sprint(name, " ", a))
		}
		for _, label := range labels {
			for _, a := range names.Addresses(v, label, domain) {
				want = append(want, fmt.Sprint(label, ".", domain, " ", a))
			}
			s.compareProtocols(label, domain)
		}
		slices.Sort(got)
		slices.Sort(want)
		if !slices.Equal(got, want) {
			s.t.Errorf("%s: got %q, want %q", domain, got, want)
		}
		records += len(got)
	}
	return records
}

// compareProtocols checks that the look-ups for each protocol together equal the look-up for both.
func (s site) compareProtocols(label, domain string) {
	s.t.Helper()
	v := storage.ViewOf(s.State)
	want := names.Addresses(v, label, domain)
	four, exists4 := names.AddressesIn(v, label, domain, true)
	six, exists6 := names.AddressesIn(v, label, domain, false)
	got := slices.Concat(four, six)
	if !slices.Equal(got, want) || exists4 != (len(want) > 0) || exists6 != exists4 {
		s.t.Errorf("%s.%s: got %v, %t and %t, want %v", label, domain, got, exists4, exists6, want)
	}
}

func TestForwardZone_EqualsTheQueries(t *testing.T) {
	for seed := range uint64(5) {
		r := rand.New(rand.NewPCG(seed, 67))
		s := randomSite(t, r)
		var sent []string
		for i, sub := range storage.ViewOf(s.State).Config().Subnets() {
			// Some clients share a name, and some send a reserved name.
			name := []string{fmt.Sprint("pc-", r.IntN(40)), fmt.Sprintf("srv-%d-1", r.IntN(80))}[i%2]
			s.bind(byte(i), hostIn(sub.Prefix, 8).String(), name)
			sent = append(sent, name)
		}
		if n := s.compareWithQueries(sent...); n < 50 {
			t.Errorf("seed %d: compared %d records, want at least 50", seed, n)
		}
	}
}

// levels has a domain at each level. %s stands for a further pool of the last subnet, or a further subnet.
const levels = `ddns: {domain: top.example.org}
shared-networks:
  - {name: hall, subnets: [10.2.0.0/24, 10.3.0.0/24, "2001:db8:2::/64"], ddns: {domain: hall.example.org}}
reservations:
  - {hardware: "02:00:00:00:00:01", address: 10.1.0.2, hostname: one}
  - {hardware: "02:00:00:00:00:02", address: 10.3.0.2, hostname: one}
  - {duid: "00:03:00:01:02:00:00:00:00:03", address: "2001:db8:2::2", hostname: Three.example.net}
  - {hardware: "02:67:01:00:00:01", hostname: roamer}
subnets:
  - {prefix: 10.1.0.0/24, pools: [10.1.0.8-10.1.0.15]}
  - prefix: 10.2.0.0/24
    pools: [10.2.0.8-10.2.0.15]
    reservations: [{hardware: "02:00:00:00:00:04", address: 10.2.0.2, hostname: three}]
  - {prefix: 10.3.0.0/24, pools: [10.3.0.8-10.3.0.15], ddns: {domain: own.example.org}}
  - {prefix: 10.4.0.0/24, pools: [10.4.0.8-10.4.0.15], ddns: {domain: off}}
  - {prefix: "2001:db8:1000::/64", pools: ["2001:db8:1000::8-2001:db8:1000::f"]}
  - prefix: 2001:db8:2::/64
    pools:
      - 2001:db8:2::8-2001:db8:2::f
%s`

func TestForwardZone_DomainsAtEveryLevel(t *testing.T) {
	s := newSite(t)
	s.configure(fmt.Sprintf(levels, `  - {prefix: "2001:db8:1001::/64", pools: ["2001:db8:1001::/64"]}`))
	subnets := []string{
		"10.1.0.0/24", "10.2.0.0/24", "10.3.0.0/24", "10.4.0.0/24", "2001:db8:2::/64", "2001:db8:1000::/64",
	}
	for i, subnet := range subnets {
		s.reserveHost(subnet, 20+i, "db")
		s.bind(byte(i), hostIn(netip.MustParsePrefix(subnet), 8).String(), "pc")
	}
	s.bind(9, "2001:db8:1001::8", "left")
	sent := []string{"pc", "left", "roamer"}
	before := s.compareWithQueries(sent...)
	if before < 15 {
		t.Errorf("compared %d records, want at least 15", before)
	}
	// A delegation pool now encloses a subnet of another domain, and the lease of a removed subnet.
	delegating := fmt.Sprintf(levels, `      - {range: "2001:db8:1000::/40", length: 56}
    exclude: ["2001:db8:1000::/64"]`)
	s.configure(delegating)
	s.compareWithQueries(sent...)
	// The file takes the address of a record, whose name is then free for clients.
	s.reserveHost("10.1.0.0/24", 30, "spare")
	s.configure(strings.Replace(delegating, "10.1.0.2,", "10.1.0.30,", 1))
	s.bind(10, "10.1.0.9", "spare")
	s.compareWithQueries(append(sent, "spare")...)
}

// The work for a small zone is counted in allocations, because reading a record allocates.
func TestForwardZone_IgnoresOtherDomains(t *testing.T) {
	s := newSite(t)
	s.configure(fmt.Sprintf(levels, ""))
	s.reserveHost("10.3.0.0/24", 20, "db")
	work := func() float64 {
		basis := names.BasisOf(storage.ViewOf(s.State))
		leases := s.State.Freeze().Leases
		return testing.AllocsPerRun(5, func() {
			basis.In("own.example.org", leases)(func(string, netip.Addr) bool { return true })
		})
	}
	alone := work()
	for n := range 100 {
		s.reserveHost("10.1.0.0/24", 100+n, fmt.Sprint("srv-", n))
	}
	for n := range 8 {
		s.bind(byte(n), fmt.Sprint("10.1.0.", 8+n), fmt.Sprint("pc-", n))
		s.bind(byte(n), fmt.Sprintf("2001:db8:2::%x", 8+n), fmt.Sprint("pc-", n))
	}
	if got := work(); got > alone+2 {
		t.Errorf("got %v allocations with names in other domains, want %v as without them", got, alone)
	}
}
