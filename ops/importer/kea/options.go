package kea

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"port67/storage/config"
	"port67/storage/option"
	"port67/storage/option/opt6"
	"port67/storage/option6"
)

// optionEntry is one entry of option-data that has a value.
type optionEntry struct {
	at      *node
	in      string
	code    uint32
	form    optionForm
	octets  []byte
	classes []string // the classes that the option is restricted to
	inside  bool     // the option was encapsulated in another option
}

// options translates the options of one level.
func (t *translator) options(obj *node, s *settings) {
	var data []optionEntry
	for _, n := range t.objects(obj, "option-data") {
		if d, ok := t.optionData(n, s); ok {
			data = append(data, d)
		}
	}
	data = t.lastOfEach(data)
	for i := range data {
		switch d := &data[i]; {
		case d.in != t.space():
		case t.ipv6:
			t.setOption6(s, d, data)
		default:
			t.setOption(s, d, data)
		}
	}
	for i := range data {
		switch d := &data[i]; {
		case d.in == t.space() || d.inside || d.at.told:
		case t.ipv6:
			t.suboptionAlone6(s, d, data)
		default:
			t.suboptionAlone(s, d, data)
		}
	}
}

// space returns the space of the top-level options of a message.
func (t *translator) space() string {
	if t.ipv6 {
		return dhcp6Space
	}
	return dhcp4Space
}

// idOf returns the ID for an option code, and the reason why the option cannot be configured, if any.
func (t *translator) idOf(code uint32) (id optionID, refused string) {
	if t.ipv6 {
		return id6(uint16(code)), option6.Refused(uint16(code))
	}
	return id4(uint8(code)), config.RefusedOption(uint8(code))
}

// lastOfEach drops unrestricted options that are set again later at the same level, because Kea sends the
// last value.
func (t *translator) lastOfEach(data []optionEntry) []optionEntry {
	last := make(map[optionRef]*node)
	for _, d := range data {
		if len(d.classes) == 0 {
			last[optionRef{d.in, d.code}] = d.at
		}
	}
	return slices.DeleteFunc(data, func(d optionEntry) bool {
		if t.ipv6 && d.in == dhcp6Space && d.code == opt6.VendorOptions || !t.ipv6 && d.namesEnterprise() {
			return false // The option occurs once per enterprise.
		}
		again := len(d.classes) == 0 && last[optionRef{d.in, d.code}] != d.at
		if again {
			t.setAside(d.at, "the option is set again further down, and Kea sends the last value",
				"remove one of the entries")
		}
		return again
	})
}

// setOption adds a DHCPv4 option to s, including its encapsulated options.
func (t *translator) setOption(s *settings, d *optionEntry, data []optionEntry) {
	code := uint8(d.code)
	if why := config.RefusedOption(code); why != "" {
		t.omit(d.at, "option "+strconv.Itoa(int(code))+" "+why, "")
		return
	}
	same := func(o config.Option) bool { return o.Code == code }
	if i := slices.IndexFunc(s.Options, same); i >= 0 && d.namesEnterprise() && len(d.classes) == 0 {
		t.addEnterprise(&s.Options[i], d, data)
		return
	} else if i >= 0 {
		t.omit(d.at, "the option is already set for all clients further up, and that value was used",
			"remove one of the entries")
		return
	}
	o := t.composed(d, data)
	if len(d.classes) > 0 {
		s.guarded = append(s.guarded, guardedOption{
			at: d.at, GuardedOption: config.GuardedOption{Option: o, Classes: d.classes},
		})
	} else {
		s.Options = append(s.Options, o)
	}
	if !d.at.told {
		t.taken(d.at)
	}
}

// composed returns an option with its encapsulated options: as sub-options of a space if possible, otherwise
// as octets.
func (t *translator) composed(d *optionEntry, data []optionEntry) config.Option {
	code := uint8(d.code)
	def := t.definitions.ByCode(code)
	var v option.Mapping
	value := slices.Clone(d.octets)
	inner := t.suboptions(d.form.encapsulates, data, 0)
	switch {
	case code == 125 && len(value) == 4:
		number := strconv.FormatUint(uint64(binary.BigEndian.Uint32(value)), 10)
		inner = t.suboptions(enterprisePrefix+number, data, 0)
		v = option.Mapping{{Name: number, Value: inner.mapping()}}
		if value = append(value, byte(len(inner.octets()))); len(inner) == 0 {
			v[0].Value = option.Raw(nil)
		}
	case len(value) > 0 || len(inner) == 0:
	case code == 43 && t.ourSpace(d.form.encapsulates) != "":
		v = option.Mapping{{Name: t.ourSpace(d.form.encapsulates), Value: inner.mapping()}}
	case def.Type.Space != "":
		v = inner.mapping()
	}
	if v != nil {
		if octets, in, err := t.definitions.Encode(def, v); err == nil {
			return config.Option{Code: code, Data: octets, Space: in}
		}
	}
	if octets, ok := t.canonical(def, value); ok {
		value = octets
	}
	return config.Option{Code: code, Data: append(value, inner.octets()...)}
}

