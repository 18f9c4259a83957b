package configfile

import (
	"slices"
	"strings"
)

// changeFields updates the changed keys of a reservation one by one.
func (e *editor) changeFields() bool {
	e.order = reservationForm.order()
	e.item = func() (item piece, ok bool) {
		_, list, ok := e.find()
		if !ok || e.Index >= len(list.value.parts) {
			return item, false
		}
		return list.value.parts[e.Index].value, true
	}
	for _, f := range e.changed() {
		if !e.changeField(f) {
			return false
		}
	}
	return true
}

// changeField changes one key of the item.
func (e *editor) changeField(f field) bool {
	item, ok := e.item()
	i := item.get(f.key)
	switch {
	case !ok, item.kind != aMapping || (i < 0) != (f.was == ""):
		return false
	case f.was == "":
		e.addField(&item, f)
	case f.is == "":
		e.dropPair(&item, i)
	default:
		return e.changeValues(&item.parts[i].value, f)
	}
	return true
}

// addField inserts a key after its predecessor in the canonical order of keys.
func (e *editor) addField(item *piece, f field) {
	pair, before := f.key+": "+f.is, -1
	for _, name := range e.order[:slices.Index(e.order, f.key)] {
		if i := item.get(name); i >= 0 {
			before = i
		}
	}
	first := item.parts[0].from
	indent := column(e.text, first)
	switch {
	case item.flow && before < 0:
		e.put(first, first, pair+", ")
	case item.flow:
		at := item.parts[before].value.to
		e.put(at, at, ", "+pair)
	case before < 0:
		e.put(first, first, pair+e.newline()+strings.Repeat(" ", indent))
	default:
		e.insertLines(lineEnd(e.text, item.parts[before].value.to), strings.Repeat(" ", indent)+pair+"\n")
	}
}

// dropPair removes a key from a mapping.
func (e *editor) dropPair(m *piece, i int) {
	p := m.parts[i]
	switch end := lineEnd(e.text, p.value.to); {
	case m.flow:
		e.dropFlow(m, i)
	case i > 0:
		e.put(lineBegin(e.text, p.from), end, "")
	case len(m.parts) > 1 && lineBegin(e.text, m.parts[1].from) == end:
		e.put(p.from, m.parts[1].from, "") // The next key moves up to the dash.
	default: // There are comments between the two keys.
		dash := strings.TrimRight(e.text[:p.from], " ")
		e.put(len(dash), len(strings.TrimRight(e.text[:end], "\r\n")), "")
	}
}

// changeValues changes a value. List elements that remain keep their formatting.
func (e *editor) changeValues(v *piece, f field) bool {
	was, is := elements(f.was), elements(f.is)
	if v.kind != aList || len(v.parts) != len(was) {
		e.put(v.from, v.to, sameQuotes(e.text[v.from:v.to], f.is))
		return true
	}
	for _, add := range is {
		if !slices.Contains(was, add) {
			e.append(v, e.elementLike(v, add))
			if v = e.again(f.key); v == nil {
				return false
			}
		}
	}
	for i, old := range slices.Backward(was) {
		if !slices.Contains(is, old) {
			e.drop(&part{from: v.from, after: v.from, value: *v}, i)
			if v = e.again(f.key); v == nil {
				return false
			}
		}
	}
	return true
}

// again parses the text again and returns the value of a key of the item, or nil if the key is gone.
func (e *editor) again(key string) *piece {
	if item, ok := e.item(); ok {
		if i := item.get(key); i >= 0 {
			return &item.parts[i].value
		}
	}
	return nil
}

// elementLike formats a value as an element of the list v.
func (e *editor) elementLike(v *piece, text string) string {
	if v.flow {
		return text
	}
	return strings.Repeat(" ", column(e.text, v.from)) + "- " + text + "\n"
}

// elements splits a formatted value, which is a scalar or a flow list, into its elements.
func elements(text string) []string {
	o := &outliner{s: text}
	p, ok := o.leaf(0)
	if !ok || p.kind != aList {
		return []string{text}
	}
	out := make([]string, 0, len(p.parts))
	for _, e := range p.parts {
		out = append(out, text[e.value.from:e.value.to])
	}
	return out
}

