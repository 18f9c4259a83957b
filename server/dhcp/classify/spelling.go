package classify

import (
	"fmt"
	"net/netip"
	"regexp/syntax"
	"slices"
	"strings"
	"unicode"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/overloads"
	"cel.dev/cel-go/common/types"

	"port67/storage/config"
)

// spelling is the fixed form of the text that an expression yields.
type spelling struct {
	form string // in words
	// check reports whether text can match in a comparison, which is named by its function. Otherwise it
	// returns the text that was probably meant, or "".
	check func(function, text string) (meant string, ok bool)
}

// spellingOf returns the spelling of e, and false if e can yield any text.
func spellingOf(e ast.Expr) (spelling, bool) {
	if e.Kind() == ast.SelectKind {
		return spellingOfField(e.AsSelect().FieldName())
	}
	if e.Kind() != ast.CallKind || e.AsCall().FunctionName() != "hex" {
		return spelling{}, false
	}
	switch args := e.AsCall().Args(); {
	case len(args) == 1:
		return spelling{"lower-case hex digits without separators", hexForm("").check}, true
	case len(args) == 2 && literal(args[1]) == types.String(":"):
		return spelling{colonWords, hexForm(":").check}, true
	}
	return spelling{}, false
}

const colonWords = "pairs of lower-case hex digits with colons"

func spellingOfField(name string) (spelling, bool) {
	switch name {
	case "hardware":
		return spelling{colonWords, checkHardware}, true
	case "ciaddr", "giaddr", "src", "dst", "link", "peer":
		return spelling{"one address in its shortest form", checkAddress}, true
	case "type":
		return spelling{"upper-case letters", checkType}, true
	}
	return spelling{}, false
}

func checkHardware(function, text string) (string, bool) {
	if b, err := config.ParseHardware(text); err == nil && function == operators.Equals {
		if guid, ok := config.ParseGUID(text); ok {
			b = guid
		}
		return hexOf(b, ":"), hexOf(b, ":") == text
	}
	return hexForm(":").check(function, text)
}

func checkAddress(function, text string) (string, bool) {
	if function != operators.Equals || text == "" {
		return "", true
	}
	a, err := netip.ParseAddr(strings.TrimSpace(text))
	if err != nil {
		return "", false
	}
	return addressOf(a), addressOf(a) == text || a.Zone() == "" && a.String() == text
}

func checkType(function, text string) (string, bool) {
	return strings.ToUpper(text), function == overloads.Matches || strings.ToUpper(text) == text
}

// hexForm is the spelling of octets in lower-case hex digits, with this separator of at most one character.
type hexForm string

const hexDigits = "0123456789abcdef"

func (h hexForm) check(function, text string) (string, bool) {
	if function == overloads.Matches {
		pattern, err := syntax.Parse(text, syntax.Perl)
		return "", err != nil || mayMatch(pattern, hexDigits+string(h))
	}
	if h.fits(function, text) {
		return "", true
	}
	lower := strings.ToLower(strings.TrimSpace(text))
	digits := strings.NewReplacer(":", "", "-", "", ".", "", " ", "").Replace(lower)
	for _, meant := range []string{strings.ReplaceAll(lower, "-", string(h)), h.inPairs(function, digits)} {
		if meant != "" && h.fits(function, meant) {
			return meant, false
		}
	}
	return "", false
}

// inPairs puts the separator between pairs of digits. For endsWith, the pairs are counted from the end.
func (h hexForm) inPairs(function, digits string) string {
	odd := 0
	if function == overloads.EndsWith {
		odd = len(digits) % 2
	}
	var b strings.Builder
	for i := range len(digits) {
		if i > 0 && i%2 == odd {
			b.WriteString(string(h))
		}
		b.WriteByte(digits[i])
	}
	return b.String()
}

// fits reports whether some octets in this form equal text, or contain it where the function looks.
func (h hexForm) fits(function, text string) bool {
	period := 2 + len(h)
	atStart := function == operators.Equals || function == overloads.StartsWith
	atEnd := function == operators.Equals || function == overloads.EndsWith
	for offset := range period {
		fits := (!atStart || offset == 0) && (!atEnd || (offset+len(text)+len(h))%period == 0)
		for i := range len(text) {
			allowed := hexDigits
			if (offset+i)%period == 2 {
				allowed = string(h)
			}
			fits = fits && strings.IndexByte(allowed, text[i]) >= 0
		}
		if fits {
			return true
		}
	}
	return text == ""
}

// mayMatch reports whether a pattern needs no characters other than those of alphabet.
func mayMatch(pattern *syntax.Regexp, alphabet string) bool {
	possible := func(part *syntax.Regexp) bool { return mayMatch(part, alphabet) }
	switch pattern.Op {
	case syntax.OpLiteral:
		return !slices.ContainsFunc(pattern.Rune, func(r rune) bool {
			if pattern.Flags&syntax.FoldCase != 0 {
				r = unicode.ToLower(r)
			}
			return !strings.ContainsRune(alphabet, r)
		})
	case syntax.OpCharClass:
		for bounds := range slices.Chunk(pattern.Rune, 2) {
			if strings.ContainsFunc(alphabet, func(r rune) bool { return bounds[0] <= r && r <= bounds[1] }) {
				return true
			}
		}
		return false
	case syntax.OpAlternate:
		return slices.ContainsFunc(pattern.Sub, possible)
	case syntax.OpConcat, syntax.OpCapture, syntax.OpPlus:
		return !slices.ContainsFunc(pattern.Sub, func(part *syntax.Regexp) bool { return !possible(part) })
	case syntax.OpRepeat:
		return pattern.Min == 0 || possible(pattern.Sub[0])
	default:
		return true
	}
}

// mismatch returns why text can never match the expression with this name and spelling, or "".
func (s spelling) mismatch(name, function, text string) string {
	meant, ok := s.check(function, text)
	if ok {
		return ""
	}
	remedy := "write the text in that form"
	if meant != "" {
		remedy = fmt.Sprintf("write %q", meant)
	}
	return fmt.Sprintf("%q never matches %s, which consists of %s: %s", text, name, s.form, remedy)
}
