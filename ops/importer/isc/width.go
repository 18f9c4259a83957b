package isc

import (
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"slices"
	"strconv"
	"strings"

	"port67/ops/importer"
	"port67/storage/option/opt4"
)

// A space of dhcpd chooses the widths of its codes and lengths. Sub-options here have the widths of their
// protocol, so the options of other spaces become octets. The exception is the list of enterprises in option
// 125, which files declare as a space with codes of four octets.

// widths holds the number of octets in the code and in the length of an option.
type widths struct{ code, length int }

// declareSpaces reads the declarations of spaces, and finds those whose codes are enterprise numbers.
func (t *translator) declareSpaces(list []*statement) {
	walk(list, func(k *statement) {
		if k.key() == "option" && k.word(1).is("space") {
			w := widths{1, 1}
			for i := range k.words {
				n, _ := strconv.Atoi(k.word(i + 2).text)
				if k.word(i).is("code") {
					w.code = min(max(n, 1), 4)
				} else if k.word(i).is("length") && k.word(i+1).is("width") {
					w.length = min(max(n, 0), 2)
				}
			}
			name := strings.ToLower(k.word(2).text)
			t.options.spaces[name], t.options.widths[name] = k.word(2).text, w
			t.taken(k)
		}
		inner := strings.ToLower(k.word(6).text)
		if defines(k) && k.word(3).text == strconv.Itoa(opt4.EnterpriseOptions) && k.word(5).is("encapsulate") &&
			!strings.Contains(k.word(1).text, ".") && t.options.widths[inner] == (widths{4, 1}) {
			t.options.byEnterprise[inner] = true
		}
	})
}

// reportUnsentEnterprises reports the sub-options of option 125 that dhcpd does not send. It encapsulates the
// space of an enterprise only if the list of enterprises has a value of its own. around reports whether an
// enclosing block sets such a value.
func (t *translator) reportUnsentEnterprises(list []*statement, around bool) {
	spaceOf := func(k *statement) string {
		if t.ipv6 || k.key() != "option" || defines(k) {
			return ""
		}
		space, _, _ := t.findOption(k.word(1).text)
		return space
	}
	sent := around || slices.ContainsFunc(list, func(k *statement) bool {
		return t.options.byEnterprise[spaceOf(k)]
	})
	for _, k := range list {
		if _, nested := t.options.enterprises[spaceOf(k)]; nested && !sent {
			t.omit(k, "the value is sent in option 125, which dhcpd sends only if the space of enterprises also "+
				"has a value of its own", "remove the statement, or set a string option of that space in this block")
		}
		t.reportUnsentEnterprises(k.block, sent)
	}
}

// irregular reports whether the options of a space have other widths than sub-options have here.
func (t *translator) irregular(space string) bool {
	w, declared := t.options.widths[space]
	usual := widths{1, 1}
	if t.ipv6 {
		usual = widths{2, 2}
	}
	return declared && w != usual && !t.options.byEnterprise[space] && space != t.options.site
}

// enterpriseOption translates all sub-options of one enterprise, which k gives as octets.
func (t *translator) enterpriseOption(k *statement, enterprise uint64, octets []byte, obj *importer.Value) {
	var list []*importer.Value
	for len(octets) >= 2 && len(octets) >= 2+int(octets[1]) {
		end := 2 + int(octets[1])
		v := datum(k.Place, "vendor-"+strconv.FormatUint(enterprise, 10), uint64(octets[0]))
		list, octets = append(list, withOctets(v, octets[2:end])), octets[end:]
	}
	if len(octets) > 0 || len(list) == 0 {
		t.Lose(importer.Option, k.Place, "the value is not a list of sub-options with code and length",
			"set the whole of option 125 by hand, using hex:…")
		return
	}
	for _, v := range list {
		obj.Add("option-data", v)
	}
}

// withOctets gives an entry of option-data its value.
func withOctets(v *importer.Value, octets []byte) *importer.Value {
	v.Set("csv-format", importer.NewTruth(v.Place, false))
	v.Set("data", importer.NewText(v.Place, "0x"+hex.EncodeToString(octets)))
	return v
}

// textIn returns the text of a member of v, or "" if there is no such member.
func textIn(v *importer.Value, key string) string {
	if member := v.Get(key); member != nil {
		return member.Text
	}
	return ""
}

// pack replaces the options of irregular spaces with octets in the options that encapsulate them.
func (t *translator) pack(data *importer.Value) {
	packed := make(map[*importer.Value]bool)
	for _, v := range data.Items {
		if inner := textIn(v, "encapsulate"); !packed[v] && t.irregular(t.spaceOf(inner)) {
			withOctets(v, t.packSpace(inner, data.Items, packed))
		}
	}
	data.Items = slices.DeleteFunc(data.Items, func(v *importer.Value) bool { return packed[v] })
}

// packSpace returns the octets of the options of a space, and adds these options to packed.
func (t *translator) packSpace(space string, all []*importer.Value, packed map[*importer.Value]bool) []byte {
	w := cmp.Or(t.options.widths[t.spaceOf(space)], widths{1, 1})
	var out []byte
	for _, v := range all {
		if textIn(v, "space") != space || packed[v] {
			continue
		}
		packed[v] = true
		value, _ := hex.DecodeString(strings.TrimPrefix(textIn(v, "data"), "0x"))
		if inner := textIn(v, "encapsulate"); inner != "" && v.Get("data") == nil {
			value = t.packSpace(inner, all, packed)
		}
		if w.length > 0 && len(value) >= 1<<(8*w.length) {
			t.Lose(importer.Option, v.Place, "the value is too long for the length width of its space", "")
			continue
		}
		code, _ := strconv.ParseUint(textIn(v, "code"), 10, 32)
		out = append(out, binary.BigEndian.AppendUint64(nil, code)[8-w.code:]...)
		out = append(out, binary.BigEndian.AppendUint64(nil, uint64(len(value)))[8-w.length:]...)
		out = append(out, value...)
		t.Say(v.Place, importer.Changed, "converted to octets of the option that encapsulates it, because its "+
			"space has other widths; the octets of a class and of a subnet are not merged", "")
	}
	return out
}

// spaceOf returns the space that has a name in Kea's format. It reverses spaceName for declared spaces.
func (t *translator) spaceOf(name string) string {
	if space, ok := strings.CutPrefix(name, "space-"); ok && t.spaceName(space) == name {
		return space
	}
	return strings.ToLower(name)
}
