package classify

import (
	"fmt"
	"slices"
	"strings"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"

	"port67/storage/config"
	"port67/storage/option"
	"port67/storage/option6"
)

// Limits of one expression, which is evaluated while a client waits, possibly thousands of times per second.
// The library's cost is about 1 per step plus 0.1 per octet that the step touches.
const (
	nestingMax      = 64
	regexProgramMax = 2048
	costMax         = 50_000
)

// compiler turns the expressions of one configuration into programs.
type compiler struct {
	env         *cel.Env
	config      *config.Config
	definitions *option.Definitions
	above       map[string]*config.Class // the classes that are compiled already

	// The input of the index: the subjects by their text, and how many tests have a key.
	subjects map[string]*subject
	shared   map[key]int
}

// expression is a compiled test or template.
type expression struct {
	program   cel.Program // nil if compilation failed, or if the class is a value of a template
	condition condition
}

// newEnv returns the language of the expressions, which depends only on the definitions of options.
func newEnv(definitions *option.Definitions) (*cel.Env, error) {
	registry, err := types.NewRegistry()
	if err != nil {
		return nil, fmt.Errorf("expressions: %w", err)
	}
	options := append([]cel.EnvOption{
		cel.CustomTypeProvider(fields{registry}), cel.CustomTypeAdapter(registry),
		cel.ClearMacros(), // Macros are loops; without them every expression terminates quickly.
		cel.ParserRecursionLimit(nestingMax),
		cel.RegexProgramSizeLimit(regexProgramMax),
		cel.ASTValidators(cel.ValidateRegexLiterals()),
	}, words(definitions)...)
	env, err := cel.NewEnv(options...)
	if err != nil {
		return nil, fmt.Errorf("expressions: %w", err)
	}
	return env, nil
}

func newCompiler(c *config.Config, s *Set) *compiler {
	return &compiler{
		env: s.env, config: c, definitions: s.definitions, above: map[string]*config.Class{},
		subjects: map[string]*subject{}, shared: map[key]int{},
	}
}

// compile compiles an expression of class i with the result type want, or returns its problems. It
// recovers from panics in the library, because no configuration may crash a node.
func (c *compiler) compile(i int, path, text string, want *cel.Type,
) (compiled expression, problems []config.Problem) {
	report := func(line, column int, format string, args ...any) {
		problem := config.Problem{Path: path, Text: fmt.Sprintf(format, args...)}
		if strings.Contains(text, "\n") {
			problem.Text = fmt.Sprintf("line %d, column %d of the expression: %s", line, column+1,
				problem.Text)
		} else {
			problem.Offset = column
		}
		problems = append(problems, problem)
	}
	defer func() {
		if r := recover(); r != nil {
			report(1, 0, "not a valid expression: %v", r)
			compiled = expression{}
		}
	}()
	checked, issues := c.env.Compile(text)
	if issues.Err() != nil {
		for _, e := range issues.Errors() {
			report(e.Location.Line(), e.Location.Column(), "%s", rewordError(e.Message))
		}
		return expression{}, problems
	}
	tree := checked.NativeRep()
	ast.PostOrderVisit(tree.Expr(), ast.NewExprVisitor(func(e ast.Expr) {
		if why := c.checkCall(i, tree, e); why != "" {
			at := tree.SourceInfo().GetStartLocation(e.ID())
			report(at.Line(), at.Column(), "%s", why)
		}
	}))
	if out := checked.OutputType(); !out.IsExactType(want) && !out.IsExactType(types.DynType) {
		report(1, 0, "the expression is of type %s, but must be of type %s", cel.FormatCELType(out),
			cel.FormatCELType(want))
	}
	if len(problems) > 0 {
		return expression{}, problems
	}
	p, err := c.env.Program(checked, cel.EvalOptions(cel.OptOptimize), cel.CostLimit(costMax))
	if err != nil {
		report(1, 0, "%v", err)
		return expression{}, problems
	}
	return expression{p, c.conditionOf(tree, tree.Expr())}, nil
}

// rewordError rewrites a message of the library for administrators.
func rewordError(message string) string {
	if message == "invalid matches argument" {
		return "the pattern of matches is not a valid regular expression (RE2), or is too large"
	}
	message, _, _ = strings.Cut(message, " expecting {") // Drop the long list of expected tokens.
	message = strings.ReplaceAll(message, " (in container '')", "")
	message = strings.ReplaceAll(message, "\n", " ")
	if strings.HasPrefix(message, "undeclared reference") {
		message += `: read an option with pkt.option("vendor-class-identifier"); ` +
			"see docs/operations/classes.md"
	}
	return message
}

// checkCall returns the problem with a call in the expression of class i, or "": an unknown option, a class
// that is not defined above, or a pattern that is not a literal. The library cannot check these.
func (c *compiler) checkCall(i int, tree *ast.AST, e ast.Expr) string {
	if e.Kind() != ast.CallKind {
		return ""
	}
	call := e.AsCall()
	args := call.Args()
	switch name := call.FunctionName(); name {
	case memberCall:
		member, _ := literal(args[0]).(types.String)
		return c.noMember(i, string(member))
	case "matches":
		if _, ok := literal(args[len(args)-1]).(types.String); !ok {
			return "the pattern of matches must be a literal, because a pattern from a message could be " +
				"of any size"
		}
	case "option", "raw", "has", "sub":
		if v := literal(args[0]); v != nil && call.IsMemberFunction() {
			return c.noOption(tree.GetType(call.Target().ID()).TypeName(), v)
		}
	}
	return ""
}

// noOption returns the reason why v does not name an option of the given type of message or relay agent, or
// "".
func (c *compiler) noOption(of string, v ref.Val) string {
	var err error
	switch of {
	case packetType.TypeName():
		_, err = c.definitions.Find(optionName(v))
	case packet6Type.TypeName(), relay6Type.TypeName():
		_, err = option6.Find(optionName(v))
	}
	if err != nil {
		return err.Error()
	}
	return ""
}

// noMember returns the reason why class i cannot refer to the class name, or "".
func (c *compiler) noMember(i int, name string) string {
	above := config.ReadyMade()
	if base, _ := config.TemplateOf(name); c.above[base] != nil {
		if why := config.ForeignClass(c.config.Classes[i].Part, c.above[base]); why != "" {
			return why
		}
	}
	if c.above[name] != nil || slices.Contains(above, name) {
		return ""
	}
	if template, ok := config.TemplateOf(name); ok && c.above[template] != nil {
		_, good := config.ClassOfValue(template, name[len(template)+1:])
		if good && c.above[template].Template != "" {
			return ""
		}
	}
	for j := range c.config.Classes[:i] {
		above = append(above, c.config.Classes[j].Name)
	}
	hasName := func(class config.Class) bool { return class.Name == name }
	if slices.ContainsFunc(c.config.Classes[i:], hasName) {
		return fmt.Sprintf("class %s is not defined above this class: member can refer only to "+
			"earlier classes", name)
	}
	return fmt.Sprintf("class %s unknown%s: define it above, or use a ready-made class", name,
		config.Suggest(name, above))
}
