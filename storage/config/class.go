package config

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Class is a group of clients that is defined by a test or a template. server/dhcp/classify compiles and
// evaluates the expressions; the code that decides about a client receives only the names of its classes.
type Class struct {
	// Name identifies the class in guards. NAME:VALUE is the class of clients for which the template NAME
	// yields VALUE. Such a class has no test or template, and needs to be listed only to give it settings.
	Name     string `json:"name"`
	Test     string `json:"test,omitempty"`
	Template string `json:"template,omitempty"`
	// Ignore leaves the clients of the class unanswered (V4-088).
	Ignore bool `json:"ignore,omitempty"`
	// Limit is the maximum number of addresses that the clients of the class may hold together. For a
	// template it applies to each value. 0 means no limit or, for a value, the limit of its template.
	Limit uint32 `json:"limit,omitempty"`
	Settings
	Owner
}

var classKeys = []Entry[Class]{
	{
		Key: Key{Name: "name", Text: "The name of the class. To give one value of the template `NAME` its " +
			"own settings, add a class named `NAME:VALUE` without an expression. Required."},
		field: plain(words, func(c *Class) *string { return &c.Name }), names: true,
	},
	{
		Key: Key{Name: "test", Text: "A CEL expression that is true for the clients of the class. Use " +
			"`member(\"NAME\")` to refer to a class that is defined earlier. See " +
			"docs/operations/classes.md. " +
			"An expression can be at most 4096 bytes long. `member(\"known\")` is false for a " +
			"client whose reservation names a class."},
		field: plain(words.called("expression"), func(c *Class) *string { return &c.Test }),
	},
	{
		Key: Key{Name: "template", Text: "A CEL expression that yields a text for each client. The client " +
			"is then in this class and in the class `NAME:VALUE`. A value may consist of at most 64 " +
			"printable ASCII characters; an empty value yields no class."},
		field: plain(words.called("expression"), func(c *Class) *string { return &c.Template }),
	},
	{
		Key: Key{Name: "ignore", Default: "off", Text: "Do not answer the clients of the class. Their " +
			"RELEASE and DECLINE messages are still accepted."},
		field: toggle(func(c *Class) *bool { return &c.Ignore }),
	},
	{
		Key: Key{Name: "limit", Default: "off", Text: "The maximum number of addresses that the clients of " +
			"the class may hold together, counted like `limits.bindings-per-circuit`. For a template the limit " +
			"applies to each value, and a value can have its own limit. " +
			"After you set the limit, an existing lease is counted the next time that a message " +
			"from its client is written to the Raft log."},
		field: plain(quotas, func(c *Class) *uint32 { return &c.Limit }),
	},
	inheriting(func(c *Class) *Settings { return &c.Settings }),
}

// The built-in classes. Known contains the clients that have a reservation on their current link, and Unknown
// all others. The answering node adds one of the two to a client's classes, and Apply checks that choice
// again. The other classes are derived from the client's message.
const (
	Known        = "known"
	Unknown      = "unknown"
	BOOTP        = "bootp"          // no option 53 (RFC 1534)
	PXE          = "pxe"            // vendor class PXEClient
	PXEBIOS      = "pxe-bios"       // PXE clients by option 93 (RFC 4578 §2.1): PC BIOS
	PXEUEFIIA32  = "pxe-uefi-ia32"  // 32-bit UEFI
	PXEUEFIX64   = "pxe-uefi-x64"   // 64-bit UEFI
	PXEUEFIARM64 = "pxe-uefi-arm64" // UEFI on 64-bit ARM
	HTTPClient   = "http-client"    // UEFI HTTP boot
	IPXE         = "ipxe"           // iPXE, by its user class or its option 175
	RandomMAC    = "random-mac"     // a randomized hardware address (W-010)
)

// ReadyMade returns the names of the built-in classes, Known and Unknown first.
func ReadyMade() []string {
	return []string{
		Known, Unknown, BOOTP, PXE, PXEBIOS, PXEUEFIIA32, PXEUEFIX64, PXEUEFIARM64, HTTPClient, IPXE, RandomMAC,
	}
}

