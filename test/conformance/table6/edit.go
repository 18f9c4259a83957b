package table6

import (
	"encoding/binary"
	"net/netip"
	"slices"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv6"
	"github.com/insomniacslk/dhcp/iana"

	"port67/test/conformance"
)

// The identity associations of the table's clients.
var (
	na1 = IA{dhcpv6.OptionIANA, 1}
	na2 = IA{dhcpv6.OptionIANA, 2}
	pd1 = IA{dhcpv6.OptionIAPD, 1}
	pd2 = IA{dhcpv6.OptionIAPD, 2}
)

// Name is an address or a prefix that a client names.
type Name func(m *Memory) netip.Prefix

// is names a literal address, or a literal prefix with its length.
func is(s string) Name {
	p, err := netip.ParsePrefix(s)
	if err != nil {
		p = netip.PrefixFrom(netip.MustParseAddr(s), 128)
	}
	return func(*Memory) netip.Prefix { return p }
}

// own names an address of the LAN's pool that no other client names.
func own(n int) Name {
	return func(m *Memory) netip.Prefix {
		a := serverAddr.As16()
		a[13], a[15] = 0x80, 0
		binary.BigEndian.PutUint16(a[14:], m.number(n))
		return netip.PrefixFrom(netip.AddrFrom16(a), 128)
	}
}

// ownPrefix names a /56 of the LAN's pool that no other client names.
func ownPrefix(n int) Name {
	return func(m *Memory) netip.Prefix {
		a := netip.MustParseAddr("2001:db8:1800::").As16()
		binary.BigEndian.PutUint16(a[5:], m.number(n))
		return netip.PrefixFrom(netip.AddrFrom16(a), 56)
	}
}

// had names the lease that the client last received for the IA.
func (i IA) had(m *Memory) netip.Prefix {
	for _, l := range m.Has {
		if l.IA == i {
			return l.Prefix
		}
	}
	return netip.PrefixFrom(netip.IPv6Unspecified(), 0)
}

// of evaluates n for another client of the vector.
func of(client int, n Name) Name {
	return func(m *Memory) netip.Prefix { return n(m.All[client]) }
}

// option converts i to the library's type, with the given addresses or prefixes.
func (i IA) option(names ...netip.Prefix) dhcpv6.Option {
	var id [4]byte
	binary.BigEndian.PutUint32(id[:], i.ID)
	var inner dhcpv6.Options
	for _, p := range names {
		inner.Add(i.lease(p))
	}
	if i.Kind == dhcpv6.OptionIAPD {
		return &dhcpv6.OptIAPD{IaId: id, Options: dhcpv6.PDOptions{Options: inner}}
	}
	return &dhcpv6.OptIANA{IaId: id, Options: dhcpv6.IdentityOptions{Options: inner}}
}

// lease converts an address or a prefix to the library's type.
func (i IA) lease(p netip.Prefix) dhcpv6.Option {
	if i.Kind == dhcpv6.OptionIANA {
		return &dhcpv6.OptIAAddress{IPv6Addr: ipOf(p.Addr())}
	}
	b := make([]byte, 9, 25) // The library cannot encode a prefix that has only a length.
	b[8] = byte(p.Bits())
	return raw(dhcpv6.OptionIAPrefix, append(b, p.Addr().AsSlice()...)...)
}

// ask adds an IA with the given addresses or prefixes.
func (i IA) ask(names ...Name) Edit {
	return func(d *Draft, m *Memory) {
		var list []netip.Prefix
		for _, n := range names {
			list = append(list, n(m))
		}
		d.Message.AddOption(i.option(list...))
	}
}

// again adds all IAs of the client, with the leases that it last received.
func again(d *Draft, m *Memory) {
	var done []IA
	for _, l := range m.Has {
		if slices.Contains(done, l.IA) {
			continue
		}
		var list []netip.Prefix
		for _, o := range m.Has {
			if o.IA == l.IA {
				list = append(list, o.Prefix)
			}
		}
		d.Message.AddOption(l.IA.option(list...))
		done = append(done, l.IA)
	}
}

func raw(code dhcpv6.OptionCode, b ...byte) dhcpv6.Option {
	return &dhcpv6.OptionGeneric{OptionCode: code, OptionData: b}
}

// with adds options.
func with(options ...dhcpv6.Option) Edit {
	return func(d *Draft, _ *Memory) {
		for _, o := range options {
			d.Message.AddOption(o)
		}
	}
}

// opt adds an option with these octets.
func opt(code int, b ...byte) Edit { return with(raw(dhcpv6.OptionCode(code), b...)) }

// without removes options.
func without(codes ...dhcpv6.OptionCode) Edit {
	return func(d *Draft, _ *Memory) {
		for _, c := range codes {
			d.Message.Options.Del(c)
		}
	}
}

// oro requests options.
func oro(codes ...dhcpv6.OptionCode) Edit { return with(dhcpv6.OptRequestedOption(codes...)) }

// rapid requests rapid commit.
func rapid() Edit { return opt(14) }

// trying sets the elapsed time.
func trying(t time.Duration) Edit {
	return func(d *Draft, _ *Memory) { d.Message.UpdateOption(dhcpv6.OptElapsedTime(t)) }
}

// duid gives the client another DUID, or none if it is empty.
func duid(b ...byte) Edit {
	return func(d *Draft, _ *Memory) {
		d.Message.UpdateOption(raw(dhcpv6.OptionClientID, b...))
	}
}

