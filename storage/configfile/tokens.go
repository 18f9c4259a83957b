package configfile

import (
	"fmt"
	"slices"
	"strings"

	"github.com/goccy/go-yaml/lexer"
	"github.com/goccy/go-yaml/token"
)

// Limits for a YAML text. The parser recurses for every level, mapping key and document, and no file may
// overflow the stack of a process.
const (
	// DepthMax is the maximum nesting depth of a text.
	DepthMax     = 64
	keysMax      = 1024 // per mapping; an order of magnitude more than any valid mapping has
	documentsMax = 64
)

// Rejection is the reason why a YAML text must not be parsed.
type Rejection struct {
	At   *token.Token
	Text string
}

// Tokenize returns the tokens of a YAML text for the parser, or the reason why they must not be parsed. It
// treats pasted no-break spaces as spaces.
func Tokenize(text string) (token.Tokens, *Rejection) {
	text = PastedBlanks(text)
	// The library reads all of a text before it returns a token, at some hundred bytes for each. So growing
	// parts of a large text are checked first. They end before a string that the cut has left open.
	for cut := 1 << 10; cut < len(text)/4; cut *= 8 {
		part := lexer.Tokenize(text[:cut])
		if i := slices.IndexFunc(part, func(t *token.Token) bool { return t.Type == token.InvalidType }); i >= 0 {
			part = part[:i]
		}
		if _, rejection := checked(part[:max(0, len(part)-1)]); rejection != nil {
			return nil, rejection
		}
	}
	return checked(lexer.Tokenize(text))
}

// checked is Tokenize for the tokens of the library.
func checked(tokens token.Tokens) (token.Tokens, *Rejection) {
	tokens = joined(tokens)
	out := make(token.Tokens, 0, len(tokens))
	var o nestingState
	for i, t := range tokens {
		if t.Position == nil || t.Type == token.CommentType {
			out = append(out, t)
			continue
		}
		if i+1 < len(tokens) && endsAtOpeningQuote(t, tokens[i+1]) {
			return nil, &Rejection{At: t, Text: "not valid YAML: this quote is not closed: add the closing quote"}
		}
		missing := len(o.flows) == 0 && o.lacksValue(t)
		if missing {
			out = slices.Insert(out, o.lastAt+1, implicitNull(o.last))
		}
		if what := o.add(t); what != "" {
			return nil, &Rejection{At: t, Text: what}
		}
		o.lastAt = len(out)
		out = append(out, t)
	}
	return out, nil
}

// endsAtOpeningQuote reports whether t is a quoted text of several lines whose last quote begins another
// text. The quote that should have closed t is then missing. next is the token after t.
func endsAtOpeningQuote(t, next *token.Token) bool {
	if t.Indicator != token.QuotedScalarIndicator || next.Position == nil {
		return false
	}
	switch next.Type {
	case token.CommentType, token.CollectEntryType, token.SequenceEndType, token.MappingEndType,
		token.MappingValueType:
		return false
	}
	breaks := strings.Count(strings.TrimSpace(t.Origin), "\n")
	return breaks > 0 && next.Position.Line == t.Position.Line+breaks
}

// joined rejoins flow list elements that contain colons, such as IPv6 and hardware addresses. Within {}, the
// library treats every colon as the end of a key, even in [2001:db8::1].
func joined(tokens token.Tokens) token.Tokens {
	out := make(token.Tokens, 0, len(tokens))
	var open []token.Type
	for _, t := range tokens {
		switch t.Type {
		case token.SequenceStartType, token.MappingStartType:
			open = append(open, t.Type)
		case token.SequenceEndType, token.MappingEndType:
			open = open[:max(0, len(open)-1)]
		}
		n := len(out) - 1 // perhaps the colon before t
		if len(open) > 0 && open[len(open)-1] == token.SequenceStartType && n >= 0 &&
			out[n].Type == token.MappingValueType && t.Indicator == token.NotIndicator && adjacent(out[n], t) {
			first := out[n]
			if out = out[:n]; n > 0 && out[n-1].Indicator == token.NotIndicator && adjacent(out[n-1], first) {
				t = token.String(first.Value+t.Value, first.Origin+t.Origin, first.Position)
				first, out = out[n-1], out[:n-1]
			}
			t = token.String(first.Value+t.Value, first.Origin+t.Origin, first.Position)
		}
		out = append(out, t)
	}
	return out
}

// adjacent reports whether b directly follows a.
func adjacent(a, b *token.Token) bool {
	return a.Position != nil && b.Position != nil && a.Position.Line == b.Position.Line &&
		a.Position.Column+len(a.Value) == b.Position.Column
}

