package server

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv6"
	"github.com/insomniacslk/dhcp/iana"

	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/storage"
	"port67/storage/configfile"
	"port67/storage/lease"
	"port67/storage/storagetest"
)

// site6 is a link with a DHCPv6 server, and clients that use an independent codec.
type site6 struct {
	*site
	t      testing.TB
	server *Server
	sent   []byte
	to     dhcp.Dest
	ended  outcome.Outcome
	waits  int // for other nodes
	in     dhcp.Ingress
}

const floor6 = `
lease: {default: 1h}
options6: {dns-servers: 2001:db8:67::53}
subnets:
  - prefix: 2001:db8:67::/64
    pools:
      - 2001:db8:67::/64
      - {range: 2001:db8:1000::/54, length: 56, uplink: 0/64}
    reservations:
      - {duid: "00:03:00:01:02:67:00:00:00:09", address: 2001:db8:67::100}
      - {hardware: 02:67:00:00:00:08, address: 2001:db8:67::108}
`

func newSite6(t testing.TB, text string) *site6 {
	t.Helper()
	c, problems := configfile.Decode("dhcp.yaml", []byte(text))
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	s := &site6{t: t, site: &site{alone: storagetest.New()}, in: dhcp.Ingress{
		Interface: "eth0", IfIndex: 2, Src: netip.MustParseAddrPort("[fe80::67ff:fe00:1]:546"),
		Dst: netip.MustParseAddr("ff02::1:2"), Prefixes6: []netip.Prefix{netip.MustParsePrefix("2001:db8:67::2/64")},
	}}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(s.alone.Found("test", storagetest.Member("n1", "10.67.0.2")))
	must(s.alone.Own(func(int) storage.NodeID { return "n1" }))
	must(s.alone.Must(storage.SetConfig{Config: c, Author: "test"}))
	s.server = New(Options{
		Self: "n1", Cluster: "test", Reader: s, Proposer: s, Timekeeper: s, Notifier: s, Sender: s, Sender6: s,
		Observer: s, Clock: s, Logger: slog.New(slog.NewTextHandler(io.Discard, nil)), MessagesMax: fewMessages,
	})
	return s
}

func (s *site6) Upper() (lease.Instant, bool) { return s.alone.At, true }

func (s *site6) Wait(context.Context, time.Duration, <-chan struct{}) { s.waits++ }

func (s *site6) Send6(ctx context.Context, payload []byte, to dhcp.Dest) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	s.sent, s.to = bytes.Clone(payload), to
	return nil
}

// say sends m from a client, and returns the answer, or nil if there is none.
func (s *site6) say(m dhcpv6.DHCPv6) *dhcpv6.Message {
	s.t.Helper()
	s.sent = nil
	s.ended = s.server.Serve6(s.t.Context(), Datagram{Payload: m.ToBytes(), Ingress: s.in, Heard: s.Now()})
	if s.sent == nil {
		return nil
	}
	reply, err := dhcpv6.FromBytes(s.sent)
	if err != nil {
		s.t.Fatalf("answer %x: %v", s.sent, err)
	}
	inner, err := reply.GetInnerMessage()
	if err != nil {
		s.t.Fatal(err)
	}
	return inner
}

// duidOf returns the DUID of client n, which is derived from its hardware address.
func duidOf(n byte) dhcpv6.DUID {
	return &dhcpv6.DUIDLL{HWType: iana.HWTypeEthernet, LinkLayerAddr: net.HardwareAddr{2, 0x67, 0, 0, 0, n}}
}

// message returns a message of client n.
func message(kind dhcpv6.MessageType, n byte, options ...dhcpv6.Option) *dhcpv6.Message {
	m, err := dhcpv6.NewMessage()
	if err != nil {
		panic(err)
	}
	m.MessageType = kind
	m.AddOption(dhcpv6.OptClientID(duidOf(n)))
	m.AddOption(dhcpv6.OptRequestedOption(dhcpv6.OptionDNSRecursiveNameServer, dhcpv6.OptionPDExclude))
	for _, o := range options {
		m.AddOption(o)
	}
	return m
}

func na(iaid byte, addrs ...string) dhcpv6.Option {
	ia := &dhcpv6.OptIANA{IaId: [4]byte{0, 0, 0, iaid}}
	for _, a := range addrs {
		ia.Options.Add(&dhcpv6.OptIAAddress{IPv6Addr: net.ParseIP(a)})
	}
	return ia
}

