package server

import (
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/insomniacslk/dhcp/dhcpv6"
	"github.com/insomniacslk/dhcp/iana"

	"port67/server/dhcp/outcome"
	"port67/storage"
	"port67/storage/configfile"
	"port67/storage/storagetest"
)

// ends sends m, and expects the given outcome and no answer.
func (s *site6) ends(rule string, want outcome.Outcome, m dhcpv6.DHCPv6) {
	s.t.Helper()
	if r := s.say(m); r != nil || s.ended != want {
		s.t.Errorf("%s: ended as %v with %v, want %v and silence", rule, s.ended, r, want)
	}
}

func TestServe6_NotToBeAnswered(t *testing.T) {
	s := newSite6(t, floor6)
	_, server := s.bind(1, na(1))
	s.ends("V6-004", outcome.NotForServers, message(dhcpv6.MessageTypeAdvertise, 1, na(1)))
	s.ends("V6-005", outcome.Malformed, message(dhcpv6.MessageTypeSolicit, 1, server, na(1)))
	nobody := message(dhcpv6.MessageTypeSolicit, 1, na(1))
	nobody.Options.Del(dhcpv6.OptionClientID)
	s.ends("V6-005", outcome.NoIdentity, nobody)
	s.ends("V6-006", outcome.Malformed, message(dhcpv6.MessageTypeRequest, 1, na(1)))
	s.ends("V6-007", outcome.Malformed, message(dhcpv6.MessageTypeInformationRequest, 1, na(1)))
	s.ends("V6-085", outcome.NothingAsked, message(dhcpv6.MessageTypeDecline, 1, server, pd(1, "2001:db8:1000::/56")))
	s.in.Dst = netip.MustParseAddr("2001:db8:67::2")
	s.ends("V6-002", outcome.UnicastIgnored, message(dhcpv6.MessageTypeRenew, 1, server, na(1)))
}

func TestServe6_Unicast(t *testing.T) {
	s := newSite6(t, "unicast: answer\n"+strings.TrimSpace(floor6))
	got, server := s.bind(1, na(1))
	s.in.Dst, s.in.Src = netip.MustParseAddr("2001:db8:67::2"), netip.MustParseAddrPort("["+got[0]+"]:40000")
	r := s.say(message(dhcpv6.MessageTypeRenew, 1, server, na(1, got...)))
	if now, _ := gets(r); !slices.Equal(now, got) || s.to.Addr.String() != got[0] || s.to.Port != 546 {
		t.Errorf("V6-002, V6-015: %v renewed as %v, the reply goes to %+v", got, now, s.to)
	}
	for _, kind := range []dhcpv6.MessageType{dhcpv6.MessageTypeSolicit, dhcpv6.MessageTypeConfirm, dhcpv6.MessageTypeRebind} {
		s.ends("V6-002", outcome.UnicastIgnored, message(kind, 1, na(1, got...)))
	}
	s.ends("V6-002", outcome.UnicastIgnored, message(dhcpv6.MessageTypeInformationRequest, 1))
}

func TestServe6_LinkWithoutSubnet(t *testing.T) {
	inform := func(code dhcpv6.OptionCode) *dhcpv6.Message {
		m := message(dhcpv6.MessageTypeInformationRequest, 1)
		m.UpdateOption(dhcpv6.OptRequestedOption(code))
		return m
	}
	for _, text := range []string{floor6, "options6: {dns-servers: 2001:db8:67::53}"} {
		s := newSite6(t, text)
		s.in.Prefixes6 = nil
		dns := inform(dhcpv6.OptionDNSRecursiveNameServer)
		for _, m := range []dhcpv6.DHCPv6{dns, through("2001:db8:99::1", dns)} {
			if r := s.say(m); r == nil || len(r.Options.DNS()) != 1 {
				t.Errorf("V6-026: got %v (%v), want the global DNS server", r, s.ended)
			}
		}
		s.ends("V6-026", outcome.UnknownLink, inform(dhcpv6.OptionNTPServer))
		s.ends("V6-026", outcome.UnknownLink, message(dhcpv6.MessageTypeSolicit, 1, na(1)))
	}
}

func TestServe6_RelayAgentWithoutLinkAddress(t *testing.T) {
	const own, all = "2001:db8:67::2", "ff02::1:2"
	for _, c := range []struct {
		link, to, interfaces string
		want                 outcome.Outcome
	}{
		{"::", own, "[eth7]", outcome.Offered},
		{"::", all, "[eth8]", outcome.Offered},
		{"::", own, "[eth8]", outcome.UnknownLink},
		{"2001:db8:99::1", own, "[eth7]", outcome.UnknownLink},
	} {
		s := newSite6(t, floor6+"    interfaces: "+c.interfaces+"\n")
		s.in.Interface, s.in.Src, s.in.Dst = "eth7", netip.MustParseAddrPort("[2001:db8:99::9]:547"), netip.MustParseAddr(c.to)
		if s.say(through(c.link, message(dhcpv6.MessageTypeSolicit, 1, na(1)))); s.ended != c.want {
			t.Errorf("V6-022: %+v: got %v", c, s.ended)
		}
	}
}

