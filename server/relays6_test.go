package server

import (
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/insomniacslk/dhcp/dhcpv6"

	"port67/server/dhcp/outcome"
)

// through returns m as forwarded by a relay agent with the address link on the client's link.
func through(link string, m dhcpv6.DHCPv6, options ...dhcpv6.Option) dhcpv6.DHCPv6 {
	r, err := dhcpv6.EncapsulateRelay(m, dhcpv6.MessageTypeRelayForward, net.ParseIP(link), net.ParseIP("fe80::1"))
	if err != nil {
		panic(err)
	}
	for _, o := range options {
		r.AddOption(o)
	}
	return r
}

func raw(code dhcpv6.OptionCode, data string) dhcpv6.Option {
	return &dhcpv6.OptionGeneric{OptionCode: code, OptionData: []byte(data)}
}

// relayed6 has a link behind each of two relay agents, and options for a class at every level.
const relayed6 = `
lease: {default: 1h}
classes:
  - {name: phones, test: 'pkt6.vendor_class(9) == b"phone"', options6: {new-tzdb-timezone: of the class}}
  - {name: cpe, test: 'pkt6.has("ia-pd")'}
options6:
  bootfile-url: [{value: "global, phones", classes: [phones]}, {value: "global, all"}]
subnets:
  - prefix: 2001:db8:1::/64
    relays: ["2001:db8:1::1", "2001:db8:ffff::1"]
    options6: {sntp-servers: [{value: "2001:db8::1", classes: [phones]}, {value: "2001:db8::2"}]}
    pools:
      - {range: "2001:db8:1::1000/116", classes: [phones], options6: {domain-search: phones.example.org}}
      - {range: "2001:db8:1::2000/116", options6: {domain-search: all.example.org}}
      - {range: "2001:db8:a000::/40", length: 56, classes: [cpe], options6: {domain-search: cpe.example.org}}
    reservations:
      - {circuit-id: "text:port 7", address: "2001:db8:1::7", prefix: "2001:db8:a0ff::/56", hostname: seven,
         options6: {domain-search: seven.example.org}}
      - {circuit-id: "text:port 8", remote-id: "text:switch", address: "2001:db8:1::8"}
  - prefix: 2001:db8:2::/64
    pools: ["2001:db8:2::/64"]
    classes: [not-phones]
`

var phone = &dhcpv6.OptVendorClass{EnterpriseNumber: 9, Data: [][]byte{[]byte("phone")}}

// told returns the option with the given code as text.
func told(m *dhcpv6.Message, code dhcpv6.OptionCode) string {
	if m == nil {
		return "no answer"
	}
	if o := m.Options.GetOne(code); o != nil {
		return string(o.ToBytes())
	}
	return ""
}

func asks(codes ...dhcpv6.OptionCode) dhcpv6.Option { return dhcpv6.OptRequestedOption(codes...) }

func in(t *testing.T, prefix string, got []string) {
	t.Helper()
	if len(got) != 1 || !netip.MustParsePrefix(prefix).Contains(netip.MustParseAddr(got[0])) {
		t.Errorf("got %v, want an address of %s", got, prefix)
	}
}

// Pools and subnets can be restricted to classes, and options can have values per class, as in DHCPv4.
func TestServe6_ClassesAtEveryLevel(t *testing.T) {
	s := newSite6(t, relayed6)
	ask := func(n byte, link string, options ...dhcpv6.Option) *dhcpv6.Message {
		m := message(dhcpv6.MessageTypeSolicit, n)
		m.Options.Update(asks(59, 31, 24, 42))
		for _, o := range options {
			m.AddOption(o)
		}
		return s.say(through(link, m))
	}
	r := ask(1, "2001:db8:1::1", na(1), phone)
	got, _ := gets(r)
	in(t, "2001:db8:1::1000/116", got)
	if told(r, 59) != "global, phones" || told(r, 42) != "of the class" || told(r, 24) != "\x06phones\x07example\x03org\x00" ||
		net.IP(told(r, 31)).String() != "2001:db8::1" {
		t.Errorf("a phone is told %v", r)
	}
	r = ask(2, "2001:db8:1::1", na(1))
	got, _ = gets(r)
	in(t, "2001:db8:1::2000/116", got)
	if told(r, 59) != "global, all" || told(r, 42) != "" || told(r, 24) != "\x03all\x07example\x03org\x00" ||
		net.IP(told(r, 31)).String() != "2001:db8::2" {
		t.Errorf("another host is told %v", r)
	}
	r = ask(3, "2001:db8:1::1", pd(1))
	if got, _ = gets(r); len(got) != 1 || told(r, 24) != "\x03cpe\x07example\x03org\x00" || told(r, 59) != "global, all" {
		t.Errorf("a router gets %v, and is told %v", got, r)
	}
	if got, _ = gets(ask(4, "2001:db8:2::1", na(1), phone)); len(got) > 0 {
		t.Errorf("a phone gets %v of a subnet that is closed to it", got)
	}
	got, _ = gets(ask(5, "2001:db8:2::1", na(1)))
	in(t, "2001:db8:2::/64", got)
}

