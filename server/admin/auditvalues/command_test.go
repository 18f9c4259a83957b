package auditvalues

import (
	"fmt"
	"net/netip"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"port67/storage"
	"port67/storage/access"
	"port67/storage/config"
	"port67/storage/configfile"
	"port67/storage/receiver"
	"port67/storage/reservation"
	"port67/storage/zone"
)

// mutate changes one value below v at a time, calls check with its path, and restores it.
func mutate(v reflect.Value, path string, check func(path string)) {
	old := reflect.New(v.Type()).Elem()
	old.Set(v)
	switch p := v.Addr().Interface().(type) {
	case *netip.Addr:
		*p = netip.MustParseAddr("192.0.2.99")
	case *netip.Prefix:
		*p = netip.MustParsePrefix("192.0.2.0/24")
	case *netip.AddrPort:
		*p = netip.MustParseAddrPort("192.0.2.99:53")
	case *[]byte:
		*p = append(slices.Clone(*p), 'x')
	default:
		if !mutateKind(v, path, check) {
			return
		}
	}
	check(path)
	v.Set(old)
}

// mutateKind reports true if it has changed v itself. Otherwise it has visited the parts of v.
func mutateKind(v reflect.Value, path string, check func(path string)) bool {
	switch k := v.Kind(); {
	case k == reflect.Struct:
		for i := range v.NumField() {
			if f := v.Type().Field(i); f.IsExported() {
				mutate(v.Field(i), path+"."+f.Name, check)
			}
		}
		return false
	case k == reflect.Pointer && v.IsNil():
		v.Set(reflect.New(v.Type().Elem()))
	case k == reflect.Pointer:
		mutate(v.Elem(), path, check)
		return false
	case k == reflect.Slice && v.Len() == 0:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
	case k == reflect.Slice || k == reflect.Array:
		for i := range v.Len() {
			mutate(v.Index(i), path, check)
		}
		return false
	case k == reflect.Bool:
		v.SetBool(!v.Bool())
	case v.CanInt():
		v.SetInt(v.Int() + 1)
	case v.CanUint():
		v.SetUint(v.Uint() + 1)
	default:
		v.SetString(v.String() + "x")
	}
	return true
}

// wantAllFields fails for each field of object whose change differs does not notice, except those that match
// exempt.
func wantAllFields[T any](t *testing.T, object T, exempt string, differs func(before, after *T) bool) {
	t.Helper()
	before := object
	mutate(reflect.ValueOf(&object).Elem(), fmt.Sprintf("%T", object), func(path string) {
		if !differs(&before, &object) && !regexp.MustCompile(`\.(`+exempt+`)$`).MatchString(path) {
			t.Errorf("the audit trail omits a change of %s", path)
		}
	})
}

func by[T any](values func(*T) []value) func(before, after *T) bool {
	return func(before, after *T) bool { return len(differing(values(before), values(after))) > 0 }
}

// The exempt fields are in the name of their object, or only the cluster sets them.
func TestValues_EveryField(t *testing.T) {
	wantAllFields(t, access.Account{}, "Name|Version", by(accountValues))
	wantAllFields(t, access.Token{Expires: 60}, "Hash|Parent", by(tokenValues))
	wantAllFields(t, zone.Key{}, "Name", by(zoneKeyValues))
	wantAllFields(t, storage.SourceKey{}, "", by(sourceKeyValues))
	wantAllFields(t, receiver.Key{}, "Receiver", by(receiverKeyValues))
}