func TestServe6_RapidCommit(t *testing.T) {
	ask := message(dhcpv6.MessageTypeSolicit, 1, na(1), pd(1), &dhcpv6.OptionGeneric{OptionCode: dhcpv6.OptionRapidCommit})
	s := newSite6(t, floor6)
	if r := s.say(ask); r == nil || r.MessageType != dhcpv6.MessageTypeAdvertise {
		t.Errorf("switched off: %v", r)
	}
	s = newSite6(t, "rapid-commit: on\n"+strings.TrimSpace(floor6))
	r := s.say(ask)
	got, _ := gets(r)
	if len(got) != 2 || r.MessageType != dhcpv6.MessageTypeReply || r.Options.GetOne(dhcpv6.OptionRapidCommit) == nil {
		t.Fatalf("V6-031: %v", r)
	}
	if l, ok := storage.ViewOf(s.alone.State).Lease(netip.MustParseAddr(got[0])); !ok || !strings.HasSuffix(l.Client.String(), "/na:1") {
		t.Errorf("V6-031: %v is not bound: %+v", got, l)
	}
}

func TestServe6_Delegation(t *testing.T) {
	s := newSite6(t, strings.Replace(floor6, "    reservations:", "      - {range: \"2001:db8:2000::/52\", length: 60}\n    reservations:", 1))
	got, server := s.bind(1, na(1), pd(1, "::/60"))
	if p := netip.MustParsePrefix(got[1]); p.Bits() != 60 {
		t.Errorf("V6-100: a router that would like a /60 gets %v", p)
	}
	got, _ = s.bind(2, na(1), pd(1, "::/56"))
	if !strings.HasSuffix(got[1], "/56") {
		t.Errorf("V6-100: a router that would like a /56 gets %v", got[1])
	}
	r := s.say(message(dhcpv6.MessageTypeRenew, 2, server, na(1, got[0]), pd(1, got[1])))
	prefix := r.Options.OneIAPD().Options.Prefixes()[0]
	if o := prefix.Options.GetOne(dhcpv6.OptionPDExclude); o == nil || !slices.Equal(o.ToBytes(), []byte{64, 0}) {
		t.Errorf("V6-102: the part of %v for the uplink is told as %v", got[1], o)
	}
	if a, p := r.Options.OneIANA(), r.Options.OneIAPD(); a.T1 != p.T1 || a.T2 != p.T2 || a.T1 == 0 {
		t.Errorf("V6-046: T1 and T2 are %v, %v and %v, %v", a.T1, a.T2, p.T1, p.T2)
	}
}

func TestServe6_OptionsInTheClientsOrder(t *testing.T) {
	s := newSite6(t, strings.Replace(floor6, "53}", "53, domain-search: example.org, sntp-servers: 2001:db8:67::123}", 1))
	m := message(dhcpv6.MessageTypeInformationRequest, 1)
	m.Options.Update(dhcpv6.OptRequestedOption(31, 23, 24, 31))
	var codes []int
	for _, o := range s.say(m).Options.Options {
		codes = append(codes, int(o.Code()))
	}
	if !slices.Equal(codes, []int{1, 2, 31, 23, 24}) {
		t.Errorf("V6-103: options %v", codes)
	}
}

func TestServe6_Rebind(t *testing.T) {
	s := newSite6(t, floor6)
	r := s.say(message(dhcpv6.MessageTypeRebind, 5, na(1, "2001:db8:67::beef")))
	if got, _ := gets(r); !slices.Equal(got, []string{"2001:db8:67::beef"}) {
		t.Errorf("V6-074: got %v (%v)", got, s.ended)
	}
}