func pd(iaid byte, prefixes ...string) dhcpv6.Option {
	ia := &dhcpv6.OptIAPD{IaId: [4]byte{0, 0, 0, iaid}}
	for _, p := range prefixes {
		_, n, err := net.ParseCIDR(p)
		if err != nil {
			panic(err)
		}
		ia.Options.Add(&dhcpv6.OptIAPrefix{Prefix: n})
	}
	return ia
}

// gets returns the addresses and prefixes with a lifetime in a reply, and the status codes in its IAs.
func gets(m *dhcpv6.Message) (out []string, codes []iana.StatusCode) {
	if m == nil {
		return nil, nil
	}
	for _, ia := range m.Options.IANA() {
		for _, a := range ia.Options.Addresses() {
			if a.ValidLifetime > 0 {
				out = append(out, a.IPv6Addr.String())
			}
		}
		if s := ia.Options.Status(); s != nil {
			codes = append(codes, s.StatusCode)
		}
	}
	for _, ia := range m.Options.IAPD() {
		for _, p := range ia.Options.Prefixes() {
			if p.ValidLifetime > 0 {
				out = append(out, p.Prefix.String())
			}
		}
		if s := ia.Options.Status(); s != nil {
			codes = append(codes, s.StatusCode)
		}
	}
	return out, codes
}

// bind takes client n through SOLICIT and REQUEST, and returns what it got and the DUID of the server.
func (s *site6) bind(n byte, ias ...dhcpv6.Option) ([]string, dhcpv6.Option) {
	s.t.Helper()
	offer := s.say(message(dhcpv6.MessageTypeSolicit, n, ias...))
	if offer == nil || offer.MessageType != dhcpv6.MessageTypeAdvertise {
		s.t.Fatalf("client %d: no ADVERTISE but %v (%v)", n, offer, s.ended)
	}
	server := dhcpv6.OptServerID(offer.Options.ServerID())
	request := message(dhcpv6.MessageTypeRequest, n, server)
	for _, ia := range offer.Options.IANA() {
		request.AddOption(ia)
	}
	for _, ia := range offer.Options.IAPD() {
		request.AddOption(ia)
	}
	reply := s.say(request)
	if reply == nil || reply.MessageType != dhcpv6.MessageTypeReply {
		s.t.Fatalf("client %d: no REPLY but %v (%v)", n, reply, s.ended)
	}
	offered, _ := gets(offer)
	bound, _ := gets(reply)
	if !slices.Equal(offered, bound) {
		s.t.Errorf("V6-030: client %d was offered %v and got %v", n, offered, bound)
	}
	return bound, server
}

func TestServe6_Host(t *testing.T) {
	s := newSite6(t, floor6)
	got, server := s.bind(1, na(1))
	if len(got) != 1 || !netip.MustParsePrefix("2001:db8:67::/64").Contains(netip.MustParseAddr(got[0])) {
		t.Fatalf("got %v, want one address", got)
	}
	if again, _ := s.bind(1, na(1)); !slices.Equal(again, got) {
		t.Errorf("the same client gets %v, then %v", got, again)
	}
	if other, _ := s.bind(2, na(1)); slices.Equal(other, got) {
		t.Errorf("two clients have %v", got)
	}
	s.alone.Pass(time.Minute)
	renewed := s.say(message(dhcpv6.MessageTypeRenew, 1, server, na(1, got...)))
	if now, _ := gets(renewed); !slices.Equal(now, got) || s.ended != outcome.Renewed {
		t.Errorf("V6-060: renewed %v as %v, want %v without the log", now, s.ended, got)
	}
	if dns := renewed.Options.DNS(); len(dns) != 1 || dns[0].String() != "2001:db8:67::53" {
		t.Errorf("DNS servers %v", dns)
	}
	ia := renewed.Options.OneIANA()
	if a := ia.Options.OneAddress(); a.PreferredLifetime != 2250*time.Second || a.ValidLifetime != time.Hour ||
		ia.T1 != 1125*time.Second || ia.T2 != 1800*time.Second {
		t.Errorf("V6-047: T1 %v, T2 %v, preferred %v, valid %v", ia.T1, ia.T2, a.PreferredLifetime, a.ValidLifetime)
	}
	if r := s.say(message(dhcpv6.MessageTypeRelease, 1, server, na(1, got...))); r == nil || s.ended != outcome.Released {
		t.Errorf("V6-081: RELEASE ended as %v", s.ended)
	}
	r := s.say(message(dhcpv6.MessageTypeRelease, 3, server, na(1, got...)))
	if _, codes := gets(r); !slices.Equal(codes, []iana.StatusCode{iana.StatusNoBinding}) {
		t.Errorf("V6-082: RELEASE of another's address: %v", r)
	}
}

