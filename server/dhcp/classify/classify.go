// Package classify determines the classes of a client. It compiles the class expressions of a configuration
// once, and evaluates those that the configuration uses for each message.
//
// Read this file first, then words.go and words6.go, which define the vocabulary of the expressions;
// docs/operations/classes.md describes it for administrators. No other package uses the expression library
// (CEL).
//
// Package dhcp4 uses the expressions through a port, and so stays pure.
//
// Imports produce thousands of tests for equal values and prefixes. An index evaluates each compared
// expression once, and then only the tests that can be true. So an error elsewhere in a test that cannot be
// true is not reported.
//
// This package is a codec.
package classify

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/types"

	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option"
	"port67/storage/option/opt4"
)

// Packet holds the parts of a client's message that expressions can read.
type Packet struct {
	Type                           string // DISCOVER, REQUEST, DECLINE, RELEASE, INFORM or BOOTP
	HType, HLen, Hops              uint8
	XID                            uint32
	Secs, Flags                    uint16
	CIAddr, GIAddr, Source, Target netip.Addr // an invalid address reads as 0.0.0.0
	CHAddr                         []byte     // HLen octets
	File, SName                    []byte     // up to the first NUL
	Interface                      string
	Relayed                        bool
	RelayInfo                      []byte        // option 82; empty if there is none
	Options                        Options       // all other options
	Now                            config.Moment // time of the evaluation
	// IPv6 returns the DHCPv6-only parts, and is called only if a class reads them. It is nil for DHCPv4
	// messages. The parts that both protocols have are in the fields above, in their DHCPv4 form.
	IPv6 func() *Packet6

	readsGUIDs bool // as in Set
}

// hardware returns the client's hardware address or, if it has none, the GUID of its InfiniBand port.
func (p *Packet) hardware() []byte {
	if len(p.CHAddr) > 0 || !p.readsGUIDs {
		return p.CHAddr
	}
	if p.IPv6 != nil {
		return []byte(lease.GUIDOf(lease.DUIDKey(p.IPv6().DUID), ""))
	}
	id, _ := p.get(opt4.ClientID)
	return []byte(lease.GUIDOf(lease.ClientIDKey(id), ""))
}

// get returns the value of an option and whether it is present.
func (p *Packet) get(code uint8) ([]byte, bool) {
	if code == opt4.RelayInfo {
		return p.RelayInfo, len(p.RelayInfo) > 0
	}
	return p.Options.Get(code)
}

// Options gives access to the options of a message, with split options concatenated (RFC 3396).
type Options interface {
	// Get returns the value of an option and whether it is present.
	Get(code uint8) ([]byte, bool)
}

// Set holds the compiled classes of one configuration. It is immutable.
type Set struct {
	config      *config.Config
	env         *cel.Env
	used        []usedClass
	named       map[string]bool // the names in used
	index       *index
	classes     []class
	byName      map[string]int
	definitions *option.Definitions
	templates   []int             // indexes into classes of the templates that reservations use
	reserved    func(string) bool // reports whether a reservation exists for a class
	readsGUIDs  bool              // see config.Compiled.ReadsGUIDs
}

// class is a configured class with its compiled expression.
type class struct {
	name     string
	template bool
	expression
}

// usedClass is a class that the configuration uses.
type usedClass struct {
	name      string
	readyMade bool
	index     int    // into Set.classes: the class, or the template of which it is a value
	value     string // the template's value
	// values is true if every value of the template matters, because each has a limit.
	values bool
	// dated marks a class that contains all clients, either before the moment at or from then on.
	dated, before bool
	at            config.Moment
}

// New compiles the expressions of c. An expression that does not compile is returned as a problem, and its
// class appears as undecided in the class lists of clients. This cannot happen if the same release has
// checked the configuration.
func New(c *config.Compiled) (*Set, []config.Problem) { return NewAfter(nil, c) }

