package configfile

import (
	"slices"
	"strings"

	"port67/internal/humanize"
)

// When the API changes a reservation, pool or subnet, only the bytes of that element change, so comments,
// order and quotes survive. One editor in storage/configfile makes all these changes. The YAML library's
// positions are not exact enough, so a small reader finds the bounds of values.
//
// Every result is decoded and verified. The two callers differ in their input, and so in their response to a
// wrong result:
//
//   - Edit, for reservations, gets the old and the new configuration, and checks that the text means the new
//     one. If the check fails, it regenerates the reservation, then its list, and then the whole text,
//     because a script cannot edit by hand.
//   - Element, for subnets and pools, gets the values as the user typed them, and checks that the text is
//     valid and that only this subnet differs. If the check fails, it refuses the draft, because a person is
//     present and would not want to lose all comments.
//
// Element does not accept a configuration, because the API would need a second parser for every value, with
// its own messages. Instead, the decoder reports a wrong value, and the path of the problem identifies the
// field of the form.

// path leads from the top of a text to a value. Each step is a key, or the index of a list element in digits.
type path []string

func (p path) outer() path                { return p[:len(p)-1] }
func (p path) last() string               { return p[len(p)-1] }
func (p path) inner(steps ...string) path { return slices.Concat(p, steps) }

// editor changes values of a YAML text and preserves all other bytes. It knows nothing about the meaning of
// keys. Its operations set, add, remove and replace return false if the text has no such path, or if outline
// does not understand the text.
type editor struct {
	text     string
	root     piece
	outlined bool // root describes text
}

// newEditor returns an editor of text. Like Decode, the editor treats pasted no-break spaces as spaces.
func newEditor(text string) *editor { return &editor{text: PastedBlanks(text)} }

// put replaces the text between from and to. Pieces that were found earlier stay valid only before from.
func (e *editor) put(from, to int, with string) {
	e.text, e.outlined = e.text[:from]+with+e.text[to:], false
}

// find returns the pair or element at a path.
func (e *editor) find(at path) (part, bool) {
	if !e.outlined {
		if e.root, e.outlined = outline(e.text); !e.outlined {
			return part{}, false
		}
	}
	found := part{value: e.root}
	for _, step := range at {
		i := found.value.get(step)
		if i < 0 {
			return part{}, false
		}
		if found = found.value.parts[i]; found.value.bare { // Without braces, it cannot get a second key.
			e.put(found.from, found.value.to, "{"+e.text[found.from:found.value.to]+"}")
			return e.find(at)
		}
	}
	return found, true
}

// set gives a key a value, which is YAML on one line. An empty value removes the key. was is the old value in
// the spelling of the new value, or "" to compare with the spelling in the text. order is as in insert.
func (e *editor) set(at path, value, was string, order []string) bool {
	owner, ok := e.find(at.outer())
	p, exists := e.find(at)
	switch v := &p.value; {
	case !ok, owner.value.kind != aMapping && (owner.value.kind != aNothing || len(at) > 1):
		return false
	case value == "":
		return !exists || e.remove(at)
	case !exists:
		e.insert(&owner.value, at.last(), value, order)
	case v.kind == aList && value[0] == '[' && e.setElements(at, value, was):
	case v.kind == aScalar && strings.IndexByte("|>", e.text[v.from]) >= 0: // A comment can follow the header.
		e.put(v.from, v.to, value+strings.TrimLeft(e.text[v.from:textEnd(e.text, v.from)], "|>+-123456789"))
	case v.kind == aScalar || v.flow:
		e.put(v.from, v.to, sameQuotes(e.text[v.from:v.to], value))
	default:
		e.put(textEnd(e.text, p.after), textEnd(e.text, v.to), "")
		e.put(p.after, p.after, " "+value)
	}
	return true
}

// setElements is set for a list. It appends, removes and moves elements, so that they keep their comments.
// It returns false if the list must be written anew.
func (e *editor) setElements(at path, value, was string) bool {
	list, _ := e.find(at)
	old, wanted := elements(was), elements(value)
	if len(old) != len(list.value.parts) {
		old = nil
		for _, p := range list.value.parts {
			old = append(old, quote(strings.Trim(e.text[p.value.from:p.value.to], `"'`)))
		}
	}
	kept := slices.DeleteFunc(slices.Clone(old), func(s string) bool { return !slices.Contains(wanted, s) })
	added := slices.DeleteFunc(slices.Clone(wanted), func(s string) bool { return slices.Contains(old, s) })
	order := append(kept, added...)
	moves := !slices.Equal(order, wanted)
	if len(old) == 0 || len(wanted) == 0 || len(order) != len(wanted) || moves && !e.inLines(&list.value) {
		return false
	}
	for _, element := range added {
		e.add(at, element, nil)
	}
	for i, element := range slices.Backward(old) {
		if !slices.Contains(wanted, element) {
			list, _ = e.find(at)
			list.after = list.value.from // A comment above the first element can be about the whole list.
			e.drop(&list, i)
		}
	}
	if moves {
		list, _ = e.find(at)
		e.reorder(&list.value, order, wanted)
	}
	return true
}

