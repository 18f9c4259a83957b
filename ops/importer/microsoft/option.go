package microsoft

import (
	"cmp"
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
	if err != nil || !importer.KeepsDefinition(uint8(code)) || key.vendor != "" {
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
	v.Set("array", importer.NewTruth(e.Place, t.isOn(e.get("MultiValued"), false) && keaType[kind] != "binary"))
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

// options translates the option values of the level e. If policy is set, they apply only to its clients.
func (t *translator) options(e *element, obj *importer.Value, policy string) {
	var forAll []*element
	for _, o := range e.all("OptionValues", "OptionValue") {
		o.Element = e.Element + ": option " + o.get("OptionId").text
		if standardCode(o) == "81" {
			t.strayUpdates(e, o)
			continue
		}
		guard, err := t.guardOf(o, o.get("VendorClass").text, o.get("UserClass").text, policy)
		switch {
		case err != nil:
			t.Lose(importer.Option, o.Place, err.Error(), "write a class, and set the option in it")
		case guard == "":
			forAll = append(forAll, o)
		default:
			t.setForClass(e, obj, sentCode(o), func(to *importer.Value) { t.setOption(e, o, to, guard) })
		}
	}
	for _, o := range forAll { // These come after the class-specific values, because the first match wins.
		t.setOption(e, o, obj, "")
	}
}

// setOption adds one value of the level e to obj.
func (t *translator) setOption(e, o *element, obj *importer.Value, guard string) {
	switch standardCode(o) {
	case "51":
		t.leaseOption(e, o, obj, guard)
		return
	case "58", "59":
		t.timer(o, obj, guard)
		return
	case "66":
		t.bootServer(e, o, obj, guard)
	}
	switch v := t.option(o, guard); {
	case v == nil:
	case guard != "":
		t.vendorOption(obj, v)
	default:
		obj.Add("option-data", v)
	}
}

// sentCode returns the code of the option in which a value is sent.
func sentCode(o *element) string { return cmp.Or(standardCode(o), "43") }

// standardCode returns the code of an option value, or "" if the code belongs to a vendor class.
func standardCode(o *element) string {
	if o.get("VendorClass").text != "" {
		return ""
	}
	return o.get("OptionId").text
}

// option translates one value for the clients of the class guard, or for all clients if guard is empty. It
// returns nil if the value is not imported.
func (t *translator) option(o *element, guard string) *importer.Value {
	code, vendor := o.get("OptionId").text, o.get("VendorClass").text
	number, err := strconv.ParseUint(code, 10, 8)
	if err != nil {
		t.Lose(importer.Option, o.Place, "OptionId is not an option code", "correct the value")
		return nil
	}
	var values []string
	for _, v := range o.each("Value") {
		values = append(values, v.text)
	}
	octets, known, err := valueOf(t.types[definitionKey{vendor, code}], values)
	if err == nil && vendor != "" && (!known || len(octets) > 255) {
		err = fmt.Errorf("the export does not define this option of %s, or it is too long", vendor)
	}
	if err != nil {
		t.Lose(importer.Option, o.Place, err.Error(), "correct the value, or set the option by hand")
		return nil
	}
	if vendor != "" { // Options of a vendor class are encapsulated in option 43.
		octets = append([]byte{uint8(number), uint8(len(octets))}, octets...)
		number = 43
	}
	v := &importer.Value{Place: o.Place, Form: importer.Object}
	v.Set("code", importer.NewNumber(o.Place, number))
	if guard != "" {
		v.Set("client-classes", &importer.Value{
			Place: o.Place, Form: importer.List, Items: []*importer.Value{importer.NewText(o.Place, guard)},
		})
	}
	t.setData(v, code, octets, known, values)
	return v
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