const (
	// notPrefix before the name of a class in a guard excludes its clients.
	notPrefix = "not-"
	// undecidedPrefix marks a class, in a client's list of classes, whose test the node could not compile.
	// The client then passes neither the guards that require the class nor the guards that exclude it.
	undecidedPrefix = "?"
	// valueMark separates the name of a template from a value.
	valueMark = ":"
)

// Limits for classes. They are needed because every test may be evaluated for every message, and the names of
// a client's classes are written to the log.
const (
	classesMax      = 16384
	testOctetsMax   = 4096
	ValueOctetsMax  = 64     // of a value that a template yields
	guardClassesMax = 64     // in one guard
	namedMax        = 262144 // in all guards together
)

// Undecided returns the entry in a client's classes that marks a class whose test could not be compiled.
func Undecided(name string) string { return undecidedPrefix + name }

// ClassOfValue returns the name of the class for one value of the template name. It returns false if the
// value is empty, is longer than ValueOctetsMax octets, contains anything but printable ASCII, or begins or
// ends with a space.
func ClassOfValue(name, value string) (string, bool) {
	if value == "" || len(value) > ValueOctetsMax || strings.TrimSpace(value) != value {
		return "", false
	}
	for _, b := range []byte(value) {
		if b < 0x20 || b > 0x7e {
			return "", false
		}
	}
	return name + valueMark + value, true
}

// TemplateOf returns the template that a class is a value of.
func TemplateOf(name string) (template string, ok bool) {
	template, _, ok = strings.Cut(name, valueMark)
	return template, ok
}

// guard restricts something to the clients of certain classes. The zero guard admits all clients.
type guard struct{ only, without []string }

// compiledOption is an option with its guard.
type compiledOption struct {
	Option
	guard    guard
	template bool
}

// compileGuard builds a guard from a configured list of classes. Any plain class admits a client, and any
// class with the prefix not- excludes it.
func compileGuard(classes []string) guard {
	var g guard
	for _, name := range classes {
		if excluded, ok := strings.CutPrefix(name, notPrefix); ok {
			g.without = append(g.without, excluded, Undecided(excluded))
		} else {
			g.only = append(g.only, name)
		}
	}
	return g
}

// open reports whether the guard lets a client of these classes pass.
func (g *guard) open(classes []string) bool {
	for _, c := range g.without {
		if slices.Contains(classes, c) {
			return false
		}
	}
	for _, c := range g.only {
		if slices.Contains(classes, c) {
			return true
		}
	}
	return len(g.only) == 0
}

// rejectsAll reports whether the guard rejects all clients of class, which is Known or Unknown, regardless of
// their other classes.
func (g *guard) rejectsAll(class string) bool {
	if slices.Contains(g.without, class) {
		return true
	}
	mayOpen := func(c string) bool { return c == class || c != Known && c != Unknown }
	return len(g.only) > 0 && !slices.ContainsFunc(g.only, mayOpen)
}

// Open reports whether a client of these classes may use the pool. The client must be in one of the pool's
// classes, if the pool lists any, and in none of its excluded classes. Open does not check the subnet.
func (p *CompiledPool) Open(classes []string) bool { return p.guard.open(classes) }

// Open reports whether a client of these classes may get an address of s, including a reserved address. Both
// s and its shared network must admit the client, by the same rule as for pools.
func (s *CompiledSubnet) Open(classes []string) bool {
	return s.guard.open(classes) && s.Link.guard.open(classes)
}

// Denies reports whether clients of these classes must not be answered.
func (c *Compiled) Denies(classes []string) bool {
	return slices.ContainsFunc(classes, func(name string) bool { return c.denied[name] })
}