// A subnet is selected by the relay agents that it lists, and no other agent can request it.
func TestServe6_RelaysOfASubnet(t *testing.T) {
	s := newSite6(t, relayed6)
	got, _ := gets(s.say(through("2001:db8:ffff::1", message(dhcpv6.MessageTypeSolicit, 1, na(1)))))
	in(t, "2001:db8:1::/64", got)
	if s.say(through("2001:db8:fffe::1", message(dhcpv6.MessageTypeSolicit, 1, na(1)))); s.ended != outcome.UnknownLink {
		t.Errorf("an agent that nobody knows: %v", s.ended)
	}
	if s.say(through("2001:db8:1::2", message(dhcpv6.MessageTypeSolicit, 1, na(1)))); s.ended != outcome.UnknownRelay {
		t.Errorf("an agent that the subnet does not name: %v", s.ended)
	}
}

// A device is identified by its port, and gets the port's address, prefix and options.
func TestServe6_ReservedForAPlace(t *testing.T) {
	s := newSite6(t, relayed6)
	port := func(n byte, id string, options ...dhcpv6.Option) *dhcpv6.Message {
		m := message(dhcpv6.MessageTypeSolicit, n, na(1), pd(1))
		m.Options.Update(asks(24))
		return s.say(through("2001:db8:1::1", m, append(options, dhcpv6.OptInterfaceID([]byte(id)))...))
	}
	r := port(1, "port 7")
	if got, _ := gets(r); !slices.Equal(got, []string{"2001:db8:1::7", "2001:db8:a0ff::/56"}) ||
		told(r, 24) != "\x05seven\x07example\x03org\x00" {
		t.Errorf("at its port a router gets %v, and is told %v", got, r)
	}
	remote := raw(dhcpv6.OptionRemoteID, "\x00\x00\x00\x09switch")
	if got, _ := gets(port(2, "port 8", remote)); len(got) != 2 || got[0] != "2001:db8:1::8" {
		t.Errorf("at its port of its switch a host gets %v", got)
	}
	if got, _ := gets(port(3, "port 8")); len(got) != 2 || got[0] == "2001:db8:1::8" {
		t.Errorf("at that port of another switch a host gets %v", got)
	}
}

// With nested relay agents, each agent gets back its own part and the options that it asked for.
func TestServe6_NestedRelayAgents(t *testing.T) {
	s := newSite6(t, relayed6)
	m := through("::", message(dhcpv6.MessageTypeSolicit, 1, na(1)), dhcpv6.OptInterfaceID([]byte("port 7")),
		raw(79, "\x00\x01\x02\x67\x00\x00\x00\x09")) // a switch (RFC 6221)
	m = through("2001:db8:1::1", m, dhcpv6.OptInterfaceID([]byte("irb.1")), raw(dhcpv6.OptionRemoteID, "\x00\x00\x00\x09x"),
		raw(43, "\x00\x25")) // wants its remote-id back (RFC 4994)
	for range 30 {
		m = through("2001:db8:2::1", m)
	}
	if got, _ := gets(s.say(m)); !slices.Equal(got, []string{"2001:db8:1::7"}) {
		t.Fatalf("behind 32 relay agents a host gets %v (%v)", got, s.ended)
	}
	reply, err := dhcpv6.FromBytes(s.sent)
	for range 30 {
		reply = reply.(*dhcpv6.RelayMessage).Options.RelayMessage()
	}
	agent := reply.(*dhcpv6.RelayMessage)
	if err != nil || string(agent.Options.InterfaceID()) != "irb.1" || agent.Options.GetOne(dhcpv6.OptionRemoteID) == nil {
		t.Errorf("V6-091, V6-093: the agent gets back %v", agent)
	}
	if s.say(through("2001:db8:2::1", m)); s.ended != outcome.Malformed {
		t.Errorf("V6-014: 33 relay agents: %v", s.ended)
	}
}

