package configfile

import (
	"strconv"
	"strings"
)

// ClassAt is a class in the text of a configuration, counted from 0. Its methods work like those of Part.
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
