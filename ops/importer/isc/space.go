package isc

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"port67/ops/importer"
)

// spaces adds the encapsulating option for each space whose options the level sets: an option defined for
// that space, or option 43 if vendor-option-space names the space.
func (l *levelBuilder) spaces() {
	for _, k := range l.all {
		if k.key() == "vendor-option-space" {
			l.vendorSpaces = append(l.vendorSpaces, k)
		}
	}
	l.hold(l.obj, condition{})
	for _, b := range l.some {
		l.hold(b.obj, b.when)
	}
	if l.class {
		return
	}
	for _, v := range l.options.classes { // Sub-options of option 43 that only the clients of a class get.
		b := branch{classes: []string{v.class}, obj: &importer.Value{Place: l.obj.Place, Form: importer.Object}}
		for _, k := range l.all {
			if k.when.everybody() && l.in(k.statement, v.space) {
				b.obj.Place = k.Place
				l.option(k.statement, b.obj)
			}
		}
		if len(b.obj.Keys) > 0 {
			b.obj.Add("option-data", l.vendorOption(b.obj.Place, v.space))
			l.pack(b.obj.Get("option-data"))
			l.some = append(l.some, b)
		}
	}
}

// in reports whether a statement sets an option of the given space.
func (t *translator) in(k *statement, space string) bool {
	if k.key() != "option" || defines(k) || k.word(1).is("space") {
		return false
	}
	in, _, ok := t.findOption(k.word(1).text)
	return ok && in == space && in != ""
}

// vendorOption returns an option 43 that encapsulates a space.
func (t *translator) vendorOption(at importer.Place, space string) *importer.Value {
	v := datum(at, "", 43)
	v.Set("encapsulate", importer.NewText(at, t.spaceName(space)))
	return v
}

// vendorSpace returns the space of option 43 for the clients that meet a condition, and whether the level
// itself sets the space for that condition.
func (l *levelBuilder) vendorSpace(when condition) (space string, here bool) {
	for _, wanted := range []condition{when, {}} {
		for _, k := range slices.Backward(l.vendorSpaces) {
			if k.when.same(wanted) {
				return strings.ToLower(k.word(1).text), wanted.same(when)
			}
		}
	}
	if k := cmp.Or(l.outer, l.root).last("vendor-option-space"); k != nil {
		return strings.ToLower(k.word(1).text), false
	}
	return "", false
}

// hold adds the encapsulating options to obj, which applies to the clients that meet a condition.
func (l *levelBuilder) hold(obj *importer.Value, when condition) {
	vendor, here := l.vendorSpace(when)
	if here { // Options set in enclosing scopes take effect at this level.
		l.inherit(obj, vendor, when)
	}
	data := obj.Get("option-data")
	if data == nil {
		return
	}
	defer l.reportProxy(data)
	defer l.pack(data)
	var seen []string
	// The list grows, because an encapsulating option can be in a space too.
	for i := 0; i < len(data.Items); i++ {
		v := data.Items[i]
		in := v.Get("space")
		if in == nil || slices.Contains(seen, in.Text) {
			continue
		}
		seen = append(seen, in.Text)
		if space := l.spaceOf(in.Text); l.irregular(space) { // Octets are inherited only as a whole.
			l.inherit(obj, space, when)
		}
		held := false
		for space, holders := range l.options.holders {
			if l.spaceName(space) != in.Text {
				continue
			}
			for _, h := range holders { //lint:sorted only one space has this name
				holder := datum(v.Place, l.spaceName(h.in), h.code)
				holder.Set("encapsulate", importer.NewText(v.Place, in.Text)) // The code may have other definitions.
				data.Items, held = append(data.Items, holder), true
			}
		}
		if vendor != "" && l.spaceName(vendor) == in.Text &&
			!slices.Contains(l.options.holders[vendor], container{code: 43}) {
			data.Items, held = append(data.Items, l.vendorOption(v.Place, vendor)), true
		}
		if !held {
			l.dropOrphans(data, in.Text)
			i = -1
		}
	}
}

// reportProxy reports the vendor class PXEClient without option 43 beside it. It tells firmware to ask a
// boot server on the host of dhcpd, and a node has no such server.
func (t *translator) reportProxy(data *importer.Value) {
	find := func(code, prefix string) int {
		return slices.IndexFunc(data.Items, func(v *importer.Value) bool {
			return v.Get("space") == nil && textIn(v, "code") == code && strings.HasPrefix(textIn(v, "data"), prefix)
		})
	}
	if i := find("60", octetsOf(word{"PXEClient", true})); i >= 0 && find("43", "") < 0 {
		t.Say(data.Items[i].Place, importer.Changed, "PXEClient is sent only to clients that also get option 43, "+
			"because firmware would otherwise ask the node on port 4011",
			"if a boot server answers on port 4011 of dhcpd's host, set its next-server and boot-file-name")
	}
}

// inherit adds the options of a space that enclosing scopes set, unless obj sets them itself.
func (l *levelBuilder) inherit(obj *importer.Value, space string, when condition) {
	list := l.outer.said(nil)
	for _, k := range l.all {
		if k.when.everybody() && !when.everybody() {
			list = append(list, k.statement)
		}
	}
	for _, k := range slices.Backward(list) {
		if !l.in(k, space) {
			continue
		}
		_, f, _ := l.findOption(k.word(1).text)
		code := strconv.FormatUint(f.code, 10)
		if data := obj.Get("option-data"); data == nil || !slices.ContainsFunc(data.Items,
			func(v *importer.Value) bool {
				in := v.Get("space")
				return in != nil && in.Text == l.spaceName(space) && v.Get("code").Text == code
			}) {
			l.option(k, obj)
		}
	}
}

// dropOrphans removes the options of a space that no option encapsulates at this level. Another level may
// still encapsulate the space.
func (l *levelBuilder) dropOrphans(data *importer.Value, space string) {
	if strings.HasPrefix(space, "vendor-") {
		return // These options go into option 125 automatically.
	}
	data.Items = slices.DeleteFunc(data.Items, func(v *importer.Value) bool {
		if in := v.Get("space"); in == nil || in.Text != space {
			return false
		}
		if l.options.vendors[strings.ToLower(space)] {
			l.Say(v.Place, importer.Imported, "", "")
		} else {
			l.Say(v.Place, importer.Imported,
				"no option encapsulates the space "+space+", so dhcpd never sends this option", "")
		}
		return true
	})
}