// canonical re-encodes a list of domain names in our way. Kea does not compress the names (RFC 3397 §2), but
// clients decode the same list.
func (t *translator) canonical(def option.Def, octets []byte) ([]byte, bool) {
	if len(def.Type.Fields) != 1 || def.Type.Fields[0].Kind != option.SearchList {
		return nil, false
	}
	v, err := t.definitions.Decode(def, octets)
	if err != nil {
		return nil, false
	}
	octets, _, err = t.definitions.Encode(def, v)
	return octets, err == nil
}

// suboption is an option of a space with its value. In DHCPv6 the code and the length have two octets each.
type suboption struct {
	code   uint16
	octets []byte
	wide   bool
}

// suboptions holds the options of one space, by ascending code.
type suboptions []suboption

// octets returns the wire format of the sub-options: code, length and value of each.
func (list suboptions) octets() []byte {
	var out []byte
	for _, o := range list {
		if o.wide {
			out = binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(out, o.code), uint16(len(o.octets)))
		} else {
			out = append(out, byte(o.code), byte(len(o.octets)))
		}
		out = append(out, o.octets...)
	}
	return out
}

// mapping returns the sub-options in configuration form, keyed by code instead of by name.
func (list suboptions) mapping() option.Mapping {
	var out option.Mapping
	for _, o := range list {
		out = append(out, option.Pair{Name: strconv.Itoa(int(o.code)), Value: option.Raw(o.octets)})
	}
	return out
}

// suboptionDepthMax is the maximum nesting depth of options.
const suboptionDepthMax = 3

// suboptions returns the options of a space at this level, including their encapsulated options.
func (t *translator) suboptions(in string, data []optionEntry, depth int) suboptions {
	var out suboptions
	if in == "" || depth == suboptionDepthMax {
		return nil
	}
	for i := range data {
		d := &data[i]
		if d.in != in {
			continue
		}
		octets := append(slices.Clone(d.octets), t.suboptions(d.form.encapsulates, data, depth+1).octets()...)
		switch {
		case d.inside || !d.at.told:
		default:
			continue // The option was omitted.
		}
		if most := t.suboptionMax(); d.code > most || len(octets) > int(most) {
			t.omit(d.at, fmt.Sprintf("the code and the length of a sub-option must not exceed %d", most), "")
			continue
		}
		if out = append(out, suboption{uint16(d.code), octets, t.ipv6}); !d.inside {
			d.inside = true
			t.changed(d.at, "included in the option that encapsulates it", "")
		}
	}
	slices.SortStableFunc(out, func(a, b suboption) int { return cmp.Compare(a.code, b.code) })
	return out
}

func (t *translator) suboptionMax() uint32 {
	if t.ipv6 {
		return 65535
	}
	return 255
}

// suboptionAlone puts options of vendor spaces into option 43 or 125 if the level does not set that option,
// because Kea sends them anyway.
func (t *translator) suboptionAlone(s *settings, d *optionEntry, data []optionEntry) {
	enterprise, vendor := strings.CutPrefix(d.in, enterprisePrefix)
	number, isNumber := parseUint(enterprise, 32)
	holder := optionEntry{at: d.at, in: dhcp4Space}
	switch {
	case d.in == vendorSpace:
		holder.code, holder.form.encapsulates = 43, vendorSpace
	case vendor && isNumber:
		holder.code, holder.octets = 125, binary.BigEndian.AppendUint32(nil, uint32(number))
	case d.in == agentSpace:
		t.omit(d.at, "option 82 is set by the relay agent and is returned unchanged", "")
		return
	default:
		t.omit(d.at, "no option at this level encapsulates the space "+d.in, "set the encapsulating option")
		return
	}
	code := uint8(holder.code)
	o := t.composed(&holder, data)
	i := slices.IndexFunc(s.Options, func(o config.Option) bool { return o.Code == code })
	switch {
	case i < 0:
		s.Options = append(s.Options, o)
		s.note(optionKey(code), d.at)
	case code == 125 && o.Space == option.Enterprises && s.Options[i].Space == o.Space:
		s.Options[i].Data, _ = option.Merge(o.Space, s.Options[i].Data, o.Data)
	default:
		t.omit(d.at, fmt.Sprintf("option %d already has a different value at this level", code),
			"set the option by hand, using hex:…")
	}
}

