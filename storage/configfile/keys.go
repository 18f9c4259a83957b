package configfile

import (
	"slices"
	"strings"

	"github.com/goccy/go-yaml/ast"

	"port67/internal/humanize"
	"port67/storage/config"
)

// key defines how one key of the mapping H is read and written. Most keys are built from the tables in
// package config; the keys in forms.go need special code.
type key[H any] struct {
	name string // within its mapping: max
	take func(d *decoder, path string, n ast.Node, h *H)
	// text returns the value on one line, or "" if it is unset.
	text func(w *writer, h *H) string
	// write, if set, is used instead of text to write the key and its value on several lines.
	write func(w *writer, name string, h *H)

	refused   string // why the key cannot be used; such a key has only a name
	inherited bool   // the key is an inherited setting
}

// form defines how a mapping of the file is read and written.
type form[H any] struct {
	keys []key[H] // in file order
	// names lists the keys in the order in which they are read, regardless of their order in the file.
	// Inherited settings come last, because options can be read only after their definitions.
	names []string
	at    map[string]keyIndex // by name
}

// keyIndex holds the indexes of a key in the keys and names of a form.
type keyIndex struct{ key, name int }

func formOf[H any](keys ...key[H]) *form[H] {
	f := &form[H]{keys: keys, at: make(map[string]keyIndex, len(keys))}
	for _, inherited := range []bool{false, true} {
		for i := range keys {
			if keys[i].inherited == inherited {
				f.at[keys[i].name] = keyIndex{i, len(f.names)}
				f.names = append(f.names, keys[i].name)
			}
		}
	}
	return f
}

// order returns the names of the keys in file order.
func (f *form[H]) order() []string {
	return humanize.Each(f.keys, func(k key[H]) string { return k.name })
}

// usable lists the keys that may be used.
func (f *form[H]) usable() []string {
	return slices.DeleteFunc(slices.Clone(f.names), func(name string) bool {
		return f.keys[f.at[name].key].refused != ""
	})
}

// keysOf builds keys from the entries of a table. special holds the keys that need special code, by full
// name. inherited holds the keys that replace the placeholder entry for inherited settings.
func keysOf[H any](entries []config.Entry[H], special map[string]key[H], inherited []key[config.Settings],
) []key[H] {
	return keysIn("", entries, special, inherited)
}

// keysIn is keysOf for entries whose names all begin with prefix.
func keysIn[H any](prefix string, entries []config.Entry[H], special map[string]key[H],
	inherited []key[config.Settings],
) []key[H] {
	var out []key[H]
	for len(entries) > 0 {
		e, n := &entries[0], 1
		if e.Inherited != nil {
			out, entries = append(out, within(e.Inherited, inherited)...), entries[1:]
			continue
		}
		name, _, group := strings.Cut(e.Name[len(prefix):], ".")
		k, known := special[e.Name]
		switch inner := prefix + name + "."; {
		case group:
			for n < len(entries) && strings.HasPrefix(entries[n].Name, inner) {
				n++
			}
			k = groupOf(name, formOf(keysIn(inner, entries[:n], special, inherited)...))
		case !known:
			k = valueOf(e)
		}
		k.name = name
		out, entries = append(out, k), entries[n:]
	}
	return out
}

// within converts the keys of the settings to keys of H, which contains settings.
func within[H any](settings func(*H) *config.Settings, keys []key[config.Settings]) []key[H] {
	out := make([]key[H], 0, len(keys))
	for _, k := range keys {
		lifted := key[H]{
			name: k.name, inherited: true,
			take: func(d *decoder, path string, n ast.Node, h *H) { k.take(d, path, n, settings(h)) },
		}
		if k.text != nil {
			lifted.text = func(w *writer, h *H) string { return k.text(w, settings(h)) }
		}
		if k.write != nil {
			lifted.write = func(w *writer, name string, h *H) { k.write(w, name, settings(h)) }
		}
		out = append(out, lifted)
	}
	return out
}

// groupOf returns a key whose value is a mapping of further keys of H, such as lease with min and max.
func groupOf[H any](name string, inner *form[H]) key[H] {
	k := key[H]{
		take: func(d *decoder, path string, n ast.Node, h *H) { mapping(d, path, n, h, inner) },
		text: func(w *writer, h *H) string {
			var parts []string
			for i := range inner.keys {
				if value := inner.keys[i].text(w, h); value != "" {
					parts = append(parts, inner.keys[i].name+": "+value)
				}
			}
			if len(parts) == 0 {
				return ""
			}
			return "{" + strings.Join(parts, ", ") + "}"
		},
	}
	if name == "limits" { // These keys are long, so each gets its own line.
		k.write = func(w *writer, name string, h *H) {
			if k.text(w, h) != "" {
				w.block(name, func() { write(w, h, inner) })
			}
		}
	}
	return k
}

