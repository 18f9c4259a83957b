package configfile

import (
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"port67/storage/config"
)

// The reference is a valid configuration, and uses the default values of the main settings.
func TestReference_ShowsTheDefaults(t *testing.T) {
	got, problems := config.Compile(decode(t, Reference()))
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	want, problems := config.Compile(decode(t, ""))
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	// The default ping has no written form, and a copy of the reference must not turn pings off.
	want.Global.Probe.ICMP = true
	want.Global.Probe.Written = true
	if got.Booking != want.Booking || got.Renewals != want.Renewals || got.Decline != want.Decline || got.Global.Probe != want.Global.Probe {
		t.Errorf("booking %v, renewals %v, decline %v, probe %v\nwant %v, %v, %v, %v",
			got.Booking, got.Renewals, got.Decline, got.Global.Probe, want.Booking, want.Renewals, want.Decline, want.Global.Probe)
	}
	if diff := cmp.Diff(want.Limits, got.Limits); diff != "" {
		t.Errorf("limits (-want +got):\n%s", diff)
	}
	g, w := got.Global, want.Global
	if g.LeaseDefault != w.LeaseDefault || g.LeaseMin != w.LeaseMin || g.LeaseMax != w.LeaseMax || g.T1 != w.T1 || g.T2 != w.T2 ||
		g.Authoritative != w.Authoritative || g.EchoClientID != w.EchoClientID || g.AlwaysBroadcast != w.AlwaysBroadcast || g.Layout != w.Layout ||
		g.Identity != w.Identity {
		t.Errorf("global settings %+v\nwant %+v", g, w)
	}
	b := g.BOOTP
	if path, ok := b.Path("unix"); !ok || path != "/boot/vmunix" {
		t.Errorf("boot file unix is %q, %t", path, ok)
	}
	if b.Files = nil; !reflect.DeepEqual(b, w.BOOTP) {
		t.Errorf("bootp %+v, want %+v", b, w.BOOTP)
	}
	sub, _ := got.SubnetOf(got.Config.Subnets[0].Prefix.Addr())
	if sub.Allocation != config.AllocationSpread || sub.EarlyReuse {
		t.Errorf("allocation %s, early reuse %v; want spread, false", sub.Allocation, sub.EarlyReuse)
	}
}

// Every field of the model has a key in the reference, so that no setting is undocumented.
func TestReference_HasEveryKey(t *testing.T) {
	renamed := map[string]string{
		"factor-percent": "factor", "grace-permille": "grace", "timeout-millis": "timeout", "boot-file": "boot-file-name",
		"server-id": "server-identifier", "t1-after": "t1", "t2-after": "t2", "hostnames": "hostname",
		"next-node": "next-server", "single": "lease",
	}
	elsewhere := map[string]string{
		"first": "part of a range", "last": "part of a range", "data": "the value of an option",
		"guarded-options": "options with classes",
		"parts":           "the keys at the top of other texts",
		"path":            "where a boot file is",
		"text":            "the value of a script",
		"per-second":      "part of a rate", "burst": "part of a rate",
		"number": "part of uplink", "addr": "part of a server", "guarded-options6": "options6 with classes",
	}
	for _, name := range fieldsOf(reflect.TypeFor[config.Config](), make(map[reflect.Type]bool)) {
		name = strings.ReplaceAll(name, "_", "-")
		if r := renamed[name]; r != "" {
			name = r
		}
		if elsewhere[name] != "" {
			continue
		}
		if !strings.Contains(Reference(), name+":") {
			t.Errorf("key %s does not occur", name)
		}
	}
}

// fieldsOf returns the JSON names of the fields of typ and of its nested types.
func fieldsOf(typ reflect.Type, seen map[reflect.Type]bool) []string {
	for typ.Kind() == reflect.Pointer || typ.Kind() == reflect.Slice {
		typ = typ.Elem()
	}
	if typ.Kind() != reflect.Struct || seen[typ] || !strings.HasSuffix(typ.PkgPath(), "storage/config") {
		return nil
	}
	seen[typ] = true
	var names []string
	for i := range typ.NumField() {
		f := typ.Field(i)
		if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); name != "" {
			names = append(names, name)
		}
		names = append(names, fieldsOf(f.Type, seen)...)
	}
	return names
}

