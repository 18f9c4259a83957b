package dhcp4

import (
	"net/netip"
	"testing"

	"port67/server/dhcp"
	"port67/storage/config"
	"port67/storage/option/opt4"
)

// destinationCase is a test case for the destination of a reply.
type destinationCase struct {
	name string
	q    *Query
	in   *dhcp.Ingress
	m    Message
	want dhcp.Dest
}

func runDestinations(t *testing.T, cases []destinationCase) {
	t.Helper()
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			fill(&c.m)
			c.m.ServerID, c.want.Source = addrN1, addrN1
			if got := Destination(c.q, &c.m, c.in); got != c.want {
				t.Errorf("got  %+v\nwant %+v", got, c.want)
			}
		})
	}
}

func TestDestination_RFC2131_4_1_ToTheRelay(t *testing.T) {
	rai := func(sub ...byte) Option { return Option{opt4.RelayInfo, sub} }
	runDestinations(t, []destinationCase{
		{
			"V4-020 relayed OFFER with broadcast bit", query(Discover, 1).from("10.68.0.1", ""),
			relayed("10.68.0.1"),
			Message{Type: OfferMsg, GIAddr: relayG, YIAddr: ip("10.68.0.9"), Flags: BroadcastFlag},
			dhcp.Dest{Kind: dhcp.DestRouted, Addr: relayG, Port: 67},
		},
		{
			"V4-020 relayed ACK with ciaddr", query(Request, 1).from("10.68.0.1", "10.68.0.9"),
			relayed("10.68.0.1"),
			Message{Type: ACK, GIAddr: relayG, YIAddr: ip("10.68.0.9"), CIAddr: ip("10.68.0.9")},
			dhcp.Dest{Kind: dhcp.DestRouted, Addr: relayG, Port: 67},
		},
		{
			"V4-021 relay with a port of its own", query(Discover, 1, rai(19, 0)).from("10.68.0.1", ""),
			&dhcp.Ingress{Src: netip.MustParseAddrPort("10.68.0.1:4067"), Dst: addrN1, Local: addrN1},
			Message{Type: OfferMsg, GIAddr: relayG}, dhcp.Dest{Kind: dhcp.DestRouted, Addr: relayG, Port: 4067},
		},
		{
			"V4-027 NAK through a relay", query(Request, 1).from("10.68.0.1", ""), relayed("10.68.0.1"),
			Message{Type: NAK, GIAddr: relayG, Flags: BroadcastFlag},
			dhcp.Dest{Kind: dhcp.DestRouted, Addr: relayG, Port: 67},
		},
	})
}

func TestDestination_RFC2131_4_1_ToTheLink(t *testing.T) {
	eth := [6]byte(mac(1))
	runDestinations(t, []destinationCase{
		{
			"V4-023 V4-030 broadcast bit", query(Discover, 1), heard("", ""),
			Message{Type: OfferMsg, YIAddr: ip("10.67.0.9"), Flags: BroadcastFlag},
			dhcp.Dest{Kind: dhcp.DestBroadcast, Addr: broadcastAddr, Port: 68, IfIndex: 3},
		},
		{
			"V4-024 V4-030 no broadcast bit", query(Discover, 1), heard("", ""),
			Message{Type: OfferMsg, YIAddr: ip("10.67.0.9")},
			dhcp.Dest{Kind: dhcp.DestRaw, Addr: ip("10.67.0.9"), Port: 68, IfIndex: 3, HW: eth},
		},
		{
			"W-003 client that cannot hear a unicast", query(Discover, 1), heard("", ""),
			Message{Type: OfferMsg, YIAddr: ip("10.67.0.9"), AlwaysBroadcast: true},
			dhcp.Dest{Kind: dhcp.DestBroadcast, Addr: broadcastAddr, Port: 68, IfIndex: 3},
		},
		{
			"V4-025 hardware that is not Ethernet", query(Discover, 1), heard("", ""),
			Message{Type: OfferMsg, YIAddr: ip("10.67.0.9"), HType: 32},
			dhcp.Dest{Kind: dhcp.DestBroadcast, Addr: broadcastAddr, Port: 68, IfIndex: 3},
		},
		{
			"V4-010 giaddr of all ones", query(Discover, 1).from("255.255.255.255", ""), heard("", ""),
			Message{Type: OfferMsg, GIAddr: broadcastAddr, YIAddr: ip("10.67.0.9"), Flags: BroadcastFlag},
			dhcp.Dest{Kind: dhcp.DestBroadcast, Addr: broadcastAddr, Port: 68, IfIndex: 3},
		},
	})
}

