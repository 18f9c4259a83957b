package classify

import (
	"slices"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/overloads"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/parser"
)

// A class is found through an index if its test compares a value with a literal, using ==, in, startsWith or
// substring(x, 0, n) ==. Because of the index, 5,000 such classes together cost only 7 µs per message. Each
// class with another kind of test costs about a microsecond per message.

// key is a comparison with a literal: a subject, such as pkt.chaddr, equals a value or begins with it.
type key struct {
	subject *subject
	value   string
	octets  bool // the value is of type bytes, and not a string
	prefix  bool
}

// subject is an expression that tests compare with literals.
type subject struct {
	text    string
	tree    *ast.AST
	program cel.Program // nil until the subject is in an index
	lengths []int       // of its prefixes
	// all holds its classes, and mistyped those whose tests report an error if it is of type bytes.
	all, mistyped []int
}

// condition is the part of a test that the index understands. It is a key, or consists of parts. Without
// either, it says nothing.
type condition struct {
	key
	parts []condition
	any   bool // one part is enough; otherwise all are needed
}

// index finds the classes that a message can be in, without evaluating the other tests. It only saves work:
// the test of each class that it finds is still evaluated. Classes are named by their positions in Set.used.
type index struct {
	always   []int
	subjects []*subject
	byKey    map[key][]int
	// byValue holds the values of each template, by the template's index in Set.classes.
	byValue   map[int]map[string]int
	templates []int
}

// conditionOf returns what must hold if e is true.
func (c *compiler) conditionOf(tree *ast.AST, e ast.Expr) (out condition) {
	if e.Kind() != ast.CallKind {
		return out
	}
	call := e.AsCall()
	switch name, args := call.FunctionName(), call.Args(); {
	case name == operators.LogicalAnd, name == operators.LogicalOr:
		for _, arg := range args {
			out.parts = append(out.parts, c.conditionOf(tree, arg))
		}
		out.any = name == operators.LogicalOr
	case name == operators.Equals && literal(args[0]) != nil:
		out.key = c.keyOf(tree, args[1], literal(args[0]), false)
	case name == operators.Equals:
		out.key = c.keyOf(tree, args[0], literal(args[1]), false)
	case name == operators.In && args[1].Kind() == ast.ListKind:
		for _, element := range args[1].AsList().Elements() {
			out.parts = append(out.parts, condition{key: c.keyOf(tree, args[0], literal(element), false)})
		}
		out.any = true
	case name == overloads.StartsWith && call.IsMemberFunction():
		out.key = c.keyOf(tree, call.Target(), literal(args[0]), true)
	}
	return out
}

// keyOf returns the key that compares e with a literal, or the zero key if the literal is no string or bytes.
func (c *compiler) keyOf(tree *ast.AST, e ast.Expr, value ref.Val, prefix bool) (k key) {
	switch v := value.(type) {
	case types.String:
		k = key{value: string(v), prefix: prefix}
	case types.Bytes:
		k = key{value: string(v), octets: true}
		if call := e.AsCall(); e.Kind() == ast.CallKind && call.FunctionName() == "substring" &&
			literal(call.Args()[1]) == types.Int(0) && literal(call.Args()[2]) == types.Int(len(v)) {
			e, k.prefix = call.Args()[0], true
		}
	default:
		return key{}
	}
	text, err := parser.Unparse(e, tree.SourceInfo())
	if err != nil {
		return key{}
	}
	if c.subjects[text] == nil {
		part := ast.NewCheckedAST(ast.NewAST(e, tree.SourceInfo()), tree.TypeMap(), tree.ReferenceMap())
		c.subjects[text] = &subject{text: text, tree: part}
	}
	k.subject = c.subjects[text]
	c.shared[k]++
	return k
}

