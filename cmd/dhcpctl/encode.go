package main

import (
	"bufio"
	"encoding/json"
	"io"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"port67/internal/apijson"
)

// field is one name and value of an object. Objects keep the order of their fields.
type field struct {
	name string
	// value is a scalar as JSON text (json.RawMessage), []field, []any, or a message. A message is converted to
	// fields only when it is written, because a list may contain a million messages.
	value any
}

// fieldsOf turns a message into fields, as package apijson writes them.
func fieldsOf(m protoreflect.Message) []field {
	fields := []field{}
	descriptors := m.Descriptor().Fields()
	for i := range descriptors.Len() {
		fd := descriptors.Get(i)
		if fd.HasPresence() && !m.Has(fd) {
			continue
		}
		v := m.Get(fd)
		if fd.IsMap() {
			fields = append(fields, field{string(fd.Name()), entriesOf(fd, v.Map())})
			continue
		}
		if !fd.IsList() {
			fields = append(fields, field{string(fd.Name()), apijson.Value(fd, v)})
			continue
		}
		items := []any{}
		for j := range v.List().Len() {
			items = append(items, apijson.Value(fd, v.List().Get(j)))
		}
		fields = append(fields, field{string(fd.Name()), items})
	}
	return fields
}

// entriesOf turns a map into fields, sorted by name.
func entriesOf(fd protoreflect.FieldDescriptor, m protoreflect.Map) []field {
	entries := []field{}
	for key, v := range m.Range {
		entries = append(entries, field{key.String(), apijson.Value(fd.MapValue(), v)})
	}
	slices.SortFunc(entries, func(a, b field) int { return strings.Compare(a.name, b.name) })
	return entries
}

// scalar returns v as JSON text; v is a string, a bool or an integer.
func scalar(v any) json.RawMessage { return apijson.Scalar(v) }

// encoder writes output incrementally. Flush reports any write error.
type encoder struct{ *bufio.Writer }

func (e encoder) put(s string) { _, _ = e.WriteString(s) }

// writeJSON writes fields as indented JSON.
func writeJSON(w io.Writer, fields []field) error {
	e := encoder{bufio.NewWriter(w)}
	e.json(fields, "")
	e.put("\n")
	return e.Flush()
}

// json writes a value. indent is the indentation of the closing brace.
func (e encoder) json(v any, indent string) {
	deeper := indent + "  "
	switch v := v.(type) {
	case json.RawMessage:
		e.put(string(v))
	case protoreflect.Message:
		e.json(fieldsOf(v), indent)
	case []field:
		e.block("{", "}", indent, len(v), func(i int) {
			e.put(string(scalar(v[i].name)) + ": ")
			e.json(v[i].value, deeper)
		})
	case []any:
		e.block("[", "]", indent, len(v), func(i int) { e.json(v[i], deeper) })
	}
}

// block writes n items between brackets, one per line.
func (e encoder) block(open, end, indent string, n int, item func(int)) {
	e.put(open)
	for i := range n {
		if i > 0 {
			e.put(",")
		}
		e.put("\n" + indent + "  ")
		item(i)
	}
	if n > 0 {
		e.put("\n" + indent)
	}
	e.put(end)
}

// writeYAML writes fields as YAML. Strings keep their JSON quoting, which is also valid YAML.
func writeYAML(w io.Writer, fields []field) error {
	e := encoder{bufio.NewWriter(w)}
	e.yamlFields(fields, "")
	return e.Flush()
}

// yamlFields writes the fields of an object, one per line, with the given indentation.
func (e encoder) yamlFields(fields []field, indent string) {
	for i, f := range fields {
		if i > 0 {
			e.put(indent)
		}
		e.put(yamlName(f.name) + ":")
		e.yaml(f.value, indent)
	}
}

// yamlName returns the name of a field. It quotes all but plain names, because users can choose map keys
// freely.
func yamlName(name string) string {
	plain := func(r rune) bool { return r >= 'a' && r <= 'z' || r == '_' }
	if name != "" && strings.TrimFunc(name, plain) == "" {
		return name
	}
	return string(scalar(name))
}

// yaml writes the value after the colon of a field that has the given indentation.
func (e encoder) yaml(v any, indent string) {
	switch v := v.(type) {
	case json.RawMessage:
		e.put(" " + string(v) + "\n")
	case protoreflect.Message:
		e.yaml(fieldsOf(v), indent)
	case []field:
		if len(v) == 0 {
			e.put(" {}\n")
			return
		}
		e.put("\n" + indent + "  ")
		e.yamlFields(v, indent+"  ")
	case []any:
		if len(v) == 0 {
			e.put(" []\n")
			return
		}
		e.put("\n")
		for _, item := range v {
			e.put(indent + "  -")
			if m, ok := item.(protoreflect.Message); ok {
				item = fieldsOf(m)
			}
			if fields, ok := item.([]field); ok && len(fields) > 0 {
				e.put(" ")
				e.yamlFields(fields, indent+"    ")
				continue
			}
			e.yaml(item, indent+"  ")
		}
	}
}
