package dhcp4

import (
	"net/netip"
	"testing"

	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/storage/config"
	"port67/storage/option/opt4"
)

// subnetOn returns the subnet 10.N.0.0/24 with a pool, modified by say.
func subnetOn(n byte, say func(*config.Subnet)) config.Subnet {
	at := func(last byte) netip.Addr { return netip.AddrFrom4([4]byte{10, n, 0, last}) }
	s := config.Subnet{Prefix: netip.PrefixFrom(at(0), 24), Pools: []config.Pool{{
		Range: config.AddrRange{First: at(100), Last: at(199)},
	}}}
	if say != nil {
		say(&s)
	}
	return s
}

// placed is a DISCOVER and the subnet in which its client should get an address. The zero prefix means none.
type placed struct {
	name string
	q    *Query
	in   *dhcp.Ingress
	want string
	why  outcome.Outcome
}

func runPlaced(t *testing.T, subnets []config.Subnet, cases []placed) {
	t.Helper()
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			a := newWorld(t, &config.Config{Subnets: subnets}).exchange(c.q, c.in)
			if c.want == "" {
				if a.why != c.why {
					t.Errorf("got %v, want silence because of %v", a, c.why)
				}
				return
			}
			if a.msg.Type != OfferMsg || !netip.MustParsePrefix(c.want).Contains(a.msg.YIAddr) {
				t.Errorf("got %v, want an OFFER in %s", a, c.want)
			}
		})
	}
}

// A relay agent's address may be in no subnet, or in a subnet that does not accept its messages. Its clients
// then belong to the first subnet that lists the agent and is open to them.
func TestLink_RelayAgentElsewhere(t *testing.T) {
	outside, inside := ip("192.0.2.1"), ip("10.90.0.1")
	runPlaced(t, []config.Subnet{
		subnetOn(81, func(s *config.Subnet) {
			s.Relays, s.Classes = []netip.Addr{outside}, []string{config.Known}
			s.Reservations = []config.Reservation{{Hardware: [][]byte{mac(1)}, Address: ip("10.81.0.9")}}
		}),
		subnetOn(82, func(s *config.Subnet) { s.Relays = []netip.Addr{outside, inside} }),
		subnetOn(83, func(s *config.Subnet) { s.Relays = []netip.Addr{outside} }),
		subnetOn(90, func(s *config.Subnet) { s.Relays = []netip.Addr{ip("10.90.0.2")} }),
		subnetOn(91, nil),
	}, []placed{
		{"known client", query(Discover, 1).from("192.0.2.1", ""), relayed("192.0.2.1"), "10.81.0.0/24", 0},
		{"unknown client", query(Discover, 2).from("192.0.2.1", ""), relayed("192.0.2.1"), "10.82.0.0/24", 0},
		{"address in a subnet that names others", query(Discover, 2).from("10.90.0.1", ""), relayed("10.90.0.1"),
			"10.82.0.0/24", 0},
		{"not named, in a subnet that names others", query(Discover, 2).from("10.90.0.3", ""),
			relayed("10.90.0.3"), "", outcome.UnknownRelay},
		{"not named, in no subnet", query(Discover, 2).from("192.0.2.9", ""), relayed("192.0.2.9"), "", outcome.UnknownLink},
		{"not named, in a subnet", query(Discover, 2).from("10.91.0.1", ""), relayed("10.91.0.1"), "10.91.0.0/24", 0},
	})
}

// A message from a relay agent in a subnet belongs to that subnet if the subnet is open to the client. Other
// subnets list the agent only for link selection.
func TestLink_RelayAgentOfSeveral(t *testing.T) {
	agent := ip("10.81.0.1")
	runPlaced(t, []config.Subnet{
		subnetOn(80, func(s *config.Subnet) { s.Relays = []netip.Addr{agent} }),
		subnetOn(81, nil),
	}, []placed{
		{"without link selection", query(Discover, 1).from("10.81.0.1", ""), relayed("10.81.0.1"), "10.81.0.0/24", 0},
		{"an address of the other", query(Discover, 1, with(opt4.RequestedAddress, "10.80.0.120")).from("10.81.0.1", ""),
			relayed("10.81.0.1"), "10.81.0.0/24", 0},
	})
	runPlaced(t, []config.Subnet{
		subnetOn(80, func(s *config.Subnet) { s.Relays = []netip.Addr{agent} }),
		subnetOn(81, func(s *config.Subnet) { s.Classes = []string{config.Known} }),
	}, []placed{
		{"not open to the client", query(Discover, 1).from("10.81.0.1", ""), relayed("10.81.0.1"), "10.80.0.0/24", 0},
	})
}

