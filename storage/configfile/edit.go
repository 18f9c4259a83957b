package configfile

import (
	"bytes"
	"strconv"
	"strings"

	"port67/storage/config"
)

// Edit is a change to one reservation in a hand-written configuration text.
type Edit struct {
	Subnet int // the index of the subnet in the joined configuration, from 0; Global for a global reservation
	Index  int // the index in the list of reservations
	Kind   EditKind
}

// Global is the Edit.Subnet of global reservations.
const Global = -1

// EditKind is the operation of an Edit.
type EditKind uint8

// The kinds of edits.
const (
	Add    EditKind = iota // append a new reservation to its list
	Change                 // modify the reservation
	Delete                 // remove the reservation
)

// sameStored reports whether a and b have the same stored form.
func sameStored(a, b *config.Config) bool {
	x, errA := a.Marshal()
	y, errB := b.Marshal()
	return errA == nil && errB == nil && bytes.Equal(x, y)
}

// PartIn returns the part of c whose text the edit changes.
func (e Edit) PartIn(c *config.Config) string {
	if e.Subnet == Global {
		return ""
	}
	return c.Subnets[e.Subnet].Part
}

// Rewrite changes text, which is that of the edit's part in old, so that it gives updated, the result of this
// edit. The rest of the text is preserved, including comments, order, quotes and indentation. A comment
// directly above a reservation is removed with the reservation.
//
// The result always decodes to updated. If the reservation cannot be changed in place, Rewrite rewrites the
// reservation, then its list, and as a last resort the whole text.
func (e Edit) Rewrite(text string, old, updated *config.Config) (string, error) {
	at, list, w := e.path(old), e.listIn(updated), &writer{definitions: updated.Definitions()}
	for i, try := range []func(*editor) bool{
		func(ed *editor) bool {
			switch e.Kind {
			case Add:
				return ed.add(at.outer(), w.reservation(&list[e.Index]), nil)
			case Change:
				return changeKeys(ed, at, w, &e.listIn(old)[e.Index], &list[e.Index])
			}
			return ed.remove(at)
		},
		func(ed *editor) bool { return e.Kind == Change && ed.replace(at, w.reservation(&list[e.Index])) },
		func(ed *editor) bool {
			items := make([]string, len(list))
			for i := range list {
				items[i] = dashed(w.reservation(&list[i]))
			}
			return ed.replace(at.outer(), strings.Join(items, "\n"))
		},
	} {
		if ed := newEditor(text); try(ed) && means(ed.text, updated, old) {
			return ed.text, nil
		}
		if i == 0 && !means(text, old, old) {
			break // No edit can repair a text that did not match the old configuration.
		}
	}
	all, err := EncodePart(updated, e.PartIn(old))
	return string(all), err
}

// AppendReservations is like Rewrite for an edit that appends any number of reservations to the subnets. text
// is that of a part, and gets the reservations of that part.
func AppendReservations(text, part string, old, updated *config.Config) (string, error) {
	ed, w, ok := newEditor(text), &writer{definitions: updated.Definitions()}, true
	for i := range updated.Subnets {
		if updated.Subnets[i].Part != part {
			continue
		}
		var elements []string
		for _, r := range updated.Subnets[i].Reservations[len(old.Subnets[i].Reservations):] {
			elements = append(elements, w.reservation(&r))
		}
		ok = ok && (len(elements) == 0 || ed.addAll(Edit{Subnet: i}.path(old).outer(), elements))
	}
	if ok && means(ed.text, updated, old) {
		return ed.text, nil
	}
	all, err := EncodePart(updated, part)
	return string(all), err
}

// means reports whether a text gives its part the content that it has in want, if it gets the pinned defaults
// of old.
func means(text string, want, old *config.Config) bool {
	c, _ := Site{Config: want}.Decode([]File{{Text: text}}, nil)
	if c == nil {
		return false
	}
	c.CopyPins(old)
	if sameStored(c, want) {
		return true
	}
	c.FillMaximums() // A configuration from a lower feature level has maximums that its text lacks.
	filled, err := want.WithMaximums()
	return err == nil && sameStored(c, filled)
}