// A client that has moved without noticing would use its old address until the address expires.
func TestServe6_AClientThatHasMoved(t *testing.T) {
	s := newSite6(t, strings.TrimSpace(floor6)+"\n  - {prefix: \"2001:db8:68::/64\", pools: [\"2001:db8:68::/64\"]}\n")
	had, server := s.bind(1, na(1))
	s.in.Prefixes6 = []netip.Prefix{netip.MustParsePrefix("2001:db8:68::2/64")}
	over := func(rule string, m *dhcpv6.Message, more int) {
		t.Helper()
		r := s.say(m)
		if r == nil {
			t.Fatalf("%s: silence (%v)", rule, s.ended)
		}
		all := r.Options.OneIANA().Options.Addresses()
		got, _ := gets(r)
		if len(got) != more || len(all) != more+1 || all[more].IPv6Addr.String() != had[0] || all[more].ValidLifetime != 0 {
			t.Errorf("%s: %v; want %v with lifetimes of 0, and %d others", rule, r, had, more)
		}
	}
	over("V6-071", message(dhcpv6.MessageTypeRebind, 1, na(1, had...)), 0)
	over("V6-061", message(dhcpv6.MessageTypeRenew, 1, server, na(1, had...)), 1)
	if r := s.say(message(dhcpv6.MessageTypeRebind, 2, na(1, had...))); r != nil {
		t.Errorf("V6-073: a client that never had %v hears %v", had, r)
	}
}

func TestServe6_P13_ANewReservation(t *testing.T) {
	before, _, _ := strings.Cut(floor6, "    reservations:")
	s := newSite6(t, before)
	had, server := s.bind(9, na(1))
	after, _ := configfile.Decode("dhcp.yaml", []byte(floor6))
	if err := s.alone.Must(storage.SetConfig{Expected: 1, Config: after, Author: "test"}); err != nil {
		t.Fatal(err)
	}
	r := s.say(message(dhcpv6.MessageTypeRenew, 9, server, na(1, had...)))
	got, _ := gets(r)
	if !slices.Equal(got, []string{"2001:db8:67::100", had[0]}) {
		t.Fatalf("a client with %v, for which another address is reserved now, gets %v (%v)", had, got, s.ended)
	}
	if old := r.Options.OneIANA().Options.Addresses()[1]; old.PreferredLifetime != 0 {
		t.Errorf("it is to use %v for new connections, too", old)
	}
}

func TestServe6_RelayWithoutLinkAddress(t *testing.T) {
	s := newSite6(t, floor6)
	s.in.Src, s.in.Prefixes6 = netip.MustParseAddrPort("[2001:db8:67::1]:547"), nil
	r, err := dhcpv6.EncapsulateRelay(message(dhcpv6.MessageTypeSolicit, 1, na(1)), dhcpv6.MessageTypeRelayForward,
		net.IPv6zero, net.ParseIP("fe80::1"))
	if err != nil {
		t.Fatal(err)
	}
	if got, _ := gets(s.say(r)); len(got) != 1 {
		t.Errorf("V6-022: offered %v (%v)", got, s.ended)
	}
}

// Some relay agents have only a link-local address on their clients' link, and send from another link. An
// agent that is listed in the relays of a subnet represents the clients of that subnet.
func TestServe6_RelayWithLinkLocalAddress(t *testing.T) {
	s := newSite6(t, `
subnets:
  - {prefix: "2001:db8:67::/64", pools: ["2001:db8:67::/64"]}
  - {prefix: "2001:db8:68::/64", pools: ["2001:db8:68::/64"], relays: ["2001:db8:67::99"]}
`)
	for from, want := range map[string]string{"2001:db8:67::99": "2001:db8:68:", "2001:db8:67::98": "2001:db8:67:"} {
		s.in.Src = netip.AddrPortFrom(netip.MustParseAddr(from), 547)
		r, err := dhcpv6.EncapsulateRelay(message(dhcpv6.MessageTypeSolicit, 1, na(1)), dhcpv6.MessageTypeRelayForward,
			net.ParseIP("fe80::99"), net.ParseIP("fe80::1"))
		if err != nil {
			t.Fatal(err)
		}
		if got, _ := gets(s.say(r)); len(got) != 1 || !strings.HasPrefix(got[0], want) {
			t.Errorf("V6-022: a client behind %s is offered %v (%v), want an address of %s", from, got, s.ended, want)
		}
	}
}

func TestServe6_NodesTakeTurns(t *testing.T) {
	s := newSite6(t, floor6)
	if err := s.alone.Must(storage.PutNode{Node: storagetest.Member("n2", "10.67.0.3")}); err != nil {
		t.Fatal(err)
	}
	if err := s.alone.Own(func(bucket int) storage.NodeID { return [...]storage.NodeID{"n1", "n2"}[bucket%2] }); err != nil {
		t.Fatal(err)
	}
	turns := map[bool]int{}
	for n := range byte(40) {
		s.waits = 0
		s.say(message(dhcpv6.MessageTypeSolicit, n, na(1)))
		turns[s.waits > 0]++
	}
	if turns[true] == 0 || turns[true] > 5 { // The other node never answers, so this node soon stops waiting for it.
		t.Errorf("HA-031: this node of two waits for the other with %d of 40 clients", turns[true])
	}
}