// adopt returns a copy of a condition of another Set, with the subjects of c.
func (c *compiler) adopt(other condition) condition {
	own := condition{key: other.key, any: other.any}
	if s := other.subject; s != nil {
		if c.subjects[s.text] == nil {
			c.subjects[s.text] = &subject{text: s.text, tree: s.tree, program: s.program}
		}
		own.subject = c.subjects[s.text]
		c.shared[own.key]++
	}
	own.parts = slices.Grow(own.parts, len(other.parts))
	for _, part := range other.parts {
		own.parts = append(own.parts, c.adopt(part))
	}
	return own
}

// keysOf returns keys of which one must match if a condition holds, and the number of tests with these keys.
// Of several conditions that are all needed, it takes the rarest. It returns no keys if it knows none.
func (c *compiler) keysOf(of condition) (keys []key, tests int) {
	if of.subject != nil {
		return []key{of.key}, c.shared[of.key]
	}
	for _, part := range of.parts {
		switch some, count := c.keysOf(part); {
		case of.any && some == nil:
			return nil, 0
		case of.any:
			keys, tests = append(keys, some...), tests+count
		case some != nil && (keys == nil || count < tests):
			keys, tests = some, count
		}
	}
	return keys, tests
}

// newIndex indexes the classes of s. c is nil if the configuration defines no class.
func newIndex(s *Set, c *compiler) *index {
	x := &index{byKey: map[key][]int{}, byValue: map[int]map[string]int{}}
	for at := range s.used {
		n := &s.used[at]
		switch {
		case n.dated || n.readyMade || s.classes[n.index].undecided(n):
			x.always = append(x.always, at)
		case n.value != "" && s.classes[n.index].template:
			if x.byValue[n.index] == nil {
				x.byValue[n.index], x.templates = map[string]int{}, append(x.templates, n.index)
			}
			x.byValue[n.index][n.value] = at
		default:
			if keys, _ := c.keysOf(s.classes[n.index].condition); !x.add(c, keys, at) {
				x.always = append(x.always, at)
			}
		}
	}
	return x
}

// add enters a class under its keys, and reports whether it has done so.
func (x *index) add(c *compiler, keys []key, at int) bool {
	for _, k := range keys {
		s := k.subject
		if s.program == nil {
			program, err := c.env.PlanProgram(s.tree, cel.EvalOptions(cel.OptOptimize), cel.CostLimit(costMax))
			if err != nil {
				return false
			}
			s.program = program
			s.tree = nil
		}
		if len(s.all) == 0 {
			x.subjects = append(x.subjects, s)
		}
		if k.prefix && !slices.Contains(s.lengths, len(k.value)) {
			s.lengths = append(s.lengths, len(k.value))
		}
		if k.prefix && !k.octets {
			s.mistyped = append(s.mistyped, at)
		}
		s.all, x.byKey[k] = append(s.all, at), append(x.byKey[k], at)
	}
	return len(keys) > 0
}

// candidates returns, in order, the classes that the message of e may be in.
func (x *index) candidates(e *evaluation) []int {
	if len(x.subjects)+len(x.templates) == 0 {
		return x.always
	}
	found := slices.Clone(x.always)
	for _, i := range x.templates {
		if !e.in(i, "") {
			continue
		}
		if at, ok := x.byValue[i][e.done[i].value]; ok {
			found = append(found, at)
		}
	}
	for _, s := range x.subjects {
		result, _, _ := s.program.Eval(e)
		switch v := result.(type) {
		case types.String:
			found = x.look(found, key{subject: s, value: string(v)})
		case types.Bytes:
			found = x.look(found, key{subject: s, value: string(v), octets: true})
			found = append(found, s.mistyped...)
		case types.Null: // The option is absent.
		default: // The tests have to show what an error or another type means.
			found = append(found, s.all...)
		}
	}
	slices.Sort(found)
	return slices.Compact(found)
}

// look appends the classes whose keys match a subject's value.
func (x *index) look(found []int, k key) []int {
	found = append(found, x.byKey[k]...)
	for _, length := range k.subject.lengths {
		if length <= len(k.value) {
			found = append(found, x.byKey[key{k.subject, k.value[:length], k.octets, true}]...)
		}
	}
	return found
}
