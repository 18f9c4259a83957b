package importer

import (
	"slices"
	"strconv"

	"port67/internal/textfile"
)

// Place is the position of an element in a source file, and the element's name in the report. The zero Place
// is for values that are not in the file.
type Place struct {
	File         string
	Line, Column int
	Element      string
}

// Form is the type of a Value.
type Form uint8

// The forms.
const (
	Object Form = iota + 1
	List
	Text
	Number
	Truth
)

// Value is a part of a configuration in Kea's format that represents an element in another server's file.
// This lets other importers reuse the Kea translator, while the report still refers to positions in the
// original file.
type Value struct {
	Place
	Form  Form
	Text  string // the bytes of a string, the digits of a number, or true or false
	Keys  []string
	Items []*Value // the items of a list, or the values of an object in the order of Keys
}

// NewText returns a string value.
func NewText(at Place, s string) *Value { return &Value{Place: at, Form: Text, Text: s} }

// NewNumber returns a numeric value.
func NewNumber(at Place, n uint64) *Value {
	return &Value{Place: at, Form: Number, Text: strconv.FormatUint(n, 10)}
}

// NewTruth returns a boolean value.
func NewTruth(at Place, yes bool) *Value {
	return &Value{Place: at, Form: Truth, Text: strconv.FormatBool(yes)}
}

// Get returns a member of an object, or nil if the object has no such key.
func (v *Value) Get(key string) *Value {
	if i := slices.Index(v.Keys, key); i >= 0 {
		return v.Items[i]
	}
	return nil
}

// Set sets a member of an object, replacing any member with the same key.
func (v *Value) Set(key string, item *Value) {
	if i := slices.Index(v.Keys, key); i >= 0 {
		v.Items[i] = item
		return
	}
	v.Keys, v.Items = append(v.Keys, key), append(v.Items, item)
}

// Add appends an item to the list v[key], and creates the list if necessary.
func (v *Value) Add(key string, item *Value) {
	list := v.Get(key)
	if list == nil {
		list = &Value{Place: v.Place, Form: List}
		v.Set(key, list)
	}
	list.Items = append(list.Items, item)
}

// Say adds an entry for the element at a position to the report.
func (r *Report) Say(at Place, v Verdict, why, todo string) { r.SayFor(ForClients, at, v, why, todo) }

// SayFor is Say for any concern.
func (r *Report) SayFor(c Concern, at Place, v Verdict, why, todo string) {
	r.Entries = append(r.Entries, Entry{
		File: at.File, Line: at.Line, Column: at.Column, Verdict: v, Concern: c,
		Element: textfile.Legible(at.Element), Why: textfile.Legible(why), Todo: textfile.Legible(todo),
	})
}