func TestRecords_EveryField(t *testing.T) {
	for _, r := range []reservation.Record{
		{Number: 1, Subnet: netip.MustParsePrefix("10.67.0.0/16"), Options: [][]byte{{0, 15, 0, 'a'}}},
		{Number: 1, Subnet: netip.MustParsePrefix("2001:db8::/64"), Options: [][]byte{{0, 59, 0, 'a'}}},
	} {
		book := reservation.NewBook()
		r.Extras = [][]byte{{10, 67, 0, 9}, nil, nil, nil, {0, 3}, {0, 6}, {0, 23}, {0, 24}}
		r.Hardware = [][]byte{{2, 0x67, 0, 0, 0, 1}}
		r.ClientID = [][]byte{{1, 2}}
		book.Put(r)
		differs := func(_, after *reservation.Record) bool {
			var d access.Diff
			addRecords(&d, new(config.Config), book, []storage.ReservationChange{{Record: *after}})
			return len(d.Objects) > 0
		}
		if differs(nil, &r) {
			t.Fatalf("%v differs from itself", r)
		}
		wantAllFields(t, r, "Revision|At|By|Extras", differs)
		for i := range r.Extras { // Half of an option's code is not a value, so each extra gets a whole one.
			other := r
			other.Extras = slices.Clone(r.Extras)
			other.Extras[i] = []byte{1, 2, 3, 4}
			if !differs(nil, &other) {
				t.Errorf("the audit trail omits a change of extra %d", i)
			}
		}
	}
}

// The reference has an example of every key. Each change of it that gives another valid text must be listed.
func TestConfig_EveryField(t *testing.T) {
	text, err := os.ReadFile("../../../storage/configfile/reference.yaml")
	if err != nil {
		t.Fatal(err)
	}
	before, after := decode(t, string(text)), decode(t, string(text))
	written, _ := configfile.Encode(before)
	listed, omitted := map[string]bool{}, map[string]bool{}
	mutate(reflect.ValueOf(after).Elem(), "", func(path string) {
		if listed[path] {
			return
		}
		if listed[path] = len(configObjects(before, after)) > 0; listed[path] {
			return
		}
		other, _ := configfile.Encode(after)
		if string(other) == string(written) || strings.HasSuffix(path, ".Lease.Single") { // That is only a notation.
			return
		}
		if parsed, problems := configfile.Decode("", other); len(problems) == 0 {
			again, _ := configfile.Encode(parsed)
			if string(again) != string(written) && len(configObjects(before, parsed)) == 0 {
				omitted[path] = true
			}
		}
	})
	if len(omitted) > 0 || len(listed) < 200 {
		t.Errorf("of %d fields, the audit trail omits %v", len(listed), omitted)
	}
}

func decode(t *testing.T, text string) *config.Config {
	t.Helper()
	c, problems := configfile.Decode("", []byte(text))
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	return c
}

func TestConfig_Words(t *testing.T) {
	const classes = "classes: [{name: %s, test: 'true'}, {name: %s, test: 'true'}]\n"
	const chat = "event-receivers: [{name: chat, format: text, url: 'https://chat.example.org/%s'}]\n"
	for _, c := range [][3]string{
		{"lease: 1h", "lease: 1h # a comment", ""},
		{
			"subnets: [{prefix: '2001:db8::/64', options6: {dns-servers: ['2001:db8::53']}}]", "subnets: []",
			"subnet 2001:db8::/64 removed: option6 dns-servers 2001:db8::53",
		},
		{
			"lease: 1h", "lease: 1h\nevent-receivers: [{name: hook, url: 'https://example.org/?site=a&token=7'}]",
			"event receiver hook added: url https://example.org/(secret)",
		},
		{
			"lease: 1h", "lease: 1h\nreservation-sources: [{name: cmdb, url: 'https://example.org/?site=a&token=7'}]",
			"reservation source cmdb added: url https://example.org/(secret)",
		},
		{fmt.Sprintf(classes, "a", "b"), fmt.Sprintf(classes, "b", "a"), "configuration: order (class) changed from a; b to b; a"},
		{
			fmt.Sprintf(chat, "hooks/1"), fmt.Sprintf(chat, "?token=2"),
			"event receiver chat: url changed from https://chat.example.org/(secret) to https://chat.example.org/(new secret)",
		},
	} {
		var d access.Diff
		addConfig(&d, decode(t, c[0]), &storage.SetConfig{Config: decode(t, c[1])})
		var got []string
		for _, o := range d.Objects {
			got = append(got, o.Describe())
		}
		if strings.Join(got, "\n") != c[2] {
			t.Errorf("got %q, want %q", got, c[2])
		}
	}
}