// add appends an element, which is YAML in block style, to a list, in the style of the last element. It
// creates a missing list; order is as in insert.
func (e *editor) add(at path, element string, order []string) bool {
	if _, exists := e.find(at); !exists && !e.set(at, "[]", "", order) {
		return false
	}
	owner, _ := e.find(at.outer())
	list, ok := e.find(at)
	switch l := &list.value; {
	case !ok:
		return false
	case l.flow && (len(l.parts) > 0 || strings.Contains(e.text[l.from:l.to], "\n")):
		e.appendFlow(l, inBrackets(element))
	case len(l.parts) > 0:
		last := l.parts[len(l.parts)-1]
		if last.value.flow {
			element = inBrackets(element)
		}
		dash := column(e.text, last.from)
		e.insertLines(e.behind(last.value.to, dash), dash, dashed(element))
	case owner.value.flow:
		e.put(list.after, l.to, " ["+inBrackets(element)+"]")
	default:
		e.insertLines(lineEnd(e.text, l.to), column(e.text, list.from)+e.step(), dashed(element))
		e.put(list.after, l.to, "")
	}
	return true
}

// addAll is like add for one or more elements, but reads the text only as often as for two.
func (e *editor) addAll(at path, elements []string) bool {
	if ok := e.add(at, elements[0], nil); !ok || len(elements) == 1 {
		return ok
	}
	list, ok := e.find(at)
	l := &list.value
	if !ok || len(l.parts) == 0 {
		return false
	}
	if l.flow {
		e.appendFlow(l, strings.Join(humanize.Each(elements[1:], inBrackets), ", "))
		return true
	}
	last := l.parts[len(l.parts)-1]
	dash := column(e.text, last.from)
	rest := elements[1:]
	if last.value.flow {
		rest = humanize.Each(rest, inBrackets)
	}
	e.insertLines(e.behind(last.value.to, dash), dash, strings.Join(humanize.Each(rest, dashed), "\n"))
	return true
}

// remove removes a pair, or an element with the comment above it. A list that becomes empty is kept.
func (e *editor) remove(at path) bool {
	owner, _ := e.find(at.outer())
	i := owner.value.get(at.last())
	if i >= 0 {
		e.drop(&owner, i)
	}
	return i >= 0
}

// replace writes a list or mapping anew, in the style that it has. yaml is in block style.
func (e *editor) replace(at path, yaml string) bool {
	p, ok := e.find(at)
	if p.value.flow {
		yaml = inBrackets(yaml)
	}
	if ok {
		e.put(p.value.from, p.value.to, e.indented(yaml, column(e.text, p.value.from)))
	}
	return ok
}

// dashed turns YAML in block style into an element of a block list.
func dashed(yaml string) string { return "- " + strings.ReplaceAll(yaml, "\n", "\n  ") }

// inBrackets converts YAML in block style to flow style.
func inBrackets(yaml string) string {
	p, _ := outline(yaml)
	return p.oneLine(yaml, true)
}

// oneLine formats a value in flow style. inside is true if the value was in a block collection, where a
// scalar needs no quotes around commas and brackets.
func (p *piece) oneLine(text string, inside bool) string {
	if p.kind != aList && p.kind != aMapping {
		words := text[p.from:p.to]
		if strings.Contains(words, "\n") {
			words = strings.Join(strings.Fields(strings.TrimLeft(words, "|>+-")), " ")
		}
		if inside && strings.ContainsAny(words, ",[]{}") && words[0] != '"' && words[0] != '\'' {
			return quote(words)
		}
		return words
	}
	parts := make([]string, len(p.parts))
	for i, e := range p.parts {
		if parts[i] = e.value.oneLine(text, !p.flow); p.kind == aMapping {
			parts[i] = text[e.from:e.after] + " " + parts[i]
		}
	}
	if p.kind == aMapping {
		return "{" + strings.Join(parts, ", ") + "}"
	}
	return "[" + strings.Join(parts, ", ") + "]"
}

// elements returns the elements of a list on one line, or a single value as the only element.
func elements(value string) []string {
	p, _ := outline(value)
	if p.kind == aScalar {
		return []string{value}
	}
	return humanize.Each(p.parts, func(e part) string { return value[e.value.from:e.value.to] })
}

// sameQuotes gives a new value the quotes of the old value, unless the new value needs its own.
func sameQuotes(old, updated string) string {
	if old[0] != '"' && old[0] != '\'' || strings.ContainsAny(updated, `"'[{\`) {
		return updated
	}
	return old[:1] + updated + old[:1]
}
