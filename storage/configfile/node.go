package configfile

import (
	"slices"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml/ast"

	"port67/storage/option"
)

// pairs returns the pairs of a mapping in file order. A key whose contents are all commented out has no
// pairs.
func (d *decoder) pairs(path string, n ast.Node) ([]*ast.MappingValueNode, bool) {
	switch n := n.(type) {
	case *ast.NullNode:
		return nil, true
	case *ast.MappingNode:
		if i := slices.IndexFunc(n.Values, isMerge); i >= 0 {
			d.wrong(path, n.Values[i].Key, "")
			return nil, false
		}
		return n.Values, true
	case *ast.MappingValueNode:
		return []*ast.MappingValueNode{n}, true
	}
	d.wrong(path, n, "a mapping of keys and values")
	return nil, false
}

// isMerge reports whether a pair is <<: *name.
func isMerge(p *ast.MappingValueNode) bool { return p.Key.Type() == ast.MergeKeyType }

// sequence calls take for every element of a list. A key whose contents are all commented out has no
// elements.
func (d *decoder) sequence(path string, n ast.Node, take func(i int, path string, n ast.Node)) {
	d.placedSequence(path, n, countFrom(0), take)
}

// countFrom returns a function that gives consecutive indexes to the elements of a list.
func countFrom(next int) func(ast.Node) int {
	return func(ast.Node) int {
		next++
		return next - 1
	}
}

// placedSequence is like sequence, but place chooses the index of each element.
func (d *decoder) placedSequence(path string, n ast.Node, place func(n ast.Node) int,
	take func(i int, path string, n ast.Node),
) {
	if _, empty := n.(*ast.NullNode); empty {
		return
	}
	list, ok := n.(*ast.SequenceNode)
	if !ok {
		d.wrong(path, n, "a list")
		return
	}
	for v := range d.elements(list) {
		i := place(v)
		here := path + "[" + strconv.Itoa(i) + "]"
		d.at[here] = startOf(v)
		if _, empty := v.(*ast.NullNode); empty {
			d.wrong(here, v, "a list element")
			continue
		}
		take(i, here, v)
	}
}

// startOf returns where n begins. The token of a mapping in block style is its first colon.
func startOf(n ast.Node) position {
	switch m := n.(type) {
	case *ast.MappingNode:
		if !m.IsFlowStyle && len(m.Values) > 0 {
			return positionOf(m.Values[0].Key.GetToken())
		}
	case *ast.MappingValueNode:
		return positionOf(m.Key.GetToken())
	}
	return positionOf(n.GetToken())
}

// text reads a scalar as it was written, without quotes.
func (d *decoder) text(path string, n ast.Node) (string, bool) {
	s, ok := scalarText(n)
	if !ok {
		d.wrong(path, n, "one value")
	} else if s == "" {
		d.report(positionOf(n.GetToken()), path, "no value: add one, or remove the key")
		ok = false
	}
	return s, ok
}

// ScalarText returns the text of a scalar as it was written, without quotes; false for all other nodes.
func ScalarText(n ast.Node) (string, bool) { return scalarText(n) }

// scalarText returns the text of a scalar. Numbers and words are returned as written, not as YAML interprets
// them.
func scalarText(n ast.Node) (string, bool) {
	switch n := n.(type) {
	case *ast.StringNode:
		return n.Value, true
	case *ast.LiteralNode:
		if n.Value == nil {
			return "", true
		}
		return strings.TrimRight(n.Value.Value, "\n"), true // After | and >, the final line ending is only layout.
	case *ast.NullNode:
		return "", true
	case *ast.IntegerNode, *ast.FloatNode, *ast.BoolNode, *ast.InfinityNode, *ast.NanNode:
		return n.GetToken().Value, true
	}
	return "", false
}

// keyText returns a key as it was written, without quotes.
func keyText(p *ast.MappingValueNode) string {
	if s, ok := scalarText(p.Key); ok {
		return s
	}
	return p.Key.String()
}

