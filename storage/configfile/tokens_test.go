package configfile

import (
	"fmt"
	"strings"
	"testing"

	"github.com/goccy/go-yaml/token"
)

// Siblings do not count as nesting, in any style.
func TestTokenize_NotBySize(t *testing.T) {
	for name, item := range map[string]string{
		"lists indented": "  - prefix: 10.67.%d.0/24\n    pools:\n      - range: 10.67.1.9\n        options:\n" +
			"          routers:\n            - 10.67.1.1\n",
		"lists under their keys": "- prefix: 10.67.%d.0/24\n  pools:\n  - range: 10.67.1.9\n    options:\n" +
			"      routers:\n      - 10.67.1.1\n",
		"flow":               "  - {prefix: 10.67.%d.0/24, pools: [{range: 10.67.1.9, options: {routers: [10.67.1.1]}}]}\n",
		"over lines":         "  - {prefix: 10.67.%d.0/24, pools: [\n  10.67.1.9],\nclasses: [a,\n b]}\n",
		"tags and anchors":   "  - &a%d !x a\n  - !!str &b b\n  - &c\n    d: e\n",
		"explicit keys":      "  - ? a%d\n    : b\n    ? c\n    : - d\n",
		"anchors of nothing": "  - &a%d\n",
		"comments":           "# %d\n  # a\n  - a: # b\n      - c # d\n",
	} {
		var text strings.Builder
		text.WriteString("subnets:\n")
		for i := range 300 {
			text.WriteString(strings.ReplaceAll(item, "%d", fmt.Sprint(i)))
		}
		if _, unfit := Tokenize(text.String()); unfit != nil {
			t.Errorf("%s: %s at %v", name, unfit.Text, unfit.At.Position)
		}
	}
}

func TestTokenize_WhereverItIsNested(t *testing.T) {
	indented := func(line string, step int) func(int) string {
		return func(levels int) string {
			var text strings.Builder
			for i := range levels {
				text.WriteString(strings.Repeat(" ", i*step) + line + "\n")
			}
			return text.String()
		}
	}
	repeated := func(s string) func(int) string { return func(n int) string { return strings.Repeat(s, n) } }
	for name, text := range map[string]func(levels int) string{
		"keys":             indented("a:", 1),
		"keys, by four":    indented("a:", 4),
		"lists by line":    indented("-", 2),
		"lists in a line":  repeated("- "),
		"explicit keys":    repeated("? "),
		"brackets":         repeated("["),
		"braces":           func(n int) string { return strings.Repeat("{a: ", n-1) + "{" },
		"pairs in a list":  func(n int) string { return "[" + strings.Repeat("a: ", n-1) },
		"tags":             repeated("!a "),
		"tags by line":     repeated("!a\n"),
		"anchors by line":  repeated("&a\n"),
		"behind a sibling": func(n int) string { return "a:\n  b: c\n  d: [" + strings.Repeat("[", n-3) },
	} {
		if _, unfit := Tokenize(text(DepthMax)); unfit != nil {
			t.Errorf("%s: %d levels: %s at %v", name, DepthMax, unfit.Text, unfit.At.Position)
		}
		if _, unfit := Tokenize(text(DepthMax + 1)); unfit == nil {
			t.Errorf("%s: %d levels are not too deep", name, DepthMax+1)
		}
	}
}

// The parser also recurses for each of these constructs.
func TestTokenize_TooMuch(t *testing.T) {
	for text, want := range map[string]string{
		strings.Repeat("a:\n", keysMax):            "",
		strings.Repeat("a:\n", keysMax+1):          "more than 1024 keys in one mapping",
		strings.Repeat("---\na\n", documentsMax+1): "more than 64 documents",
	} {
		_, unfit := Tokenize(text)
		if (unfit == nil) != (want == "") || unfit != nil && !strings.HasPrefix(unfit.Text, want) {
			t.Errorf("%.20q…: %+v, want %q", text, unfit, want)
		}
	}
}

// An address in a list is one token, regardless of what encloses the list.
func TestTokenize_ColonsInLists(t *testing.T) {
	for text, want := range map[string]string{
		"{a: [2001:db8::1, fe80::1], b: 1}":     "2001:db8::1 fe80::1",
		"[{a: [02:67:00:00:00:01]}]":            "02:67:00:00:00:01",
		"{a: [::1, ::/0, 10.0.0.1]}":            "::1 ::/0 10.0.0.1",
		"{a: [{b: 2001:db8:}, x: 1, \"c\": 2]}": "",
	} {
		tokens, unfit := Tokenize(text)
		if unfit != nil {
			t.Errorf("%s: %s", text, unfit.Text)
			continue
		}
		var words []string
		colons := 0
		for _, tk := range tokens {
			if tk.Type == token.MappingValueType {
				colons++
			}
			if strings.Contains(tk.Value, "::") || strings.Count(tk.Value, ":") > 2 || strings.Contains(tk.Value, "10.") {
				words = append(words, tk.Value)
			}
		}
		if got := strings.Join(words, " "); want != "" && got != want || want == "" && colons != 4 {
			t.Errorf("%s: words %q and %d colons, want %q", text, got, colons, want)
		}
	}
}