func (e Edit) path(c *config.Config) path {
	if e.Subnet == Global {
		return path{"reservations", strconv.Itoa(e.Index)}
	}
	_, subnet := c.SubnetInText(e.Subnet)
	return Element{subnet, Whole}.path().inner("reservations", strconv.Itoa(e.Index))
}

// listIn returns the list that the edit is about.
func (e Edit) listIn(c *config.Config) []config.Reservation {
	if e.Subnet == Global {
		return c.Reservations
	}
	return c.Subnets[e.Subnet].Reservations
}

// reservation formats a reservation with one key per line.
func (w *writer) reservation(r *config.Reservation) string {
	w.b.Reset()
	write(w, r, reservationForm)
	return strings.TrimSuffix(w.b.String(), "\n")
}

// changeKeys writes the keys in which two reservations differ. It removes keys last, so that the reservation
// is never left without a key.
func changeKeys(e *editor, at path, w *writer, old, updated *config.Reservation) bool {
	for _, removing := range []bool{false, true} {
		for _, k := range reservationForm.keys {
			if k.text == nil {
				continue
			}
			was, is := k.text(w, old), k.text(w, updated)
			if was == is || removing != (is == "") {
				continue
			}
			if p, _ := e.find(at.inner(k.name)); p.value.kind == aList && is != "" && is[0] != '[' {
				is = "[" + is + "]" // The writer omits the brackets around a single value.
			}
			if !e.set(at.inner(k.name), is, was, reservationForm.order()) {
				return false
			}
		}
	}
	return true
}

// Element is a subnet in the text of a configuration, or one of its pools. The methods that change a text
// preserve the rest of it, and return false if the text can only be changed by hand. The caller must validate
// the result.
type Element struct {
	Subnet int // counted from 0; Whole for the top of the file
	Pool   int // counted from 0; Whole for the subnet itself
}

// Whole is Element.Pool of a subnet itself.
const Whole = -1

func (p Element) path() path {
	if p.Subnet == Whole {
		return nil
	}
	if p.Pool == Whole {
		return path{"subnets", strconv.Itoa(p.Subnet)}
	}
	return path{"subnets", strconv.Itoa(p.Subnet), "pools", strconv.Itoa(p.Pool)}
}

// Add returns text with the element appended to its list. yaml is the element in block style, without a dash.
func (p Element) Add(text, yaml string) (string, bool) {
	e := newEditor(text)
	ok := e.add(p.path().outer(), yaml, []string{"prefix", "pools"}) // The first pool follows the prefix.
	return withLastLineEnded(e.text, text), ok
}

// withLastLineEnded ends the last line of an edited text, if that line was appended to the old text.
func withLastLineEnded(edited, old string) string {
	if strings.HasPrefix(edited, old+"\n") && !strings.HasSuffix(edited, "\n") {
		return edited + "\n"
	}
	return edited
}

// Remove returns text without the element and the comment directly above it.
func (p Element) Remove(text string) (string, bool) {
	e := newEditor(text)
	ok := e.remove(p.path())
	return e.text, ok
}

