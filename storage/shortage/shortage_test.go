package shortage

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"port67/internal/feature"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/storagetest"
)

const prefix = "10.67.0.0/24"

func client(n byte) storage.Client {
	hw := []byte{0x02, 0x67, 0, 0, 0, n}
	return storage.Client{Key: lease.HardwareKey(1, hw), HType: 1, CHAddr: string(hw)}
}

func address(n byte) netip.Addr { return netip.AddrFrom4([4]byte{10, 67, 0, 10 + n}) }

// site returns a cluster whose only pool has four addresses. The lease time is one hour.
func site(t *testing.T, change func(*config.Config)) *storagetest.NoQuorum {
	t.Helper()
	return siteAt(t, storage.Level, change)
}

func siteAt(t *testing.T, level uint32, change func(*config.Config)) *storagetest.NoQuorum {
	t.Helper()
	c := &config.Config{
		Subnets: []config.Subnet{{
			Prefix: netip.MustParsePrefix(prefix),
			Pools:  []config.Pool{{Range: config.AddrRange{First: address(0), Last: address(3)}}},
		}},
	}
	hour := lease.Seconds(3600)
	c.Lease.Default, c.Lease.Max = &hour, &hour
	if change != nil {
		change(c)
	}
	a := storagetest.New()
	first := storagetest.Member("n1", "10.67.0.2")
	first.Level = level
	if err := a.Found("test", first); err != nil {
		t.Fatal(err)
	}
	must(t, a, storage.SetConfig{Config: c})
	return a
}

func must(t *testing.T, a *storagetest.NoQuorum, all ...storage.Command) {
	t.Helper()
	if err := a.Must(all...); err != nil {
		t.Fatal(err)
	}
}

func bind(n byte) storage.Command {
	return storage.Bind{Client: client(n), Mode: storage.Selecting, Link: prefix, Addr: address(n)}
}

func release(n byte) storage.Command { return storage.Release{Addr: address(n), Key: client(n).Key} }

func decline(n byte) storage.Command {
	c := client(n)
	return storage.Decline{Addr: address(n), Key: c.Key, HType: c.HType, CHAddr: c.CHAddr}
}

// look returns the shortage on the link for a client with the given classes. If reserved is valid, the client
// has a reservation for that address.
func look(t *testing.T, a *storagetest.NoQuorum, reserved netip.Addr, classes ...string) (s Shortage) {
	t.Helper()
	must(t, a, storage.Tick{})
	a.Read(func(v storage.View) {
		link, ok := v.Config().Link(prefix)
		if !ok {
			t.Fatal("no link")
		}
		c := Client{Classes: classes}
		if reserved.IsValid() {
			c.Reservation, _ = link.Subnets[0].ReservationAt(reserved)
		}
		s = Of(v, link, c)
	})
	return s
}

// wants checks that the description and remedy of s contain each of words. A word that begins with a minus
// sign must not occur.
func wants(t *testing.T, s Shortage, words ...string) {
	t.Helper()
	text := s.What() + "\n" + s.Remedy()
	for _, w := range words {
		if not := strings.TrimPrefix(w, "-"); strings.Contains(text, not) != (w == not) {
			t.Errorf("want %q in:\n%s", w, text)
		}
	}
}

// Each reason why the four addresses are unavailable has its own description and remedy. A larger pool is
// advised only if the addresses are in use.
func TestOf_NobodyUsesThem(t *testing.T) {
	for name, test := range map[string]struct {
		commands []storage.Command
		pass     time.Duration
		words    []string
	}{
		"released": {
			[]storage.Command{
				bind(0), release(0), bind(1), release(1), bind(2), release(2), bind(3), release(3),
			}, 0,
			[]string{
				"none of the 4 addresses", "4 released, but still booked", "the first for another ", "early-reuse: on in subnet " + prefix,
				"-nlarge", "-declined",
			},
		},
		"declined": {
			[]storage.Command{bind(0), decline(0), bind(1), release(1), bind(2), release(2), bind(3), release(3)}, 0,
			[]string{"3 released", "1 declined and out of service, the first for another 24h", "clear-declined", "-nlarge"},
		},
		"left without a release": {
			[]storage.Command{bind(0), bind(1), bind(2), bind(3)}, 61 * time.Minute,
			[]string{"4 still booked, although their leases have ended", "Shorten lease times", "-nlarge", "-in use"},
		},
		"on offer": {
			[]storage.Command{
				storage.Offer{Client: client(0), Link: prefix}, storage.Offer{Client: client(1), Link: prefix},
				storage.Offer{Client: client(2), Link: prefix}, storage.Offer{Client: client(3), Link: prefix},
			}, 0,
			[]string{"4 offered, the first for another 2m", "-nlarge", "two minutes"},
		},
		"in use": {
			[]storage.Command{bind(0), bind(1), bind(2), bind(3)}, 0,
			[]string{"4 in use", "Enlarge the pool", "-early-reuse", "-ended"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			a := site(t, func(c *config.Config) { c.Booking.FactorPercent = 100 })
			must(t, a, test.commands...)
			a.Pass(test.pass)
			s := look(t, a, netip.Addr{})
			if !s.Lacks() {
				t.Errorf("%+v: want a shortage", s)
			}
			wants(t, s, test.words...)
		})
	}
}

// With early-reuse, a released address is free, so there is no shortage.
func TestOf_EarlyReuse(t *testing.T) {
	a := site(t, func(c *config.Config) { c.Subnets[0].EarlyReuse = true })
	must(t, a, bind(0), bind(1), bind(2), bind(3), release(3))
	if s := look(t, a, netip.Addr{}); s.Lacks() || s.Free != 1 {
		t.Errorf("%+v: want one free address", s)
	}
}