// wrong reports a node whose type is not allowed at its position.
func (d *decoder) wrong(path string, n ast.Node, want string) {
	found := "something else"
	switch n := n.(type) {
	case nil:
		found = "nothing"
	case *ast.MappingNode, *ast.MappingValueNode:
		found = "a mapping"
	case *ast.SequenceNode:
		found = "a list"
	case *ast.AnchorNode, *ast.AliasNode, *ast.MergeKeyNode:
		d.report(positionOf(n.GetToken()), path, "anchors and aliases are not supported: write the value out, "+
			"or set it once at an outer level so that the inner levels inherit it")
		return
	case *ast.TagNode:
		d.report(positionOf(n.GetToken()), path, "tags are not supported: remove the tag")
		return
	case *ast.NullNode:
		found = "nothing"
	default:
		if _, ok := scalarText(n); ok {
			found = "a single value"
		}
	}
	at := position{1, 1}
	if n != nil {
		at = startOf(n)
	}
	d.report(at, path, "expected %s, found %s", want, found)
}

func join(path, name string) string {
	if path == "" {
		return name
	}
	return path + "." + name
}

// value reads a single value with read.
func (d *decoder) value(path string, n ast.Node, read func(string) error) {
	if s, ok := d.text(path, n); ok {
		if err := read(s); err != nil {
			d.report(positionOf(n.GetToken()), path, "%v", err)
		}
	}
}

// values reads a list of values, or a single one, with read. skip is called for an element that cannot be
// read.
func (d *decoder) values(path string, n ast.Node, read func(string) error, skip func()) {
	if _, ok := scalarText(n); ok {
		d.value(path, n, read)
		return
	}
	d.sequence(path, n, func(_ int, path string, n ast.Node) {
		before := len(d.problems)
		if d.value(path, n, read); len(d.problems) > before {
			skip()
		}
	})
}

// Node is a part of a YAML file that is not a configuration, but has the same syntax.
type Node struct {
	// Key is set for the children of a mapping. Line and Column are then the position of the key.
	Key          string
	Line, Column int
	// Value is text, a list ([]any) or an option.Mapping, as option.Definitions.Encode accepts them.
	Value    any
	Children []*Node // of a list or a mapping
}

// ReadNodes reads a YAML file with the encodings and the restrictions of a configuration. The value of an
// empty file, and of a key without a value, is the empty text.
func ReadNodes(name string, src []byte) (*Node, []Problem) {
	text, problems := Text(name, src)
	if len(problems) > 0 {
		return nil, problems
	}
	d, top := &decoder{name: name}, &Node{Line: 1, Column: 1, Value: ""}
	if root, ok := d.parse(span{text: text}); ok && root != nil {
		top = d.node(root)
	}
	return top, d.problems
}

// node converts n, and reports keys that occur twice.
func (d *decoder) node(n ast.Node) *Node {
	at := startOf(n)
	out := &Node{Line: at.line, Column: at.column}
	switch n := n.(type) {
	case *ast.SequenceNode:
		items := make([]any, len(n.Values))
		for i, v := range n.Values {
			out.Children = append(out.Children, d.node(v))
			items[i] = out.Children[i].Value
		}
		out.Value = items
	case *ast.MappingNode, *ast.MappingValueNode:
		pairs, _ := d.pairs("", n)
		m, first := option.Mapping{}, make(map[string]int)
		for _, p := range pairs {
			c, at := d.node(p.Value), positionOf(p.Key.GetToken())
			c.Key, c.Line, c.Column = keyText(p), at.line, at.column
			if line, taken := first[c.Key]; taken {
				d.report(at, c.Key, "the key is listed twice, first in line %d: remove one of them", line)
			}
			first[c.Key] = at.line
			out.Children, m = append(out.Children, c), append(m, option.Pair{Name: c.Key, Value: c.Value})
		}
		out.Value = m
	default:
		s, ok := scalarText(n)
		if out.Value = s; !ok {
			d.wrong("", n, "a value, a list or a mapping")
		}
	}
	return out
}

// FormatValue returns a value such as that of a Node as YAML on one line.
func FormatValue(v any) string { return valueText(v) }