// implicitNull returns the implicit null for a key or dash without a value. The parser would insert it too,
// but moves all following tokens each time.
func implicitNull(behind *token.Token) *token.Token {
	at := *behind.Position
	at.Column++
	t := token.New("null", " null", &at)
	t.Type = token.ImplicitNullType
	return t
}

// nestingState tracks the open lists and mappings at one position of a YAML text. In block style the
// indentation closes them, and in flow style a bracket.
type nestingState struct {
	blocks []block
	flows  []int // for each open bracket, the value of marks before it
	// marks counts the tokens that open a level without their own bracket or indentation: tags, anchors, and
	// colons in flow style.
	marks     int
	last      *token.Token // the last token that is not a comment
	lastAt    int
	start     int // column of the key before the next colon; 0: that of the next token
	documents int
}

// block is a list or a mapping in block style, and the column of its dashes or keys.
type block struct {
	column, keys int
	list         bool
}

// add processes the next token. It returns a description of the limit that the token exceeds, or "".
func (o *nestingState) add(t *token.Token) string {
	if len(o.flows) > 0 {
		o.inFlow(t)
	} else {
		o.inBlock(t)
	}
	o.last = t
	switch {
	case len(o.blocks)+len(o.flows)+o.marks > DepthMax:
		return fmt.Sprintf("nested more than %d levels deep", DepthMax)
	case len(o.blocks) > 0 && o.blocks[len(o.blocks)-1].keys > keysMax:
		return fmt.Sprintf("more than %d keys in one mapping: if this is a list, put a dash before each element",
			keysMax)
	case o.documents > documentsMax:
		return fmt.Sprintf("more than %d documents: a file must be a single document", documentsMax)
	}
	return ""
}

// lacksValue reports whether the last token is a key's colon or a dash, and t, the next one, is not its
// value.
func (o *nestingState) lacksValue(t *token.Token) bool {
	if o.last == nil || len(o.blocks) == 0 || o.last.Position.Line == t.Position.Line ||
		t.Type == token.DocumentHeaderType || t.Type == token.DocumentEndType {
		return false
	}
	top := o.blocks[len(o.blocks)-1]
	switch o.last.Type {
	case token.SequenceEntryType:
		return t.Position.Column <= top.column
	case token.MappingValueType:
		return t.Position.Column < top.column ||
			t.Position.Column == top.column && t.Type != token.SequenceEntryType
	}
	return false
}

func (o *nestingState) inBlock(t *token.Token) {
	if o.start == 0 || o.last == nil || o.last.Position.Line != t.Position.Line {
		o.start = t.Position.Column
	}
	switch t.Type {
	case token.SequenceEntryType:
		o.open(block{column: t.Position.Column, list: true})
	case token.MappingKeyType, token.MappingValueType:
		o.open(block{column: o.start})
	case token.TagType, token.AnchorType:
		o.marks++
	case token.MappingStartType, token.SequenceStartType:
		o.flows = append(o.flows, o.marks)
	case token.DocumentHeaderType, token.DocumentEndType:
		o.blocks, o.marks, o.start = o.blocks[:0], 0, 0
		o.documents++
	default:
		// A name follows its anchor, and a value or a key what was marked.
		if o.last == nil || o.last.Type != token.AnchorType {
			o.marks = 0
		}
	}
}

// open begins or continues a list or mapping. It closes all blocks with a deeper indentation. The next key
// also closes a list that is not indented below its own key.
func (o *nestingState) open(b block) {
	for n := len(o.blocks); n > 0; n-- {
		top := o.blocks[n-1]
		if top.column < b.column || top.column == b.column && b.list && !top.list {
			break
		}
		if top.column == b.column && top.list == b.list {
			b.keys = top.keys
		}
		o.blocks, o.marks = o.blocks[:n-1], 0
	}
	if !b.list {
		b.keys++
	}
	o.blocks = append(o.blocks, b)
	o.start = 0
}

func (o *nestingState) inFlow(t *token.Token) {
	switch t.Type {
	case token.MappingStartType, token.SequenceStartType:
		if o.last.Type == token.MappingValueType {
			o.marks-- // the value of a key is one level with its colon
		}
		o.flows = append(o.flows, o.marks)
	case token.MappingEndType, token.SequenceEndType:
		o.marks = o.flows[len(o.flows)-1]
		o.flows = o.flows[:len(o.flows)-1]
	case token.CollectEntryType:
		o.marks = o.flows[len(o.flows)-1]
	case token.MappingKeyType, token.MappingValueType, token.TagType, token.AnchorType, token.SequenceEntryType:
		o.marks++
	}
}
