package server

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/insomniacslk/dhcp/dhcpv6"

	"port67/server/dhcp/outcome"
	"port67/storage"
	"port67/storage/configfile"
)

// A removed subnet and a removed pool of prefixes are withdrawn, and the same REPLY has their replacements.
func TestServe6_V6_061_V6_071_Renumbered(t *testing.T) {
	const before = `subnets: [{prefix: "2001:db8:67::/64", interfaces: [eth0],
  pools: ["2001:db8:67::/64", {range: "2001:db8:1000::/54", length: 56}]}]`
	after, _ := configfile.Decode("dhcp.yaml", []byte(strings.NewReplacer(":67:", ":77:", ":1000:", ":2000:").Replace(before)))
	for _, kind := range []dhcpv6.MessageType{dhcpv6.MessageTypeRenew, dhcpv6.MessageTypeRebind} {
		s := newSite6(t, before)
		had, server := s.bind(1, na(1), pd(1))
		if err := s.alone.Must(storage.SetConfig{Expected: 1, Config: after, Author: "test"}); err != nil {
			t.Fatal(err)
		}
		m := message(kind, 1, na(1, had[0]), pd(1, had[1]))
		if kind == dhcpv6.MessageTypeRenew {
			m.AddOption(server)
		}
		r := s.say(m)
		got, _ := gets(r)
		if len(got) != 2 || !strings.HasPrefix(got[0], "2001:db8:77:") || !strings.HasPrefix(got[1], "2001:db8:2000:") {
			t.Fatalf("%v: got %v (%v), want a new address and a new prefix", kind, got, s.ended)
		}
		a, p := r.Options.OneIANA().Options.Addresses(), r.Options.OneIAPD().Options.Prefixes()
		if len(a) != 2 || len(p) != 2 || a[1].IPv6Addr.String() != had[0] || p[1].Prefix.String() != had[1] {
			t.Errorf("%v: %v and %v, want %v with lifetimes of 0", kind, a, p, had)
		}
	}
}

// Systems that run on one card one after the other get its reserved address. IAs of one message do not share it.
func TestServe6_V6_040_OneDevice(t *testing.T) {
	const reserved = "2001:db8:67::100"
	s := newSite6(t, floor6)
	both, server := s.bind(9, na(1), na(2))
	if both[0] != reserved || both[1] == reserved {
		t.Fatalf("two IAs of one message got %v", both)
	}
	renew := func(want []string, ias ...dhcpv6.Option) {
		t.Helper()
		if got, _ := gets(s.say(message(dhcpv6.MessageTypeRenew, 9, append(ias, server)...))); !slices.Equal(got, want) {
			t.Errorf("%v renewed as %v (%v), want %v", ias, got, s.ended, want)
		}
	}
	renew(both, na(1, both[0]), na(2, both[1]))
	renew(both[1:], na(2, both[1]))
	for iaid := byte(3); iaid < 6; iaid++ {
		if got, _ := s.bind(9, na(iaid)); got[0] != reserved {
			t.Errorf("the system with IAID %d got %v, want %s", iaid, got, reserved)
		}
	}
	// It boots again, and continues with the lease that it remembers.
	if s.say(message(dhcpv6.MessageTypeConfirm, 9, na(3, reserved))); s.ended != outcome.Confirmed {
		t.Errorf("the CONFIRM ends as %v", s.ended)
	}
	renew(both[:1], na(3, reserved))
}

