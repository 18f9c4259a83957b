package names

import (
	"errors"
	"math/rand/v2"
	"net/netip"
	"testing"
	"time"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/storagetest"
	"port67/storage/zone"
)

// site is a cluster with the single node n1, whose clients have names in lab.example.org.
type site struct {
	*storagetest.NoQuorum
	t *testing.T
}

func newSite(t *testing.T) site {
	domain := "lab.example.org"
	pool := func(from, to string) []config.Pool {
		return []config.Pool{{Range: config.AddrRange{First: netip.MustParseAddr(from), Last: netip.MustParseAddr(to)}}}
	}
	s := site{storagetest.New(), t}
	if err := errors.Join(
		s.Found("test", storagetest.Member("n1", "10.67.0.2")),
		s.Own(func(int) storage.NodeID { return "n1" }),
		s.Must(storage.SetConfig{Author: "test", Config: &config.Config{
			Settings: config.Settings{DDNS: config.DDNS{Domain: &domain}},
			Subnets: []config.Subnet{
				{
					Prefix: netip.MustParsePrefix("10.67.0.0/22"), Pools: pool("10.67.1.0", "10.67.1.255"),
					Reservations: []config.Reservation{
						{Hardware: [][]byte{{2, 0x67, 0, 0, 0, 9}}, Address: netip.MustParseAddr("10.67.0.9"), Hostname: "db-1"},
					},
				},
				{Prefix: netip.MustParsePrefix("2001:db8:67::/64"), Pools: pool("2001:db8:67::", "2001:db8:67::ffff")},
			},
		}}),
	); err != nil {
		t.Fatal(err)
	}
	return s
}

// bind gives address a to c, one second after the previous event. It returns the name that c was sent, and
// the name that resolves to c afterwards.
func (s site) bind(c storage.Client, a netip.Addr) (told, has string) {
	s.t.Helper()
	s.Pass(time.Second)
	v := storage.ViewOf(s.State)
	told = Expect(v, c, c.Key).At(v.Config(), a)
	if err := s.Must(storage.Bind{Client: c, Addr: a, Mode: storage.Selecting}); err != nil {
		s.t.Fatal(err)
	}
	name, _, forward := Wanted(storage.ViewOf(s.State), a)
	if forward {
		has = name
	}
	return told, has
}

// machine returns client n with the given host name, and its address.
func machine(n byte, hostname string, six bool) (storage.Client, netip.Addr) {
	c := storage.Client{HType: 1, CHAddr: string([]byte{2, 0x67, 1, 0, 0, n}), Hostname: hostname}
	if six {
		c.Key = lease.AddressesKey(1, []byte{0, 3, 0, 1, n})
		return c, netip.AddrFrom16([16]byte{0x20, 1, 0x0d, 0xb8, 0, 0x67, 15: n})
	}
	c.Key = lease.HardwareKey(1, []byte(c.CHAddr))
	return c, netip.AddrFrom4([4]byte{10, 67, 1, n})
}

// The name that a client is sent before it has its address is the name that it has in the DNS afterwards.
// That holds for the names of nodes and reservations, and when many clients arrive, return and change their
// names.
func TestProspect_DD_001_IsWhatStands(t *testing.T) {
	s := newSite(t)
	r := rand.New(rand.NewPCG(67, 81))
	hostnames := []string{"laptop", "Laptop.at.home", "phone", "n1", "db-1", "wpad", "", "printer"}
	seen := make(map[string]bool)
	for range 2000 {
		c, a := machine(byte(1+r.IntN(9)), hostnames[r.IntN(len(hostnames))], r.IntN(3) == 0)
		c.Unnamed = r.IntN(8) == 0
		told, has := s.bind(c, a)
		if told != has {
			t.Fatalf("%v as %q at %s is told %q, and has %q", c.Key, c.Hostname, a, told, has)
		}
		seen[has] = true
	}
	if len(seen) != 4 { // laptop, phone, printer, and none
		t.Errorf("the names were %v", seen)
	}
}

// A name that a DNS server has refused is not sent to the client.
func TestProspect_Refused(t *testing.T) {
	s := newSite(t)
	c, a := machine(1, "laptop", false)
	term := s.Apply(storage.LeadZones{Node: "n1"}).Revision
	for refused, want := range map[zone.Reason]string{0: "laptop.lab.example.org", zone.Static: ""} {
		r := zone.Record{Addr: a, Name: "laptop.lab.example.org", Reverse: zone.Present, Refused: refused}
		if err := s.Must(storage.NoteRecords{Term: term, Records: []zone.Record{r}}); err != nil {
			t.Fatal(err)
		}
		if told, _ := s.bind(c, a); told != want {
			t.Errorf("refused by a DNS server for reason %d: told %q, want %q", refused, told, want)
		}
	}
}

// Ended leases do not hide the newer host that has taken a name.
func TestProspect_AmongEndedLeases(t *testing.T) {
	s := newSite(t)
	for n := range byte(rivalsMax) {
		s.bind(machine(1+n, "runner", false))
	}
	s.Pass(1000 * time.Hour)
	s.bind(machine(100, "runner", false))
	s.bind(machine(101, "runner", false))
	if told, has := s.bind(machine(100, "runner", false)); told != "" || has != "" {
		t.Errorf("the older host is told %q and has %q, want no name", told, has)
	}
}

// A restore does not bring back the name of a lease that had already expired when it was imported.
func TestOf_AnExpiredImportAfterARestore(t *testing.T) {
	s := newSite(t)
	c, a := machine(1, "scrapped", false)
	if err := s.Must(storage.TakeLease{Client: c, Addr: a, AckedTime: 3600}); err != nil {
		t.Fatal(err)
	}
	s.Pass(1000 * time.Hour)
	s.Apply(storage.Tick{})
	s.State.Revive(storage.Found{ClusterID: "restored", Node: storagetest.Member("n1", "10.67.0.2")}, 0)
	if got := Of(storage.ViewOf(s.State), a); got != "" {
		t.Errorf("got %q, want no name", got)
	}
}
