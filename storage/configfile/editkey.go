package configfile

import (
	"slices"
	"strings"
)

// Part is a subnet in the text of a configuration, or one of its pools.
type Part struct {
	Subnet int // counted from 0
	Pool   int // counted from 0; Whole for the subnet itself
}

// Whole is Part.Pool of a subnet itself.
const Whole = -1

// Set returns text with a new value for one key of the part, such as name or lease.default. value must come
// from Quoted or List; an empty value removes the key. The rest of the text is preserved, and the caller must
// validate the result. Set returns false if the text can only be changed by hand.
func (p Part) Set(text, key, value string) (string, bool) {
	if _, ok := outline(text); !ok {
		text = PastedBlanks(text)
	}
	e := &editor{text: text, order: subnetForm.order()}
	if p.Pool != Whole {
		e.order = poolForm.order()
	}
	e.item = func() (piece, bool) { return p.find(e.text) }
	item, ok := e.item()
	if !ok {
		return text, false
	}
	if item.kind == aScalar { // a pool that is written as its range alone
		switch {
		case key == "range":
			e.put(item.from, item.to, value)
			return e.text, true
		case value == "":
			return text, true
		}
		e.put(item.from, item.to, "{range: "+text[item.from:item.to]+"}")
		item, ok = e.item()
	}
	if !ok || item.kind != aMapping {
		return text, false
	}
	if group, name, in := strings.Cut(key, "."); in {
		key = group
		i := item.get(group)
		switch {
		case i < 0 && value != "":
			value = "{" + name + ": " + value + "}"
		case i >= 0 && (value != "" || len(item.parts[i].value.parts) > 1):
			e.within(group, name)
			key, item = name, item.parts[i].value
		}
	}
	i := item.get(key)
	if value == "" && (i < 0 || item.parts[i].value.kind == aNothing) {
		return e.text, true
	}
	if i >= 0 && item.parts[i].value.kind == aNothing {
		e.put(item.parts[i].after, item.parts[i].after, " "+value)
		return e.text, true
	}
	return e.text, e.changeField(field{key, item.written(e.text, key), value})
}

// find locates the part in a text.
func (p Part) find(text string) (item piece, ok bool) {
	item, ok = outline(text)
	for _, step := range []struct {
		list  string
		index int
	}{{"subnets", p.Subnet}, {"pools", p.Pool}} {
		if step.index == Whole || !ok {
			break
		}
		i := item.get(step.list)
		if i < 0 || step.index >= len(item.parts[i].value.parts) || item.parts[i].value.kind != aList {
			return item, false
		}
		item = item.parts[i].value.parts[step.index].value
	}
	return item, ok
}

// within descends into the nested mapping group of the item. A new key is added at the end of that mapping.
func (e *editor) within(group, key string) {
	outer := e.item
	find := func() (piece, bool) {
		item, ok := outer()
		i := item.get(group)
		if !ok || i < 0 {
			return item, false
		}
		return item.parts[i].value, true
	}
	e.item, e.order = find, nil
	if item, ok := find(); ok {
		for _, p := range item.parts {
			e.order = append(e.order, p.key)
		}
	}
	if !slices.Contains(e.order, key) {
		e.order = append(e.order, key)
	}
}

// written returns the value of a key in the form that changeField compares, or "" if the key is absent.
func (p *piece) written(text, key string) string {
	i := p.get(key)
	if i < 0 {
		return ""
	}
	v := p.parts[i].value
	if v.kind != aList {
		return text[v.from:v.to]
	}
	elements := make([]string, 0, len(v.parts))
	for _, e := range v.parts {
		elements = append(elements, strings.Trim(text[e.value.from:e.value.to], `"'`))
	}
	return List(elements)
}

// Quoted formats a text as a YAML value.
func Quoted(text string) string {
	if text == "" {
		return ""
	}
	return quote(text)
}

// List formats texts as a YAML list, or returns "" if there are none.
func List(texts []string) string {
	if len(texts) == 0 {
		return ""
	}
	return flow(texts, quote)
}
