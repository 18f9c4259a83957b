package config

import (
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
)

func TestSettings_DefaultsCanBeRead(t *testing.T) {
	seen := make(map[string]bool)
	for _, s := range settings {
		if seen[s.Name] || s.Text == "" || s.Kind == "" {
			t.Errorf("%s: is listed twice, or has no text or no kind", s.Name)
		}
		seen[s.Name] = true
		if s.Default == "" {
			continue
		}
		e := new(Effective)
		if err := s.preset(e, s.Default); err != nil {
			t.Errorf("%s: default: %v", s.Name, err)
		}
		own := new(Settings)
		if err := s.Read(own, s.Default); err != nil {
			t.Errorf("%s: %v", s.Name, err)
		}
		if s.Said(own) && s.wrong != nil && len(s.wrong(own)) > 0 {
			t.Errorf("%s: default: %s", s.Name, s.wrong(own))
		}
		if got := s.InForce(e); got != s.Write(own) {
			t.Errorf("%s: %s in force, want %s", s.Name, got, s.Write(own))
		}
	}
}

// A field that is added to Settings but not to the table would never be inherited.
func TestSettings_HaveEveryField(t *testing.T) {
	s := new(Settings)
	eachField(t, reflect.ValueOf(s).Elem(), "", func(path string) {
		if s.empty() {
			t.Errorf("%s: no entry of the table has this field", path)
		}
	})
}

// Every key of every mapping has a text and a readable default, and is listed once. Every field has a key,
// because it could not be configured otherwise.
func TestKeys(t *testing.T) {
	k := Keys()
	checkKeys(t, "the file", k.File)
	checkKeys(t, "a class", k.Class)
	checkKeys(t, "a shared network", k.SharedNetwork)
	checkKeys(t, "a subnet", k.Subnet)
	checkKeys(t, "a pool", k.Pool)
	checkKeys(t, "a reservation", k.Reservation)
	checkKeys(t, "settings by class", k.ByClass)
	checkKeys(t, "a relay agent", k.Relay)
	checkKeys(t, "an option definition", k.OptionDefinition)
	checkKeys(t, "an option space", k.OptionSpace)
}

func checkKeys[H any](t *testing.T, what string, keys []Entry[H]) {
	seen := make(map[string]bool)
	for _, k := range keys {
		if k.Inherited != nil {
			continue
		}
		if seen[k.Name] || k.Text == "" || k.Kind == "" {
			t.Errorf("%s of %s: is listed twice, or has no text or no kind", k.Name, what)
		}
		seen[k.Name] = true
		if k.Default == "" || k.Elements != nil {
			continue
		}
		h := new(H)
		if err := k.Read(h, k.Default); err != nil {
			t.Errorf("%s of %s: default: %v", k.Name, what, err)
		}
		if k.Said(h) && k.wrong != nil && len(k.wrong(h)) > 0 {
			t.Errorf("%s of %s: default: %s", k.Name, what, k.wrong(h))
		}
	}
	h := new(H)
	eachField(t, reflect.ValueOf(h).Elem(), "", func(path string) {
		for i := range keys {
			if k := &keys[i]; k.Inherited != nil && !k.Inherited(h).empty() || k.Inherited == nil && k.Said(h) {
				return
			}
		}
		t.Errorf("%s of %s: no key has this field", path, what)
	})
}

// eachField sets each field of v and of its nested structs to a non-zero value, one at a time.
func eachField(t *testing.T, v reflect.Value, path string, set func(path string)) {
	if strings.HasSuffix(path, "Lease.Single") { // It marks a notation of two other fields, and is never set alone.
		return
	}
	if path == ".Parts" || path == ".Owner" { // They come from the key part at the top of another text.
		return
	}
	switch v.Kind() {
	case reflect.Struct:
		switch v.Type() {
		case reflect.TypeFor[netip.Addr]():
			v.Set(reflect.ValueOf(netip.IPv4Unspecified()))
		case reflect.TypeFor[netip.Prefix]():
			v.Set(reflect.ValueOf(netip.PrefixFrom(netip.IPv4Unspecified(), 8)))
		default:
			for i := range v.NumField() {
				eachField(t, v.Field(i), path+"."+v.Type().Field(i).Name, set)
			}
			return
		}
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
	case reflect.String:
		v.SetString("x")
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Uint8, reflect.Uint32:
		v.SetUint(1)
	case reflect.Int64:
		v.SetInt(1)
	default:
		t.Fatalf("%s: %s is new to this test", path, v.Kind())
	}
	set(strings.TrimPrefix(path, "."))
	v.SetZero()
}

// IPv4-only keys are refused in an IPv6 subnet and everything inside it, and nowhere else.
func TestKeys_Family(t *testing.T) {
	on, six := true, netip.MustParsePrefix("2001:db8::/64")
	c := &Config{Settings: Settings{Authoritative: &on}, Subnets: []Subnet{{Prefix: six}}}
	s := &c.Subnets[0]
	s.ServiceAddress, s.EarlyReuse, s.EchoClientID, s.RapidCommit = addr("10.67.0.1"), true, &on, &on
	s.Pools = []Pool{{Settings: Settings{Probe: Probe{ARP: &on}}}}
	s.Reservations = []Reservation{{RARP: true}}
	var got []string
	for _, p := range c.Validate() {
		if strings.HasPrefix(p.Text, "for IPv4 only") {
			got = append(got, p.Path)
		}
	}
	want := []string{
		"subnets[0].service-address", "subnets[0].echo-client-id", "subnets[0].pools[0].probe.arp",
		"subnets[0].reservations[0].rarp",
	}
	if !slices.Equal(got, want) {
		t.Errorf("refused: %q\nwant     %q", got, want)
	}
}