func TestServe6_Router(t *testing.T) {
	s := newSite6(t, floor6)
	var all []string
	for n := byte(1); n <= 4; n++ {
		got, _ := s.bind(n, na(1), pd(1))
		if len(got) != 2 {
			t.Fatalf("router %d got %v, want an address and a prefix", n, got)
		}
		p := netip.MustParsePrefix(got[1])
		if p.Bits() != 56 || slices.Contains(all, got[1]) {
			t.Errorf("router %d got %v; given before: %v", n, p, all)
		}
		all = append(all, got[1])
	}
	r := s.say(message(dhcpv6.MessageTypeSolicit, 5, na(1), pd(1)))
	if got, codes := gets(r); len(got) != 1 || !slices.Equal(codes, []iana.StatusCode{iana.StatusNoPrefixAvail}) {
		t.Errorf("V6-034: with all prefixes given a router is offered %v and told %v", got, codes)
	}
	if r.Options.GetOne(dhcpv6.OptionPreference) != nil {
		t.Error("V6-037: a client that gets half of what it wants is told not to wait for others")
	}
}

// In this test, a renewing router sends its prefix with a wrong length, or only a length. The reply contains
// its actual prefix.
func TestServe6_RouterThatRemembersAnotherLength(t *testing.T) {
	s := newSite6(t, floor6)
	got, server := s.bind(1, pd(1))
	first := netip.MustParsePrefix(got[0]).Addr().String()
	for _, named := range []string{first + "/55", first + "/60", "::/56"} {
		r := s.say(message(dhcpv6.MessageTypeRenew, 1, server, pd(1, named)))
		if r == nil {
			t.Errorf("a router that names %s and has %s hears nothing (%v)", named, got[0], s.ended)
			continue
		}
		if now, _ := gets(r); !slices.Equal(now, got) {
			t.Errorf("a router that names %s is told that it has %v, want %v", named, now, got)
		}
	}
}

func TestServe6_Reserved(t *testing.T) {
	s := newSite6(t, floor6)
	if got, _ := s.bind(9, na(7)); !slices.Equal(got, []string{"2001:db8:67::100"}) {
		t.Errorf("by its DUID the client gets %v", got)
	}
	s.in.Hardware = string([]byte{2, 0x67, 0, 0, 0, 2})
	if got, _ := s.bind(9, na(8)); len(got) != 1 || got[0] == "2001:db8:67::100" {
		t.Errorf("the second card of that machine gets %v", got)
	}
	s.in.Hardware = string([]byte{2, 0x67, 0, 0, 0, 8})
	if got, _ := s.bind(77, na(1)); !slices.Equal(got, []string{"2001:db8:67::108"}) {
		t.Errorf("by its hardware address the client gets %v", got)
	}
}

// Like a virtual machine, this client has a locally administered hardware address, from which its link-local
// address is derived.
func TestServe6_ReservedByInterfaceID(t *testing.T) {
	s := newSite6(t, floor6)
	s.in.Src = netip.MustParseAddrPort("[fe80::67:ff:fe00:8]:546")
	if got, _ := s.bind(77, na(1)); !slices.Equal(got, []string{"2001:db8:67::108"}) {
		t.Errorf("the client gets %v", got)
	}
}

