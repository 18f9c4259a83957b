package kea

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"port67/ops/importer"
	"port67/storage/config"
	"port67/storage/option"
	"port67/storage/option/opt4"
	"port67/storage/option6"
)

// OptionData converts between the options of one level and the list option-data of Kea's API, without loss
// (see package ops/keaapi).
type OptionData struct {
	Definitions *option.Definitions
	IPv6        bool
}

// object is a JSON object, as encoding/json decodes it.
type object = map[string]any

// ContextKey is the key in a user-context for the parts that Kea's format cannot express.
const ContextKey = "port67"

// The configurable options for which Kea 2.2 and Stork have the same fields as the registries. In DHCPv4,
// this also holds for all options up to lastClassic.
var (
	sameInKea4 = []uint16{78, 79, 85, 86, 87, 88, 89, 98, 100, 101, 108, 112, 113, 114, 116, 117, 119, 136, 137,
		138, 141, 146, 212, 213}
	sameInKea6 = []uint16{21, 22, 23, 24, 27, 28, 29, 30, 31, 32, 33, 34, 40, 41, 42, 51, 52, 57, 58, 59, 60, 64,
		65, 74, 82, 83, 88, 103, 143}
)

const (
	lastClassic = 76
)

// Split returns the entries for the options of s, and the settings that these entries do not express.
func (o OptionData) Split(s config.Settings) (entries []map[string]any, rest config.Settings) {
	entries, rest = []object{}, s
	if o.IPv6 {
		for _, one := range s.Options6 {
			for _, data := range one.Data {
				entries = append(entries, o.entry(one.Code, data, ""))
			}
		}
		entries, rest.AlwaysSend6 = withFlags(o, entries, s.AlwaysSend6, s.NeverSend6)
		rest.Options6, rest.NeverSend6 = nil, nil
		return entries, rest
	}
	for _, one := range s.Options {
		entries = append(entries, o.entry(uint16(one.Code), one.Data, one.Space))
	}
	entries, rest.AlwaysSend = withFlags(o, entries, s.AlwaysSend, s.NeverSend)
	rest.Options, rest.NeverSend = nil, nil
	return entries, rest
}

// withFlags adds always-send and never-send to entries. It also returns the codes in always that have no
// entry, because an entry without data would mean an empty option.
func withFlags[C uint8 | uint16](o OptionData, entries []object, always, never []C) ([]object, []C) {
	rest := slices.Clone(always)
	for _, e := range entries {
		code := C(e["code"].(uint16))
		e["always-send"] = slices.Contains(always, code)
		rest = slices.DeleteFunc(rest, func(c C) bool { return c == code })
	}
	for _, code := range never {
		entries = append(entries, object{"code": uint16(code), "space": o.translator().space(), "never-send": true})
	}
	return entries, rest
}

func (o OptionData) translator() *translator {
	t := newTranslator()
	t.ipv6, t.definitions = o.IPv6, o.Definitions
	return t
}

// entry returns one option: with comma-separated fields if Kea reads them as the same octets, and otherwise
// in hex. space is as in config.Option.
func (o OptionData) entry(code uint16, data []byte, space string) object {
	def, form, same := o.definition(code)
	e := object{"code": code, "space": o.translator().space(), "csv-format": true}
	if def.Name != "" {
		e["name"] = def.Name
	}
	if text, ok := o.csv(def, form, data); same && ok {
		e["data"] = text
		return e
	}
	e["csv-format"], e["data"] = false, fmt.Sprintf("%X", data)
	// Stork mangles hex data of the options that it knows, but returns the user-context unchanged.
	if def.RFC != "" || space != "" || len(data) == 0 {
		e["user-context"] = object{ContextKey: object{"data": e["data"], "space": space}}
	}
	return e
}

// definition returns our definition of an option and Kea's, and whether both have the same fields.
func (o OptionData) definition(code uint16) (def option.Def, form optionForm, same bool) {
	if o.IPv6 {
		six := option6.ByCode(code)
		def = option.Def{Name: six.Name, Type: six.Type, RFC: six.RFC}
		return def, standardForm6(six), slices.Contains(sameInKea6, code)
	}
	def = o.Definitions.ByCode(uint8(code))
	return def, standardForm(def), code <= lastClassic || slices.Contains(sameInKea4, code)
}

// csv returns a value as comma-separated fields, and whether they give the same octets again.
func (o OptionData) csv(def option.Def, form optionForm, data []byte) (string, bool) {
	if len(data) == 0 || len(def.Type.Fields) == 0 || len(form.fields) == 0 {
		return "", false
	}
	value, err := o.Definitions.Decode(def, data)
	if err != nil {
		return "", false
	}
	fields := leavesOf(value)
	for i, f := range fields {
		on, _ := option.ParseBool(f)
		switch kind := def.Type.Fields[min(i, len(def.Type.Fields)-1)].Kind; {
		case def.Code == opt4.AutoConfigure:
			fields[i] = fmt.Sprint(data[0])
		case kind == option.Bool:
			fields[i] = fmt.Sprint(on)
		case kind == option.AddressPair:
			fields[i] = strings.Replace(f, " ", ", ", 1)
		case kind == option.Text: // In a list, Stork would drop the escape, so the comparison below must fail.
			fields[i] = strings.ReplaceAll(f, ",", `\,`)
		}
	}
	text := strings.Join(fields, ", ")
	again, _, err := form.encode(o.Definitions, text)
	if compressed, ok := o.translator().canonical(def, again); ok {
		again = compressed
	}
	return text, err == nil && bytes.Equal(again, data)
}

