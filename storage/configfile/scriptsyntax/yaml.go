package scriptsyntax

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"

	"github.com/goccy/go-yaml/lexer"
	"github.com/goccy/go-yaml/token"
	"go.yaml.in/yaml/v3"
)

// The limits of YAML. A script of the maximum size has at most a third of valuesMax without aliases.
const (
	depthMax  = 64 // as in the configuration file
	valuesMax = 100_000
	lengthMax = 256 << 10
)

var (
	errDepth  = fmt.Errorf("%w: YAML may be nested %d levels deep", ErrLimit, depthMax)
	errValues = fmt.Errorf("%w: YAML may have %d values, with all aliases written out", ErrLimit, valuesMax)
	errLength = fmt.Errorf("%w: YAML may have %d KiB, with all placeholders filled in", ErrLimit, lengthMax>>10)
)

// plainText matches words such as names, paths, URLs, password hashes and SSH keys.
var plainText = regexp.MustCompile(`^[\pL\pN/$_(](?: *[\pL\pN/$_().+=@-]|:+[\pL\pN/])*$`)

// toDialect rewrites valid YAML that the parser does not know, without changing the structure. Otherwise a
// value could make such a script invalid without a refusal.
var toDialect = strings.NewReplacer("%YAML 1.2", "%YAML 1.1", `\/`, `\n`, `\ud`, `\u0`, `\uD`, `\u0`)

// questionWord matches a word of several characters that has a question mark.
var questionWord = regexp.MustCompile(`\S+\?\S*|\?\S+`)

// hideQuestionMarks replaces the question marks in words. YAML allows them in a list such as [a?b], but the
// parser refuses them there, as does PyYAML, which cloud-init uses.
func hideQuestionMarks(text string) string {
	if !strings.Contains(text, "?") {
		return text
	}
	return questionWord.ReplaceAllStringFunc(text, func(word string) string {
		return strings.ReplaceAll(word, "?", "x")
	})
}

// leadingTab matches a block text up to the tab with which it begins. Both libraries take that tab for
// indentation.
var leadingTab = regexp.MustCompile(`([|>][-+]?[ \t]*(?:#.*)?\r?\n[ \r\n]* )\t`)

// IsPlain reports whether YAML reads all of a value as text, both with and without quotes.
func IsPlain(value string) bool { return plainText.MatchString(value) && IsKnownWord(value) }

// CheckLimits returns an ErrLimit if a script is in YAML, and exceeds a limit of that format.
func CheckLimits(name, text string) error {
	if !Of(name, text).IsYAML() {
		return nil
	}
	if _, err := YAML.checkYAML(text); errors.Is(err, ErrLimit) {
		return err
	}
	return nil
}

// parseYAML takes the outline from a second library, because the first has no tokens.
func (f Format) parseYAML(text string) (o Outline, err error) {
	text = leadingTab.ReplaceAllString(text, "${1}x")
	o.Unknown, err = f.checkYAML(text)
	if errors.Is(err, ErrLimit) {
		return o, err
	}
	for _, t := range lexer.Tokenize(text) {
		switch {
		case t.Type == token.CommentType, t.Type == token.AnchorType,
			t.Type == token.TagType && !strings.HasPrefix(t.Value, "!!"):
			o.Hidden = append(o.Hidden, t.Value)
		case t.Indicator != token.NotIndicator && t.Indicator != token.QuotedScalarIndicator:
			o.Structure = append(o.Structure, t.Type)
		}
	}
	return o, err
}

// checkYAML parses all documents of a text, without writing out their aliases. It returns
// Outline.Unknown.
func (f Format) checkYAML(text string) (unknown int, err error) {
	if len(text) > lengthMax {
		return 0, errLength
	}
	if f != CloudInit {
		text = hideQuestionMarks(text)
	}
	decoder := yaml.NewDecoder(strings.NewReader(toDialect.Replace(text)))
	size := treeSize{ofAnchor: map[*yaml.Node]int{}}
	for {
		var document yaml.Node
		err := decoder.Decode(&document)
		switch {
		case errors.Is(err, io.EOF):
			return unknown, nil
		case err != nil && strings.Contains(err.Error(), "exceeded max depth"): // The library's own limit.
			return 0, errDepth
		case err != nil:
			return 0, ErrInvalid
		}
		if err := size.add(&document, 0); err != nil {
			return 0, err
		}
		if f == CloudInit {
			unknown += countUnknown(&document)
		}
	}
}

// treeSize counts the values of a text as if its aliases were written out.
type treeSize struct {
	values   int
	ofAnchor map[*yaml.Node]int
}

// add counts n, which has depth ancestors.
func (s *treeSize) add(n *yaml.Node, depth int) error {
	before := s.values
	s.values += max(1, s.ofAnchor[n.Alias])
	switch {
	case s.values > valuesMax:
		return errValues
	case depth > depthMax && len(n.Content) > 0:
		return errDepth
	}
	for _, child := range n.Content {
		if err := s.add(child, depth+1); err != nil {
			return err
		}
	}
	if n.Anchor != "" {
		s.ofAnchor[n] = s.values - before
	}
	return nil
}