// optionData reads one entry of option-data, and records always-send and never-send.
func (t *translator) optionData(n *node, s *settings) (optionEntry, bool) {
	d, ok := t.whichOption(n)
	if !ok {
		return d, false
	}
	if inner, at := t.text(n, "encapsulate"); at != nil && t.classesFirst {
		d.form.encapsulates = inner
	}
	if most := t.codeMax(); d.in == t.space() && (d.code == 0 || d.code > most) {
		t.omit(n, fmt.Sprintf("code %d is not in the range 1 to %d", d.code, most), "")
		return d, false
	}
	if t.ipv6 && d.code == opt6.FQDN && t.alwaysSent(n, &d, s) { // The server sets its value.
		return d, false
	}
	if d.in == t.space() && t.ipv6 && d.code != opt6.Preference && d.code != opt6.Unicast {
		if why := option6.Refused(uint16(d.code)); why != "" {
			t.omit(n, fmt.Sprintf("option %d %s", d.code, why), "")
			return d, false
		}
	}
	if !t.optionGuard(n, &d) {
		return d, false
	}
	if t.alwaysSent(n, &d, s) {
		return d, false
	}
	always, _ := t.bool(n, "always-send")
	never, _ := t.bool(n, "never-send")
	n.ask("data", "csv-format") // With never-send, they are not needed.
	if len(d.classes) > 0 && never != nil && *never {
		t.omit(n, "never-send cannot be restricted to classes here",
			"set never-send in the class")
		return d, false
	}
	if d.in != t.space() || t.ipv6 && (d.code == opt6.Preference || d.code == opt6.Unicast) {
		if never != nil && *never {
			t.taken(n)
			return d, false
		}
		if always != nil && *always {
			t.alwaysInside(s, &d)
		}
	} else if always != nil && *always || never != nil && *never {
		id, why := t.idOf(d.code)
		if why != "" {
			t.omit(n, fmt.Sprintf("option %d %s", d.code, why), "")
			return d, false
		}
		s.note(id.key(), n)
		if never != nil && *never {
			s.never(id)
			t.taken(n)
			return d, false
		}
		s.always(id)
	}
	return t.optionValue(n, d, s)
}

// alwaysInside records always-send for an entry that is not an option here: an enterprise sub-option, or the
// preference.
func (t *translator) alwaysInside(s *settings, d *optionEntry) {
	switch _, vendor := enterpriseOf(d.in); {
	case vendor && t.ipv6:
		s.always(id6(opt6.VendorOptions))
	case vendor:
		s.always(id4(125))
	case d.in == dhcp6Space && d.code == opt6.Preference && len(d.classes) == 0:
		s.always(id6(opt6.Preference))
	}
}

// optionValue reads the value of an entry.
func (t *translator) optionValue(n *node, d optionEntry, s *settings) (optionEntry, bool) {
	text, at := t.text(n, "data")
	csv, _ := t.bool(n, "csv-format")
	var ignored int
	var err error
	switch {
	case at == nil && n.get("data") != nil:
		t.omit(n, "data is not a string", "correct the value")
		return d, false
	case csv != nil && !*csv, d.form.fields == nil:
		d.octets, err = parseOctets(text)
	default:
		d.octets, ignored, err = d.form.encode(t.definitions, text)
	}
	if err != nil {
		t.omit(n, "data: "+err.Error(), "set the option by hand, using hex:… if necessary")
		return d, false
	}
	holds := d.form.encapsulates != "" || d.code == 125 && !t.ipv6
	if len(d.octets) == 0 && d.in == t.space() && !holds && !slices.Equal(d.form.fields, []string{"empty"}) {
		t.omit(n, "the option has no data and encapsulates no other options",
			"remove the option, or give it a value")
		return d, false
	}
	if ignored > 0 {
		t.changed(n, fmt.Sprintf("the option has too many values, so the surplus (%d) was dropped, as in Kea; "+
			"write a comma inside a string as \\\\,", ignored), "")
	}
	d.at = n
	if d.in == t.space() && len(d.classes) == 0 {
		id, _ := t.idOf(d.code)
		s.note(id.key(), n)
	}
	return d, true
}