// An option that relay agents supply for the client is passed on if the registry allows that, and if the
// configuration does not set the option.
func TestServe6_V6_095_RelaySupplied(t *testing.T) {
	const erp, other = "\x00\x41\x00\x05\x03erp\x00", "\x00\x17\x00\x10\x20\x01\x0d\xb8\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x53"
	supplied := func(s *site6) *dhcpv6.Message {
		m := through("2001:db8:1::1", message(dhcpv6.MessageTypeSolicit, 1, na(1)), raw(66, other+erp))
		return s.say(through("::", m, raw(66, "\x00\x41\x00\x05\x03far\x00")))
	}
	if r := supplied(newSite6(t, relayed6)); told(r, 65) != "\x03erp\x00" || told(r, 23) != "" {
		t.Errorf("the client is told %v", r)
	}
	s := newSite6(t, "always-send6: [erp-local-domain-name]\n"+
		"options6: {erp-local-domain-name: ours}\nsubnets: [{prefix: 2001:db8:1::/64, pools: [2001:db8:1::/64]}]\n")
	if r := supplied(s); told(r, 65) != "\x04ours\x00" {
		t.Errorf("with an option of ours the client is told %v", r)
	}
}

// The reply goes to the relay agent's source port if the agent asks for that.
func TestServe6_V6_092_RelayPort(t *testing.T) {
	s := newSite6(t, relayed6)
	s.in.Src = netip.MustParseAddrPort("[2001:db8:9::1]:40000")
	m := message(dhcpv6.MessageTypeSolicit, 1, na(1))
	if s.say(through("2001:db8:1::1", m)); s.to.Port != 547 {
		t.Errorf("V6-096: the reply goes to port %d", s.to.Port)
	}
	if s.say(through("2001:db8:1::1", m, raw(135, "\x00\x00"))); s.to.Port != 40000 {
		t.Errorf("the reply goes to port %d, not to that of the agent", s.to.Port)
	}
}

// A client that may use unicast renews from any link, without its relay agent.
func TestServe6_UnicastFromAnotherLink(t *testing.T) {
	s := newSite6(t, "unicast: answer"+relayed6)
	var got []string
	via := func(m *dhcpv6.Message) *dhcpv6.Message {
		return s.say(through("2001:db8:1::1", m, dhcpv6.OptInterfaceID([]byte("port 7"))))
	}
	offer := via(message(dhcpv6.MessageTypeSolicit, 1, na(1)))
	server := dhcpv6.OptServerID(offer.Options.ServerID())
	got, _ = gets(via(message(dhcpv6.MessageTypeRequest, 1, server, offer.Options.OneIANA())))
	if !slices.Equal(got, []string{"2001:db8:1::7"}) {
		t.Fatalf("got %v", got)
	}
	s.in.Dst, s.in.Src = netip.MustParseAddr("2001:db8:67::2"), netip.MustParseAddrPort("["+got[0]+"]:546")
	if now, _ := gets(s.say(message(dhcpv6.MessageTypeRenew, 1, server, na(1, got...)))); !slices.Equal(now, got) {
		t.Errorf("renewed as %v (%v), want %v", now, s.ended, got)
	}
}

