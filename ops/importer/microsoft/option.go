package microsoft

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"net/netip"
	"strconv"
	"strings"

	"port67/internal/humanize"
	"port67/ops/importer"
	"port67/storage/option"
)

// definitionKey identifies an option definition. Each vendor class has its own option codes.
type definitionKey struct{ vendor, code string }

// keaType maps Windows option types to Kea's.
var keaType = map[string]string{
	"byte": "uint8", "word": "uint16", "dword": "uint32", "ipv4address": "ipv4-address", "string": "string",
	"binarydata": "binary", "encapsulateddata": "binary", "ipv6address": "ipv6-address", "dworddword": "binary",
}

// definition reads an option definition. A standard option needs no definition here, but its values are still
// parsed by the type in the export.
func (t *translator) definition(e *element) {
	code, err := strconv.ParseUint(e.get("OptionId").text, 10, 8)
	kind := strings.ToLower(e.get("Type").text)
	key := definitionKey{e.get("VendorClass").text, e.get("OptionId").text}
	t.types[key] = kind
	if err != nil || option.Reserved(uint8(code)) || key.vendor != "" {
		return
	}
	if keaType[kind] == "" {
		t.Say(e.Place, importer.Omitted, "type "+e.get("Type").text+" cannot be defined here", "define it by hand")
		return
	}
	v := &importer.Value{Place: e.Place, Form: importer.Object}
	v.Set("name", importer.NewText(e.Place, "option-"+key.code))
	v.Set("code", importer.NewNumber(e.Place, code))
	v.Set("type", importer.NewText(e.Place, keaType[kind]))
	v.Set("array", importer.NewTruth(e.Place, e.get("MultiValued").text == "true" && keaType[kind] != "binary"))
	t.out.Add("option-def", v)
}

// valueOf encodes an option according to its type in the export. ok is false if the type is unknown.
func valueOf(kind string, values []string) (octets []byte, ok bool, err error) {
	size := map[string]int{"byte": 1, "word": 2, "dword": 4, "dworddword": 8}[kind]
	for _, v := range values {
		switch {
		case size > 0:
			n, err := strconv.ParseUint(v, 0, 8*size)
			if err != nil {
				return nil, true, fmt.Errorf("%.40q is not a valid %s", v, kind)
			}
			octets = append(octets, binary.BigEndian.AppendUint64(nil, n)[8-size:]...)
		case kind == "ipv4address", kind == "ipv6address":
			a, err := netip.ParseAddr(v)
			if err != nil || a.Is4() != (kind == "ipv4address") {
				return nil, true, fmt.Errorf("%.60q is not a valid address", v)
			}
			octets = append(octets, a.AsSlice()...)
		case kind == "string":
			octets = append(octets, v...)
		case kind == "binarydata", kind == "encapsulateddata":
			b, err := hex.DecodeString(strings.TrimPrefix(strings.ToLower(v), "0x"))
			if err != nil {
				return nil, true, fmt.Errorf("%.40q is not a hex value such as 0x01", v)
			}
			octets = append(octets, b...)
		default:
			return nil, false, nil
		}
	}
	return octets, true, nil
}

// options translates the option values of one level. If policy is set, they apply only to its clients.
func (t *translator) options(e *element, obj *importer.Value, policy string) {
	var forAll []*importer.Value
	for _, o := range e.all("OptionValues", "OptionValue") {
		o.Element = e.Element + ": option " + o.get("OptionId").text
		v, guarded := t.option(o, policy)
		switch {
		case v == nil:
		case guarded:
			t.vendorOption(obj, v)
		default:
			forAll = append(forAll, v)
		}
	}
	for _, v := range forAll { // These come after the class-specific values, because the first match wins.
		obj.Add("option-data", v)
	}
}