// compileClasses determines which classes have any effect.
func (c *Compiled) compileClasses() {
	used := make(map[string]bool)
	c.denied = make(map[string]bool)
	for _, name := range c.Config.Deny {
		c.denied[name], used[name] = true, true
	}
	for i := range c.Config.Classes {
		class := &c.Config.Classes[i]
		if class.Limit > 0 {
			used[class.Name] = true
		}
		if class.Ignore {
			c.denied[class.Name], used[class.Name] = true, true
		}
		if !class.Settings.empty() {
			used[class.Name] = true
			c.withSettings = append(c.withSettings, class)
		}
	}
	c.order(valuesFirst(c.withSettings))
	for _, name := range c.Config.guards() {
		used[strings.TrimPrefix(name, notPrefix)] = true
	}
	c.reservedClasses()
	for name := range c.reserved { //lint:sorted it copies one set into another
		if _, value := TemplateOf(name); !value {
			used[name] = true
		}
	}
	take := func(name string) {
		if used[name] {
			used[name] = false
			c.Named = append(c.Named, name)
		}
	}
	used[Known], used[Unknown] = false, false
	for _, name := range ReadyMade() {
		take(name)
	}
	for i := range c.Config.Classes {
		take(c.Config.Classes[i].Name)
	}
	for _, name := range slices.Concat(c.Config.Deny, c.Config.guards()) {
		take(strings.TrimPrefix(name, notPrefix)) // Template values that appear only in guards.
	}
}

// reservedClasses records the classes that have reservations, and the templates of those classes.
func (c *Compiled) reservedClasses() {
	c.reserved = make(map[string]bool)
	made := make(map[string]bool)
	note := func(list []Reservation) {
		for i := range list {
			for _, name := range list[i].Class {
				c.reserved[name] = true
				if template, ok := TemplateOf(name); ok {
					made[template] = true
				}
			}
		}
	}
	note(c.Config.Reservations)
	for i := range c.Config.Subnets {
		note(c.Config.Subnets[i].Reservations)
	}
	for i := range c.Config.Classes {
		if name := c.Config.Classes[i].Name; made[name] {
			c.ReservingTemplates = append(c.ReservingTemplates, name)
		}
	}
}

// guards returns the class names in all guards of c, in file order.
func (c *Config) guards() []string {
	var out []string
	settings := func(level *Settings) {
		for s := range level.all {
			for i := range s.Guarded {
				out = append(out, s.Guarded[i].Classes...)
			}
			for i := range s.Guarded6 {
				out = append(out, s.Guarded6[i].Classes...)
			}
		}
		for i := range level.ByClass {
			out = append(out, level.ByClass[i].Classes...)
		}
	}
	settings(&c.Settings)
	for i := range c.Parts {
		settings(&c.Parts[i].Settings)
	}
	for i := range c.Classes {
		settings(&c.Classes[i].Settings)
	}
	for i := range c.SharedNetworks {
		out = append(out, c.SharedNetworks[i].Classes...)
		out = append(out, c.SharedNetworks[i].Period.guards()...)
		settings(&c.SharedNetworks[i].Settings)
	}
	for i := range c.Subnets {
		s := &c.Subnets[i]
		out = append(out, s.Classes...)
		out = append(out, s.Period.guards()...)
		settings(&s.Settings)
		for j := range s.Pools {
			out = append(out, s.Pools[j].Classes...)
			out = append(out, s.Pools[j].Period.guards()...)
			settings(&s.Pools[j].Settings)
		}
		for j := range s.Reservations {
			settings(&s.Reservations[j].Settings)
		}
	}
	for i := range c.Reservations {
		settings(&c.Reservations[i].Settings)
	}
	return out
}

// classes checks the classes and the deny list. server/dhcp/classify checks the expressions themselves.
func (v *validator) classes() {
	first := make(map[string]int)
	templates := make(map[string]bool)
	for i := range v.config.Classes {
		c := &v.config.Classes[i]
		path := "classes[" + strconv.Itoa(i) + "]"
		if at, taken := first[c.Name]; taken {
			v.problem(path+".name", "%s is also the name of %s: use a unique name", c.Name,
				v.describe("classes", at))
		} else if why := checkClassName(c.Name, templates); why != "" && !v.isLabel(c.Name) {
			v.problem(path+".name", "%s", why)
		} else {
			first[c.Name] = i
			templates[c.Name] = c.Template != ""
		}
		v.ownClass(path, c)
		v.expressions(path, c)
		checkValues(v, path, classKeys, c)
		v.settings(path, &c.Settings, v.enter(c.Part))
		v.noIdentity(path, &c.Identity, "by class")
		if len(c.ByClass) > 0 {
			v.problem(path+".by-class", "is not allowed in a class: define a class whose test combines both "+
				"conditions")
		}
	}
	v.enter("")
	if n := len(v.config.Classes); n > classesMax {
		v.problem("classes", "%d entries: at most %d", n, classesMax)
	}
	for i, name := range v.config.Deny {
		at := "deny[" + strconv.Itoa(i) + "]"
		if slices.Contains(v.config.Deny[:i], name) {
			v.problem(at, "%s is listed twice: remove one", name)
		} else {
			v.className(at, name, "")
		}
	}
	if n := len(v.config.guards()); n > namedMax {
		v.problem("classes", "classes are referred to %d times: at most %d", n, namedMax)
	}
}

