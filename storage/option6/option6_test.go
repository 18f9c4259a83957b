package option6

import (
	"encoding/hex"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"port67/storage/option"
)

type mapping = option.Mapping

const (
	server = "20010db8000000000000000000000053"
	other  = "20010db8000100000000000000000053"
)

// Configured values are encoded as the RFCs specify, and decode to the same values.
func TestDef_EncodeAndValue(t *testing.T) {
	for _, c := range []struct {
		name string
		v    any
		want []string
		back any // if it differs from v
	}{
		{"dns-servers", []any{"2001:db8::53", "2001:db8:1::53"}, []string{server + other}, nil},
		{"name-servers", "2001:db8::53", []string{server}, []any{"2001:db8::53"}},
		{"domain-search", []any{"example.org", "a.b"}, []string{"076578616d706c65036f726700" + "0161016200"}, nil},
		{"information-refresh-time", "86400", []string{"00015180"}, nil},
		{"bootfile-param", []any{"ro", "hex:ff"}, []string{"0002726f" + "0001ff"}, nil},
		{"bootfile-url", "tftp://h/f", []string{hex.EncodeToString([]byte("tftp://h/f"))}, nil},
		{"dhcp4o6-server-addr", []any{}, []string{""}, nil},
		{"addr-reg-enable", "true", []string{""}, nil},
		{
			"rdnss-selection", mapping{{Name: "server", Value: "2001:db8::53"}, {Name: "preference", Value: "1"}, {Name: "domains", Value: []any{"b"}}},
			[]string{server + "01" + "016200"}, nil,
		},
		{
			"ntp-server", []any{mapping{{Name: "address", Value: "2001:db8::53"}}, mapping{{Name: "name", Value: "b"}}},
			[]string{"00010010" + server, "00030003" + "016200"}, nil,
		},
		{"ntp-server", mapping{{Name: "name", Value: "b"}}, []string{"00030003" + "016200"}, []any{mapping{{Name: "name", Value: "b"}}}},
		{
			"v6-pcp-server", []any{[]any{"2001:db8::53", "2001:db8:1::53"}, []any{"2001:db8::53"}},
			[]string{server + other, server}, nil,
		},
		{
			"vendor-opts", mapping{{Name: "cablelabs", Value: mapping{{Name: "time-offset", Value: "-1"}}}, {Name: "32473", Value: "hex:0a"}},
			[]string{"0000118b" + "00260004ffffffff", "00007ed9" + "0a"}, nil,
		},
		{
			"v6-dnr", []any{
				mapping{{Name: "priority", Value: "1"}, {Name: "name", Value: "b"}},
				mapping{
					{Name: "priority", Value: "2"}, {Name: "name", Value: "b"}, {Name: "addresses", Value: []any{"2001:db8::53"}},
					{Name: "params", Value: mapping{{Name: "port", Value: "853"}}},
				},
			},
			[]string{"0001" + "0003016200", "0002" + "0003016200" + "0010" + server + "000300020355"}, nil,
		},
		{"999", "hex:0102", []string{"0102"}, nil},
	} {
		def, err := Find(c.name)
		if err != nil {
			t.Fatal(err)
		}
		data, err := def.Encode(c.v)
		got := make([]string, 0, len(data))
		for _, b := range data {
			got = append(got, hex.EncodeToString(b))
		}
		if err != nil || !slices.Equal(got, c.want) {
			t.Errorf("%s: %v becomes %v, %v; want %v", c.name, c.v, got, err, c.want)
			continue
		}
		if c.back == nil {
			c.back = c.v
		}
		if v, whole := def.Value(data); !whole || !cmp.Equal(v, c.back) {
			t.Errorf("%s: %v is read back as %v, %t; want %v", c.name, got, v, whole, c.back)
		}
	}
}

func TestDef_EncodeRefuses(t *testing.T) {
	for _, c := range []struct {
		name string
		v    any
		want string
	}{
		{"dns-servers", "10.67.0.53", "not an IPv6 address"},
		{"dns-servers", nil, "no value"},
		{"ntp-server", "2001:db8::53", "mapping of sub-options of ntp"},
		{"ntp-server", mapping{{Name: "adress", Value: "2001:db8::53"}}, "address"},
		{"ntp-server", mapping{{Name: "name", Value: "b"}, {Name: "3", Value: "hex:00"}}, "is listed twice"},
		{"vendor-opts", mapping{{Name: "nobody", Value: "hex:00"}}, "use its number"},
		{"vendor-opts", mapping{{Name: "cablelabs", Value: "hex:00"}, {Name: "4491", Value: "hex:00"}}, "4491 is listed twice"},
		{"v6-dnr", []any{mapping{{Name: "name", Value: "b"}}}, "priority and name are required"},
		{"bootfile-param", []any{""}, "text"},
	} {
		def, err := Find(c.name)
		if err != nil {
			t.Fatal(err)
		}
		if data, err := def.Encode(c.v); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v becomes %x, %v; want an error with %q", c.name, c.v, data, err, c.want)
		}
	}
}

// Octets that do not match the type of the option stay raw octets.
func TestDef_ValueOfStrangeOctets(t *testing.T) {
	for name, data := range map[string]string{
		"dns-servers": "2001", "ntp-server": "0001", "vendor-opts": "0000", "v6-dnr": "000100", "domain-search": "05",
		"bootfile-param": "0009", "information-refresh-time": "00",
	} {
		def, _ := Find(name)
		b, _ := hex.DecodeString(data)
		if v, whole := def.Value([][]byte{b}); v != "hex:"+data || !whole {
			t.Errorf("%s: %s is read as %v, %t; want octets", name, data, v, whole)
		}
	}
	def, _ := Find("dns-servers")
	if v, whole := def.Value([][]byte{{1}, {2}}); whole || !cmp.Equal(v, []any{"hex:01", "hex:02"}) {
		t.Errorf("two options where one may stand are read as %v, %t", v, whole)
	}
}

// Each option in the registry either can be configured and has an example, or has a reason why it is refused.
func TestStandard(t *testing.T) {
	last := uint16(0)
	names := map[string]bool{}
	for _, def := range Standard() {
		if def.Code <= last || names[def.Name] || def.RFC == "" {
			t.Errorf("option %d %s: not in order, named twice, or of no RFC", def.Code, def.Name)
		}
		last, names[def.Name] = def.Code, true
		if len(def.Type.Fields) == 0 && def.Space == "" && def.form != enterprises {
			t.Errorf("option %s has no form", def.Name)
		}
		if refused := Refused(def.Code) != ""; refused == (def.Example != "") {
			t.Errorf("option %s: refused %t, and its example is %q", def.Name, refused, def.Example)
		}
		if found, err := Find(def.Name); err != nil || found.Code != def.Code || Name(def.Code) != def.Name {
			t.Errorf("option %s is not found by its name: %v, %v", def.Name, found.Code, err)
		}
	}
	for name, code := range aliases {
		if names[name] || in(standard[:], code).Name == "" {
			t.Errorf("alias %s of %d: an option has this name, or there is no such option", name, code)
		}
	}
	for _, s := range []string{"0", "65536", "dns-server"} {
		if def, err := Find(s); err == nil {
			t.Errorf("%s is taken for option %d", s, def.Code)
		}
	}
}