// Set returns text with a new value for one key of the element, such as name or lease.default. value must
// come from Quoted or List, or pass IsValue; an empty value removes the key.
func (p Element) Set(text, key, value string) (string, bool) {
	e, at, order := newEditor(text), p.path(), subnetForm.order()
	if p.Subnet == Whole {
		order = fileForm.order()
	} else if p.Pool != Whole {
		order = poolForm.order()
	}
	item, ok := e.find(at)
	if v := item.value; v.kind == aScalar { // a pool that is written as its range alone
		switch {
		case key == "range":
			e.put(v.from, v.to, value)
			return e.text, true
		case value == "":
			return text, true
		}
		e.put(v.from, v.to, "{range: "+v.oneLine(e.text, true)+"}")
	}
	if group, name, nested := strings.Cut(key, "."); nested {
		m, _ := e.find(at.inner(group))
		switch n := len(m.value.parts); {
		case value == "" && m.value.get(name) < 0:
			return text, ok
		case value == "" && n == 1:
			key = group
		case n == 0:
			key, value = group, "{"+name+": "+value+"}"
		default:
			at, key, order = at.inner(group), name, nil
		}
	}
	ok = e.set(at.inner(key), value, "", order)
	return e.text, ok
}

// SetList is Set for a list. was holds the elements of the text, in the same spelling as texts. So the
// elements that stay keep their own spelling and their comments.
func (p Element) SetList(text, key string, was, texts []string) (string, bool) {
	e := newEditor(text)
	ok := e.set(p.path().inner(key), List(texts), List(was), subnetForm.order())
	return e.text, ok
}

// Values returns the keys of a mapping in the element, such as options, with their values in the syntax of
// the configuration file on one line.
func (p Element) Values(text, group string) map[string]string {
	e, values := newEditor(text), make(map[string]string)
	m, _ := e.find(p.path().inner(group))
	for _, pair := range m.value.parts {
		values[pair.key] = pair.value.oneLine(e.text, false)
	}
	return values
}

// IsValue reports whether text is exactly one value in quotes or brackets, on one line.
func IsValue(text string) bool {
	if strings.IndexAny(text, `[{"'`) != 0 || strings.ContainsAny(text, "\r\n") {
		return false
	}
	p, ok := (&outliner{s: text}).leaf(0)
	return ok && p.to == len(text)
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

// ClassAt is a class in the main text, counted from 0. Its methods work like those of Element.
type ClassAt int

const classesKey = "classes"

func (c ClassAt) path() path { return path{classesKey, strconv.Itoa(int(c))} }

// Add returns text with the class appended to its list. yaml is the class in block style, without a dash. A
// new list comes last, so that it separates no comment from its key.
func (c ClassAt) Add(text, yaml string) (string, bool) {
	e := newEditor(text)
	ok := e.add(c.path().outer(), yaml, nil)
	return e.text, ok
}

// AppendClasses changes text, which is the main text of old, so that it gives updated, whose main text has at
// least one further class after those of old. As a last resort it rewrites the whole text.
func AppendClasses(text string, old, updated *config.Config) (string, error) {
	w := &writer{definitions: updated.Definitions()}
	var added []string
	classes := updated.TextOf("").Classes
	for i := len(old.TextOf("").Classes); i < len(classes); i++ {
		w.b.Reset()
		write(w, &classes[i], classForm)
		added = append(added, strings.TrimSuffix(w.b.String(), "\n"))
	}
	e := newEditor(text)
	ok := e.addAll(path{classesKey}, added)
	if ok && means(e.text, updated, old) {
		return e.text, nil
	}
	all, err := EncodePart(updated, "")
	return string(all), err
}

// Set returns text with a new value for one key of the class.
func (c ClassAt) Set(text, key, value string) (string, bool) {
	e := newEditor(text)
	ok := e.set(c.path().inner(key), value, "", nil)
	return e.text, ok
}

// Remove returns text without the class and the comment directly above it. An empty list is removed too,
// unless it has a comment or is the only key of the text.
func (c ClassAt) Remove(text string) (string, bool) {
	e := newEditor(text)
	if !e.remove(c.path()) {
		return text, false
	}
	list, ok := e.find(c.path().outer())
	empty := ok && strings.TrimSpace(e.text[list.from:lineEnd(e.text, list.from)]) == classesKey+": []"
	if empty && len(e.root.parts) > 1 {
		e.remove(c.path().outer())
	}
	return e.text, true
}