func TestServe6_Confirm(t *testing.T) {
	s := newSite6(t, floor6)
	status := func(m *dhcpv6.Message) iana.StatusCode {
		if m == nil {
			return 99
		}
		return m.Options.Status().StatusCode
	}
	if got := status(s.say(message(dhcpv6.MessageTypeConfirm, 1, na(1, "2001:db8:67::aaaa")))); got != iana.StatusSuccess {
		t.Errorf("V6-053: %v", got)
	}
	if got := status(s.say(message(dhcpv6.MessageTypeConfirm, 1, na(1, "2001:db8:99::1")))); got != iana.StatusNotOnLink {
		t.Errorf("V6-051: %v", got)
	}
	if s.say(message(dhcpv6.MessageTypeConfirm, 1, na(1))) != nil {
		t.Error("V6-052: an answer, though no address is named")
	}
	s.in.Prefixes6 = nil
	if s.say(message(dhcpv6.MessageTypeConfirm, 1, na(1, "2001:db8:67::aaaa"))) != nil || s.ended != outcome.UnknownLink {
		t.Errorf("V6-052: an answer on a link that nobody knows (%v)", s.ended)
	}
}

func TestServe6_WhatTheClientHadElsewhere(t *testing.T) {
	s := newSite6(t, floor6)
	_, server := s.bind(1, na(1))
	r := s.say(message(dhcpv6.MessageTypeRequest, 2, server, na(1, "2001:db8:99::1")))
	if got, codes := gets(r); len(got) > 0 || !slices.Equal(codes, []iana.StatusCode{iana.StatusNotOnLink}) {
		t.Errorf("V6-041: %v, %v", got, codes)
	}
	r = s.say(message(dhcpv6.MessageTypeRenew, 3, server, na(1, "2001:db8:67::beef")))
	if got, _ := gets(r); !slices.Equal(got, []string{"2001:db8:67::beef"}) {
		t.Errorf("V6-062: a lease that nobody knows is renewed as %v", got)
	}
	r = s.say(message(dhcpv6.MessageTypeRenew, 4, server, na(1, "2001:db8:99::1")))
	got, _ := gets(r)
	if len(got) != 1 || len(r.Options.OneIANA().Options.Addresses()) != 2 {
		t.Errorf("V6-061: %v; want the old address with lifetimes of 0, and a new one", r)
	}
	r = s.say(message(dhcpv6.MessageTypeRebind, 5, na(1, "2001:db8:67::beef")))
	if r != nil {
		t.Errorf("V6-073: who rebinds the address of another client hears %v", r)
	}
	s.say(message(dhcpv6.MessageTypeRenew, 3, dhcpv6.OptServerID(duidOf(200)), na(1, "2001:db8:67::beef")))
	if s.ended != outcome.OtherServer {
		t.Errorf("V6-006: %v", s.ended)
	}
}

func TestServe6_Decline(t *testing.T) {
	s := newSite6(t, floor6)
	got, server := s.bind(1, na(1))
	if r := s.say(message(dhcpv6.MessageTypeDecline, 1, server, na(1, got...))); r == nil || s.ended != outcome.Declined {
		t.Fatalf("V6-084: %v", s.ended)
	}
	if next, _ := s.bind(1, na(1)); len(next) != 1 || next[0] == got[0] {
		t.Errorf("after it declined %v the client gets %v", got, next)
	}
}

func TestServe6_InformationRequest(t *testing.T) {
	s := newSite6(t, floor6)
	m := message(dhcpv6.MessageTypeInformationRequest, 1)
	m.Options.Del(dhcpv6.OptionClientID)
	r := s.say(m)
	if r == nil || len(r.Options.DNS()) != 1 || s.ended != outcome.Informed {
		t.Errorf("V6-008, V6-080: %v, %v", r, s.ended)
	}
}

func TestServe6_Relayed(t *testing.T) {
	s := newSite6(t, floor6)
	s.in = dhcp.Ingress{Interface: "eth1", IfIndex: 3, Src: netip.MustParseAddrPort("[2001:db8:99::9]:547"),
		Dst: netip.MustParseAddr("2001:db8:99::2")}
	relay := func(m dhcpv6.DHCPv6, link string) dhcpv6.DHCPv6 {
		r, err := dhcpv6.EncapsulateRelay(m, dhcpv6.MessageTypeRelayForward, net.ParseIP(link), net.ParseIP("fe80::1"))
		if err != nil {
			t.Fatal(err)
		}
		r.AddOption(dhcpv6.OptInterfaceID([]byte("port 7")))
		return r
	}
	r := s.say(relay(relay(message(dhcpv6.MessageTypeSolicit, 1, na(1)), "2001:db8:67::1"), "::"))
	if got, _ := gets(r); len(got) != 1 {
		t.Fatalf("V6-021: offered %v (%v)", got, s.ended)
	}
	if s.to.Addr.String() != "2001:db8:99::9" || s.to.Port != 547 {
		t.Errorf("V6-096: the reply goes to %+v", s.to)
	}
	if s.say(relay(message(dhcpv6.MessageTypeSolicit, 2, na(1)), "2001:db8:98::1")); s.ended != outcome.UnknownLink {
		t.Errorf("behind an unknown relay agent: %v", s.ended)
	}
}