// A guest sends from its host's card with its own DUID. It takes the host's reserved address only with
// card-handover, and then only until the host proves that it still runs.
func TestServe6_V6_040_V6_053_P18_Guest(t *testing.T) {
	const reserved = "2001:db8:67::100"
	site := func(identity string) *site6 {
		s := newSite6(t, identity+`
subnets: [{prefix: "2001:db8:67::/64", pools: ["2001:db8:67::a-2001:db8:67::f"],
  reservations: [{hardware: "02:67:00:00:00:33", address: "`+reserved+`"}]}]`)
		s.in.Hardware = "\x02\x67\x00\x00\x00\x33"
		return s
	}
	binds := func(s *site6, n byte, want bool) dhcpv6.Option {
		t.Helper()
		got, server := s.bind(n, na(n))
		if slices.Contains(got, reserved) != want {
			t.Errorf("system %d got %v; want the reserved address: %t", n, got, want)
		}
		return server
	}
	s := site("")
	binds(s, 1, true)
	binds(s, 2, false)

	s = site("identity: {card-handover: on}")
	binds(s, 1, true)
	binds(s, 2, true)
	if got, _ := gets(s.say(message(dhcpv6.MessageTypeRebind, 1, na(1, reserved)))); slices.Contains(got, reserved) {
		t.Errorf("the displaced system rebinds %v", got)
	}
	binds(s, 3, false)

	s = site("identity: {card-handover: on}")
	server := binds(s, 1, true)
	binds(s, 2, true)
	if got, _ := gets(s.say(message(dhcpv6.MessageTypeRenew, 1, server, na(1, reserved)))); slices.Contains(got, reserved) {
		t.Errorf("the displaced system renews %v", got)
	}
	binds(s, 3, false)
	if s.say(message(dhcpv6.MessageTypeConfirm, 1, na(1, reserved))); s.ended != outcome.Denied {
		t.Errorf("the CONFIRM of the displaced system ends as %v", s.ended)
	}
}

// Boot code that is offered no boot file sends no REQUEST, and the machine starts its system.
func TestServe6_W_024_BootCodeOnlySolicits(t *testing.T) {
	const reserved = "2001:db8:67::100"
	for duid, passesOn := range map[byte]bool{1: true, 2: false} { // 2 is the firmware of a guest.
		s := newSite6(t, `subnets: [{prefix: "2001:db8:67::/64", pools: ["2001:db8:67::a-2001:db8:67::f"],
  reservations: [{hardware: "02:67:00:00:00:33", address: "`+reserved+`"}]}]`)
		s.in.Hardware = "\x02\x67\x00\x00\x00\x33"
		s.bind(1, na(1))
		offered, _ := gets(s.say(message(dhcpv6.MessageTypeSolicit, duid, na(2), dhcpv6.OptClientArchType(7))))
		got, _ := s.bind(3, na(3))
		if slices.Contains(offered, reserved) != passesOn || slices.Contains(got, reserved) != passesOn {
			t.Errorf("firmware %d is offered %v, and the system gets %v; want the reserved address: %t", duid,
				offered, got, passesOn)
		}
	}
}

// After the boot code of UEFI, only its IPv6 stack keeps the mark of firmware. A system keeps its address.
func TestServe6_W_024_StackAfterBootCode(t *testing.T) {
	const reserved = "2001:db8:67::100"
	dns := dhcpv6.OptRequestedOption(dhcpv6.OptionDNSRecursiveNameServer)
	more := dhcpv6.OptRequestedOption(dhcpv6.OptionDNSRecursiveNameServer, dhcpv6.OptionDomainSearchList)
	name := &dhcpv6.OptionGeneric{OptionCode: dhcpv6.OptionFQDN, OptionData: []byte("\x01\x03web")}
	for what, c := range map[string]struct {
		duid     byte
		options  []dhcpv6.Option
		renews   bool
		passesOn bool
	}{
		"the stack":                   {1, []dhcpv6.Option{dns}, false, true},
		"a system that renews":        {1, []dhcpv6.Option{dns}, true, false},
		"a system with another DUID":  {2, []dhcpv6.Option{dns}, false, false},
		"a system that requests more": {1, []dhcpv6.Option{more}, false, false},
		"a system with a name":        {1, []dhcpv6.Option{dns, name}, false, false},
	} {
		s := newSite6(t, `subnets: [{prefix: "2001:db8:67::/64", pools: ["2001:db8:67::a-2001:db8:67::f"],
  reservations: [{hardware: "02:67:00:00:00:33", address: "`+reserved+`"}]}]`)
		s.in.Hardware = "\x02\x67\x00\x00\x00\x33"
		server := dhcpv6.OptServerID(s.say(message(dhcpv6.MessageTypeSolicit, 1, na(1))).Options.ServerID())
		request := func(duid, iaid byte, options ...dhcpv6.Option) bool {
			m := message(dhcpv6.MessageTypeRequest, duid, server, na(iaid, reserved))
			for _, o := range options {
				m.UpdateOption(o)
			}
			got, _ := gets(s.say(m))
			return slices.Contains(got, reserved)
		}
		if !request(1, 1, dhcpv6.OptClientArchType(16)) || !request(c.duid, 2, c.options...) {
			t.Fatalf("%s: the boot code or its successor lacks the reserved address", what)
		}
		if renewal := message(dhcpv6.MessageTypeRenew, c.duid, server, na(2, reserved)); c.renews {
			renewal.UpdateOption(dns)
			s.say(renewal)
		}
		if got := request(3, 3); got != c.passesOn {
			t.Errorf("after %s, the next client gets the reserved address: %t, want %t", what, got, c.passesOn)
		}
	}
}