// leavesOf returns the texts in a value of package option, in order.
func leavesOf(value any) (out []string) {
	switch v := value.(type) {
	case option.Mapping:
		for _, p := range v {
			out = append(out, leavesOf(p.Value)...)
		}
	case []any:
		for _, item := range v {
			out = append(out, leavesOf(item)...)
		}
	default:
		out = []string{fmt.Sprint(v)}
	}
	return out
}

// Join is the inverse of Split: it returns rest with the options of the entries. It accepts all notations of
// Kea's files, and returns an error for an entry that it would have to omit.
func (o OptionData) Join(entries []any, rest config.Settings) (config.Settings, error) {
	t, s := o.translator(), &settings{Settings: rest}
	nested := slices.ContainsFunc(entries, func(v any) bool {
		e, _ := v.(object)
		return e["space"] != nil && e["space"] != t.space()
	})
	others := []object{}
	for _, v := range entries {
		e, ok := v.(object)
		if !ok {
			return rest, errors.New("option-data: each entry must be a map")
		}
		if e, space, marked := restored(e); !t.verbatim(s, e, space, marked, nested) {
			others = append(others, e)
		}
	}
	text, err := json.Marshal(object{"option-data": others})
	if err != nil {
		return rest, err
	}
	read, err := parse("option-data", text, nil)
	if err != nil {
		return rest, err
	}
	for _, n := range itemsOf(read.root, "option-data") {
		t.keepCommas(n)
	}
	t.options(read.root, s)
	t.reportRest(read.root)
	for _, r := range t.remarks {
		if r.verdict == importer.Omitted {
			return rest, fmt.Errorf("option-data: %s", strings.TrimSuffix(r.why+": "+r.todo, ": "))
		}
	}
	return s.config(), nil
}

// restored returns a copy of an entry without its comments and null values. If entry has marked it as hex,
// the copy is in hex again, and has the original data if its own is missing.
func restored(e object) (out object, space string, marked bool) {
	context, _ := e["user-context"].(object)
	mark, marked := context[ContextKey].(object)
	out = maps.Clone(e)
	maps.DeleteFunc(out, func(key string, v any) bool {
		return v == nil || key == "user-context" || key == "comment"
	})
	data, _ := e["data"].(string)
	original, _ := mark["data"].(string)
	if _, err := parseOctets(data); !marked || err != nil {
		return out, "", false
	}
	out["csv-format"], out["data"] = false, cmp.Or(data, original)
	space, _ = mark["space"].(string)
	return out, space, true
}

// verbatim adds an entry to s if it has a code and needs no translation, and reports whether it did. nested
// is true if other entries hold sub-options, which may belong to this entry.
func (t *translator) verbatim(s *settings, e object, space string, marked, nested bool) bool {
	code, _ := e["code"].(float64)
	if code < 1 || code > float64(t.codeMax()) || code != float64(uint32(code)) ||
		e["space"] != nil && e["space"] != t.space() || e["client-classes"] != nil {
		return false
	}
	id, refused := t.idOf(uint32(code))
	if e["never-send"] == true {
		s.never(id)
		return true
	}
	text, _ := e["data"].(string)
	data, err := parseOctets(text)
	if e["csv-format"] != false || err != nil || len(data) == 0 && !marked || refused != "" || nested {
		return false
	}
	if e["always-send"] == true {
		s.always(id)
	}
	if t.ipv6 {
		for _, one := range option6.Instances(uint16(code), data) {
			s.add6(uint16(code), one)
		}
		return true
	}
	if !t.definitions.Composed(t.definitions.ByCode(uint8(code)), data, space) {
		space = ""
	}
	s.Options = append(s.Options, config.Option{Code: uint8(code), Data: data, Space: space})
	return true
}

// keepCommas escapes the commas in the text at the end of an entry's data. Kea would cut the text at the
// first comma, and Stork drops the escapes that it has read.
func (t *translator) keepCommas(n *node) {
	d, ok := t.whichOption(n)
	data, csv, last := n.get("data"), n.get("csv-format"), len(d.form.fields)-1
	if !ok || data == nil || csv != nil && !csv.yes || last < 0 || d.form.fields[last] != "string" {
		return
	}
	if fields := strings.SplitN(data.text, ",", last+1); len(fields) > last {
		fields[last] = strings.NewReplacer(`\,`, `\,`, ",", `\,`).Replace(fields[last])
		data.text = strings.Join(fields, ",")
	}
}