func TestDestination_RFC2131_4_1_ClientsWithAnAddress(t *testing.T) {
	eth, offLink := [6]byte(mac(1)), "10.99.0.9"
	runDestinations(t, []destinationCase{
		{
			"V4-022 renewal on the link, broadcast bit or not", query(Request, 1).from("", "10.67.0.9"),
			heard("10.67.0.9", "10.67.0.2"),
			Message{Type: ACK, CIAddr: ip("10.67.0.9"), YIAddr: ip("10.67.0.9"), Flags: BroadcastFlag},
			dhcp.Dest{Kind: dhcp.DestRouted, Addr: ip("10.67.0.9"), Port: 68, IfIndex: 3},
		},
		{
			"V4-022 renewal through a router", query(Request, 1).from("", offLink),
			heard(offLink, "10.67.0.2"),
			Message{Type: ACK, CIAddr: ip(offLink), YIAddr: ip(offLink)},
			dhcp.Dest{Kind: dhcp.DestRouted, Addr: ip(offLink), Port: 68},
		},
		{
			"V4-022 rebinding in a subnet of the link where this node has no address",
			query(Request, 1).from("", offLink), heard(offLink, ""),
			Message{Type: ACK, CIAddr: ip(offLink), YIAddr: ip(offLink)},
			dhcp.Dest{Kind: dhcp.DestRaw, Addr: ip(offLink), Port: 68, IfIndex: 3, HW: eth},
		},
		{
			"V4-125 SELECTING in the manner of RFC 1541, on the link", query(Request, 1).from("", "10.67.0.9"),
			heard("", ""), Message{Type: ACK, YIAddr: ip("10.67.0.9")},
			dhcp.Dest{Kind: dhcp.DestRaw, Addr: ip("10.67.0.9"), Port: 68, IfIndex: 3, HW: eth},
		},
		{
			"V4-125 SELECTING in the manner of RFC 1541, off the link", query(Request, 1).from("", offLink),
			heard(offLink, "10.67.0.2"), Message{Type: ACK, YIAddr: ip(offLink)},
			dhcp.Dest{Kind: dhcp.DestRouted, Addr: ip(offLink), Port: 68},
		},
		{
			"V4-125 SELECTING in the manner of RFC 1541, in a subnet of the link where this node has no address",
			query(Request, 1).from("", offLink), heard("", ""), Message{Type: ACK, YIAddr: ip(offLink)},
			dhcp.Dest{Kind: dhcp.DestRaw, Addr: ip(offLink), Port: 68, IfIndex: 3, HW: eth},
		},
		{
			"V4-151 NAK to a client behind a router, if that is wanted", query(Request, 1).from("", offLink),
			heard(offLink, "10.67.0.2"), Message{Type: NAK, ToCIAddr: true},
			dhcp.Dest{Kind: dhcp.DestRouted, Addr: ip(offLink), Port: 68},
		},
		{
			"V4-105 OFFER of no address", query(Discover, 1), heard("", ""), Message{Type: OfferMsg},
			dhcp.Dest{Kind: dhcp.DestBroadcast, Addr: broadcastAddr, Port: 68, IfIndex: 3},
		},
		{
			"V4-026 NAK although ciaddr is set", query(Request, 1).from("", "10.67.0.9"),
			heard("10.67.0.9", "10.67.0.2"),
			Message{Type: NAK}, dhcp.Dest{Kind: dhcp.DestBroadcast, Addr: broadcastAddr, Port: 68, IfIndex: 3},
		},
		{
			"V4-028 DISCOVER with a ciaddr that is no unicast",
			query(Discover, 1).from("", "255.255.255.255"), heard("", ""),
			Message{Type: OfferMsg, YIAddr: ip("10.67.0.9")},
			dhcp.Dest{Kind: dhcp.DestRaw, Addr: ip("10.67.0.9"), Port: 68, IfIndex: 3, HW: eth},
		},
		{
			"V4-028 DISCOVER with a ciaddr off the link", query(Discover, 1).from("", offLink), heard("", ""),
			Message{Type: OfferMsg, YIAddr: ip("10.67.0.9")},
			dhcp.Dest{Kind: dhcp.DestRaw, Addr: ip("10.67.0.9"), Port: 68, IfIndex: 3, HW: eth},
		},
		{
			"V4-028 DISCOVER with a ciaddr on the link", query(Discover, 1).from("", "10.67.0.8"),
			heard("10.67.0.8", ""),
			Message{Type: OfferMsg, YIAddr: ip("10.67.0.9")},
			dhcp.Dest{Kind: dhcp.DestRaw, Addr: ip("10.67.0.8"), Port: 68, IfIndex: 3, HW: eth},
		},
	})
}

func TestDestination_RFC2131_4_3_5_Inform(t *testing.T) {
	runDestinations(t, []destinationCase{
		{
			"V4-190 answer to INFORM", query(Inform, 1).from("", "10.67.0.9"), heard("10.67.0.9", ""),
			Message{Type: ACK, CIAddr: ip("10.67.0.9")},
			dhcp.Dest{Kind: dhcp.DestRouted, Addr: ip("10.67.0.9"), Port: 68, IfIndex: 3},
		},
		{
			"V4-191 answer to a relayed INFORM", query(Inform, 1).from("10.68.0.1", "10.68.0.9"),
			relayed("10.68.0.1"),
			Message{Type: ACK, CIAddr: ip("10.68.0.9")},
			dhcp.Dest{Kind: dhcp.DestRouted, Addr: ip("10.68.0.9"), Port: 68},
		},
		{
			"V4-192 answer to INFORM without ciaddr", query(Inform, 1), heard("10.67.0.9", ""),
			Message{Type: ACK},
			dhcp.Dest{Kind: dhcp.DestRouted, Addr: ip("10.67.0.9"), Port: 68, IfIndex: 3},
		},
		{
			"V4-193 answer to a relayed INFORM without ciaddr", query(Inform, 1).from("10.68.0.1", ""),
			relayed("10.68.0.1"),
			Message{Type: ACK, GIAddr: relayG, Flags: BroadcastFlag},
			dhcp.Dest{Kind: dhcp.DestRouted, Addr: relayG, Port: 67},
		},
	})
}