// A class that tests the hardware address also applies to a client that shows it only in its DUID.
func TestServe6_V6_099_HardwareInTheDUID(t *testing.T) {
	s := newSite6(t, `classes: [{name: barred, test: 'pkt.hardware == "02:67:00:00:00:07"'}]
deny: [barred]`+floor6)
	s.in.Src = netip.MustParseAddrPort("[fe80::1234]:546")
	if got, _ := s.bind(8, na(1)); got[0] != "2001:db8:67::108" {
		t.Errorf("got %v, want the address that is reserved for the hardware address", got)
	}
	if r := s.say(message(dhcpv6.MessageTypeSolicit, 7, na(1))); r != nil {
		t.Errorf("a client of a denied class got %v", r)
	}
}

// With early-reuse, machines that release at once do not use up a pool of addresses or of prefixes.
func TestServe6_P8_ReleasedMeansFree(t *testing.T) {
	s := newSite6(t, `subnets: [{prefix: "2001:db8:67::/64", early-reuse: on,
  pools: ["2001:db8:67::a-2001:db8:67::b", {range: "2001:db8:1000::/56", length: 56}]}]`)
	for n := byte(1); n <= 5; n++ {
		got, server := s.bind(n, na(1), pd(1))
		if len(got) != 2 {
			t.Fatalf("machine %d got %v, want an address and a prefix", n, got)
		}
		s.say(message(dhcpv6.MessageTypeRelease, n, server, na(1, got[0]), pd(1, got[1])))
	}
}

// A clone with a new DUID, or a machine whose lease was deleted, confirms the address in its old lease file.
func TestServe6_V6_053_P1_ConfirmOfAnotherClient(t *testing.T) {
	s := newSite6(t, floor6)
	s.in.Src = netip.MustParseAddrPort("[fe80::1234]:546") // Only the DUID shows the hardware address.
	got, _ := s.bind(1, na(1))
	for _, tt := range []struct {
		client byte
		addr   string
		want   outcome.Outcome
	}{
		{1, got[0], outcome.Confirmed},
		{2, got[0], outcome.Denied},
		{2, "2001:db8:67::108", outcome.Denied}, // It is reserved for client 8.
		{8, "2001:db8:67::108", outcome.Confirmed},
	} {
		if s.say(message(dhcpv6.MessageTypeConfirm, tt.client, na(1, tt.addr))); s.ended != tt.want {
			t.Errorf("client %d confirms %s: got %v, want %v", tt.client, tt.addr, s.ended, tt.want)
		}
	}
}

func TestServe6_V6_053_ConfirmMovesAClient(t *testing.T) {
	const subnet, pool = `subnets: [{prefix: "2001:db8:67::/64", `, `pools: ["2001:db8:67::a-2001:db8:67::f"]`
	const reservation = `, reservations: [{hardware: "02:67:00:00:00:33", address: "2001:db8:67::100"}]`
	for after, want := range map[string]outcome.Outcome{
		pool:                             outcome.Confirmed,
		"pools: []":                      outcome.Confirmed, // It would get no other address.
		`pools: ["2001:db8:67::10/124"]`: outcome.Denied,
		pool + reservation:               outcome.Denied,
	} {
		s := newSite6(t, subnet+pool+"}]")
		s.in.Hardware = "\x02\x67\x00\x00\x00\x33"
		had, _ := s.bind(1, na(1))
		c, _ := configfile.Decode("dhcp.yaml", []byte(subnet+after+"}]"))
		if err := s.alone.Must(storage.SetConfig{Expected: 1, Config: c, Author: "test"}); err != nil {
			t.Fatal(err)
		}
		s.say(message(dhcpv6.MessageTypeConfirm, 1, na(1, had[0])))
		if s.ended != want {
			t.Errorf("%s: got %v, want %v", after, s.ended, want)
		}
	}
}