// Every key that Decode accepts occurs in the reference.
func TestReference_HasEveryKeyThatIsTaken(t *testing.T) {
	names := slices.Concat(fileForm.usable(), definitionForm.usable(), spaceForm.usable(), classForm.usable(),
		networkForm.usable(), subnetForm.usable(), poolForm.usable(), reservationForm.usable(), guardedForm.usable())
	for _, group := range []string{"booking", "lease", "bootp", "identity", "probe", "decline", "limits"} {
		_, problems := Decode("dhcp.yaml", []byte(group+": {xyzzy: 1}"))
		if len(problems) != 1 {
			t.Fatalf("%s: %v, want one problem", group, problems)
		}
		keys, ok := strings.CutPrefix(problems[0].Text, `unknown key "xyzzy": use one of `)
		if !ok {
			t.Errorf("%s: %v, want the valid keys", group, problems)
		}
		names = append(names, strings.Split(keys, ", ")...)
	}
	for _, name := range names {
		if !strings.Contains(Reference(), name+":") {
			t.Errorf("key %s does not occur", name)
		}
	}
}

// The reference uses every key of every mapping. TestReference_Comments ensures that its default is shown.
func TestReference_HasTheTables(t *testing.T) {
	paths := make(map[string]bool) // of the keys in the reference, without list indexes
	d := readWhole(Reference())
	six := exampleOfIPv6(t)
	maps.Copy(six.at, d.at)
	for path := range six.at {
		paths[regexp.MustCompile(`\[\d+\]`).ReplaceAllString(path, "")] = true
	}
	hasKeys(t, paths, "", tables.Settings)
	hasKeys(t, paths, "", tables.File)
	hasKeys(t, paths, "classes.", tables.Class)
	hasKeys(t, paths, "shared-networks.", tables.SharedNetwork)
	hasKeys(t, paths, "subnets.", tables.Subnet)
	hasKeys(t, paths, "subnets.pools.", tables.Pool)
	hasKeys(t, paths, "subnets.reservations.", tables.Reservation)
	hasKeys(t, paths, "by-class.", tables.ByClass)
	hasKeys(t, paths, "options.boot-file-name.", tables.Guarded)
	hasKeys(t, paths, "relays.", tables.Relay)
	hasKeys(t, paths, "ddns-zones.", tables.Zone)
	hasKeys(t, paths, "event-receivers.", tables.Receiver)
	hasKeys(t, paths, "reservation-sources.", tables.Source)
	hasKeys(t, paths, "option-definitions.", tables.OptionDefinition)
	hasKeys(t, paths, "option-spaces.", tables.OptionSpace)
}

// readWhole reads a text without validating it.
func readWhole(text string) *decoder {
	d := begin(new(config.Config), "", []byte(text), pieceLen)
	d.readRest(d.config.Definitions(), new(config.LeaseTimes))
	return d
}

// exampleOfIPv6 decodes the commented-out example of the IPv6-only keys.
func exampleOfIPv6(t *testing.T) *decoder {
	_, part, _ := strings.Cut(Reference(), "# ---- IPv6 ")
	var b strings.Builder
	for line := range strings.Lines(part) {
		if text, ok := strings.CutPrefix(line, ipv6Example); ok {
			b.WriteString(text)
		}
	}
	d := readWhole(b.String())
	if problems := d.config.Validate(); len(problems)+len(d.problems) > 0 {
		t.Errorf("%v %v", problems, d.problems)
	}
	text := string(encode(d.config, ""))
	again := readWhole(text)
	if diff := cmp.Diff(d.config, again.config, comparer); diff != "" || len(again.problems) > 0 {
		t.Errorf("written and read again: %v (-want +got)\n%s\n%s", again.problems, diff, text)
	}
	return d
}

// hasKeys checks that paths has every key of the mapping at prefix.
func hasKeys[H any](t *testing.T, paths map[string]bool, prefix string, keys []config.Entry[H]) {
	// Keys that several mappings share are shown once.
	elsewhere := map[string]string{
		"from": "subnets.pools.from", "until": "subnets.pools.until",
		"reservations-global": "reservations-global", "reservations-in-subnet": "reservations-in-subnet",
	}
	for _, k := range keys {
		if k.Inherited == nil && !paths[prefix+k.Name] && (elsewhere[k.Name] == "" || !paths[elsewhere[k.Name]]) {
			t.Errorf("key %s%s does not occur", prefix, k.Name)
		}
	}
}