// An interface has addresses in several subnets that are not in a shared network. A new client belongs to the
// subnet of the first address, unless another subnet expects it.
func TestLink_SeveralSubnetsOnOneInterface(t *testing.T) {
	both := func() *dhcp.Ingress {
		return &dhcp.Ingress{IfIndex: 3, Interface: "eth0", Dst: broadcastAddr, Src: netip.MustParseAddrPort("0.0.0.0:68"),
			Local: ip("10.81.0.2"), Prefixes: []netip.Prefix{netip.MustParsePrefix("10.81.0.2/24"),
				netip.MustParsePrefix("10.82.0.2/24")}}
	}
	runPlaced(t, []config.Subnet{
		subnetOn(81, nil),
		subnetOn(82, func(s *config.Subnet) {
			s.Reservations = []config.Reservation{{Hardware: [][]byte{mac(2)}, Address: ip("10.82.0.9")}}
		}),
		subnetOn(83, nil),
	}, []placed{
		{"new", query(Discover, 1), both(), "10.81.0.0/24", 0},
		{"reserved in the second", query(Discover, 2), both(), "10.82.0.9/32", 0},
		{"names an address of the second", query(Discover, 1, with(opt4.RequestedAddress, "10.82.0.120")), both(),
			"10.82.0.120/32", 0},
		{"names an address of another link", query(Discover, 1, with(opt4.RequestedAddress, "10.83.0.120")), both(),
			"10.81.0.0/24", 0},
	})
	runPlaced(t, []config.Subnet{
		subnetOn(81, func(s *config.Subnet) { s.Classes = []string{config.Known} }), subnetOn(82, nil),
	}, []placed{{"the first is not open", query(Discover, 1), both(), "10.82.0.0/24", 0}})
}

func TestLink_IPv6SubnetOnTheInterfaceIsNoCandidate(t *testing.T) {
	six := config.Subnet{Prefix: netip.MustParsePrefix("2001:db8:81::/64"), Interfaces: []string{"eth1"}}
	in := &dhcp.Ingress{IfIndex: 4, Interface: "eth1", Dst: broadcastAddr, Src: netip.MustParseAddrPort("0.0.0.0:68"),
		Local: ip("10.81.0.2"), Prefixes: []netip.Prefix{netip.MustParsePrefix("10.81.0.2/24")}}
	runPlaced(t, []config.Subnet{six, subnetOn(81, nil)}, []placed{{"dual stack", query(Discover, 1), in, "10.81.0.0/24", 0}})
}

// If a subnet names the interface, the node needs no address in that subnet, or on the interface at all.
func TestLink_ByNameOfTheInterface(t *testing.T) {
	subnets := []config.Subnet{
		subnetOn(81, nil), subnetOn(82, func(s *config.Subnet) { s.Interfaces = []string{"eth7", "eth1"} }),
	}
	other := &dhcp.Ingress{IfIndex: 4, Interface: "eth1", Dst: broadcastAddr, Src: netip.MustParseAddrPort("0.0.0.0:68"),
		Local: ip("10.81.0.2"), Prefixes: []netip.Prefix{netip.MustParsePrefix("10.81.0.2/24")}}
	none := *other
	none.Local, none.Prefixes, none.Elsewhere = netip.Addr{}, nil, ip("10.67.0.2")
	runPlaced(t, subnets, []placed{
		{"address of another subnet", query(Discover, 1), other, "10.82.0.0/24", 0},
		{"no address", query(Discover, 1), &none, "10.82.0.0/24", 0},
	})
	w := newWorld(t, &config.Config{Subnets: subnets})
	offer := w.exchange(query(Discover, 1), &none)
	if got := offer.msg.ServerID; got != none.Elsewhere {
		t.Errorf("server identifier %v, want the node's address on another interface, %v", got, none.Elsewhere)
	}
	ack := w.exchange(query(Request, 1, with(opt4.ServerID, "10.67.0.2"),
		with(opt4.RequestedAddress, offer.msg.YIAddr.String())), &none)
	a := offer.msg.YIAddr
	if ack.msg.Type != ACK || ack.msg.YIAddr != a {
		t.Errorf("got %v, want an ACK for %v", ack, a)
	}
	renewal := none
	renewal.Src, renewal.Dst = netip.AddrPortFrom(a, 68), none.Elsewhere
	if got := w.exchange(query(Request, 1).from("", a.String()), &renewal).dest; got.Kind != dhcp.DestRaw ||
		got.Addr != a || got.IfIndex != none.IfIndex || got.HW != [6]byte(mac(1)) {
		t.Errorf("renewal answered to %+v, want a frame on the link: no route leads there", got)
	}
}
