package output

import (
	"bufio"
	"encoding/json"
	"io"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"port67/internal/apijson"
)

// Field is one name and value of an object. Objects keep the order of their fields.
type Field struct {
	Name string
	// Value is a string, a bool, an integer, JSON text (json.RawMessage), []Field, []any, or a message. A
	// message is converted to fields only when it is written, because a list may contain a million messages.
	Value any
}

// FieldsOf turns a message into fields, as package apijson writes them.
func FieldsOf(m protoreflect.Message) []Field {
	fields := []Field{}
	descriptors := m.Descriptor().Fields()
	for i := range descriptors.Len() {
		fd := descriptors.Get(i)
		if fd.HasPresence() && !m.Has(fd) {
			continue
		}
		v := m.Get(fd)
		if fd.IsMap() {
			fields = append(fields, Field{Name: string(fd.Name()), Value: entriesOf(fd, v.Map())})
			continue
		}
		if !fd.IsList() {
			fields = append(fields, Field{Name: string(fd.Name()), Value: apijson.Value(fd, v)})
			continue
		}
		items := []any{}
		for j := range v.List().Len() {
			items = append(items, apijson.Value(fd, v.List().Get(j)))
		}
		fields = append(fields, Field{Name: string(fd.Name()), Value: items})
	}
	return fields
}

// entriesOf turns a map into fields, sorted by name.
func entriesOf(fd protoreflect.FieldDescriptor, m protoreflect.Map) []Field {
	entries := []Field{}
	for key, v := range m.Range {
		entries = append(entries, Field{Name: key.String(), Value: apijson.Value(fd.MapValue(), v)})
	}
	slices.SortFunc(entries, func(a, b Field) int { return strings.Compare(a.Name, b.Name) })
	return entries
}

// scalar returns v as JSON text; v is a string, a bool or an integer.
func scalar(v any) json.RawMessage { return apijson.Scalar(v) }

// encoder writes output incrementally. Flush reports any write error.
type encoder struct{ *bufio.Writer }

func (e encoder) put(s string) { _, _ = e.WriteString(s) }

// WriteJSON writes fields as indented JSON.
func WriteJSON(w io.Writer, fields []Field) error {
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
		e.json(FieldsOf(v), indent)
	case []Field:
		e.block("{", "}", indent, len(v), func(i int) {
			e.put(string(scalar(v[i].Name)) + ": ")
			e.json(v[i].Value, deeper)
		})
	case []any:
		e.block("[", "]", indent, len(v), func(i int) { e.json(v[i], deeper) })
	default:
		e.put(string(scalar(v)))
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

// WriteYAML writes fields as YAML. Strings keep their JSON quoting, which is also valid YAML.
func WriteYAML(w io.Writer, fields []Field) error {
	e := encoder{bufio.NewWriter(w)}
	e.yamlFields(fields, "")
	return e.Flush()
}

// yamlFields writes the fields of an object, one per line, with the given indentation.
func (e encoder) yamlFields(fields []Field, indent string) {
	for i, f := range fields {
		if i > 0 {
			e.put(indent)
		}
		e.put(yamlName(f.Name) + ":")
		e.yaml(f.Value, indent)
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
		e.yaml(FieldsOf(v), indent)
	case []Field:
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
				item = FieldsOf(m)
			}
			if fields, ok := item.([]Field); ok && len(fields) > 0 {
				e.put(" ")
				e.yamlFields(fields, indent+"    ")
				continue
			}
			e.yaml(item, indent+"  ")
		}
	default:
		e.yaml(scalar(v), indent)
	}
}