// option translates one value. It returns nil if the value is not imported or not needed.
func (t *translator) option(o *element, policy string) (v *importer.Value, guarded bool) {
	code, vendor, user := o.get("OptionId").text, o.get("VendorClass").text, o.get("UserClass").text
	number, err := strconv.ParseUint(code, 10, 8)
	if err != nil {
		t.Lose(importer.Option, o.Place, "OptionId is not an option code", "correct the value")
		return nil, false
	}
	if code == "51" && vendor == "" {
		t.Say(o.Place, importer.Imported, "the lease time of the scope is used", "")
		return nil, false
	}
	if code == "81" && vendor == "" { // updates translates option 81 of a server or scope.
		if policy != "" || !strings.HasPrefix(o.Element, "scope ") && !strings.HasPrefix(o.Element, "IPv4") {
			t.SayFor(importer.ForOthers, o.Place, importer.Omitted, "DNS updates can only be set for a whole subnet",
				"set ddns in the subnet")
		}
		return nil, false
	}
	guard, err := t.guardOf(o, vendor, user, policy)
	if err != nil {
		t.Lose(importer.Option, o.Place, err.Error(), "write a class, and set the option in it")
		return nil, false
	}
	var values []string
	for _, v := range o.items {
		if v.name == "Value" {
			values = append(values, v.text)
		}
	}
	octets, known, err := valueOf(t.types[definitionKey{vendor, code}], values)
	if err == nil && vendor != "" && (!known || len(octets) > 255) {
		err = fmt.Errorf("the export does not define this option of %s, or it is too long", vendor)
	}
	if err != nil {
		t.Lose(importer.Option, o.Place, err.Error(), "correct the value, or set the option by hand")
		return nil, false
	}
	if _, files := t.Came(importer.BootFile); code == "66" && vendor == "" && files > 0 {
		t.SayFor(importer.ForBootFiles, o.Place, importer.Changed, "the server is sent only as option 66, but PXE "+
			"firmware reads the header field",
			"if machines boot from this server, also set next-server to its address")
	}
	if vendor != "" { // Options of a vendor class are encapsulated in option 43.
		octets = append([]byte{uint8(number), uint8(len(octets))}, octets...)
		number = 43
	}
	v = &importer.Value{Place: o.Place, Form: importer.Object}
	v.Set("code", importer.NewNumber(o.Place, number))
	if guard != "" {
		v.Set("client-classes", &importer.Value{
			Place: o.Place, Form: importer.List, Items: []*importer.Value{importer.NewText(o.Place, guard)},
		})
	}
	t.setData(v, code, octets, known, values)
	return v, guard != ""
}

// setData sets the value of an option: as octets, or as text if the export does not define the option.
func (t *translator) setData(v *importer.Value, code string, octets []byte, known bool, values []string) {
	data := humanize.Commas(values, func(s string) string { return strings.ReplaceAll(s, ",", `\,`) })
	if known || t.binary(code) {
		v.Set("csv-format", importer.NewTruth(v.Place, false))
		if data = "0x" + hex.EncodeToString(octets); !known {
			data = "0x" + strings.ReplaceAll(strings.Join(values, ""), "0x", "")
		}
	}
	v.Set("data", importer.NewText(v.Place, data))
}

// vendorOption adds a class-specific option. Sub-options of option 43 for the same clients are merged.
func (t *translator) vendorOption(obj, v *importer.Value) {
	if list := obj.Get("option-data"); list != nil && v.Get("code").Text == "43" {
		for _, other := range list.Items {
			theirs := other.Get("client-classes")
			if other.Get("code").Text == "43" && theirs != nil &&
				theirs.Items[0].Text == v.Get("client-classes").Items[0].Text {
				data := other.Get("data").Text + strings.TrimPrefix(v.Get("data").Text, "0x")
				other.Set("data", importer.NewText(other.Place, data))
				t.Say(v.Place, importer.Imported, "", "")
				t.Had(importer.Option, v.Place, true)
				return
			}
		}
	}
	obj.Add("option-data", v)
}

// binary reports whether the value of an option is raw octets here.
func (t *translator) binary(code string) bool {
	def, err := t.standard.Find(code)
	return err == nil && len(def.Type.Fields) == 1 && def.Type.Fields[0].Kind == option.Hex
}

// countBootFiles records every value of option 67 in e, so that those of omitted scopes and policies count
// too. Package kea marks the values that it imports.
func (t *translator) countBootFiles(e *element) {
	if e.name == "OptionValue" && e.get("OptionId").text == "67" && e.get("VendorClass").text == "" {
		t.Had(importer.BootFile, e.Place, false)
	}
	for _, i := range e.items {
		t.countBootFiles(i)
	}
}
