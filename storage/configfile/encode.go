package configfile

import (
	"fmt"
	"strings"
	"unicode"

	"port67/internal/humanize"
	"port67/storage/config"
	"port67/storage/option"
)

// Encode writes c, which must have a single text, in canonical form. So the same configuration always yields
// the same text, and Decode reads it back as an equal Config. Encode fails if c is not valid.
func Encode(c *config.Config) ([]byte, error) {
	if len(c.Parts) > 0 {
		return nil, fmt.Errorf("configuration: part %s needs a text of its own", c.Parts[0].Name)
	}
	return EncodePart(c, "")
}

// EncodePart is Encode for one of the texts of c.
func EncodePart(c *config.Config, part string) ([]byte, error) {
	if problems := c.Validate(); len(problems) > 0 {
		return nil, fmt.Errorf("configuration: %s: %s", c.DescribePath(problems[0].Path), problems[0].Text)
	}
	return encode(c, part), nil
}

// encode is EncodePart for a Config that is known to be valid.
func encode(c *config.Config, part string) []byte {
	w := &writer{definitions: c.Definitions()}
	write(w, c.TextOf(part), fileForm)
	return []byte(w.b.String())
}

// EncodeSubnet returns a subnet in block style, without a dash. It has the option definitions of c.
func EncodeSubnet(c *config.Config, s *config.Subnet) string {
	w := &writer{definitions: c.Definitions()}
	write(w, s, subnetForm)
	return strings.TrimSuffix(w.b.String(), "\n")
}

// writer writes YAML in block style, the leaves in flow style.
type writer struct {
	b           strings.Builder
	definitions *option.Definitions
	indent      int
	item        bool // the next key begins an element of a list
}

func (w *writer) pair(name, value string) {
	w.key(name)
	w.b.WriteString(" " + value + "\n")
}

func (w *writer) key(name string) {
	indent := w.indent
	if w.item {
		w.item = false
		w.b.WriteString(strings.Repeat(" ", indent-2) + "- ")
	} else {
		w.b.WriteString(strings.Repeat(" ", indent))
	}
	w.b.WriteString(name + ":")
}

// list writes a list of n mappings. element writes at least one key.
func (w *writer) list(name string, n int, element func(i int)) {
	if n == 0 {
		return
	}
	w.key(name)
	w.b.WriteByte('\n')
	w.indent += 4
	for i := range n {
		w.item = true
		element(i)
	}
	w.indent -= 4
}

// block writes a mapping, each key of which has a line of its own.
func (w *writer) block(name string, keys func()) {
	w.key(name)
	w.b.WriteByte('\n')
	w.indent += 2
	keys()
	w.indent -= 2
}

func flow[T any](items []T, format func(T) string) string {
	return "[" + humanize.Commas(items, format) + "]"
}

// quote returns s as a YAML scalar: plain if that is unambiguous, otherwise in double quotes.
func quote(s string) string {
	plain := s != "" && !strings.EqualFold(s, "null") && s[0] != '-' && s[0] != '.' && s[len(s)-1] != '.'
	special := func(r rune) bool {
		letter := r < unicode.MaxASCII && (unicode.IsLetter(r) || unicode.IsDigit(r))
		return !letter && !strings.ContainsRune("-._/ ", r)
	}
	if plain && !strings.ContainsFunc(s, special) && strings.TrimSpace(s) == s && !strings.Contains(s, "  ") {
		return s
	}
	var b strings.Builder
	b.Grow(len(s) + len(s)/4 + 2) // Room for some escapes.
	b.WriteByte('"')
	for _, r := range s {
		switch {
		case r == '"' || r == '\\':
			b.WriteByte('\\')
			b.WriteRune(r)
		case r == '\n':
			b.WriteString(`\n`)
		case r < ' ' || r == 0x7f || r > unicode.MaxASCII && !unicode.IsPrint(r):
			fmt.Fprintf(&b, "\\U%08x", r)
		default:
			b.WriteRune(r)
		}
	}
	b.WriteByte('"')
	return b.String()
}