// Tests for messages of real clients that the RFC does not describe, or describes differently.

// If dhclient -N is restarted as dhclient -N -P, it rebinds its address and also asks for a prefix. Without
// support for that, a host that becomes a router would have no prefix until its address expires.
func TestServe6_ANewIAInARebind(t *testing.T) {
	s := newSite6(t, floor6)
	got, _ := s.bind(1, na(1))
	r := s.say(message(dhcpv6.MessageTypeRebind, 1, na(1, got...), pd(1)))
	if now, _ := gets(r); len(now) != 2 || now[0] != got[0] {
		t.Errorf("a client with %v that asks for a prefix, too, gets %v (%v)", got, now, s.ended)
	}
	if r := s.say(message(dhcpv6.MessageTypeRebind, 2, na(1), pd(1))); r != nil {
		t.Errorf("V6-073: a client of another server gets %v", r)
	}
}

// Windows lists an address twice in a RENEW after it has got the address a second time. Some clients add an
// address once per occurrence in the answer, and remove it when the first one expires.
func TestServe6_AnAddressNamedTwice(t *testing.T) {
	s := newSite6(t, floor6)
	got, server := s.bind(1, na(1))
	twice := na(1, got[0], got[0])
	for _, m := range []*dhcpv6.Message{
		message(dhcpv6.MessageTypeRenew, 1, server, twice), message(dhcpv6.MessageTypeRebind, 1, twice),
		message(dhcpv6.MessageTypeRequest, 1, server, twice),
	} {
		if now, _ := gets(s.say(m)); !slices.Equal(now, got) {
			t.Errorf("%v: got %v, want %v", m.MessageType, now, got)
		}
	}
}

// If a router advertises the M flag, a client may send a SOLICIT although it wants no address. It gets its
// options.
func TestServe6_SolicitForOptionsAlone(t *testing.T) {
	s := newSite6(t, floor6)
	r := s.say(message(dhcpv6.MessageTypeSolicit, 1))
	if r == nil || r.MessageType != dhcpv6.MessageTypeAdvertise || len(r.Options.DNS()) != 1 || s.ended != outcome.Informed {
		t.Fatalf("SOLICIT: %v (%v)", r, s.ended)
	}
	r = s.say(message(dhcpv6.MessageTypeRequest, 1, dhcpv6.OptServerID(r.Options.ServerID())))
	if r == nil || r.MessageType != dhcpv6.MessageTypeReply || len(r.Options.DNS()) != 1 || s.ended != outcome.Informed {
		t.Errorf("REQUEST: %v (%v)", r, s.ended)
	}
}

// Routers have many ways to ask for any prefix, or for a length that no pool has.
func TestServe6_HintsOfPrefixes(t *testing.T) {
	s := newSite6(t, floor6)
	want, server := s.bind(1, pd(1))
	for _, hint := range []string{"::/0", "::/48", "::/60", "::/64", "::/128", "2001:db8:9999::/56", "fe80::/64"} {
		ip, length, err := net.ParseCIDR(hint)
		if err != nil {
			t.Fatal(err)
		}
		ia := &dhcpv6.OptIAPD{IaId: [4]byte{3: 1}}
		ia.Options.Add(&dhcpv6.OptIAPrefix{
			Prefix: &net.IPNet{IP: ip, Mask: length.Mask}, PreferredLifetime: 1<<32 - 1, ValidLifetime: 1<<32 - 1,
		})
		for _, m := range []*dhcpv6.Message{
			message(dhcpv6.MessageTypeSolicit, 1, ia), message(dhcpv6.MessageTypeRequest, 1, server, ia),
			message(dhcpv6.MessageTypeRenew, 1, server, ia),
		} {
			if got, codes := gets(s.say(m)); !slices.Equal(got, want) {
				t.Errorf("V6-100: %v with %s: %v, %v (%v)", m.MessageType, hint, got, codes, s.ended)
			}
		}
	}
}

