package importer

import (
	"slices"
	"strings"
	"unicode"

	"port67/internal/textfile"
)

// Note saves a name or description from the source file as a comment for the generated configuration. line is
// the configuration line without its indentation, such as "prefix: 10.67.0.0/16". Empty words are skipped.
func (r *Report) Note(line string, words ...string) {
	words = slices.DeleteFunc(append([]string{r.notes[line]}, words...), func(w string) bool { return w == "" })
	note := textfile.Legible(strings.Join(words, ": "))
	note = strings.Join(strings.FieldsFunc(note, unicode.IsControl), " ")
	if note == "" {
		return
	}
	if r.notes == nil {
		r.notes = make(map[string]string)
	}
	r.notes[line] = note
}

// Renote moves the note of one line, if it has a note, to another line.
func (r *Report) Renote(from, to string) {
	if note := r.notes[from]; note != "" {
		delete(r.notes, from)
		r.notes[to] = note
	}
}

// Annotate returns the configuration text with each note appended to its line as a comment.
func (r *Report) Annotate(yaml string) string {
	if len(r.notes) == 0 {
		return yaml
	}
	var b strings.Builder
	for line := range strings.Lines(yaml) {
		bare := strings.TrimRight(line, "\n")
		b.WriteString(bare)
		if note := r.notes[strings.TrimPrefix(strings.TrimSpace(bare), "- ")]; note != "" {
			b.WriteString("  # " + note)
		}
		b.WriteString("\n")
	}
	return b.String()
}
