package storage

import (
	"net/netip"
	"testing"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/lease"
)

// movingIn is an imported lease of each family, with a client that wants the same address.
var movingIn = []struct {
	name          string
	holder, rival Client
	link, addr    string
	bits          uint8
}{
	{"IPv4", client(1), client(2), link, "10.67.0.12", 0},
	{"IPv6 address", host(1), host(2), floor, "2001:db8:67::5", 0},
	{"prefix", router(1), router(2), floor, "2001:db8:1000:ab00::", 56},
}

func TestTakeLease_P1_BeforeItsSubnet(t *testing.T) {
	elsewhere := &config.Config{Subnets: []config.Subnet{{Prefix: netip.MustParsePrefix("10.99.0.0/24")}}}
	for _, first := range []*config.Config{nil, elsewhere} {
		for _, f := range movingIn {
			t.Run(f.name, func(t *testing.T) {
				w := newWorld(t, first)
				c := TakeLease{Client: f.holder, Addr: addr(f.addr), Bits: f.bits, Left: 1800, AckedTime: 3600}
				l := w.must(c).Lease
				if l.Terms != lease.Firm || l.Booked != w.s.clock+1800 || l.Reusable != l.Booked+120+60+37 {
					t.Errorf("got %+v at %d, want a firm booking of 1800 s with the default grace", l, w.s.clock)
				}
				if !w.must(c).Known {
					t.Error("a second import does not know the holder")
				}
				c.Client = f.rival
				w.want(InUse, c)

				w = w.restored()
				w.must(SetConfig{Config: office(), Expected: w.s.revision})
				w.serve6(hosts("2001:db8:67::/64"), delegated("2001:db8:1000::/48", 56))
				w.want(InUse, Bind{Client: f.rival, Link: f.link, Addr: c.Addr, Bits: f.bits, Mode: Selecting})
				w.must(Bind{Client: f.holder, Link: f.link, Addr: c.Addr, Bits: f.bits, Mode: Rebinding})
			})
		}
	}
}

func TestTakeLease_P7_DeclinedAndEndedBeforeTheirSubnet(t *testing.T) {
	const declined, ended = "10.67.0.12", "10.67.0.13"
	w := newWorld(t, nil)
	w.must(TakeLease{Addr: addr(declined), Left: 600, Declined: true})
	w.must(TakeLease{Client: client(1), Addr: addr(ended), AckedTime: 3600, Age: 7200})
	w.must(SetConfig{Config: office()})
	w.want(OutOfService, selecting(2, declined))
	if got := w.must(Offer{Client: client(1), Link: link}).Lease.Addr; got != addr(ended) {
		t.Errorf("the returning client is offered %v, want %s", got, ended)
	}
}

func TestTakeLease_RefusedWithoutASubnet(t *testing.T) {
	newWorldAt(t, feature.LeasesFirst-1, office()).want(NoSuchLink, take(1, "10.99.0.1"))
	newWorldAt(t, feature.LeasesFirst-1, nil).want(NoSuchLink, take(1, "10.67.0.12"))
	w := newWorld(t, nil)
	for _, a := range []string{"0.0.0.0", "255.255.255.255", "224.0.0.1", "127.0.0.1", "2001:db8::1"} {
		w.want(NoSuchLink, take(1, a))
	}
	w.must(PutNode{Node: Node{ID: nodeB, Level: Level, Addresses: []netip.Addr{addr("10.67.0.3")}}})
	w.want(NotInPool, take(1, "10.67.0.3"))
}

// A cluster without a configuration keeps its imported leases through the commands that concern them.
func TestTakeLease_P3_WithoutAConfiguration(t *testing.T) {
	const a = "10.67.0.12"
	w := newWorld(t, nil)
	booked := w.must(take(1, a)).Lease.Booked
	for _, c := range []Command{
		selecting(2, a), bindIn(Renewing, 1, a), Offer{Client: client(2), Link: link, Wish: addr(a)},
		Extend{Addr: addr(a), Key: client(1).Key}, Extend{Addr: addr(a), Key: client(1).Key, Booted: 1},
		Decline{Addr: addr(a), Key: client(1).Key}, Conflict{Addr: addr(a)}, ClearDeclined{},
		DeleteLease{Addr: addr(a)}, BeginRecovery{Term: 2, Wall: noon}, EndRecovery{},
		Release{Addr: addr(a), Key: client(1).Key}, ReleaseLease{Addr: addr(a)},
	} {
		w.do(Audited{Command: c})
		if l := w.lease(a); l.Client != client(1).Key || l.Booked < booked {
			t.Fatalf("after %#v: got %+v, want the booking of the import", c, l)
		}
	}
	w.must(take(2, "10.67.0.13"))
	long := take(3, "10.67.0.14")
	long.Left = 100_000
	w.s.Foresee(Entry{Commands: []Command{long}})
	if r := w.s.Revive(Found{ClusterID: "restored", Node: node(nodeB)}, noon); r.Refusal != Granted {
		t.Fatalf("the restore is refused: %s", r.Detail)
	}
	if l := w.lease("10.67.0.13"); l.Client != client(2).Key || w.s.recovery.until < w.s.clock+100_000 {
		t.Errorf("got %+v and a recovery until %d, want the lease, and a wait for the later import", l,
			w.s.recovery.until)
	}
}