// UEFI HTTP boot accepts a URL only from a server that echoes its class. PXE interprets the echoed class as
// the sign of a boot server, and asks that server on port 4011.
func TestServe6_W_022_HTTPBoot(t *testing.T) {
	url := `options6: {dns-servers: 2001:db8:67::53, bootfile-url: "http://[2001:db8::9]/boot.efi"}`
	for _, tt := range []struct {
		class, text, want string
	}{
		{"HTTPClient:Arch:00016:UNDI:003001", url, "HTTPClient"},
		{"HTTPClient:Arch:00016:UNDI:003001", "options6: {dns-servers: 2001:db8:67::53}", ""},
		{"PXEClient:Arch:00007:UNDI:003016", url, ""},
	} {
		s := newSite6(t, tt.text+"\nsubnets: [{prefix: 2001:db8:67::/64, pools: [2001:db8:67::/64]}]\n")
		m := message(dhcpv6.MessageTypeSolicit, 1, na(1), dhcpv6.OptClientArchType(iana.EFI_X86_64_HTTP),
			&dhcpv6.OptVendorClass{EnterpriseNumber: 343, Data: [][]byte{[]byte(tt.class)}})
		m.Options.Update(dhcpv6.OptRequestedOption(59, 60, 23, 16))
		got := ""
		if v := s.say(m).Options.VendorClass(343); len(v) == 1 {
			got = string(v[0])
		}
		if got != tt.want {
			t.Errorf("%s with %s is answered as %q, want %q", tt.class, tt.text, got, tt.want)
		}
	}
}

// lengths6 has two prefixes of length 62, and one of length 52.
const lengths6 = `
subnets:
  - prefix: 2001:db8:67::/64
    pools: [{range: "2001:db8:a::/61", length: 62}, {range: "2001:db8:b::/52", length: 52}]
`

const large6 = "2001:db8:b::/52"

// prefixesIn returns the valid prefixes in a reply: those that are preferred, and the others.
func prefixesIn(r *dhcpv6.Message) (preferred, deprecated []string) {
	for _, p := range r.Options.OneIAPD().Options.Prefixes() {
		if p.PreferredLifetime > 0 {
			preferred = append(preferred, p.Prefix.String())
		} else if p.ValidLifetime > 0 {
			deprecated = append(deprecated, p.Prefix.String())
		}
	}
	return preferred, deprecated
}

func TestServe6_V6_100_RouterChangesItsHint(t *testing.T) {
	s := newSite6(t, lengths6)
	s.say(message(dhcpv6.MessageTypeSolicit, 1, pd(1, "::/52"))) // An open offer does not bind the router.
	small, _ := s.bind(1, pd(1, "::/62"))
	if !strings.HasSuffix(small[0], "/62") {
		t.Fatalf("got %v, want a /62", small)
	}
	for _, tt := range []struct {
		names []string
		want  string
	}{
		{[]string{"::/52"}, large6}, {[]string{"::/64"}, small[0]}, {[]string{"::/48"}, large6},
		{[]string{"::/62"}, small[0]}, {[]string{"2001:db8:f::/62", "::/56"}, large6},
		{[]string{small[0], "::/56"}, small[0]}, {[]string{small[0], large6, "::/56"}, large6},
	} {
		s.pass(time.Minute)
		if got, _ := s.bind(1, pd(1, tt.names...)); !slices.Equal(got, []string{tt.want}) {
			t.Errorf("with %v the router gets %v, want %s", tt.names, got, tt.want)
		}
	}
	other, _ := s.bind(2, pd(1, "::/52"))
	if len(other) != 1 || other[0] == small[0] || other[0] == large6 {
		t.Fatalf("a second router gets %v, want the last free prefix", other)
	}
	if got, _ := s.bind(2, pd(1, "::/52")); !slices.Equal(got, other) {
		t.Errorf("while no better prefix is free, the router gets %v, want %v", got, other)
	}
}