// NewAfter is New for a configuration that follows that of previous, whose compiled tests it reuses. previous
// may be nil.
func NewAfter(previous *Set, c *config.Compiled) (*Set, []config.Problem) {
	s := &Set{byName: make(map[string]int), named: make(map[string]bool), definitions: c.Config.Definitions()}
	s.readsGUIDs = c.ReadsGUIDs()
	var problems []config.Problem
	var compiled *compiler
	if len(c.Config.Classes) > 0 {
		compiled, problems = s.compile(c.Config, cmp.Or(previous, new(Set)))
	}
	for _, name := range c.Named {
		if c.IsLabel(name) { // The reservation decides, and no expression.
			continue
		}
		n := usedClass{name: name, index: -1}
		if i, ok := s.byName[name]; ok {
			n.index = i
		}
		if template, ok := config.TemplateOf(name); ok {
			n.index, n.value = s.byName[template], name[len(template)+1:]
		}
		n.values = n.index >= 0 && n.value == "" && c.Quotas.CountsValues(name)
		n.at, n.before, n.dated = config.DatedClass(name)
		n.readyMade = n.index < 0
		s.used, s.named[name] = append(s.used, n), true
	}
	s.reserved, s.index = c.ReservesClass, newIndex(s, compiled)
	for _, name := range c.ReservingTemplates {
		s.templates = append(s.templates, s.byName[name])
	}
	return s, problems
}

// Check returns the problems of the expressions in c, in file order. It does not repeat the problems that
// Validate finds.
func Check(c *config.Config) []config.Problem {
	if len(c.Classes) == 0 {
		return nil
	}
	_, problems := new(Set).compile(c, new(Set))
	return problems
}

// Accept returns all problems of a configuration that Validate does not find: expressions that do not
// compile, contradictions, and names that are really lists. Every program that reads a user's configuration
// passes Accept to the file decoder, so that all programs accept the same files.
func Accept(c *config.Config) []config.Problem { return accept(c, Check(c)) }

// accept adds the other problems of c to those of its expressions.
func accept(c *config.Config, ofExpressions []config.Problem) []config.Problem {
	return slices.Concat(ofExpressions, c.Contradictions(), c.JoinedNames(nil))
}

// compile compiles the classes of c into s and returns their problems. It reuses the tests of previous.
func (s *Set) compile(c *config.Config, previous *Set) (*compiler, []config.Problem) {
	known := knownTests(previous.config, c)
	s.byName = make(map[string]int, len(c.Classes))
	s.definitions = c.Definitions()
	s.env = previous.env // Each reused test would otherwise keep an environment of its own alive.
	if known == nil {
		var err error
		if s.env, err = newEnv(s.definitions); err != nil {
			return nil, []config.Problem{{Path: "classes", Text: err.Error()}}
		}
	}
	e := newCompiler(c, s)
	s.config = c
	var problems []config.Problem
	for i := range c.Classes {
		from := &c.Classes[i]
		one := class{name: from.Name, template: from.Template != ""}
		path := fmt.Sprintf("classes[%d].", i)
		var found []config.Problem
		switch at, isKnown := known[from.Test]; {
		case from.Template != "":
			one.expression, found = e.compile(i, path+"template", from.Template, types.StringType)
		case isKnown && previous.classes[at].program != nil:
			one.program = previous.classes[at].program
			one.condition = e.adopt(previous.classes[at].condition)
		case from.Test != "":
			one.expression, found = e.compile(i, path+"test", from.Test, types.BoolType)
		}
		problems = append(problems, found...)
		s.classes = append(s.classes, one)
		if _, taken := s.byName[from.Name]; !taken {
			s.byName[from.Name], e.above[from.Name] = i, from
		}
	}
	return e, problems
}

