package zones

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/reservation"
)

// card returns the hardware address of client n.
func card(n byte) []byte { return []byte{2, 0x67, 1, 0, 0, n} }

func (s site) must(c storage.Command) {
	s.t.Helper()
	if err := s.Must(c); err != nil {
		s.t.Fatal(err)
	}
}

// reserve adds a reservation outside the configuration.
func (s site) reserve(r reservation.Record) {
	s.t.Helper()
	s.must(storage.ChangeReservations{Changes: []storage.ReservationChange{{Record: r}}})
}

func reverseOf(a string) string {
	addr := netip.MustParseAddr(a)
	return config.ReverseName(netip.PrefixFrom(addr, addr.BitLen()))
}

// A name leads to the address that the client got last, even within one second and after a return. A renewal
// shows that the client uses the other address, too.
func TestAddresses_ClientMoves(t *testing.T) {
	s := newSite(t)
	domain := "lab.example.org"
	c := &config.Config{Settings: config.Settings{DDNS: config.DDNS{Domain: &domain}}}
	for _, third := range []byte{1, 2} {
		first, last := netip.AddrFrom4([4]byte{10, 67, third, 1}), netip.AddrFrom4([4]byte{10, 67, third, 9})
		c.Subnets = append(c.Subnets, config.Subnet{
			Prefix: netip.PrefixFrom(first.Prev(), 24), Pools: []config.Pool{{Range: config.AddrRange{First: first, Last: last}}},
		})
	}
	s.must(storage.SetConfig{Config: c, Expected: 1, Author: "test"})
	client := storage.Client{Key: lease.HardwareKey(1, card(1)), HType: 1, CHAddr: string(card(1)), Hostname: "tablet"}
	for i, step := range []struct {
		addr string
		mode storage.Mode
		want string
	}{
		{"10.67.2.1", storage.Selecting, "10.67.2.1"},
		{"10.67.1.1", storage.Selecting, "10.67.1.1"},
		{"10.67.2.1", storage.InitReboot, "10.67.2.1"},
		{"10.67.1.1", storage.Renewing, "10.67.1.1 10.67.2.1"},
		{"10.67.1.2", storage.Selecting, "10.67.1.2"},
	} {
		serial := s.serial(domain)
		s.must(storage.Bind{Client: client, Addr: netip.MustParseAddr(step.addr), Mode: step.mode})
		if got := s.ask("tablet."+domain, typeA); got != step.want || s.serial(domain) == serial {
			t.Errorf("step %d: %q and serial %d after %d, want %q and a new serial", i, got, s.serial(domain), serial, step.want)
		}
	}
	s.must(storage.Release{Addr: netip.MustParseAddr("10.67.1.2"), Key: client.Key})
	s.check(question{"tablet." + domain, typeA, "NameError"}, question{reverseOf("10.67.2.1"), typePTR, "NameError"})
}

// A reserved name covers the device's address in the other protocol, whatever name the device sends. It covers
// no address of another device.
func TestAddresses_ReservedNameOfADevice(t *testing.T) {
	s := newSite(t)
	four, six := netip.MustParsePrefix("10.67.0.0/22"), netip.MustParsePrefix("2001:db8:67::/64")
	const zone6 = "0.0.0.0.7.6.0.0.8.b.d.0.1.0.0.2.ip6.arpa"
	rises := func(what string, do func()) {
		t.Helper()
		before := s.serial(zone6)
		if do(); s.serial(zone6) == before {
			t.Errorf("%s: the serial number of the IPv6 zone is still %d", what, before)
		}
	}
	s.bind(1, "2001:db8:67::1", "own-choice")
	rises("a reservation", func() {
		s.reserve(reservation.Record{Subnet: four, Address: netip.MustParseAddr("10.67.0.21"), Hardware: [][]byte{card(1)}, Hostname: "nas"})
	})
	s.reserve(reservation.Record{Subnet: four, Hardware: [][]byte{card(2)}, Hostname: "camera"})
	s.bind(2, "10.67.1.2", "")
	rises("a lease without a name", func() { s.bind(2, "2001:db8:67::2", "") })
	s.reserve(reservation.Record{Subnet: six, Address: netip.MustParseAddr("2001:db8:67::3"), DUID: [][]byte{{0, 3, 0, 1, 3}}, Hostname: "mail"})
	s.bind(3, "2001:db8:67::3", "")
	s.bind(3, "10.67.1.3", "mail")
	s.bind(4, "2001:db8:67::4", "nas")
	s.bind(5, "10.67.1.5", "mail")
	s.must(storage.Bind{Addr: netip.MustParseAddr("2001:db8:67::9"), Mode: storage.Selecting, Client: storage.Client{
		Key: lease.AddressesKey(1, []byte{0, 4, 9}), HType: 1, CHAddr: string([]byte{2, 0x67, 0, 0, 0, 9}),
	}})
	lines, _ := s.transfer("lab.example.org", secondary, 0)
	for label, want := range map[string][2]string{
		"nas": {"10.67.0.21", "2001:db8:67::1"}, "camera": {"10.67.1.2", "2001:db8:67::2"},
		"mail": {"10.67.1.3", "2001:db8:67::3"}, "db-1": {"10.67.0.9", "2001:db8:67::9"},
	} {
		name := label + ".lab.example.org"
		s.check(question{name, typeA, want[0]}, question{name, typeAAAA, want[1]},
			question{reverseOf(want[0]), typePTR, name + "."}, question{reverseOf(want[1]), typePTR, name + "."})
		got := slices.DeleteFunc(slices.Clone(lines), func(l string) bool { return !strings.HasPrefix(l, name) })
		if slices.Sort(got); !slices.Equal(got, []string{name + ". " + want[0], name + ". " + want[1]}) {
			t.Errorf("a transfer has %q, want %q", got, want)
		}
	}
	s.check(question{reverseOf("2001:db8:67::4"), typePTR, "NameError"}, question{reverseOf("10.67.1.5"), typePTR, "NameError"})
}
