package config

import (
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"port67/internal/feature"
	"port67/storage/lease"
)

func TestReservationFor_OtherFormsOfAnIdentifier(t *testing.T) {
	const guid, other = "\x0c\x42\xa1\x03\x00\x11\x22\x33", "\x0c\x42\xa1\x03\x00\x11\x22\x34"
	const mellanox = "\xff\x00\x00\x00\x00\x00\x02\x00\x00\x02\xc9\x00"
	c := office(t)
	c.Subnets[0].Reservations = []Reservation{
		{ClientID: texts("\x00SN-1"), Hostname: "typed"},
		{ClientID: texts("SN-2"), Hostname: "bare"},
		{ClientID: texts("\x00SN-3"), Hostname: "typed-3"},
		{ClientID: texts("SN-3"), Hostname: "bare-3"},
		{ClientID: texts("\x20" + guid), Hostname: "port"},
		{ClientID: texts("\x00\x01\x02"), Hostname: "binary"},
		{Hardware: texts("\x02\x67\x00\x00\x00\x09"), Hostname: "card"},
	}
	for _, tt := range []struct{ sent, hardware, want, before string }{
		{"SN-1", "", "typed", ""},
		{"\x00SN-2", "", "bare", ""},
		{"SN-3", "", "bare-3", "bare-3"},
		{"\x00SN-3", "", "typed-3", "typed-3"},
		{"SN-1", "\x02\x67\x00\x00\x00\x09", "card", "card"},
		{"\x01SN-1", "", "", ""},
		{"\x01\x02", "", "", ""},
		{mellanox + guid, "", "port", ""},
		{mellanox + other, "", "", ""},
		{"\x20\x80\x00\x02\x08\xfe\x80\x00\x00\x00\x00\x00\x00" + guid, "", "port", ""},
		{"\xff\x00\x11\x22\x33\x00\x03\x00\x20" + guid, "", "port", ""},
	} {
		for level, want := range map[uint32]string{
			feature.Latest: tt.want, feature.OtherForms: tt.want, feature.OtherForms - 1: tt.before,
		} {
			at := compiled(t, c).asOf(level)
			s, _ := at.SubnetOf(addr("10.67.0.1"))
			id := at.IdentityOf(lease.ClientIDKey([]byte(tt.sent)), lease.HardwareKey(1, []byte(tt.hardware)), "", nil)
			got := ""
			if r, ok := s.Link.ReservationFor(&id); ok && r.KnownBy(&id) != "" {
				got = r.Hostname
			}
			if got != want {
				t.Errorf("%q at level %d matches %q, want %q", tt.sent, level, got, want)
			}
		}
	}
}

// Whatever is printed for an identifier is read as that identifier.
func TestParse_ReadsWhatIsPrinted(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		id := rapid.OneOf(rapid.StringMatching(`[0-9a-gGx:./ -]{1,8}`), rapid.StringN(1, 8, 20)).Draw(t, "id")
		same := func(printed string, parse func(string) ([]byte, error), want string) {
			if got, err := parse(printed); err != nil || string(got) != want {
				t.Fatalf("%q is printed as %q, which is read as %q, %v", want, printed, got, err)
			}
		}
		same(FormatRelayValue(lease.OctetsText(id)), ParseRelayValue, id)
		same(lease.ClientIDKey([]byte(id)).String(), ParseClientID, id)
		same(lease.DUIDKey([]byte(id)).String(), ParseDUID, id)
		same(lease.PrefixesKey(7, []byte(id)).String(), ParseDUID, id)
		card := (id + "octets")[:6]
		same(lease.HardwareKey(1, []byte(card)).String(), ParseHardware, card)
	})
	for _, mistake := range []string{"00:04:00:0g", "123", "0267.0000.0001", "hex:port", "text:"} {
		if got, err := ParseRelayValue(mistake); err == nil {
			t.Errorf("%q is read as %q", mistake, got)
		}
	}
}

func TestWarnings_OptionsThatDoNotFit(t *testing.T) {
	long := func(code uint8, n int) Option { return Option{Code: code, Data: []byte(strings.Repeat("x", n))} }
	for _, tt := range []struct {
		name   string
		change func(*Config)
		want   []string
	}{
		{"overloaded", func(c *Config) { c.Options = []Option{long(17, 400)} }, nil},
		{"beside a boot file", func(c *Config) { c.Options, c.BootFile = []Option{long(17, 400)}, "a.efi" },
			[]string{"options.root-path: does not fit: it has 400 of the 404 octets of options here, and a reply of 576"}},
		{"together", func(c *Config) {
			c.Options, c.Subnets[0].Options = []Option{long(17, 250)}, []Option{long(18, 251)}
		}, []string{"subnets[0].options.extensions-path: does not fit: it has 251 of the 505 octets"}},
		{"replaced", func(c *Config) {
			c.Options, c.Subnets[0].Options = []Option{long(17, 700)}, []Option{long(17, 9)}
		}, nil},
		{"for a class", func(c *Config) { c.Classes[0].Options = []Option{long(17, 700)} },
			[]string{"classes[0].options.root-path: does not fit"}},
		{"together in a class", func(c *Config) { c.Classes[0].Options = []Option{long(17, 250), long(18, 251)} },
			[]string{"classes[0].options.extensions-path: does not fit: it has 251 of the 505 octets"}},
		{"a long boot file", func(c *Config) {
			c.Options, c.BootFile = []Option{long(17, 220)}, strings.Repeat("x", 200)
		}, []string{"options.root-path: does not fit: it has 220 of the 424 octets"}},
		{"for nobody", func(c *Config) { c.Options = []Option{long(17, 1000), long(18, 900)} },
			[]string{"options.root-path: does not fit: it has 1000 of the 1916 octets of options here, and a reply of 1500"}},
	} {
		c := office(t)
		c.Settings, c.Subnets, c.Classes = Settings{}, []Subnet{{Prefix: c.Subnets[0].Prefix}}, []Class{{Name: "a"}}
		c.SharedNetworks = nil
		tt.change(c)
		var got []string
		for _, p := range c.Warnings() {
			got = append(got, p.String())
		}
		if !slices.EqualFunc(got, tt.want, strings.HasPrefix) {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}
