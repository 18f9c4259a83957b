package classify

import (
	"fmt"
	"strings"

	"cel.dev/cel-go/common"
	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/overloads"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/parser"

	"port67/storage/config"
)

// Warnings returns the comparisons in the expressions of c whose text can never match, each with the right
// spelling. It skips the expressions that old has too. old may be nil.
func Warnings(c, old *config.Config) (found []config.Problem) {
	skipped := map[string]bool{"": true}
	if old != nil {
		for i := range old.Classes {
			skipped[old.Classes[i].Test] = true
			skipped[old.Classes[i].Template] = true
		}
	}
	p, err := parser.NewParser(parser.MaxRecursionDepth(nestingMax))
	if err != nil {
		return nil
	}
	for i := range c.Classes {
		key, text := "test", c.Classes[i].Test
		if text == "" {
			key, text = "template", c.Classes[i].Template
		}
		if !skipped[text] {
			found = append(found, misspelt(p, fmt.Sprintf("classes[%d].%s", i, key), text)...)
		}
	}
	return found
}

// misspelt returns the warnings about one expression. Check reports an expression that cannot be parsed.
func misspelt(p *parser.Parser, path, text string) (found []config.Problem) {
	tree, issues := p.Parse(common.NewTextSource(text))
	if len(issues.GetErrors()) > 0 {
		return nil
	}
	ast.PostOrderVisit(tree.Expr(), ast.NewExprVisitor(func(e ast.Expr) {
		function, subject, values := comparisonIn(e)
		if subject == nil {
			return
		}
		form, fixed := spellingOf(subject)
		if !fixed {
			return
		}
		name, _ := parser.Unparse(subject, tree.SourceInfo()) // A parsed expression can be written again.
		for _, value := range values {
			words, isText := literal(value).(types.String)
			problem := config.Problem{Path: path, Text: form.mismatch(name, function, string(words))}
			if !isText || problem.Text == "" {
				continue
			}
			if !strings.Contains(text, "\n") {
				problem.Offset = tree.SourceInfo().GetStartLocation(value.ID()).Column()
			}
			found = append(found, problem)
		}
	}))
	return found
}

// comparisonIn returns what e compares, and with which values. Its function is operators.Equals for all
// comparisons of whole texts. subject is nil if e is no comparison.
func comparisonIn(e ast.Expr) (function string, subject ast.Expr, values []ast.Expr) {
	if e.Kind() != ast.CallKind {
		return "", nil, nil
	}
	call := e.AsCall()
	args := call.Args()
	if call.IsMemberFunction() {
		args = append([]ast.Expr{call.Target()}, args...)
	}
	if len(args) != 2 {
		return "", nil, nil
	}
	switch function = call.FunctionName(); function {
	case operators.Equals, operators.NotEquals:
		if literal(args[0]) != nil {
			return operators.Equals, args[1], args[:1]
		}
		return operators.Equals, args[0], args[1:]
	case operators.In:
		return operators.Equals, args[0], membersOf(args[1])
	case overloads.StartsWith, overloads.EndsWith, overloads.Contains, overloads.Matches:
		return function, args[0], args[1:]
	}
	return "", nil, nil
}

// membersOf returns the elements of a list, or the keys of a map.
func membersOf(e ast.Expr) (members []ast.Expr) {
	if e.Kind() == ast.ListKind {
		return e.AsList().Elements()
	}
	if e.Kind() == ast.MapKind {
		for _, entry := range e.AsMap().Entries() {
			members = append(members, entry.AsMapEntry().Key())
		}
	}
	return members
}