// expressions checks that a class has the right number of expressions, and their lengths.
func (v *validator) expressions(path string, c *Class) {
	_, value := TemplateOf(c.Name)
	switch {
	case value && (c.Test != "" || c.Template != ""):
		v.problem(path, "%s is a value of a template: it can have settings, but no test or template", c.Name)
	case !value && c.Test == "" && c.Template == "":
		v.problem(path, "no expression: add test or template")
	case c.Test != "" && c.Template != "":
		v.problem(path+".template", "cannot be combined with test: define two classes")
	}
	for _, e := range []struct{ key, text string }{{"test", c.Test}, {"template", c.Template}} {
		if len(e.text) > testOctetsMax {
			v.problem(path+"."+e.key, "%d octets: at most %d", len(e.text), testOctetsMax)
		}
	}
}

// checkClassName returns why the name of a class is invalid, or "". templates maps each preceding class to
// whether it is a template.
func checkClassName(name string, templates map[string]bool) string {
	if template, ok := TemplateOf(name); ok {
		_, good := ClassOfValue(template, name[len(template)+len(valueMark):])
		switch {
		case !templates[template]:
			return fmt.Sprintf("%s is a value of %s, but no class above has that name and a template", name,
				template)
		case !good:
			return fmt.Sprintf("%q: a value must have 1 to %d printable ASCII characters, and no leading or "+
				"trailing space", name,
				ValueOctetsMax)
		}
		return ""
	}
	switch {
	case slices.Contains(ReadyMade(), name):
		return name + " is a built-in class: choose another name"
	case strings.HasPrefix(name, notPrefix):
		return fmt.Sprintf("%s: the prefix %s is reserved for excluding a class: choose another name", name,
			notPrefix)
	}
	return checkName(name)
}

// guard checks the classes that a guard names.
func (v *validator) guard(path string, classes []string) {
	for i, c := range classes {
		at := path + "[" + strconv.Itoa(i) + "]"
		if slices.Contains(classes[:i], c) {
			v.problem(at, "%s is listed twice: remove one", c)
			continue
		}
		v.className(at, strings.TrimPrefix(c, notPrefix), ", with or without "+notPrefix)
	}
	if len(classes) > guardClassesMax {
		v.problem(path, "%d classes: at most %d; define one class that combines them", len(classes),
			guardClassesMax)
	}
}

// className checks that name is a defined class or a value of a template.
func (v *validator) className(path, name, more string) {
	if base, _ := TemplateOf(name); v.isClass[base] != nil && ForeignClass(v.part, v.isClass[base]) != "" {
		v.problem(path, "%s", ForeignClass(v.part, v.isClass[base]))
		return
	}
	if v.isClass[name] != nil || v.isLabel(name) {
		return
	}
	if template, ok := TemplateOf(name); ok && template == labelClass && v.isClass[template] == nil {
		v.problem(path, "%s is not a label: write label:KEY=VALUE, with at most %d printable ASCII characters "+
			"after the colon", name, ValueOctetsMax)
		return
	}
	if template, ok := TemplateOf(name); ok {
		_, good := ClassOfValue(template, name[len(template)+len(valueMark):])
		if c := v.isClass[template]; good && c != nil && c.Template != "" {
			return
		}
	}
	v.problem(path, "unknown class %s%s: define it under classes, or use one of %s%s", name,
		Suggest(name, v.classNames), strings.Join(ReadyMade(), ", "), more)
}

// ClassError is the error of a class test that could not be evaluated for a message.
type ClassError struct {
	Class string
	Err   error
}

// Error names the class and the cause.
func (e *ClassError) Error() string { return "class " + e.Class + ": " + e.Err.Error() }

// Unwrap returns the cause.
func (e *ClassError) Unwrap() error { return e.Err }
