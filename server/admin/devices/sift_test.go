package devices_test

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"testing"

	"port67/server/admin/admintest"
	"port67/server/admin/alarms"
	"port67/server/admin/api"
	"port67/server/admin/devices"
	"port67/storage"
	"port67/storage/lease"
)

func serviceOf(c *admintest.Cluster) *devices.Service {
	o := admintest.Answers{}.For(c)
	b := api.Backend{Cluster: api.AuditedCluster{Cluster: c}, LastMessages: o.DHCP.LastMessages}
	e := &alarms.Evaluator{Backend: b, Sources: o.Sources, Host: o.Host, DHCP: o.DHCP}
	return &devices.Service{Backend: b, Evaluator: e, Rosters: &devices.Rosters{}}
}

// tangled returns a cluster whose leases and reservations share names and identifiers at random.
func tangled(t *testing.T, seed uint64) *admintest.Cluster {
	const source = `subnets:
  - prefix: 10.1.0.0/16
    reservations:
      - {hardware: ["02:67:00:00:00:01", "02:67:00:00:00:02"], hostname: reserved-0}
      - {client-id: "00:03", hostname: reserved-1}
      - {circuit-id: Port.1, address: 10.1.0.1, hostname: reserved-2}
  - prefix: 2001:db8:67::/64
    pools: [{range: "2001:db8:100::/40", length: 56}]
`
	c, random := admintest.New(t), rand.New(rand.NewPCG(seed, 0))
	conf, err := admintest.Parse(source)
	if err != nil {
		t.Fatal(err)
	}
	c.Configure(conf, source)
	pick := func() byte { return byte(random.IntN(30)) }
	for i := range byte(50) {
		name := []string{"pc-%d", "PC-%d.example.org", "straße-%d"}[pick()%3]
		take := storage.TakeLease{
			Client: admintest.Client(pick(), fmt.Sprintf(name, pick())),
			Addr:   netip.AddrFrom4([4]byte{10, 1, i, 1}), Left: 3600, AckedTime: 3600,
		}
		take.Client.RelayInfo = fmt.Sprintf("\x01\x06Port.%d\x02\x02\x00%c", 1+i%9, pick())
		switch duid := admintest.DUID(pick()); pick() % 5 {
		case 0:
			take.Client.Key = lease.ClientIDKey([]byte{0, pick()})
		case 1:
			take.Client.Key = lease.ClientIDKey(append([]byte{255, 0, 0, 0, i}, duid...))
		case 2:
			take.Client.Key = lease.AddressesKey(1, duid)
			take.Addr = netip.MustParseAddr(fmt.Sprintf("2001:db8:67::1:%d", i))
		case 3:
			take.Client.Key = lease.PrefixesKey(1, duid)
			take.Addr, take.Bits = netip.MustParseAddr(fmt.Sprintf("2001:db8:100:%d00::", i)), 56
		}
		if !take.Client.Key.IsHardware() && pick()%3 == 0 {
			take.Client.HType, take.Client.CHAddr = 0, ""
		}
		if r := c.Apply(take)[0]; r.Refusal != storage.Granted {
			t.Fatalf("%v: %v: %s", take.Addr, r.Refusal, r.Detail)
		}
	}
	return c
}

func TestSearch_FindsTheSameAsReadingAllLeases(t *testing.T) {
	names := []string{"Pc-%d", "pc-%d.example.org", "STRASSE-%d", "reserved-%d", "02-67-00-00-00-%02x"}
	others := []string{
		"port.%d", "hex:00%02x", "id:00%02x", "00%02x", "duid:000300010267000000%02x", "10.1.%d.1",
		"2001:db8:67::1:%d", "2001:db8:100:%d42::7",
	}
	for seed := range uint64(8) {
		s := serviceOf(tangled(t, seed))
		for i := range 12 {
			for _, format := range append(others, names...) {
				words := fmt.Sprintf(format, i)
				if r := s.Found(t.Context(), words); r.Got != r.Want {
					t.Fatalf("seed %d: %s finds %q, want %q", seed, words, r.Got, r.Want)
				}
			}
			for _, format := range names {
				name := fmt.Sprintf(format, i)
				if r, _ := s.Resolved(t.Context(), name); r.Got != r.Want {
					t.Fatalf("seed %d: %s stands for %q, want %q", seed, name, r.Got, r.Want)
				}
			}
		}
	}
}

// The table is larger than one piece of a search. One machine has more identifiers than a search has signatures,
// and more leases than an excerpt may have.
func TestSearch_InALargeTable(t *testing.T) {
	c := tangled(t, 0)
	for i := range 9000 {
		id := []byte{6, 0, 0, 0, byte(i >> 8), byte(i)}
		who := storage.Client{HType: 1, CHAddr: string(id), Hostname: fmt.Sprint("host-", i)}
		if i%8 == 0 {
			who = admintest.Client(200, "busy")
		}
		who.Key = lease.ClientIDKey(id)
		c.Apply(storage.TakeLease{Client: who, Addr: netip.AddrFrom4([4]byte{10, 1, 100 + id[4], id[5]}), Left: 60})
	}
	s := serviceOf(c)
	for _, name := range []string{"host-1", "host-8999", "busy"} {
		r, leases := s.Resolved(t.Context(), name)
		if r.Got != r.Want || name != "busy" && leases != 1 {
			t.Errorf("%s stands for %.80q among %d leases, want %.80q", name, r.Got, leases, r.Want)
		}
		if r := s.Found(t.Context(), name); r.Got != r.Want || r.Got == "" {
			t.Errorf("%s finds %.80q, want %.80q", name, r.Got, r.Want)
		}
	}
}
