package rehearsal

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"port67/server/dhcp4/wire4"
	"port67/server/dhcp6/wire6"
	"port67/storage"
	"port67/storage/configfile"
	"port67/storage/lease"
	"port67/storage/option/opt4"
	"port67/storage/option/opt6"
)

const siteYAML = `
lease: {default: 1h}
options: {routers: [10.67.0.1], domain-name-servers: [10.67.0.53]}
subnets:
  - {prefix: 10.67.0.0/24, boot-file-name: a.0, pools: [{range: 10.67.0.10-10.67.0.19}]}
`

func stageOf(t *testing.T, state *storage.State, edits ...string) *Stage {
	t.Helper()
	c, problems := configfile.Decode("dhcp.yaml", []byte(strings.NewReplacer(edits...).Replace(siteYAML)))
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	s, err := NewStage(c, time.Unix(1_800_000_000, 0))
	if state != nil {
		s, err = StageOn(state, c, s.Now())
	}
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestStage_AChangedConfigurationOnTheSameState(t *testing.T) {
	old := stageOf(t, nil)
	a, hardware := netip.MustParseAddr("10.67.0.12"), []byte{2, 0x67, 0, 0, 0, 1}
	m := old.FirstMessage(Client{Key: lease.HardwareKey(1, hardware), Hardware: hardware}, a)
	before, d := old.Play(&m), old.View().Config().Config.Definitions()
	want := "[{address 10.67.0.12} {lease 1h} {boot-file-name a.0} {subnet-mask 255.255.255.0} " +
		"{routers 10.67.0.1} {domain-name-servers 10.67.0.53}]"
	if got := fmt.Sprint(before.Settings(d)); got != want {
		t.Errorf("got %s\nwant %s", got, want)
	}
	s := stageOf(t, old.ports.state, "0.53", "0.54")
	after := s.Play(&m)
	var tally Tally
	for n := range 4812 {
		o := Observation{Client: fmt.Sprint(n), Message: &m, Before: &after, After: &after}
		if n < 2 {
			o.Before = &before
		}
		tally.Add(s, &o, Compare(o.Before, o.After, d))
	}
	want = "4,812 clients: 4,810 keep their address and settings, 2 get another DNS server."
	if groups, _ := tally.Groups(); tally.Headline() != want || groups[0].Why != "The value comes from global." {
		t.Errorf("got %s %+v\nwant %s", tally.Headline(), groups[0], want)
	}
}

// A Comparer shows each client its own values, although the answers reuse their memory.
func TestComparer_OneClientAfterAnother(t *testing.T) {
	c := Comparer{Definitions: stageOf(t, nil).View().Config().Config.Definitions()}
	before := Answer{Kind: Information, Options: []Option{{3, []byte{10, 67, 0, 1}}}}
	after := Answer{Kind: Information, Options: []Option{{3, []byte{10, 67, 0, 2}}}}
	for _, n := range []byte{0, 0, 1, 0} {
		before.Options[0].Data[2], after.Options[0].Data[2] = n, n
		want := Difference{What: "routers", Before: fmt.Sprintf("10.67.%d.1", n), After: fmt.Sprintf("10.67.%d.2", n), code: 3}
		if got := c.Compare(&before, &after); len(got) != 1 || got[0] != want {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}

func TestCompare_Options(t *testing.T) {
	s := stageOf(t, nil)
	for _, c := range []struct {
		code                uint16
		before, after, want string
	}{
		{28, "", "\x0a\x43\x00\xff", "harmless"},
		{42, "", "\x0a\x43\x00\x01", "ntp-servers >10.67.0.1"},
		{119, "\x01a\x03org\x00\x01b\x03org\x00", "\x01a\x03org\x00\x01b\xc0\x02", ""},
		{15, "example.org", "", "domain-name example.org>"},
	} {
		with := func(data string) *Answer {
			if data == "" {
				return &Answer{Kind: Information}
			}
			return &Answer{Kind: Information, Options: []Option{{c.code, []byte(data)}}}
		}
		got := ""
		for _, d := range Compare(with(c.before), with(c.after), s.View().Config().Config.Definitions()) {
			if got = d.What + " " + d.Before + ">" + d.After; d.Harmless != "" {
				got = "harmless"
			}
		}
		if got != c.want {
			t.Errorf("option %d: got %q, want %q", c.code, got, c.want)
		}
	}
}

// findings returns the differences that the sender of m notices between before and the Stage's answer.
func findings(s *Stage, m *Message, before *Answer) string {
	var tally Tally
	after := s.Play(m)
	tally.Add(s, &Observation{Client: "a", Message: m, Before: before, After: &after},
		Compare(before, &after, s.View().Config().Config.Definitions()))
	noticed, _ := tally.Groups()
	var lines []string
	for _, g := range noticed {
		lines = append(lines, g.Title()+": "+g.Remedy)
	}
	return strings.Join(lines, "\n")
}

func TestCompare_OptionsThatAClientWouldMissOrGain(t *testing.T) {
	const (
		dns    = "domain-name-servers: [10.67.0.53]}"
		ntp    = "ntp-servers: [10.67.0.123], " + dns
		tftp   = "tftp-server-name: boot.example.org, " + dns
		routes = "classless-static-route: [10.0.0.0/8 via 10.67.0.9], " + dns
	)
	for _, c := range []struct{ asks, before, after, want string }{
		{"", ntp + "\nalways-send: [ntp-servers]", ntp, "1 client gets no option ntp-servers: If the client needs " +
			"the option, list it under always-send and not under never-send."},
		{"", dns, "}", "1 client gets no DNS server: To keep the value, set domain-name-servers to 10.67.0.53."},
		{"", tftp + "\nalways-send: [tftp-server-name]", tftp, "1 client gets no boot server name: If the client " +
			"needs the option, list it under always-send and not under never-send."},
		{"\x01", dns + "\nalways-send: [routers]", dns, "1 client gets no router: If the client needs the option, " +
			"list it under always-send and not under never-send."},
		{"\x79", routes + "\nadd-default-to-121: off", routes, "1 client gets another value of option " +
			"classless-static-route: If the client must not get a default route, set add-default-to-121 to off."},
	} {
		old, hardware := stageOf(t, nil, dns, c.before), []byte{2, 0x67, 0, 0, 0, 1}
		m := old.FirstMessage(Client{Key: lease.HardwareKey(1, hardware), Hardware: hardware},
			netip.MustParseAddr("10.67.0.12"))
		if c.asks != "" {
			m.Payload = wire4.AddOption(m.Payload, opt4.ParameterList, []byte(c.asks))
		}
		before := old.Play(&m)
		if got := findings(stageOf(t, nil, dns, c.after), &m, &before); got != c.want {
			t.Errorf("%s: got %q, want %q", c.before, got, c.want)
		}
	}
}

// The old server names itself as the next server, and sends no boot file.
func TestCompare_NextServerOfAClientThatLoadsAFile(t *testing.T) {
	s, hardware := stageOf(t, nil, "boot-file-name: a.0, ", ""), []byte{2, 0x67, 0, 0, 0, 1}
	const pxe = "\x3c\x09PXEClient\x5d\x02\x00\x07\x37\x04\x01\x42\x43\x96"
	for _, c := range []struct {
		sent  string
		edit  func(old *Answer)
		loads bool
	}{
		{"", nil, false},
		{"\x3c\x08MSFT 5.0\x37\x03\x01\x03\x11", nil, false},
		{"\x37\x04\x01\x0d\x42\x43", nil, false},
		{pxe, nil, false},
		{pxe, func(old *Answer) { old.BootFile = "a.0" }, true},
		{pxe, func(old *Answer) { old.Options = append(old.Options, Option{43, []byte("Raspberry Pi Boot")}) }, true},
		{pxe, func(old *Answer) { old.nextNode = true }, true},
		{"\x3c\x0cU-Boot.armv8", nil, true},
		{"\x5d\x02\x00\x16", nil, true},
		{"\x37\x02\x01\x42", nil, true},
		{"\x37\x04\x01\x42\x43\x96", nil, true},
	} {
		m := s.FirstMessage(Client{Key: lease.HardwareKey(1, hardware), Hardware: hardware},
			netip.MustParseAddr("10.67.0.12"))
		m.Payload = append(append(m.Payload[:len(m.Payload)-1], c.sent...), 255)
		before := s.Play(&m)
		if before.NextServer, _ = netip.AddrFromSlice([]byte(before.Server)); c.edit != nil {
			c.edit(&before)
		}
		if got := findings(s, &m, &before); strings.Contains(got, "1 client gets no next server") != c.loads {
			t.Errorf("%q: got %q, want a difference: %v", c.sent, got, c.loads)
		}
	}
}

// The old server sends neither option. Removing the setting behind the option would affect other clients.
func TestCompare_AdditionalDerivedOptions(t *testing.T) {
	const (
		reserved = "reservations: [{hardware: '02:67:00:00:00:01', hostname: web1}], pools:"
		named    = "\x37\x01\x0c\x0c\x02pc"
		remedy   = "1 client gets an additional %s: If the client must not get %s, list it under never-send in " +
			"the client's reservation or class, so that other clients keep it."
	)
	newName, hardware := fmt.Sprintf(remedy, "option host-name", "host-name"), []byte{2, 0x67, 0, 0, 0, 1}
	for _, c := range []struct {
		edit, sent string
		kind       Kind
		captured   bool
		want       string
	}{
		{reserved, named, Offer, true, ""},
		{reserved, named, Grant, true, newName},
		{reserved, named, Offer, false, newName},
		{reserved, "\x37\x01\x0c", Offer, true, newName},
		{
			"next-server: 10.67.0.9, pools:", "\x37\x01\x42", Offer, true,
			fmt.Sprintf(remedy, "boot server name", "tftp-server-name"),
		},
	} {
		s := stageOf(t, nil, "pools:", c.edit)
		m := s.FirstMessage(Client{Key: lease.HardwareKey(1, hardware), Hardware: hardware},
			netip.MustParseAddr("10.67.0.12"))
		m.Payload = append(append(m.Payload[:len(m.Payload)-1], c.sent...), 255)
		before := s.Play(&m)
		before.Kind, before.ServerName = c.kind, ""
		before.Options = slices.DeleteFunc(before.Options, func(o Option) bool { return o.Code == 12 })
		if c.captured {
			before.query = nil
		}
		if got := findings(s, &m, &before); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

// dnsmasq sends the reserved name in option 81, and option 66 to every client.
func TestCompare_NamesThatDnsmasqSends(t *testing.T) {
	const (
		fqdn         = "\x51\x06\x00\x00\x00own"
		asks, asks66 = "\x37\x01\x03", "\x37\x02\x03\x42"
	)
	hardware := []byte{2, 0x67, 0, 0, 0, 1}
	for _, c := range []struct{ edit, sent, was, want string }{
		{"", asks + fqdn, "", "set ddns.domain"},
		{`ddns: {domain: example.org}, reservations: [{hardware: "02:67:00:00:00:01", hostname: web1}], `, asks + fqdn, "", ""},
		{"", asks, "10.67.0.9", ""},
		{"", asks66, "10.67.0.9", "no boot server name"},
		{"", asks + "\x3c\x06U-Boot", "10.67.0.9", "no boot server name"},
		{"next-server: node, ", asks66, "", "an additional boot server name"},
	} {
		s := stageOf(t, nil, "boot-file-name: a.0, ", c.edit)
		m := s.FirstMessage(Client{Key: lease.HardwareKey(1, hardware), Hardware: hardware},
			netip.MustParseAddr("10.67.0.12"))
		m.Payload = append(append(m.Payload[:len(m.Payload)-1], c.sent...), 255)
		before := s.Play(&m)
		before.ServerName, before.Options = c.was, slices.Clone(before.Options)
		for i, o := range before.Options {
			if o.Code == 81 {
				before.Options[i].Data = []byte("\x03\xff\xffweb1")
			}
		}
		if got := findings(s, &m, &before); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

// dnsmasq sends the reserved name to a DHCPv6 client that sends none. The remedy removes the difference.
func TestCompare_NameThatDHCPv6SendsUnasked(t *testing.T) {
	const always, name = "always-send6: [client-fqdn]", "hostname: web1.example.org"
	duid := []byte{0, 3, 0, 1, 2, 0x67, 0, 0, 0, 1}
	for keys, want := range map[string]string{
		"": "set " + always + " for its subnet. If it has no reserved name yet, set " + name + " in its reservation.",
		always + `, reservations: [{duid: "00:03:00:01:02:67:00:00:00:01", ` + name + "}], ": "",
	} {
		s := stageOf(t, nil, "subnets:", "subnets:\n  - {"+keys+"prefix: 2001:db8::/64, pools: [2001:db8::/64]}")
		m := s.FirstMessage(Client{Key: lease.AddressesKey(1, duid)}, netip.MustParseAddr("2001:db8::7"))
		before := s.Play(&m)
		before.Options = []Option{{39, []byte("\x01\x04web1\x07example\x03org\x00")}}
		if got := findings(s, &m, &before); !strings.HasSuffix(got, want) || want == "" && got != "" {
			t.Errorf("with %q: got %q, want %q", keys, got, want)
		}
	}
}

func TestCompare_TemporaryAddresses(t *testing.T) {
	s, a := stageOf(t, nil, "subnets:", "subnets:\n  - {prefix: 2001:db8::/64}"), netip.MustParseAddr("2001:db8::7")
	iaid, duid := []byte{0, 0, 0, 1}, []byte{0, 3, 0, 1, 2, 0x67, 0, 0, 0, 1}
	message := func(kind byte, ia []byte) []byte {
		b := wire6.AppendOption(wire6.AppendOption([]byte{kind, 0, 0, 1}, opt6.ClientID, duid), opt6.ServerID, s.View().ServerDUID())
		return wire6.AppendOption(b, opt6.IATA, slices.Concat(iaid, ia))
	}
	m := s.FirstMessage(Client{Key: lease.AddressesKey(1, duid)}, a)
	m.Payload = message(3, nil)
	for want, ia := range map[string][]byte{
		"":                                   wire6.AppendOption(nil, opt6.Status, []byte{0, 2}), // The old server had no address either.
		"1 client gets no temporary address": wire6.AppendOption(nil, opt6.IAAddr, slices.Concat(a.AsSlice(), iaid, iaid)),
	} {
		before, err := ParseAnswer(message(7, ia), true)
		if got, _, _ := strings.Cut(findings(s, &m, &before), ":"); got != want || err != nil {
			t.Errorf("got %q and %v, want %q", got, err, want)
		}
	}
}

// The client asks for 30 minutes, so lease.default has no effect on it.
func TestCompare_RemedyNamesTheKeyThatDecides(t *testing.T) {
	const subnet, rapid = "prefix: 10.67.0.0/24", ", rapid-commit: on" // Only a grant has a binding lease time.
	for _, c := range []struct{ before, after, want string }{
		{subnet + ", lease: {min: 1h}", subnet, "as lease.min."},
		{subnet + ", lease: {default: 10m, max: 10m}", subnet, "as lease.max."},
		{subnet, subnet + ", lease: {min: 1h}", "as lease.min."},
		{subnet, subnet + ", lease: {default: 10m, max: 10m}", "as lease.max."},
		{"prefix: 10.67.0.0/23", subnet, "correct the prefix of its subnet."},
	} {
		hardware := []byte{2, 0x67, 0, 0, 0, 1}
		old := stageOf(t, nil, subnet, c.before+rapid)
		m := old.FirstMessage(Client{Key: lease.HardwareKey(1, hardware), Hardware: hardware},
			netip.MustParseAddr("10.67.0.12"))
		m.Payload = wire4.AddOption(m.Payload, opt4.LeaseTime, []byte{0, 0, 7, 8})
		m.Payload = wire4.AddOption(m.Payload, opt4.RapidCommit, nil)
		before := old.Play(&m)
		if got := findings(stageOf(t, nil, subnet, c.after+rapid), &m, &before); !strings.HasSuffix(got, c.want) {
			t.Errorf("from %s to %s: got %q, want %q", c.before, c.after, got, c.want)
		}
	}
}
