package imports

import (
	"encoding/json"
	"regexp"
	"strings"
)

// blank replaces a span for each offset with spaces, and keeps the line breaks.
func blank(text string, offsets []int, span func(at int) (from, to int)) string {
	out := []byte(text)
	for _, at := range offsets {
		from, to := span(at)
		for i := from; i < to; i++ {
			if out[i] != '\n' {
				out[i] = ' '
			}
		}
	}
	return string(out)
}

// withoutLines implements Server.Without for a file with one statement per line.
func withoutLines(text string, offsets []int) string {
	return blank(text, offsets, func(at int) (int, int) {
		line, _, _ := strings.Cut(text[at:], "\n")
		return at, at + len(line)
	})
}

// punctuation matches the strings of dhcpd, and the characters that delimit its statements.
var punctuation = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|[;{]|}(?:\s*els(?:e|if)\b)?`)

// withoutStatements implements Server.Without for dhcpd. A statement includes its blocks.
func withoutStatements(text string, offsets []int) string {
	return blank(text, offsets, func(at int) (int, int) {
		from := strings.LastIndexAny(text[:at], ";{}\n") + 1
		depth := 0
		for _, m := range punctuation.FindAllStringIndex(text[from:], -1) {
			word := text[from+m[0] : from+m[1]]
			switch word[0] {
			case '{':
				depth++
			case '}':
				depth--
			}
			if depth == 0 && (word == ";" || word == "}") {
				return from, from + m[1]
			}
		}
		return 0, 0
	})
}

// The commas that remain before and after a removed member.
var (
	leadingCommas  = regexp.MustCompile(`([\[{,]\s*),[\s,]*`)
	trailingCommas = regexp.MustCompile(`,(\s*[\]}])`)
)

// withoutMembers implements Server.Without for JSON without comments. It removes the innermost member or
// element around each offset.
func withoutMembers(text string, offsets []int) string {
	if len(offsets) == 0 {
		return text
	}
	rest := blank(text, offsets, func(at int) (int, int) { return member(text, 0, at) })
	return trailingCommas.ReplaceAllString(leadingCommas.ReplaceAllString(rest, "$1"), "$1")
}

// member returns the span of the innermost member or element around at, within the value that begins at
// start. The span is empty if there is none.
func member(text string, start, at int) (from, to int) {
	d := json.NewDecoder(strings.NewReader(text[start:]))
	opening, err := d.Token()
	if _, nested := opening.(json.Delim); err != nil || !nested {
		return 0, 0
	}
	for d.More() {
		from = len(text) - len(strings.TrimLeft(text[start+int(d.InputOffset()):], ", \t\n"))
		if opening == json.Delim('{') {
			_, _ = d.Token() // Decode fails too if the key is malformed.
		}
		var value json.RawMessage
		if from > at || d.Decode(&value) != nil {
			break
		}
		to = start + int(d.InputOffset())
		if at >= to {
			continue
		}
		if a, b := member(text, to-len(value), at); a < b {
			return a, b
		}
		return from, to
	}
	return 0, 0
}
