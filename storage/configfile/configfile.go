// Package configfile reads and writes the configuration as YAML. It reports all problems at once, each with
// its line and column.
//
// This package is a codec.
package configfile

import (
	"cmp"
	_ "embed" // for the reference
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"

	"port67/internal/textfile"
	"port67/storage/config"
	"port67/storage/option"
)

// Problem is one error in a file. Line and Column count from 1; 0 means the whole file.
type Problem struct {
	File   string
	Part   string // to which the file belongs; empty for the main text
	Line   int
	Column int
	Path   string // such as subnets[0].pools[1].range; empty if no key is involved
	Text   string // what is wrong and what is allowed
}

// String returns the problem as one line: dhcp.yaml:14:11: subnets[0].pools[1].range: 10.67.9.0-….
func (p Problem) String() string {
	var b strings.Builder
	b.WriteString(p.File)
	if p.Line > 0 {
		fmt.Fprintf(&b, ":%d:%d", p.Line, p.Column)
	}
	b.WriteString(": ")
	if p.Path != "" {
		b.WriteString(p.Path + ": ")
	}
	b.WriteString(p.Text)
	return b.String()
}

//go:embed reference.yaml
var reference string

// Reference returns an example with every key, its default, unit and source.
func Reference() string { return reference }

// Decode reads a configuration that has a single text. name is the file name to use in problems. It returns
// either nil and the problems, or a Config that passes Validate and all checks.
func Decode(name string, src []byte, checks ...Check) (*config.Config, []Problem) {
	return decodeInPieces(name, src, pieceLen, checks)
}

func decodeInPieces(name string, src []byte, pieceLen int, checks []Check) (*config.Config, []Problem) {
	return decodeInto(new(config.Config), name, src, pieceLen, checks)
}

func decodeInto(c *config.Config, name string, src []byte, pieceLen int, checks []Check,
) (*config.Config, []Problem) {
	defer oneLargeAtATime(len(src))()
	return Site{}.finish([]*decoder{begin(c, name, src, pieceLen)}, nil, checks)
}

// begin parses a text, and reads the keys that other texts depend on into c: the name of the part, and the
// option definitions.
func begin(c *config.Config, name string, src []byte, pieceLen int) *decoder {
	d := &decoder{
		name: name, at: make(map[string]position), inside: make(map[string]position), config: c,
		cut: make(map[string]span), pieceLen: pieceLen,
	}
	d.source, d.broken = Text(name, src)
	if d.broken != nil {
		d.source = ""
		return d
	}
	root, ok := d.parse(d.outline(span{text: PastedBlanks(d.source)}))
	if _, empty := root.(*ast.NullNode); !ok || empty || root == nil {
		return d
	}
	for _, v := range valuesOf(d, "", root, fileForm) {
		k := &fileForm.keys[v.key]
		if slices.Contains([]string{"part", "option-definitions", "option-spaces"}, k.name) {
			k.take(d, v.path, v.node, c)
		} else {
			d.rest = append(d.rest, v)
		}
	}
	c.Part = config.PartNamed(c.Part)
	return d
}

// readRest reads the keys that begin has left. main has the lease times that the text inherits.
func (d *decoder) readRest(definitions *option.Definitions, main *config.LeaseTimes) {
	d.definitions = definitions
	for _, v := range d.rest {
		k := &fileForm.keys[v.key]
		if d.config.Part != "" && !k.inherited && !config.FitsPart(k.name) {
			d.report(d.at[v.path], v.path, "%s", config.OnlyInMain)
			continue
		}
		k.take(d, v.path, v.node, d.config)
	}
	d.rest = nil
	d.config.FitLeaseTimesUnder(main)
}

// result returns the problems of the text in the order of its lines.
func (d *decoder) result() []Problem {
	if d.broken != nil { // Nothing else that was found is reliable.
		d.problems = d.broken
		d.ours = false
	}
	if len(d.problems) > 0 && !d.ours {
		if theirs := foreign(d.name, d.source); theirs != nil {
			return theirs
		}
	}
	slices.SortStableFunc(d.problems, func(a, b Problem) int {
		return cmp.Or(cmp.Compare(a.Line, b.Line), cmp.Compare(a.Column, b.Column))
	})
	if len(d.problems) > problemsMax {
		d.problems = d.problems[:problemsMax]
		d.report(position{}, "", "more than %d problems: correct those above first", problemsMax)
	}
	for i := range d.problems {
		d.problems[i].Part = d.config.Part
	}
	return d.problems
}

const (
	// problemsMax is the number of problems after which no more are sought.
	problemsMax = 1000
	// problemLenMax limits the text of a problem, which may quote a value.
	problemLenMax = 2000
	// Texts of more than largeFrom bytes are decoded one at a time, because their results are large too.
	largeFrom = 256 << 10
)

var decodingLarge sync.Mutex

// oneLargeAtATime waits until texts of that size may be decoded. The caller then calls done.
func oneLargeAtATime(size int) (done func()) {
	if size <= largeFrom {
		return func() {}
	}
	decodingLarge.Lock()
	return decodingLarge.Unlock
}

// decoder reads one file.
type decoder struct {
	name        string
	source      string
	config      *config.Config // the content of this text
	rest        []keyValue     // the keys at the top that are not read yet
	definitions *option.Definitions
	problems    []Problem
	at          map[string]position // the position of every path in the file
	inside      map[string]position // where the text of an expression begins
	ours        bool                // the file has at least one Port67 key
	broken      []Problem           // why the file is not valid YAML
	cut         map[string]span     // the lists that outline has cut out, by their aliases
	aliases     int
	pieceLen    int // 0 if no lists are cut out
}

type position struct{ line, column int }