// to sends the message to another server.
func to(b ...byte) Edit {
	return func(d *Draft, _ *Memory) { d.Message.UpdateOption(raw(dhcpv6.OptionServerID, b...)) }
}

// toOurs adds the identifier of the server under test.
func toOurs(d *Draft, m *Memory) { d.Message.UpdateOption(dhcpv6.OptServerID(m.Server)) }

// stranger is the DUID of a server that does not exist.
var stranger = []byte{0, 3, 0, 1, 2, 0x67, 0xfd, 0, 0, 9}

// unicast sends the message from an address of the client to the server's address.
func unicast(from Name) Edit {
	return func(d *Draft, m *Memory) {
		d.Src, d.Dst = netip.AddrPortFrom(from(m).Addr(), clientPort), serverAddr
	}
}

// fromPort sends from a port other than 546 or 547.
func fromPort(port uint16) Edit {
	return func(d *Draft, _ *Memory) { d.Src = netip.AddrPortFrom(d.Src.Addr(), port) }
}

// octets changes the datagram as a whole.
func octets(f func(b []byte) []byte) Edit { return func(d *Draft, _ *Memory) { d.Octets = f } }

// by forwards the message to the server's address, through a relay agent with an address on that link.
// Several relay agents are listed in forwarding order, starting with the agent nearest to the client.
func by(link string, options ...dhcpv6.Option) Edit {
	return func(d *Draft, m *Memory) {
		r := &dhcpv6.RelayMessage{
			MessageType: dhcpv6.MessageTypeRelayForward, LinkAddr: ipOf(netip.MustParseAddr(link)),
			PeerAddr: ipOf(d.Src.Addr()),
		}
		if below, ok := d.Whole.(*dhcpv6.RelayMessage); ok {
			r.HopCount = below.HopCount + 1
		}
		for _, o := range options {
			r.AddOption(o)
		}
		r.AddOption(dhcpv6.OptRelayMessage(d.Whole))
		d.Whole, d.Src, d.Dst = r, netip.AddrPortFrom(relayAddr, serverPort), serverAddr
	}
}

// byItself forwards the message through a switch on the client's link. The switch sets no link address, and
// sends the wrapped message from the client's address to all servers (RFC 6221).
func byItself(options ...dhcpv6.Option) Edit {
	return func(d *Draft, m *Memory) {
		client := d.Src
		by("::", options...)(d, m)
		d.Src, d.Dst = netip.AddrPortFrom(client.Addr(), serverPort), servers
	}
}

// card gives the client another hardware address.
func card(hw ...byte) Edit {
	return func(d *Draft, _ *Memory) {
		d.Hardware = [6]byte(hw)
		d.Src = netip.AddrPortFrom(LinkLocal(d.Hardware), clientPort)
	}
}

// cardSaid returns the option in which a relay agent reports the client's hardware address (RFC 6939).
func cardSaid(hw ...byte) dhcpv6.Option {
	return dhcpv6.OptClientLinkLayerAddress(iana.HWTypeEthernet, hw)
}

// The messages of the table.

func solicit(e ...Edit) Step { return Step{Kind: dhcpv6.MessageTypeSolicit, Edits: e} }
func request(e ...Edit) Step { return Step{Kind: dhcpv6.MessageTypeRequest, Edits: e} }
func confirm(e ...Edit) Step { return Step{Kind: dhcpv6.MessageTypeConfirm, Edits: e} }
func renew(e ...Edit) Step   { return Step{Kind: dhcpv6.MessageTypeRenew, Edits: e} }
func rebind(e ...Edit) Step  { return Step{Kind: dhcpv6.MessageTypeRebind, Edits: e} }
func release(e ...Edit) Step { return Step{Kind: dhcpv6.MessageTypeRelease, Edits: e} }
func decline(e ...Edit) Step { return Step{Kind: dhcpv6.MessageTypeDecline, Edits: e} }
func inform(e ...Edit) Step  { return Step{Kind: dhcpv6.MessageTypeInformationRequest, Edits: e} }

// says is a message of any type.
func says(kind dhcpv6.MessageType, e ...Edit) Step { return Step{Kind: kind, Edits: e} }

// passes advances the clock.
func passes(d time.Duration) Step { return Step{Pass: d} }

// want adds expectations to a step.
func (s Step) want(c ...Check) Step {
	s.Want = append(s.Want, c...)
	return s
}

// silent expects no reply to a step.
func (s Step) silent() Step { return s.want(silence()) }

// client assigns a step to another client of the vector.
func (s Step) client(i int) Step {
	s.Client = i
	return s
}

// before marks a step as preparation.
func (s Step) before() Step {
	s.Before = true
	return s
}

// bound returns the steps by which a client gets leases for the IAs in ias. The edits in more apply to all
// its messages.
func bound(ias []Edit, more ...Edit) []Step {
	return []Step{
		solicit(slices.Concat(ias, more)...).want(advertise()).before(),
		request(append([]Edit{again}, more...)...).want(reply()).before(),
	}
}

// asking joins the IAs of a client.
func asking(e ...Edit) []Edit { return e }

// vector builds a Vector from steps and slices of steps.
func vector(rows, asks string, parts ...any) Vector {
	v := Vector{Question: conformance.Question{Rows: rows, Asks: asks}}
	for _, p := range parts {
		switch p := p.(type) {
		case Step:
			v.Steps = append(v.Steps, p)
		case []Step:
			v.Steps = append(v.Steps, p...)
		}
	}
	return v
}

// only restricts where the vector can be played.
func (v Vector) only(where conformance.Where) Vector {
	v.Only = where
	return v
}