// RFC 8168 §3.2: the hint counts only if the named prefix is not available.
func TestServe6_V6_100_NamedPrefixBeforeHint(t *testing.T) {
	s := newSite6(t, lengths6)
	small, _ := s.bind(1, pd(1, "::/62"))
	s.say(message(dhcpv6.MessageTypeSolicit, 1, pd(1, "::/52"))) // The open offer does not count either.
	for _, kind := range []dhcpv6.MessageType{dhcpv6.MessageTypeSolicit, dhcpv6.MessageTypeRebind} {
		if got, _ := prefixesIn(s.say(message(kind, 1, pd(1, "::/52", small[0])))); !slices.Equal(got, small) {
			t.Errorf("%v: got %v, want %v", kind, got, small)
		}
	}
	s.pass(time.Minute)
	if got, _ := s.bind(2, pd(1, small[0], "::/52")); !slices.Equal(got, []string{large6}) {
		t.Errorf("a router that names the prefix of another gets %v, want %s", got, large6)
	}
}

// The better prefix is in the share of another node, so the log makes the offer.
func TestServe6_V6_100_HintInAnotherShare(t *testing.T) {
	s := newSite6(t, lengths6)
	s.bind(1, pd(1, "::/62"))
	if err := s.alone.Must(storage.PutNode{Node: storagetest.Member("n2", "10.67.0.3")}); err != nil {
		t.Fatal(err)
	}
	if err := s.alone.Own(func(int) storage.NodeID { return "n2" }); err != nil {
		t.Fatal(err)
	}
	if got, _ := s.bind(1, pd(1, "::/52")); !slices.Equal(got, []string{large6}) {
		t.Errorf("got %v, want %s", got, large6)
	}
}

func TestServe6_V6_100_HintInARenewal(t *testing.T) {
	s := newSite6(t, lengths6)
	small, server := s.bind(1, pd(1, "::/62"))
	large := []string{large6}
	for _, tt := range []struct{ names, preferred, deprecated []string }{
		{[]string{small[0], "::/64"}, small, nil},
		{[]string{small[0], "::/52"}, small, nil},
		{[]string{"::/52"}, large, small},
		{[]string{small[0], large6, "::/52"}, large, small},
		{[]string{small[0], large6}, large, small},
		{[]string{"::/62", small[0], large6}, small, large},
	} {
		s.pass(time.Minute)
		preferred, deprecated := prefixesIn(s.say(message(dhcpv6.MessageTypeRenew, 1, server, pd(1, tt.names...))))
		if !slices.Equal(preferred, tt.preferred) || !slices.Equal(deprecated, tt.deprecated) {
			t.Errorf("%v: got %v and deprecated %v, want %v and %v", tt.names, preferred, deprecated, tt.preferred,
				tt.deprecated)
		}
	}
	if r := s.say(message(dhcpv6.MessageTypeRebind, 2, pd(1, "::/62"))); r != nil {
		t.Errorf("V6-073: a router of another server names only a length, and gets %v", r)
	}
}

// A router keeps its prefix if it cannot have the better one, too.
func TestServe6_V6_100_HintThatCannotWin(t *testing.T) {
	for name, text := range map[string]string{
		"limit":       "classes: [{name: all, test: 'true', limit: 1}]" + lengths6,
		"reservation": lengths6 + `    reservations: [{duid: "00:03:00:01:02:67:00:00:00:01", prefix: "2001:db8:a::/62"}]`,
	} {
		s := newSite6(t, text)
		small, server := s.bind(1, pd(1, "::/62"))
		if got, _ := s.bind(1, pd(1, "::/52")); !slices.Equal(got, small) {
			t.Errorf("%s: got %v, want %v", name, got, small)
		}
		got, _ := prefixesIn(s.say(message(dhcpv6.MessageTypeRenew, 1, server, pd(1, small[0], "::/52"))))
		if !slices.Equal(got, small) {
			t.Errorf("%s: renewed as %v, want %v", name, got, small)
		}
	}
}

// A router that names nothing may have released its old prefix, which this node may not know yet.
func TestServe6_P1_NoSparePrefixForAnEmptyIA(t *testing.T) {
	s := newSite6(t, lengths6+"    early-reuse: on")
	s.bind(1, pd(1, "::/62"))
	s.pass(time.Minute)
	s.bind(1, pd(1, "::/52"))
	s.pass(time.Minute)
	preferred, deprecated := prefixesIn(s.say(message(dhcpv6.MessageTypeRebind, 1, pd(1))))
	if len(preferred) != 1 || len(deprecated) != 0 {
		t.Errorf("got %v and deprecated %v, want only the prefix that the log has granted", preferred, deprecated)
	}
}