func TestTakeLease_V4_082_OptionalIdentifier(t *testing.T) {
	const a = "10.67.0.12"
	for level, want := range map[uint32]bool{feature.VaryingImports - 1: false, feature.VaryingImports: true} {
		w := newWorldAt(t, level, office())
		c := take(1, a)
		c.Client.Key = lease.ClientIDKey(append([]byte{1}, c.Client.CHAddr...))
		c.Client.Varies = true
		w.must(c)
		if got := w.do(bindIn(InitReboot, 1, a)).Refusal == Granted; got != want {
			t.Errorf("level %d: the client without an identifier keeps its address: %t, want %t", level, got, want)
		}
		guest := selecting(1, a)
		guest.Client.Key = lease.ClientIDKey([]byte("guest"))
		w.want(InUse, guest)
	}
}

// The file is two days old, and its lease had half an hour left then.
func TestWithFileAge_KeepsANewerLease(t *testing.T) {
	const a, fileAge = "10.67.0.12", 2 * 86400
	aged := func(w *world, n byte) TakeLease { return w.view().WithFileAge(take(n, a), fileAge) }
	begin := func() *world {
		w := newWorld(t, office())
		w.after(10*86400, Tick{})
		return w
	}

	w := begin()
	if l := w.must(aged(w, 1)).Lease; l.Remaining(w.s.clock) != 1800 || l.Booked != w.s.clock+1800 {
		t.Errorf("without another lease: got %+v at %d, want 1800 s left", l, w.s.clock)
	}

	w = begin()
	renamed := selecting(1, a)
	renamed.Client.Hostname = "newer"
	before := w.must(renamed).Lease
	w.after(86400, Tick{})
	if l := w.must(aged(w, 1)).Lease; l.Hostname != "newer" || l.Last != before.Last || l.Booked != w.s.clock+1800 {
		t.Errorf("the same client: got %+v, want %+v with 1800 s booked", l, before)
	}

	w = begin()
	w.must(selecting(2, a))
	w.after(86400, Tick{})
	w.want(InUse, aged(w, 1))
	w.after(2*86400, Tick{})
	w.must(aged(w, 1)) // The cluster's lease is older than the file.
}

func TestTakeLease_P5_GetsTheMarkOfItsReservationLater(t *testing.T) {
	const own, foreign = "10.67.0.100", "10.67.0.101"
	w := newWorld(t, nil)
	w.must(take(1, own))
	w.must(take(2, foreign))
	w.must(SetConfig{Config: office(func(c *config.Config) {
		c.Subnets[0].Reservations = []config.Reservation{
			{Hardware: [][]byte{[]byte(client(1).CHAddr)}, Address: addr(own)},
			{Hardware: [][]byte{[]byte(client(9).CHAddr)}, Address: addr(foreign)},
		}
	})})
	if !w.lease(own).Reserved || w.lease(foreign).Reserved {
		t.Errorf("got %+v and %+v, want the mark only for the reserved device", w.lease(own), w.lease(foreign))
	}
}

// An imported allow list reserves a card without giving it anything.
func TestBind_P1_BareReservationKeepsIdentifiersApart(t *testing.T) {
	for level, want := range map[uint32]Refusal{
		feature.BareReservations - 1: Granted, feature.BareReservations: InUse,
	} {
		w := newWorldAt(t, level, office(func(c *config.Config) {
			c.Reservations = []config.Reservation{{Hardware: [][]byte{[]byte(client(1).CHAddr)}}}
		}))
		guest := selecting(1, "10.67.0.12")
		w.must(guest)
		guest.Client.Key = lease.ClientIDKey([]byte("guest"))
		w.want(want, guest)
	}
}