// A reserved address that is out of service is reported, regardless of how many other addresses are free.
func TestOf_ReservedAddressDeclined(t *testing.T) {
	a := site(t, func(c *config.Config) {
		c.Subnets[0].Pools = nil
		c.Subnets[0].Reservations = []config.Reservation{{Hardware: [][]byte{{0x02, 0x67, 0, 0, 0, 0}}, Address: address(0)}}
	})
	wants(t, look(t, a, netip.Addr{}), "no pools", "eserve an address")
	must(t, a, bind(0), decline(0))
	s := look(t, a, address(0))
	wants(t, s, "10.67.0.10, which is reserved for one client, is out of service for another", "hw:1:02:67:00:00:00:00 found it in use",
		"clear-declined 10.67.0.10", "-nlarge")
	if !s.Lacks() {
		t.Error("got no shortage, want one")
	}
}

func TestOf_ReservedAddressBooked(t *testing.T) {
	a := site(t, func(*config.Config) {})
	must(t, a, bind(0))
	for card, remedy := range []string{"lease delete 10.67.0.10 --force", "update 10.67.0.10 --old-device-gone"} {
		r := &config.Reservation{Hardware: [][]byte{{0x02, 0x67, 0, 0, 0, byte(card)}}, Address: address(0)}
		a.Read(func(v storage.View) {
			s := Of(v, v.Config().Links[0], Client{Reservation: &config.CompiledReservation{Reservation: r}, Without: true})
			wants(t, s, "10.67.0.10 for another", "booked for 02:67:00:00:00:00", remedy)
		})
	}
}

// Pools that are not open to a client are not counted for that client.
func TestOf_ClosedToTheClient(t *testing.T) {
	a := site(t, func(c *config.Config) {
		c.Classes = []config.Class{{Name: "phones", Test: "vendor-class == 'phone'"}}
		c.Subnets[0].Pools[0].Classes = []string{"phones"}
	})
	wants(t, look(t, a, netip.Addr{}, "unknown"), "no pool of "+prefix+" is open", "dhcpctl explain")
	if s := look(t, a, netip.Addr{}); s.Free != 4 {
		t.Errorf("%+v: want four free addresses for a client of any class", s)
	}
}

// Addresses that early-reuse does not free are described as released, not as offered.
func TestOf_ReleasedInUnknownOrder(t *testing.T) {
	a := site(t, func(c *config.Config) { c.Subnets[0].EarlyReuse = true })
	for n := range byte(4) {
		must(t, a, bind(n), bind(n))
		must(t, a, storage.Release{Addr: address(n), Key: client(n).Key, XID: 7, Heard: a.At, Knew: a.At})
	}
	s := look(t, a, netip.Addr{})
	wants(t, s, "4 released right after a repeated request", "lease delete", "-offered", "-set early-reuse")
	if got := s.Brief(); !strings.Contains(got, "released") {
		t.Errorf("the alarm says %q, want that the addresses were released", got)
	}
}

// The remedy names the date that has closed a pool, instead of the classes of the client.
func TestOf_ClosedByDate(t *testing.T) {
	a := site(t, func(c *config.Config) { c.Subnets[0].Pools[0].Until = 1735689600 })
	wants(t, look(t, a, netip.Addr{}, "after@1735689600"), "closed since 2025-01-01", "remove that date")
}

// The remedy names lease.max only if its absence has allowed a longer lease.
func TestOf_OverlongLeases(t *testing.T) {
	const hour, day lease.Seconds = 3600, 86400
	for name, test := range map[string]struct {
		top, subnet, class config.LeaseTimes
		asked              lease.Seconds
		want               string
	}{
		"nothing set":     {asked: 9 * day, want: "write lease: 1h at the top"},
		"nobody asks":     {want: "-max"},
		"in the subnet":   {subnet: config.LeaseTimes{Default: new(2 * hour)}, asked: 3 * hour, want: "write lease: 2h in subnet " + prefix},
		"other keys":      {top: config.LeaseTimes{Min: new(hour)}, asked: day, want: "add max: 1h to the key lease of subnet " + prefix},
		"chosen":          {top: config.LeaseTimes{Max: new(day)}, asked: day, want: "-max"},
		"time of a class": {class: config.LeaseTimes{Default: new(3 * hour)}, asked: 3 * hour, want: "-max"},
	} {
		t.Run(name, func(t *testing.T) {
			a := siteAt(t, feature.DefaultAsMax-1, func(c *config.Config) {
				c.Lease, c.Subnets[0].Lease = test.top, test.subnet
				c.Classes = []config.Class{{Name: "lab", Test: "true", Settings: config.Settings{Lease: test.class}}}
			})
			phone := storage.Bind{Client: client(3), Mode: storage.Selecting, Link: prefix, Addr: address(3), AskedLease: test.asked}
			must(t, a, bind(0), bind(1), bind(2), phone)
			wants(t, look(t, a, netip.Addr{}), test.want)
		})
	}
}

func TestRemedy_BootRange(t *testing.T) {
	const advice = "must hold all machines that start within the lease time and the grace period"
	for _, file := range []string{"", "boot.ipxe"} {
		a := site(t, func(c *config.Config) { c.BootFile = file })
		must(t, a, bind(0), bind(1), bind(2), bind(3))
		s := look(t, a, netip.Addr{})
		if got := s.Remedy(); strings.Contains(got, advice) != (file != "") {
			t.Errorf("boot file %q: got %q, want the advice only with a boot file", file, got)
		}
	}
}