// Option 39 reports what will be in the DNS: the client's name, or no name if that name is not available
// (RFC 4704 §6).
func TestServe6_DD_001_FQDNOfTheDNS(t *testing.T) {
	s := newSite6(t, `
ddns: {domain: lab.example.org}
subnets:
  - prefix: 2001:db8:67::/64
    pools: ["2001:db8:67::/64"]
    reservations:
      - {duid: "00:03:00:01:02:67:00:00:00:99", address: "2001:db8:67::99", hostname: printer}
`)
	for i, c := range []struct{ sent, want string }{
		{"\x01\x06Laptop", "\x01\x06laptop\x03lab\x07example\x03org\x00"},
		{"\x00\x05phone", "\x03\x05phone\x03lab\x07example\x03org\x00"},
		{"\x04\x06tablet", "\x04\x06tablet"},
		{"\x01\x02N1", "\x06\x02N1"}, // the name of a node
		{"\x01\x07printer", "\x06\x07printer"},
		{"\x00\x04wpad", "\x04\x04wpad"},
		{"\x00scanner", "\x03\x07scanner\x03lab\x07example\x03org\x00"}, // as text
		{"\x00printer.local", "\x04\x07printer\x05local\x00"},
		{"\x00\x3fshort\x00", "\x04\x00"}, // no name at all
	} {
		name := raw(dhcpv6.OptionFQDN, c.sent)
		if got := told(s.say(message(dhcpv6.MessageTypeSolicit, byte(i+1), na(1), name)), 39); got != c.want {
			t.Errorf("%q is told %q, want %q", c.sent, got, c.want)
		}
	}
}

// A RENEW with another name changes the lease. A second change in quick succession waits for a later RENEW.
func TestServe6_RenewChangesTheName(t *testing.T) {
	s := newSite6(t, "ddns: {domain: example.org}\n"+floor6)
	got, server := s.bind(1, na(1))
	for _, c := range []struct{ sent, want string }{{"one", "one"}, {"two", "one"}} {
		s.alone.Pass(time.Second)
		reply := s.say(message(dhcpv6.MessageTypeRenew, 1, server, na(1, got[0]), raw(dhcpv6.OptionFQDN, "\x01\x03"+c.sent)))
		l, _ := storage.ViewOf(s.alone.State).Lease(netip.MustParseAddr(got[0]))
		if name := told(reply, 39); l.Hostname != c.want || name != "\x01\x03"+c.want+"\x07example\x03org\x00" {
			t.Errorf("sent %s: named %q and told %q, want %s", c.sent, l.Hostname, name, c.want)
		}
	}
}

// A client that sends no name gets its DNS name or its reserved name only where always-send6 says so.
func TestServe6_DD_005_NameThatIsAlwaysSent(t *testing.T) {
	const (
		always = "always-send6: [client-fqdn], "
		dns    = "ddns: {domain: lab.example.org}, "
		fixed  = `address: "2001:db8:67::99", `
		inDNS  = "\x01\x03web\x03lab\x07example\x03org\x00"
		plain  = "\x04\x03web\x07example\x03org\x00"
	)
	for _, c := range []struct{ subnet, pool, reservation, want string }{
		{dns, "", fixed, ""},
		{always, "", fixed, plain},
		{"", "", fixed + always, plain},
		{dns + always, "", fixed, inDNS},
		{dns, always, "", inDNS},
	} {
		s := newSite6(t, `subnets: [{prefix: "2001:db8:67::/64", `+c.subnet+
			`pools: [{`+c.pool+`range: "2001:db8:67::1:0/112"}], reservations: [{`+c.reservation+
			`duid: "00:03:00:01:02:67:00:00:00:01", hostname: web.example.org}]}]`)
		got, server := s.bind(1, na(1))
		if name := told(s.say(message(dhcpv6.MessageTypeRenew, 1, server, na(1, got[0]))), 39); name != c.want {
			t.Errorf("%+v: told %q", c, name)
		}
		if o := s.say(message(dhcpv6.MessageTypeSolicit, 2, na(1))).GetOneOption(dhcpv6.OptionFQDN); o != nil {
			t.Errorf("%+v: a client without any name is told %v", c, o)
		}
	}
}