func TestServe6_P13_OnlyOneConfirmMovesToOneAddress(t *testing.T) {
	const subnet = `subnets: [{prefix: "2001:db8:67::/64", pools: ["2001:db8:67::`
	s := newSite6(t, subnet+`10/124"]}]`)
	first, _ := s.bind(1, na(1))
	second, _ := s.bind(2, na(1))
	c, _ := configfile.Decode("dhcp.yaml", []byte(subnet+`a-2001:db8:67::a"]}]`))
	if err := s.alone.Must(storage.SetConfig{Expected: 1, Config: c, Author: "test"}); err != nil {
		t.Fatal(err)
	}
	if s.say(message(dhcpv6.MessageTypeConfirm, 1, na(1, first[0]))); s.ended != outcome.Denied {
		t.Errorf("the first CONFIRM ends as %v, want %v", s.ended, outcome.Denied)
	}
	if s.say(message(dhcpv6.MessageTypeConfirm, 2, na(1, second[0]))); s.ended != outcome.Confirmed {
		t.Errorf("the second CONFIRM ends as %v, want %v", s.ended, outcome.Confirmed)
	}
	if got, _ := s.bind(1, na(1)); got[0] != "2001:db8:67::a" {
		t.Errorf("the first client moves to %v, want the only address", got)
	}
}

// A CONFIRM lacks the vendor class that admits the client to its address.
func TestServe6_V6_053_ConfirmWithoutOptions(t *testing.T) {
	const classes = "classes: [{name: phones, test: pkt6.has(16)}]\n"
	const subnet, phones, rest = `prefix: "2001:db8:67::/64"`, `range: "2001:db8:67::10/124"`, `range: "2001:db8:67::20/124"`
	const guarded = `pools: [{` + phones + `, classes: [phones]}, {` + rest + `}]`
	vendor := &dhcpv6.OptVendorClass{EnterpriseNumber: 9, Data: [][]byte{[]byte("phone")}}
	for name, tt := range map[string]struct{ before, after string }{
		"pool":        {before: guarded},
		"revocable":   {before: "early-reuse: on, " + guarded},
		"reservation": {before: `pools: [{` + rest + `}], reservations: [{class: phones, address: "2001:db8:67::5"}]`},
		"no other address": {
			before: `pools: [{` + phones + `}]`, after: `pools: [{` + rest + `, classes: [not-phones]}]`,
		},
	} {
		s := newSite6(t, classes+"subnets: [{"+subnet+", "+tt.before+"}]")
		had, _ := gets(s.say(message(dhcpv6.MessageTypeRequest, 1, s.serverID(), na(1), vendor)))
		if tt.after != "" {
			s.configure(classes + "subnets: [{" + subnet + ", " + tt.after + "}]")
		}
		s.say(message(dhcpv6.MessageTypeConfirm, 1, na(1, had[0])))
		if s.ended != outcome.Confirmed {
			t.Errorf("%s: got %v, want %v", name, s.ended, outcome.Confirmed)
		}
	}
}

// Dates and reservations depend on no option, so a CONFIRM shows them.
func TestServe6_V6_053_ConfirmMovesDespiteGuards(t *testing.T) {
	const old, other = `range: "2001:db8:67::10/124"`, `range: "2001:db8:67::20/124"`
	const registration = `pools: [{` + old + `, classes: [not-known]}, {` + other + `, classes: [known]}]`
	site := func(keys string) string { return `subnets: [{prefix: "2001:db8:67::/64", ` + keys + `}]` }
	for name, tt := range map[string]struct{ before, after string }{
		"the pool has closed": {
			`pools: [{` + old + `}]`, `pools: [{` + old + `, until: 1970-01-02T00:00:00Z}, {` + other + `}]`,
		},
		"the device is registered": {
			registration, registration + `, reservations: [{duid: "00:03:00:01:02:67:00:00:00:01", hostname: pc}]`,
		},
		"the next pool is for strangers": {`pools: [{` + old + `}]`, `pools: [{` + other + `, classes: [not-known]}]`},
	} {
		s := newSite6(t, site(tt.before))
		had, _ := s.bind(1, na(1))
		s.configure(site(tt.after))
		s.say(message(dhcpv6.MessageTypeConfirm, 1, na(1, had[0])))
		if s.ended != outcome.Denied {
			t.Errorf("%s: got %v, want %v", name, s.ended, outcome.Denied)
		}
	}
}