// parse returns the root mapping of the file, or nil if the file is empty. A panic in the YAML library is
// reported as a problem of the file, because no file may crash a node.
func (d *decoder) parse(src span) (root ast.Node, ok bool) {
	earlier := len(d.problems)
	defer func() {
		if r := recover(); r != nil {
			d.report(position{}, "", "not valid YAML: %v", r)
			root, ok = nil, false
		}
		if !ok {
			d.broken = slices.Clone(d.problems[earlier:])
		}
	}()
	tooLong := d.pieceLen > 0 && len(src.text) > uncutMax && contentLen(src.text) > uncutMax
	if tooLong {
		src.text = src.text[:pieceLen] // It may show a more exact reason.
	}
	tokens, unfit := Tokenize(src.text)
	if tooLong && (unfit == nil || unfit.At.Type == token.InvalidType) {
		d.report(position{src.lines + 1, src.columns + 1}, "", "more than %d MiB of text from here on is in no "+
			"list: look for a missing bracket, dash or quote", uncutMax>>20)
		return nil, false
	}
	if unfit != nil {
		tokens = token.Tokens{unfit.At}
	}
	for _, t := range tokens {
		if t.Position != nil && t.Position.Line == 1 {
			t.Position.Column += src.columns
		}
		if t.Position != nil {
			t.Position.Line += src.lines
		}
	}
	if unfit != nil {
		d.report(positionOf(unfit.At), "", "%s", unfit.Text)
		return nil, false
	}
	file, err := parser.Parse(tokens, 0, parser.AllowDuplicateMapKey())
	if err != nil {
		var at position
		text := err.Error()
		if positioned, ok := errors.AsType[yaml.Error](err); ok {
			at, text = positionOf(positioned.GetToken()), positioned.GetMessage()
		}
		d.report(at, "", "not valid YAML: %s: check the indentation, colons and quotes here", text)
		return nil, false
	}
	var bodies []ast.Node
	for _, doc := range file.Docs {
		if !emptyDocument(doc) {
			bodies = append(bodies, doc.Body)
		}
	}
	switch len(bodies) {
	case 0:
		return nil, true
	case 1:
		return bodies[0], true
	}
	d.report(positionOf(bodies[1].GetToken()), "", "a second YAML document begins here: a configuration must "+
		"be a single document")
	return nil, false
}

// emptyDocument reports whether a document contains only comments and directives such as %YAML 1.2.
func emptyDocument(d *ast.DocumentNode) bool {
	return d.Body == nil || d.Body.Type() == ast.CommentType || d.Body.Type() == ast.DirectiveType
}

func positionOf(t *token.Token) position {
	if t == nil || t.Position == nil {
		return position{}
	}
	return position{t.Position.Line, t.Position.Column}
}

func (d *decoder) report(at position, path, format string, args ...any) {
	d.problems = append(d.problems, Problem{
		File: d.name, Line: at.line, Column: at.column, Path: abridged(path),
		Text: abridged(fmt.Sprintf(format, args...)),
	})
}

// abridged leaves out the middle of a long text, because the remedy is at its end.
func abridged(text string) string {
	if len(text) <= problemLenMax {
		return text
	}
	return strings.ToValidUTF8(text[:problemLenMax/10]+"…"+text[len(text)-problemLenMax/5:], "")
}

// place adds the problems that Validate and the checks have found, with their positions in the file.
// Consequences of known problems are omitted: an unreadable range is not also reported as missing.
func (d *decoder) place(found []config.Problem) {
	read, around := make(map[string]bool), make(map[string]bool) // paths with a problem, and their ancestors
	for _, p := range d.problems {
		read[p.Path] = true
		for path := p.Path; path != "" && !around[path]; path = outer(path) {
			around[path] = true
		}
	}
	for _, p := range found {
		follows := around[p.Path]
		for path := p.Path; path != "" && !follows; path = outer(path) {
			follows = read[path]
		}
		if !follows {
			at := d.positionAt(p.Path)
			if text, ok := d.inside[p.Path]; ok {
				at = position{text.line, text.column + p.Offset}
			}
			d.report(at, p.Path, "%s", p.Text)
		}
	}
}

// outer returns the parent of path: subnets[0] for subnets[0].pools, and subnets for subnets[0].
func outer(path string) string { return path[:max(strings.LastIndexAny(path, ".["), 0)] }

// positionAt returns the position of path in the file, or of its nearest ancestor that is in the file.
func (d *decoder) positionAt(path string) position {
	for path != "" {
		if at, ok := d.at[path]; ok {
			return at
		}
		path = outer(path)
	}
	return position{1, 1}
}

// ParseHardware is like config.ParseHardware, but first trims the white space that pasted text often has.
func ParseHardware(s string) ([]byte, error) { return config.ParseHardware(textfile.Trim(s)) }

// Check is an additional validation of a Config, for rules that need code outside this package and Validate.
type Check func(*config.Config) []config.Problem

// insideOf returns the position at which the text of a scalar begins. It returns false if the text does not
// appear verbatim on one line of the file, because columns within it are then meaningless.
func insideOf(n ast.Node, text string) (position, bool) {
	if strings.Contains(text, "\n") {
		return position{}, false
	}
	if l, ok := n.(*ast.LiteralNode); ok && l.Value != nil && l.Start != nil {
		origin := strings.Trim(l.Value.Token.Origin, "\n")
		indent := strings.Index(origin, text)
		return position{positionOf(l.Start).line + 1, indent + 1}, indent >= 0
	}
	s, ok := n.(*ast.StringNode)
	if !ok {
		return position{}, false
	}
	at := positionOf(s.GetToken())
	switch s.Token.Type {
	case token.StringType:
	case token.SingleQuoteType, token.DoubleQuoteType:
		at.column++
	default:
		return position{}, false
	}
	return at, strings.Contains(s.Token.Origin, text)
}