// optionGuard records the classes that an entry is restricted to. It reports whether the entry can be kept.
func (t *translator) optionGuard(n *node, d *optionEntry) bool {
	var kept bool
	switch d.classes, kept = t.guard(n, nil); {
	case !kept:
		t.omitGuarded(n)
	case len(d.classes) > 0 && d.in != t.space():
		t.omit(n, "a sub-option cannot be restricted to classes here, only a whole option can",
			"set the encapsulating option for these classes")
		return false
	}
	return kept
}

// codeMax returns the highest option code.
func (t *translator) codeMax() uint32 {
	if t.ipv6 {
		return 65535
	}
	return 254
}

// whichOption identifies the option that an entry sets.
func (t *translator) whichOption(n *node) (optionEntry, bool) {
	d := optionEntry{at: n, in: t.space()}
	if in, at := t.text(n, "space"); at != nil {
		d.in = in
	}
	name, nameAt := t.text(n, "name")
	code, codeAt := t.uint(n, "code")
	if codeAt != nil {
		d.code = *code
	}
	for _, f := range slices.Concat(t.local, t.forms) {
		same := codeAt == nil && f.optionForm.name == name
		if f.optionRef.name == d.in && (same || codeAt != nil && f.code == *code) {
			d.code, d.form = f.code, f.optionForm
			return d, true
		}
	}
	if t.ipv6 {
		if found, ok := standardSub6(d.in, name, code); ok {
			d.code, d.form = found.code, found.optionForm
			return d, true
		}
	} else if standard, ok := t.standardSub(d.in, name, code); ok {
		d.code, d.form = uint32(standard.Code), standardForm(standard)
		return d, true
	} else if found, ok := cableLabsSub(d.in, name, code); ok {
		d.code, d.form = found.code, found.optionForm
		return d, true
	}
	switch {
	case d.in != t.space() && codeAt == nil:
		t.omit(n, "option "+name+" in the space "+d.in+" is not defined", "define the option, or specify its code")
		return d, false
	case d.in != t.space(), codeAt != nil && *code > t.codeMax():
		return d, true
	case codeAt == nil && nameAt == nil:
		t.omit(n, "the option has neither a name nor a code", "add a name or a code")
		return d, false
	}
	word := name
	if codeAt != nil {
		word = strconv.Itoa(int(*code))
	}
	var err error
	if d.code, d.form, err = t.standardOption(word); err != nil {
		t.omit(n, err.Error(), "")
		return d, false
	}
	if name != "" && codeAt != nil && d.form.fields != nil {
		if named, _, _ := t.standardOption(name); named != d.code {
			t.changed(nameAt, fmt.Sprintf("this is not the name of option %d, so only the code was used", d.code), "")
		}
	}
	return d, true
}

// standardOption looks up a top-level option by its name or code. The form is empty for an unknown code.
func (t *translator) standardOption(word string) (code uint32, form optionForm, err error) {
	if word == cableLabsSpace {
		word = "122" // Kea has the same name for the option and its space.
	}
	if t.ipv6 {
		def, err := option6.Find(word)
		if def.Name != "" {
			form = standardForm6(def)
		}
		return uint32(def.Code), form, err
	}
	def, err := t.definitions.Find(word)
	if def.Name != "" {
		form = standardForm(def)
	}
	return uint32(def.Code), form, err
}

// standardSub looks up an enterprise sub-option in the registry, by name or code.
func (t *translator) standardSub(in, name string, code *uint32) (option.Def, bool) {
	enterprise, _ := strings.CutPrefix(in, enterprisePrefix)
	number, ok := parseUint(enterprise, 32)
	for _, s := range option.StandardSpaces() {
		if !ok || number == 0 || uint64(s.Enterprise) != number {
			continue
		}
		for _, o := range s.Options {
			if code == nil && o.Name == name || code != nil && uint32(o.Code) == *code {
				return o, true
			}
		}
	}
	return option.Def{}, false
}