// sameQuotes gives a new value the quotes of the old value, unless the new value needs its own.
func sameQuotes(old, updated string) string {
	if old == "" || old[0] != '"' && old[0] != '\'' || strings.ContainsAny(updated, "\"'[\\") {
		return updated
	}
	return old[:1] + updated + old[:1]
}

// append adds an element to the end of a non-empty list. For a block list, element includes its dash.
func (e *editor) append(l *piece, element string) {
	last := l.parts[len(l.parts)-1]
	if !l.flow {
		e.insertLines(e.behind(last.value.to, column(e.text, last.from)), element)
		return
	}
	e.appendPair(l, element)
}

// appendPair adds an element or pair to the end of a flow collection, on its own line if the others are.
func (e *editor) appendPair(l *piece, element string) {
	if len(l.parts) == 0 {
		e.put(l.from+1, l.from+1, element)
		return
	}
	last := l.parts[len(l.parts)-1]
	end := lineEnd(e.text, last.value.to)
	comma, rest := e.separator(last.value.to)
	if !e.alone(last.from) || rest != end || len(l.parts) > 1 && !e.alone(l.parts[0].from) {
		e.put(last.value.to, last.value.to, ", "+element)
		return
	}
	line := strings.Repeat(" ", column(e.text, last.from)) + element
	if comma {
		line += ","
	}
	e.put(end, end, line+e.newline())
	if !comma {
		e.put(last.value.to, last.value.to, ",")
	}
}

// separator reports whether a comma follows the flow element that ends at to, and returns the end of the text
// that belongs to the element. If nothing else is on the line, that text includes the comment and line
// ending.
func (e *editor) separator(to int) (comma bool, end int) {
	end = to + len(e.text[to:]) - len(strings.TrimLeft(e.text[to:], " \t"))
	if end < len(e.text) && e.text[end] == ',' {
		comma = true
		end++
	} else {
		end = to
	}
	next := lineEnd(e.text, to)
	if rest := strings.TrimSpace(e.text[end:next]); rest == "" || rest[0] == '#' {
		end = next
	}
	return comma, end
}

// alone reports whether only spaces precede byte i on its line.
func (e *editor) alone(i int) bool {
	return strings.TrimLeft(e.text[lineBegin(e.text, i):i], " ") == ""
}

// drop removes element i and the comment above it from a list. A list that becomes empty is kept.
func (e *editor) drop(list *part, i int) {
	l := &list.value
	if l.flow {
		e.dropFlow(l, i)
		return
	}
	item, floor := l.parts[i], lineEnd(e.text, list.after-1)
	dash := column(e.text, item.from)
	deepest := len(e.text)
	if i > 0 {
		floor, deepest = lineEnd(e.text, l.parts[i-1].value.to), dash
	}
	end := e.behind(item.value.to, dash)
	e.put(e.comment(lineBegin(e.text, item.from), floor, deepest), end, "")
	if len(l.parts) == 1 {
		e.put(list.after, list.after, " []")
	}
}

// dropFlow removes an element or pair from a flow collection.
func (e *editor) dropFlow(l *piece, i int) {
	item, last := l.parts[i], i == len(l.parts)-1
	_, end := e.separator(item.value.to)
	switch {
	case e.alone(item.from) && end == lineEnd(e.text, item.value.to):
		floor := lineEnd(e.text, l.from)
		if i > 0 {
			floor = lineEnd(e.text, l.parts[i-1].value.to)
		}
		e.put(e.comment(lineBegin(e.text, item.from), floor, len(e.text)), end, "")
	case last && i > 0:
		e.put(l.parts[i-1].value.to, item.value.to, "")
	case last, strings.Contains(e.text[item.value.to:l.parts[i+1].from], "#"):
		e.put(item.from, end, "")
	default:
		e.put(item.from, l.parts[i+1].from, "")
	}
}