// Of returns the classes of the sender of p, among those that the configuration uses and in its order. known
// is true if the sender has a reservation on its link. A test that fails counts as false and is reported in
// errors. Of keeps no reference to p.
//
// The evaluation is bounded: expressions have no loops, and each has a cost limit (costMax).
func (s *Set) Of(p *Packet, known bool) (names []string, errs []error) {
	if len(s.used)+len(s.templates) == 0 {
		return nil, nil
	}
	p.readsGUIDs = s.readsGUIDs
	e := evaluation{set: s, packet: p, known: known}
	for _, i := range s.index.candidates(&e) {
		n := &s.used[i]
		in := false
		switch {
		case n.dated:
			in = p.Now < n.at == n.before
		case n.readyMade:
			in = readyMade(n.name, p, known)
		case s.classes[n.index].undecided(n):
			names = append(names, config.Undecided(n.name))
			e.errors = append(e.errors,
				&config.ClassError{Class: n.name, Err: errors.New("its expression was not compiled")})
		default:
			in = e.in(n.index, n.value)
		}
		if in {
			names = append(names, n.name)
		}
		if in && n.values {
			names = s.withValue(names, n.name, e.done[n.index].value)
		}
	}
	for _, i := range s.templates {
		name, made := e.made(i)
		if made && s.reserved(name) && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names, e.errors
}

// withValue appends the class for a template's value, unless the configuration names that class, in which
// case Of appends it separately.
func (s *Set) withValue(names []string, template, value string) []string {
	name, ok := config.ClassOfValue(template, value)
	if !ok || s.named[name] {
		return names
	}
	return append(names, name)
}

// made returns the class for the value that template i yields, if it yields one.
func (e *evaluation) made(i int) (string, bool) {
	if !e.in(i, "") {
		return "", false
	}
	return config.ClassOfValue(e.set.classes[i].name, e.done[i].value)
}

// undecided reports whether membership in the class is unknown, because the class was not compiled.
func (c *class) undecided(n *usedClass) bool {
	return c.program == nil && (n.value == "" || c.template)
}

// evaluation evaluates the classes of one message on demand, and caches the results.
type evaluation struct {
	set     *Set
	packet  *Packet
	packet6 *Packet6 // nil until an expression reads it
	known   bool
	done    map[int]verdict // by class index; nil until the first class is evaluated
	errors  []error
	absent  bool // the current expression has read an option that the message lacks
}

// verdict is the result of one expression.
type verdict struct {
	in    bool
	value string // the value of a template
}

// in reports whether the client is in class i. If i is a template and value is not empty, the template must
// also yield that value.
func (e *evaluation) in(i int, value string) bool {
	if e.done == nil {
		e.done = map[int]verdict{}
	}
	v, judged := e.done[i]
	if !judged {
		e.done[i] = v // Set first, so that a class cannot recurse into itself.
		in, made, err := e.judge(&e.set.classes[i])
		if err != nil {
			e.errors = append(e.errors, &config.ClassError{Class: e.set.classes[i].name, Err: err})
		}
		v = verdict{in: in, value: made}
		e.done[i] = v
	}
	return v.in && (value == "" || v.value == value)
}

// noOverload is the library's error text for an argument of the wrong type.
const noOverload = "no such overload"

// judge evaluates the expression of c. A type error caused by an absent option counts as false and is not
// reported, because most messages lack the options that classes test.
func (e *evaluation) judge(c *class) (in bool, value string, err error) {
	if c.program == nil {
		return false, "", nil
	}
	outer := e.absent // Evaluations nest when an expression calls member.
	e.absent = false
	result, _, err := c.program.Eval(e)
	absent := e.absent
	e.absent = outer
	switch {
	case err != nil && absent && strings.Contains(err.Error(), noOverload):
		return false, "", nil
	case err != nil:
		return false, "", err
	}
	switch r := result.(type) {
	case types.Bool:
		if !c.template {
			return bool(r), "", nil
		}
	case types.String:
		if !c.template {
			break
		}
		if r == "" {
			return false, "", nil
		}
		if _, ok := config.ClassOfValue(c.name, string(r)); !ok {
			return false, "", fmt.Errorf("%q: the value of a template must be at most %d printable ASCII "+
				"characters", string(r), config.ValueOctetsMax)
		}
		return true, string(r), nil
	case types.Null:
		return false, "", nil // The option is absent.
	}
	want := "true or false"
	if c.template {
		want = "a string"
	}
	return false, "", fmt.Errorf("the result is of type %s, but must be %s", result.Type().TypeName(), want)
}

// member reports whether the client is in the named class. The compiler has verified that the class exists.
func (e *evaluation) member(name string) bool {
	if i, ok := e.set.byName[name]; ok && e.set.classes[i].program != nil {
		return e.in(i, "")
	}
	if template, ok := config.TemplateOf(name); ok {
		i, known := e.set.byName[template]
		return known && e.in(i, strings.TrimPrefix(name, template+":"))
	}
	return readyMade(name, e.packet, e.known)
}