// valueOf returns a key with one value or a list of values.
func valueOf[H any](e *config.Entry[H]) key[H] {
	quoted := func(s string) string {
		switch e.Quotes {
		case config.QuotesAsText:
			return quote(s)
		case config.QuotesAlways:
			return `"` + s + `"`
		}
		if strings.HasSuffix(s, ":") { // An IPv6 address can end in a colon, and would then be read as a key.
			return `"` + s + `"`
		}
		return s
	}
	return key[H]{
		take: func(d *decoder, path string, n ast.Node, h *H) {
			read := func(s string) error {
				if e.Quotes != config.QuotesAsText {
					s = TrimValue(s)
				}
				return e.Read(h, s)
			}
			if e.Elements != nil {
				e.Clear(h)
				d.values(path, n, read, func() { e.Skip(h) })
			} else {
				d.value(path, n, read)
			}
		},
		text: func(_ *writer, h *H) string {
			switch {
			case !e.Said(h):
				return ""
			case e.Elements == nil:
				return quoted(e.Write(h))
			}
			elements := e.Elements(h)
			if e.Bare && len(elements) == 1 {
				return quoted(elements[0])
			}
			return flow(elements, quoted)
		},
	}
}

// listOf returns a key whose value is a list of mappings of the given form. read decodes one mapping.
func listOf[H, E any](at func(*H) *[]E, of *form[E], read func(*decoder, string, ast.Node, *E)) key[H] {
	return key[H]{
		take: func(d *decoder, path string, n ast.Node, h *H) {
			if list, ok := n.(*ast.SequenceNode); ok && len(list.Values) > 0 { // An element can have a kilobyte.
				*at(h) = slices.Grow(*at(h), len(list.Values))
			}
			d.placedSequence(path, n, countFrom(len(*at(h))), func(_ int, path string, n ast.Node) {
				var e E
				*at(h) = append(*at(h), e)
				read(d, path, n, &(*at(h))[len(*at(h))-1])
			})
		},
		write: func(w *writer, name string, h *H) {
			list := *at(h)
			w.list(name, len(list), func(i int) { write(w, &list[i], of) })
		},
	}
}

// mappingsOf is listOf for mappings that need no special code.
func mappingsOf[H, E any](at func(*H) *[]E, of *form[E]) key[H] {
	return listOf(at, of, func(d *decoder, path string, n ast.Node, e *E) { mapping(d, path, n, e, of) })
}

// mapping reads a mapping into h. It reports every unknown or duplicate key.
func mapping[H any](d *decoder, path string, n ast.Node, h *H, f *form[H]) {
	for _, v := range valuesOf(d, path, n, f) {
		f.keys[v.key].take(d, v.path, v.node, h)
	}
}

// keyValue is the value of a key of a form.
type keyValue struct {
	keyIndex
	path string
	node ast.Node
}

// valuesOf returns the values of the known keys of a mapping, in the order in which they must be read.
func valuesOf[H any](d *decoder, path string, n ast.Node, f *form[H]) []keyValue {
	pairs, ok := d.pairs(path, n)
	if !ok {
		return nil
	}
	values := make([]keyValue, 0, len(pairs))
	found := make(map[string]*ast.MappingValueNode, len(pairs))
	for _, p := range pairs {
		name, at := keyText(p), positionOf(p.Key.GetToken())
		here := join(path, name)
		k, known := f.at[name]
		switch {
		case found[name] != nil:
			d.report(at, here, "duplicate key: first used in line %d", positionOf(found[name].Key.GetToken()).line)
			continue
		case !known:
			d.report(at, path, "%s", unknownKey(name, path == "", f.usable()))
		case f.keys[k.key].refused != "":
			d.report(at, here, "%s", f.keys[k.key].refused)
		default:
			d.ours = true
			values = append(values, keyValue{k, here, p.Value})
		}
		d.at[here] = startOf(p.Value)
		found[name] = p
	}
	slices.SortFunc(values, func(a, b keyValue) int { return a.name - b.name })
	return values
}

// write writes the keys that are set in h.
func write[H any](w *writer, h *H, f *form[H]) {
	for i := range f.keys {
		k := &f.keys[i]
		if k.write != nil {
			k.write(w, k.name, h)
		} else if k.refused == "" {
			if value := k.text(w, h); value != "" {
				w.pair(k.name, value)
			}
		}
	}
}
