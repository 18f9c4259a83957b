package server

import (
	"bytes"
	"encoding/binary"
	"net"
	"net/netip"
	"testing"

	"github.com/insomniacslk/dhcp/dhcpv6"

	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp4"
	"port67/server/dhcp4/wire4"
	"port67/server/dhcp6"
	"port67/server/dhcp6/wire6"
	"port67/server/diag/coverage"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// shop serves one client after another with a complete Server, but without a network or a log. It measures
// the pure processor cost of an exchange.
type shop struct {
	*site
	server   *Server
	in       dhcp.Ingress
	discover []byte
	request  []byte
	xid      uint32
}

func newShop(b *testing.B) *shop {
	s := &shop{in: dhcp.Ingress{
		Interface: "eth0", Src: netip.MustParseAddrPort("10.67.0.1:67"), Dst: netip.MustParseAddr("10.67.0.2"),
		Local: netip.MustParseAddr("10.67.0.2"),
	}}
	s.site, s.server = newSiteOf(b, "10.64.0.0/10", "10.127.255.254")
	head := make([]byte, 240)
	head[0], head[1], head[2] = 1, 1, 6
	copy(head[24:], []byte{10, 67, 0, 1}) // giaddr
	copy(head[236:], []byte{99, 130, 83, 99})
	ask := []byte{55, 7, 1, 3, 6, 12, 15, 28, 42, 255}
	s.discover = append(append(append([]byte{}, head...), 53, 1, 1), ask...)
	s.request = append(append(append([]byte{}, head...), 53, 1, 3, 54, 4, 10, 67, 0, 2, 50, 4, 0, 0, 0, 0), ask...)
	return s
}

// say sends a DISCOVER of the next client, or the same client's REQUEST for the offered address.
func (s *shop) say(b *testing.B, payload []byte) netip.Addr {
	binary.BigEndian.PutUint32(payload[4:], s.xid)
	binary.BigEndian.PutUint32(payload[30:], s.xid)
	s.server.Serve4(b.Context(), Datagram{Payload: payload, Ingress: s.in, Heard: s.Now()})
	kind, a := s.reply(s.xid)
	if kind != dhcp4.OfferMsg && kind != dhcp4.ACK {
		b.Fatalf("message %d: no answer", s.xid)
	}
	delete(s.replies, s.xid)
	return a
}

func (s *shop) dora(b *testing.B) {
	s.xid++
	a := s.say(b, s.discover).As4()
	copy(s.request[240+3+6+2:], a[:])
	s.say(b, s.request)
}

// BenchmarkServe4 is a whole exchange of a new client, DISCOVER to ACK.
func BenchmarkServe4(b *testing.B) {
	s := newShop(b)
	b.ReportAllocs()
	for b.Loop() {
		s.dora(b)
	}
}

// BenchmarkResults measures the admission of a new client's DISCOVER and REQUEST together with the record of
// their results, alone and as a part of the whole exchange.
func BenchmarkResults(b *testing.B) {
	s := newShop(b)
	var c *config.Compiled
	s.Read(func(v storage.View) { c = v.Config() })
	s.server.broadcasts = coverage.NewTable(func() *config.Compiled { return c }, s.Now())
	s.dora(b)
	outcomes, parsed := []outcome.Outcome{outcome.Offered, outcome.Acknowledged}, make([]buffers4, 2)
	for i, payload := range [][]byte{s.discover, s.request} {
		parsed[i].in, parsed[i].decision.Config = Datagram{Payload: payload, Ingress: s.in, Heard: s.Now()}, c
		if err := wire4.ParseInto(&parsed[i].query, payload); err != nil {
			b.Fatal(err)
		}
	}
	admit := func(in *Datagram, client uint32) {
		if binary.BigEndian.PutUint32(in.Payload[30:], client); !s.server.Admit(*in) {
			b.Fatalf("client %d exceeds a limit", client)
		}
	}
	stages(b, []stage{
		{"alone", func() {
			s.xid++
			for i, o := range outcomes {
				admit(&parsed[i].in, s.xid)
				parsed[i].outcome = o
				binary.BigEndian.PutUint32(parsed[i].query.CHAddr[2:], s.xid)
				r := s.server.notePath(&parsed[i].record)
				s.server.waiting.Read4(&r, &parsed[i].query, &parsed[i].decision)
			}
		}},
		{"exchange", func() {
			admit(&parsed[0].in, s.xid+1)
			admit(&parsed[1].in, s.xid+1)
			s.dora(b)
		}},
	})
}

// shop6 is a shop for DHCPv6. It serves one router after another behind a relay agent, each with an IA for an
// address and an IA for a prefix.
type shop6 struct {
	*site6
	solicit, request []byte
	wishes           [2]int // offsets of the requested address and prefix in request
	client           uint32
	answer           dhcp6.Query // the last one
}

const shopFloor6 = `
options6: {dns-servers: 2001:db8:67::53, domain-search: example.org}
subnets:
  - prefix: 2001:db8:67::/64
    pools:
      - {range: "2001:db8:67::/64", limit: 100000000}
      - {range: "3fff:800::/24", length: 56}
`

func newShop6(b *testing.B) *shop6 {
	s := &shop6{site6: newSite6(b, shopFloor6)}
	s.in.Src, s.in.Dst = netip.MustParseAddrPort("[2001:db8:67::1]:547"), netip.MustParseAddr("2001:db8:67::2")
	relayed := func(m dhcpv6.DHCPv6) []byte {
		r, err := dhcpv6.EncapsulateRelay(m, dhcpv6.MessageTypeRelayForward, net.ParseIP("2001:db8:67::1"),
			net.ParseIP("fe80::67:ff:fe00:9"))
		if err != nil {
			b.Fatal(err)
		}
		return r.ToBytes()
	}
	s.solicit = relayed(message(dhcpv6.MessageTypeSolicit, 9, na(1), pd(1)))
	s.ask(b, s.solicit)
	id := dhcpv6.OptionGeneric{OptionCode: dhcpv6.OptionServerID, OptionData: bytes.Clone(s.answer.ServerID)}
	const address, prefix = "2001:db8:67::ffff", "3fff:800:ffff:ff00::"
	s.request = relayed(message(dhcpv6.MessageTypeRequest, 9, &id, na(1, address), pd(1, prefix+"/56")))
	for i, a := range []string{address, prefix} {
		s.wishes[i] = bytes.Index(s.request, netip.MustParseAddr(a).AsSlice())
	}
	return s
}

// Offsets in a message behind one relay agent, whose header has 34 octets and whose option 9 adds 4. The
// first option of the client's message is its DUID, which ends with a hardware address of 6 octets.
const (
	atPeer6    = 18
	atXID6     = 34 + 4
	atClientID = atXID6 + 4 + 4
)

// ask sends a message of the client, and reads the answer.
func (s *shop6) ask(b *testing.B, payload []byte) {
	binary.BigEndian.PutUint32(payload[atXID6:], uint32(payload[atXID6])<<24|s.client&0xffffff)
	binary.BigEndian.PutUint32(payload[atClientID+6:], s.client)
	copy(payload[atPeer6+13:], payload[atClientID+7:atClientID+10])
	s.sent = nil
	o := s.server.Serve6(b.Context(), Datagram{Payload: payload, Ingress: s.in, Heard: s.Now()})
	if s.sent == nil {
		b.Fatalf("client %d: no answer: %v", s.client, o)
	}
	if err := wire6.ParseInto(&s.answer, s.sent[atXID6:]); err != nil || len(s.answer.IAs) != 2 ||
		len(s.answer.IAs[0].Leases) != 1 || len(s.answer.IAs[1].Leases) != 1 {
		b.Fatalf("client %d: %v, answer %+v", s.client, err, s.answer)
	}
}

// sarr is a whole exchange of the next client.
func (s *shop6) sarr(b *testing.B) {
	s.client++
	s.ask(b, s.solicit)
	for i, at := range s.wishes {
		a := s.answer.IAs[i].Leases[0].Addr.As16()
		copy(s.request[at:], a[:])
	}
	s.ask(b, s.request)
}

// BenchmarkServe6 is a whole exchange of a new client for an address and a prefix, SOLICIT to REPLY.
func BenchmarkServe6(b *testing.B) {
	s := newShop6(b)
	b.ReportAllocs()
	for b.Loop() {
		s.sarr(b)
	}
}

// BenchmarkStage measures each stage of a DISCOVER, and the binding of a new client.
func BenchmarkStage(b *testing.B) {
	s := newShop(b)
	s.dora(b)
	b4 := buffers4{record: record{in: Datagram{Ingress: s.in}}}
	if err := wire4.ParseInto(&b4.query, s.discover); err != nil {
		b.Fatal(err)
	}
	s.server.decide4(&b4, false)
	decision := &b4.decision
	client := storage.Client{HType: 1, Classes: []string{config.Unknown}}
	next := func() {
		s.xid++
		client.CHAddr = string(binary.BigEndian.AppendUint32([]byte{2, 1}, s.xid))
		client.Key = lease.HardwareKey(1, []byte(client.CHAddr))
	}
	bind := storage.Bind{Link: decision.Path.Link, Mode: storage.Selecting, Addr: decision.Answer.Result.Lease.Addr}
	stages(b, []stage{
		{"parse", func() { _ = wire4.ParseInto(&b4.query, s.discover) }},
		{"decide", func() { s.server.decide4(&b4, false) }},
		{"allocate", func() {
			next()
			s.Read(func(v storage.View) { v.Suitable(client, bind.Link, netip.Addr{}, nil, nil) })
		}},
		{"apply", func() {
			next()
			bind.Client, bind.Addr = client, bind.Addr.Next()
			s.alone.Apply(bind)
		}},
		{"reply", func() { _, _ = dhcp4.Reply(decision, decision.Answer.Result, &b4.room) }},
		{"encode", func() {
			m, _ := dhcp4.Reply(decision, decision.Answer.Result, &b4.room)
			b4.payload, _ = wire4.Encode(m, b4.payload[:0])
		}},
	})
}

// BenchmarkStage6 does the same for the SOLICIT of a router, and for binding an address and a prefix to a new
// router.
func BenchmarkStage6(b *testing.B) {
	s := newShop6(b)
	s.sarr(b)
	b6 := buffers6{record: record{in: Datagram{Ingress: s.in}}}
	if err := wire6.ParseInto(&b6.query, s.solicit); err != nil {
		b.Fatal(err)
	}
	s.server.decide6(&b6, false, false)
	decision := &b6.decision
	link := decision.Path.Link
	var parts [2]storage.Bind
	for i := range parts {
		l := &decision.IAs[i].Results[0].Lease
		parts[i] = storage.Bind{Link: link, Mode: storage.Rapid, Addr: l.Addr, Bits: l.Bits}
	}
	next := func() {
		s.client++
		duid := binary.BigEndian.AppendUint32([]byte{0, 3, 0, 1, 6, 1}, s.client)
		for i, k := range []lease.Key{lease.AddressesKey(1, duid), lease.PrefixesKey(1, duid)} {
			parts[i].Client = storage.Client{Key: k, HType: 1, CHAddr: string(duid[4:]), Classes: []string{config.Unknown}}
		}
	}
	own := lease.AllBuckets()
	stages(b, []stage{
		{"parse", func() { _ = wire6.ParseInto(&b6.query, s.solicit) }},
		{"decide", func() { s.server.decide6(&b6, false, false) }},
		{"allocate", func() {
			next()
			s.Read(func(v storage.View) {
				for i := range parts {
					v.SuitableIA(parts[i].Client, link, netip.Addr{}, 0, &own, nil)
				}
			})
		}},
		{"apply", func() {
			next()
			parts[0].Addr = parts[0].Addr.Next()
			prefix := parts[1].Addr.As16()
			binary.BigEndian.PutUint32(prefix[3:], binary.BigEndian.Uint32(prefix[3:])+1)
			parts[1].Addr = netip.AddrFrom16(prefix)
			s.alone.Apply(storage.Batch{Commands: []storage.Command{parts[0], parts[1]}})
		}},
		{"reply", func() { dhcp6.MakeReply(decision, nil, &b6.room) }},
		{"encode", func() {
			m := dhcp6.MakeReply(decision, nil, &b6.room)
			b6.payload = wire6.Encode(&m.Message, b6.payload[:0])
		}},
	})
}

// stage is a part of an exchange that can be run repeatedly.
type stage struct {
	name string
	run  func()
}

func stages(b *testing.B, all []stage) {
	for _, stage := range all {
		b.Run(stage.name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				stage.run()
			}
		})
	}
}