// Client 1 holds an address, and then gets a reservation for another one.
func TestDestination_V4_026_OnlyTheHolderGetsACopyOfItsNAK(t *testing.T) {
	const held, free, reserved = "10.67.0.120", "10.67.0.121", "10.67.0.50"
	id := with(61, "\x00web1")
	first := func() *Query { return query(Request, 1, id).from("", held) }
	second := func(a string) *Query { return query(Request, 2).from("", a) }
	renewing := func(a string) *dhcp.Ingress { return heard(a, "10.67.0.2") }
	holder, nobody := dhcp.Neighbour{Addr: ip(held), HW: [6]byte(mac(1))}, dhcp.Neighbour{}
	group, infiniband := first(), first()
	group.CHAddr[0] |= 1
	infiniband.HType = 32
	for _, c := range []struct {
		name string
		q    *Query
		in   *dhcp.Ingress
		want dhcp.Neighbour
	}{
		{"the holder renews", first(), renewing(held), holder},
		{"the holder rebinds", first(), heard(held, ""), holder},
		{"the holder reboots", query(Request, 1, id, with(opt4.RequestedAddress, held)), heard("", ""), nobody},
		{"through a relay agent", first().from("10.67.0.1", ""), relayed("10.67.0.1"), nobody},
		{"chaddr is a group address", group, renewing(held), nobody},
		{"not Ethernet", infiniband, renewing(held), nobody},
		{"the address of another client", second(held), renewing(held), nobody},
		{"an address that is reserved for another client", second(reserved), renewing(reserved), nobody},
		{"an address without a lease", second(free), renewing(free), nobody},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(t, testConfig())
			w.bind(first(), "10.67.0.0/24", held)
			w.reconfigure(func(c *config.Config) {
				c.Subnets[0].Reservations = append(c.Subnets[0].Reservations,
					config.Reservation{ClientID: [][]byte{id.Data}, Address: ip("10.67.0.51")})
			})
			a := w.exchange(c.q, c.in)
			broadcast := a.dest.Kind == dhcp.DestBroadcast
			if a.verdict() != nak || broadcast == c.q.Relayed() || a.dest.Holder != c.want {
				t.Errorf("got %v to %+v, want a NAK with a copy for %v", a, a.dest, c.want)
			}
		})
	}
}

// fill sets the fields that a case leaves unset.
func fill(m *Message) {
	for _, a := range []*netip.Addr{&m.CIAddr, &m.YIAddr, &m.SIAddr, &m.GIAddr} {
		if !a.IsValid() {
			*a = zero
		}
	}
	if m.HType == 0 {
		m.HType = 1
	}
	m.HLen = 6
	copy(m.CHAddr[:], mac(1))
}

// The reply to a relay agent comes from the address that the agent sent to. That holds whatever the server
// identifier is: the agent itself (RFC 5107), or a service address on this or another node.
func TestDestination_V4_029_SourceIsWhatTheRelaySentTo(t *testing.T) {
	anycast := ip("10.66.0.67") // on the loopback
	for _, id := range []netip.Addr{anycast, relayG, addrN1, addrN2} {
		in := relayed("10.68.0.1")
		in.Dst = anycast
		m := Message{Type: OfferMsg, GIAddr: relayG, ServerID: id}
		fill(&m)
		if got := Destination(query(Discover, 1).from("10.68.0.1", ""), &m, in).Source; got != anycast {
			t.Errorf("server identifier %v: source %v, want %v", id, got, anycast)
		}
	}
}

func TestDestination_V4_029_SourceIsTheServerIdentifierWhereItIsOurs(t *testing.T) {
	service := ip("10.67.0.67")
	for _, c := range []struct {
		name     string
		id       netip.Addr
		prefixes []netip.Prefix
		want     netip.Addr
	}{
		{"own address", addrN1, nil, addrN1},
		{
			"service address that is here",
			service, []netip.Prefix{netip.MustParsePrefix("10.67.0.67/32")}, service,
		},
		{"service address that is elsewhere", service, nil, addrN1},
		{"another node's, echoed", addrN2, nil, addrN1},
	} {
		t.Run(c.name, func(t *testing.T) {
			in := heard("", "")
			in.Prefixes = append(in.Prefixes, c.prefixes...)
			m := Message{Type: OfferMsg, ServerID: c.id}
			fill(&m)
			if got := Destination(query(Discover, 1), &m, in).Source; got != c.want {
				t.Errorf("source %v, want %v", got, c.want)
			}
		})
	}
}