func TestServe6_DUIDsOfOthers(t *testing.T) {
	s := newSite6(t, "server-duids: [\"00:03:00:01:02:67:00:00:00:c8\"]\n"+strings.TrimSpace(floor6))
	old := dhcpv6.OptServerID(duidOf(200))
	r := s.say(message(dhcpv6.MessageTypeRenew, 1, old, na(1, "2001:db8:67::1")))
	if r == nil || !r.Options.ServerID().Equal(duidOf(200)) {
		t.Errorf("HA-032: a client of the old server hears %v (%v)", r, s.ended)
	}
}

// Firmware that boots over IPv6 is in the same classes as over IPv4, and gets their settings.
func TestServe6_NetworkBoot(t *testing.T) {
	s := newSite6(t, strings.TrimSpace(floor6)+`
by-class:
  - {classes: [ipxe], options6: {bootfile-url: "http://boot.example.org/menu.ipxe"}}
  - {classes: [pxe-uefi-x64], options6: {bootfile-url: "tftp://[2001:db8::9]/shim.efi"}}
`)
	ask := func(n byte, class string, more ...dhcpv6.Option) string {
		m := message(dhcpv6.MessageTypeSolicit, n, na(n), dhcpv6.OptClientArchType(iana.EFI_BC), &dhcpv6.OptVendorClass{
			EnterpriseNumber: 343, Data: [][]byte{[]byte(class)},
		})
		for _, o := range more {
			m.AddOption(o)
		}
		m.Options.Update(dhcpv6.OptRequestedOption(dhcpv6.OptionBootfileURL))
		return s.say(m).Options.BootFileURL()
	}
	if got := ask(1, "PXEClient:Arch:00007:UNDI:003016"); got != "tftp://[2001:db8::9]/shim.efi" {
		t.Errorf("UEFI is told to boot %q", got)
	}
	ipxe := &dhcpv6.OptUserClass{UserClasses: [][]byte{[]byte("iPXE")}}
	if got := ask(2, "PXEClient:Arch:00007", ipxe); got != "http://boot.example.org/menu.ipxe" {
		t.Errorf("iPXE is told to boot %q", got)
	}
}

func TestServe6_V6_081_StatusOfEachIA(t *testing.T) {
	s := newSite6(t, floor6)
	got, server := s.bind(1, na(1))
	for _, want := range []iana.StatusCode{iana.StatusSuccess, iana.StatusNoBinding} { // V6-082: the second time
		r := s.say(message(dhcpv6.MessageTypeRelease, 1, server, na(1, got...)))
		if r == nil || r.Options.Status().StatusCode != iana.StatusSuccess || r.Options.OneIANA() == nil ||
			r.Options.OneIANA().Options.Status() == nil || r.Options.OneIANA().Options.Status().StatusCode != want {
			t.Errorf("got %v, want Success, and %v in the IA", r.Summary(), want)
		}
	}
	if r := s.say(message(dhcpv6.MessageTypeRelease, 1, server)); r == nil || r.Options.Status() == nil {
		t.Errorf("a RELEASE without an IA: got %v, want Success", r)
	}
}

func TestServe6_V6_107_VendorOptions(t *testing.T) {
	const vendors = "options6: {vendor-opts: {7: {1: hex:0a}, 8: {1: hex:0b}, 9: {1: hex:0c}}, "
	text := strings.Replace(floor6, "options6: {", vendors, 1)
	own := &dhcpv6.OptVendorOpts{EnterpriseNumber: 8}
	class := &dhcpv6.OptVendorClass{EnterpriseNumber: 9, Data: [][]byte{[]byte("modem")}}
	for name, c := range map[string]struct {
		more string
		sent []dhcpv6.Option
		want []uint32
	}{
		"requested":             {"", []dhcpv6.Option{own, asks(dhcpv6.OptionVendorOpts)}, []uint32{7, 8, 9}},
		"only a class":          {"", []dhcpv6.Option{class}, nil},
		"its own and a class":   {"", []dhcpv6.Option{own, class}, []uint32{8, 9}},
		"always":                {"always-send6: [vendor-opts]", []dhcpv6.Option{class}, []uint32{7, 8, 9}},
		"always, with its own":  {"always-send6: [vendor-opts]", []dhcpv6.Option{own}, []uint32{8}},
		"never, despite of own": {"never-send6: [vendor-opts]", []dhcpv6.Option{own}, nil},
	} {
		m := message(dhcpv6.MessageTypeSolicit, 1, na(1))
		for _, o := range c.sent {
			m.UpdateOption(o)
		}
		var got []uint32
		for _, o := range newSite6(t, c.more+text).say(m).Options.VendorOpts() {
			got = append(got, o.EnterpriseNumber)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got the options of the enterprises %v, want %v", name, got, c.want)
		}
	}
}