// A machine gets its reserved address, prefix, name and options by its DUID or its hardware address. Its
// other IAs get other addresses and prefixes.
func TestServe6_ReservedForAMachine(t *testing.T) {
	s := newSite6(t, `
subnets:
  - prefix: 2001:db8:67::/64
    pools:
      - 2001:db8:67::/64
      - {range: "2001:db8:1000::/52", length: 56}
      - {range: "2001:db8:9900::/56", length: 56}
    reservations:
      - {duid: "00:03:00:01:02:67:00:00:00:01", address: "2001:db8:67::1", prefix: "2001:db8:1000:100::/56",
         hostname: one.example.org, options6: {dns-servers: "2001:db8::1"}}
      - {hardware: "02:67:00:00:00:02", address: "2001:db8:67::2", prefix: "2001:db8:9900::/56"}
`)
	name := raw(dhcpv6.OptionFQDN, "\x01\x02pc")
	r := s.say(message(dhcpv6.MessageTypeSolicit, 1, na(1), pd(1), name))
	if got, _ := gets(r); !slices.Equal(got, []string{"2001:db8:67::1", "2001:db8:1000:100::/56"}) {
		t.Errorf("by its DUID a router gets %v", got)
	}
	if got := told(r, 39); got != "\x06\x03one\x07example\x03org\x00" {
		t.Errorf("it is called %q", got)
	}
	if dns := r.Options.DNS(); len(dns) != 1 || dns[0].String() != "2001:db8::1" {
		t.Errorf("its DNS servers are %v", dns)
	}
	if got, _ := s.bind(1, na(1), na(2), pd(1), pd(2)); len(got) != 4 || got[0] != "2001:db8:67::1" ||
		got[2] != "2001:db8:1000:100::/56" || got[1] == got[0] || got[3] == got[2] {
		t.Errorf("two IAs of each kind get %v", got)
	}
	if got := told(s.say(message(dhcpv6.MessageTypeSolicit, 5, na(1), name)), 39); got != "\x06\x02pc" {
		t.Errorf("who has no reservation is called %q", got)
	}
	for n := range byte(20) { // All other prefixes are assigned.
		if got, _ := gets(s.say(message(dhcpv6.MessageTypeRequest, 100+n, dhcpv6.OptServerID(r.Options.ServerID()), pd(1)))); len(got) > 0 &&
			got[0] == "2001:db8:9900::/56" {
			t.Errorf("another router gets %v", got)
		}
	}
	s.in.Hardware = "\x02\x67\x00\x00\x00\x02"
	if got, _ := s.bind(50, na(1), pd(1)); !slices.Equal(got, []string{"2001:db8:67::2", "2001:db8:9900::/56"}) {
		t.Errorf("by its hardware address a router gets %v", got)
	}
}

// The example for administrators does what the page says.
func TestServe6_ExampleOfThePage(t *testing.T) {
	page, err := os.ReadFile("../docs/operations/ipv6.md")
	if err != nil {
		t.Fatal(err)
	}
	_, text, _ := strings.Cut(string(page), "## Classes")
	_, text, _ = strings.Cut(text, "```yaml\n")
	text, _, _ = strings.Cut(text, "```")
	s := newSite6(t, text)
	r := s.say(message(dhcpv6.MessageTypeSolicit, 1, na(1), phone))
	got, _ := gets(r)
	in(t, "2001:db8:67::1000/116", got)
	if dns := r.Options.DNS(); len(dns) != 1 || dns[0].String() != "2001:db8:67::54" {
		t.Errorf("a phone is told the DNS servers %v", dns)
	}
	got, _ = gets(s.say(message(dhcpv6.MessageTypeSolicit, 2, na(1))))
	in(t, "2001:db8:67::2000/116", got)
	flat := raw(38, "flat 12")
	got, _ = gets(s.say(through("2001:db8:67::1", message(dhcpv6.MessageTypeSolicit, 3, pd(1)), flat)))
	if !slices.Equal(got, []string{"2001:db8:1000:1200::/56"}) {
		t.Errorf("the router of a subscriber gets %v", got)
	}
}

// Clients behind a relay agent without a subnet are counted, and so are clients that a class excludes. Neither
// counts as an exhausted pool.
func TestServe6_UnservedClients(t *testing.T) {
	s := newSite6(t, `subnets: [{prefix: "2001:db8:5::/64", pools: [{range: "2001:db8:5::/112", classes: [known]}]}]`)
	for _, solicit := range []*dhcpv6.Message{
		message(dhcpv6.MessageTypeSolicit, 1, na(1)), message(dhcpv6.MessageTypeSolicit, 2, na(1)), message(dhcpv6.MessageTypeSolicit, 3, na(1)),
	} {
		s.say(through("2001:db8:6::1", solicit))
		if s.say(through("2001:db8:5::1", solicit)); s.ended != outcome.NoOpenPoolTold {
			t.Errorf("an unknown client: %v, want %v", s.ended, outcome.NoOpenPoolTold)
		}
	}
	got := s.server.UnservedClients()
	if len(got) != 2 || got[0].Outcome != outcome.NoOpenPool || got[1].Addr.String() != "2001:db8:6::1" {
		t.Errorf("got %+v, want the closed pool and the link without a subnet", got)
	}
}
