package reservation

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
)

// Each reason names its field, so that a form can show it there.
func TestRecord_Wrong(t *testing.T) {
	device := func() Record {
		return Record{
			Subnet: netip.MustParsePrefix("10.67.0.0/16"), Address: netip.MustParseAddr("10.67.0.12"),
			Hardware: [][]byte{{2, 0x67, 0, 0, 0, 1}}, Name: "Printer", Note: "by the lift",
			Labels: []Label{{"rack", "b12"}, {"room", ""}},
		}
	}
	if r := device(); r.KnownBy() != FieldHardware {
		t.Errorf("known by %s", r.KnownBy())
	}
	long := strings.Repeat("x", noteMax+1)
	for _, c := range []struct {
		field Field
		why   string
		make  func(r *Record)
	}{
		{"", "", func(*Record) {}},
		{FieldSubnet, "specify the prefix", func(r *Record) { r.Subnet = netip.Prefix{} }},
		{FieldAddress, "is outside", func(r *Record) { r.Address = netip.MustParseAddr("10.68.0.1") }},
		{FieldAddress, "neither an address nor", func(r *Record) { r.Address = netip.Addr{} }},
		{FieldClient, "no identifier", func(r *Record) { r.Hardware = nil }},
		{FieldClient, "create two reservations", func(r *Record) { r.Place.Circuit = "ge-0" }},
		{FieldHardware, "5 octets", func(r *Record) { r.Hardware[0] = r.Hardware[0][:5] }},
		{FieldHardware, "is listed twice", func(r *Record) { r.Hardware = append(r.Hardware, r.Hardware[0]) }},
		{FieldClientID, "client-id has 1 octets", func(r *Record) { r.ClientID = [][]byte{{1}} }},
		{FieldClientID, "duid has 1 octets", func(r *Record) { r.DUID = [][]byte{{1}} }},
		{FieldRemoteID, "255 octets", func(r *Record) { r.Hardware, r.Place.Remote = nil, long[:256] }},
		{FieldOneDevice, "a place", func(r *Record) { r.OneDevice = true }},
		{FieldName, "at most 255", func(r *Record) { r.Name = long[:256] }},
		{FieldNote, "at most 4096", func(r *Record) { r.Note = long }},
		{FieldNote, "NUL", func(r *Record) { r.Note = "a\x00" }},
		{FieldLabels, `"=b12" has no key`, func(r *Record) { r.Labels = []Label{{"", "b12"}} }},
		{FieldLabels, `"rack" is listed twice`, func(r *Record) { r.Labels = []Label{{"rack", "1"}, {"rack", "2"}} }},
		{FieldLabels, "UTF-8", func(r *Record) { r.Labels[0].Value = "\xff" }},
		{FieldLabels, "at most 64", func(r *Record) { r.Labels = slices.Repeat(r.Labels, 33) }},
	} {
		r := device()
		c.make(&r)
		if why, field := r.Wrong(); field != c.field || !strings.Contains(why, c.why) || (why == "") != (c.why == "") {
			t.Errorf("%s: got %q, of %q; want %q", c.field, why, field, c.why)
		}
	}
}
