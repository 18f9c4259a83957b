package config

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"port67/internal/feature"
	"port67/storage/option/opt4"
	"port67/storage/option/opt6"
)

// A configuration has a main text and any number of named parts (design/configuration.md#parts). Each text is
// decoded into a Config of its own, and Join makes the one Config that the cluster validates and stores. In
// its lists, the elements of the main text come first, and those of the parts follow by name.

const (
	// MainPart is the name that people use for the main text. The code uses the empty name.
	MainPart    = "main"
	partsMax    = 256
	partKeyName = "part"
)

// StepPart is the Step that contains the settings of a part.
const StepPart StepKind = "part"

// Part holds the keys at the top of a part's text, except the lists that Join has merged.
type Part struct {
	Name string `json:"name"`
	Settings
	OptionDefinitions []OptionDefinition `json:"option_definitions,omitempty"`
	OptionSpaces      []OptionSpace      `json:"option_spaces,omitempty"`
}

var partKey = Entry[Config]{
	Key: Key{Name: partKeyName, Default: MainPart, Since: feature.Parts,
		Text: "The part of the configuration that this text replaces. A part can have inherited settings, " +
			"subnets, shared networks, classes and option definitions. Its settings and classes apply only " +
			"to its own subnets. See docs/operations/parts.md."},
	field: plain(words.called("name"), func(c *Config) *string { return &c.Part }),
	parts: func(f *flattener, _ *item, c *Config) {
		for i := range c.Parts {
			f.settings(f.leaf(nil, StepPart, c.Parts[i].Name, ""), &c.Parts[i].Settings)
		}
	},
}

// FitsPart reports whether a part can have a key at the top of its text. Inherited settings always fit.
func FitsPart(key string) bool {
	return slices.Contains([]string{
		partKeyName, "option-definitions", "option-spaces", "classes", "shared-networks", "subnets",
	}, key)
}

// PartNamed returns the part that people mean by a name.
func PartNamed(name string) string {
	if name == MainPart {
		return ""
	}
	return name
}

// NameOfPart is the inverse of PartNamed.
func NameOfPart(part string) string { return cmp.Or(part, MainPart) }

// CheckPartName returns why a part cannot have a name, or "".
func CheckPartName(name string) string {
	if name != "" && !isAlphanumeric(name[0]) {
		return "name " + strconv.Quote(name) + ": begin it with a letter"
	}
	if strings.EqualFold(name, MainPart) {
		return "name " + strconv.Quote(name) + ": it is reserved for the main text"
	}
	return checkName(name)
}

// HasPart reports whether c, which may be nil, has a named part.
func (c *Config) HasPart(name string) bool { return c != nil && c.partIndex(name) >= 0 }

// namesPart reports whether an element of c belongs to a named part.
func (c *Config) namesPart() bool {
	return anyInPart(c.Subnets) || anyInPart(c.SharedNetworks) || anyInPart(c.Classes) ||
		anyInPart(c.OptionDefinitions) || anyInPart(c.OptionSpaces) ||
		slices.ContainsFunc(c.OptionSpaces, func(s OptionSpace) bool { return anyInPart(s.Options) })
}

func anyInPart[E any, P owned[E]](list []E) bool {
	for i := range list {
		if P(&list[i]).owner().Part != "" {
			return true
		}
	}
	return false
}

// partIndex returns the index of a part in c.Parts, or -1. The main text has no index.
func (c *Config) partIndex(name string) int {
	i, found := slices.BinarySearchFunc(c.Parts, name, func(p Part, name string) int {
		return strings.Compare(p.Name, name)
	})
	if !found {
		return -1
	}
	return i
}

// Join returns the configuration of some texts, which must belong to different parts. A missing main text
// counts as empty. The result shares memory with the texts.
func Join(texts ...*Config) *Config {
	texts = slices.SortedFunc(slices.Values(texts), func(a, b *Config) int {
		return strings.Compare(a.Part, b.Part)
	})
	if len(texts) == 0 || texts[0].Part != "" {
		texts = slices.Insert(texts, 0, new(Config))
	}
	if len(texts) == 1 {
		return texts[0]
	}
	c := *texts[0]
	c.Subnets = slices.Clip(c.Subnets)
	c.SharedNetworks = slices.Clip(c.SharedNetworks)
	c.Classes = slices.Clip(c.Classes)
	c.OptionDefinitions = slices.Clip(c.OptionDefinitions)
	c.OptionSpaces = slices.Clip(c.OptionSpaces)
	for _, t := range texts[1:] {
		c.Parts = append(c.Parts, Part{
			Name:              t.Part,
			Settings:          t.Settings,
			OptionDefinitions: t.OptionDefinitions,
			OptionSpaces:      t.OptionSpaces,
		})
		c.Subnets = appendOwned(c.Subnets, t.Subnets, t.Part)
		c.SharedNetworks = appendOwned(c.SharedNetworks, t.SharedNetworks, t.Part)
		c.Classes = appendOwned(c.Classes, t.Classes, t.Part)
		c.OptionDefinitions = appendUnlike(c.OptionDefinitions, t.OptionDefinitions, t.Part)
		c.OptionSpaces = appendUnlike(c.OptionSpaces, t.OptionSpaces, t.Part)
	}
	return &c
}

// Texts is the inverse of Join. The main text comes first. c may be nil.
func (c *Config) Texts() []*Config {
	c = cmp.Or(c, new(Config))
	texts := []*Config{c.TextOf("")}
	for i := range c.Parts {
		texts = append(texts, c.TextOf(c.Parts[i].Name))
	}
	return texts
}

// TextOf returns the content of one text of c. It is empty if c has no such part.
func (c *Config) TextOf(part string) *Config {
	if part == "" && len(c.Parts) == 0 {
		return c
	}
	t := Config{Part: part}
	if i := c.partIndex(part); i >= 0 {
		t.Settings = c.Parts[i].Settings
		t.OptionDefinitions = c.Parts[i].OptionDefinitions
		t.OptionSpaces = c.Parts[i].OptionSpaces
	} else if part == "" {
		t = *c
		t.Parts = nil
		t.OptionDefinitions = ownedBy(c.OptionDefinitions, "")
		t.OptionSpaces = ownedBy(c.OptionSpaces, "")
	}
	t.Subnets = ownedBy(c.Subnets, part)
	t.SharedNetworks = ownedBy(c.SharedNetworks, part)
	t.Classes = ownedBy(c.Classes, part)
	return &t
}

// Owner is embedded in the elements of the lists that Join merges.
type Owner struct {
	// Part is the part whose text has the element. It is empty in the main text, and before Join.
	Part string `json:"part,omitempty"`
}

func (o *Owner) owner() *Owner { return o }

// owned is a pointer to an element that has an Owner.
type owned[E any] interface {
	*E
	owner() *Owner
}

// appendOwned appends the elements of a part's text to a joined list.
func appendOwned[E any, P owned[E]](joined, own []E, part string) []E {
	for _, e := range own {
		P(&e).owner().Part = part
		joined = append(joined, e)
	}
	return joined
}

// appendUnlike is appendOwned, but omits the elements that an earlier text has too.
func appendUnlike[E any, P owned[E]](joined, own []E, part string) []E {
	if len(own) == 0 {
		return joined
	}
	earlier := make(map[string]bool, len(joined))
	for _, e := range joined {
		P(&e).owner().Part = ""
		earlier[storedForm(e)] = true
	}
	unlike := slices.DeleteFunc(slices.Clone(own), func(e E) bool { return earlier[storedForm(e)] })
	return appendOwned[E, P](joined, unlike, part)
}

// firstOf returns the index at which the elements of a part begin in a joined list.
func firstOf[E any, P owned[E]](joined []E, part string) int {
	low, high := 0, len(joined) // A search with a comparison function would copy the large elements.
	for low < high {
		if middle := (low + high) / 2; P(&joined[middle]).owner().Part < part {
			low = middle + 1
		} else {
			high = middle
		}
	}
	return low
}

// ownedBy returns copies of the elements of a part, as its text has them.
func ownedBy[E any, P owned[E]](joined []E, part string) []E {
	return appendOwned[E, P](nil, joined[firstOf[E, P](joined, part):firstOf[E, P](joined, part+"\x00")], "")
}

// WithClasses returns a copy of c whose main text has further classes after its own.
func (c *Config) WithClasses(added []Class) *Config {
	out := *c
	end := firstOf(c.Classes, "\x00")
	out.Classes = slices.Concat(c.Classes[:end], added, c.Classes[end:])
	return &out
}

// SubnetInText returns the part of subnet i, and the index of the subnet in the text of that part.
func (c *Config) SubnetInText(i int) (part string, index int) { return inText(c.Subnets, i) }

func inText[E any, P owned[E]](joined []E, i int) (part string, index int) {
	if i >= len(joined) {
		return "", i
	}
	part = P(&joined[i]).owner().Part
	return part, i - firstOf[E, P](joined, part)
}

// Locate returns the part that the path of a Problem leads to, and the path within the text of that part.
func (c *Config) Locate(path string) (part, inner string) {
	list, i, rest := splitPath(path)
	if list == "" || len(c.Parts) == 0 {
		return "", path
	}
	switch list {
	case "parts":
		return c.Parts[i].Name, strings.TrimPrefix(rest, ".")
	case "subnets":
		part, i = inText(c.Subnets, i)
	case "shared-networks":
		part, i = inText(c.SharedNetworks, i)
	case "classes":
		part, i = inText(c.Classes, i)
	case "option-definitions":
		if o := c.OptionDefinitions[i]; c.HasPart(o.Part) { // The joined list lacks the repeated ones.
			part = o.Part
			own := c.Parts[c.partIndex(part)].OptionDefinitions
			i = slices.IndexFunc(own, func(d OptionDefinition) bool { return d.Name == o.Name })
		}
	case "option-spaces":
		if s := c.OptionSpaces[i]; c.HasPart(s.Part) {
			part = s.Part
			own := c.Parts[c.partIndex(part)].OptionSpaces
			i = slices.IndexFunc(own, func(d OptionSpace) bool { return d.Name == s.Name })
		}
	}
	return part, element(list, i) + rest
}

// Relocate returns problems of c with their paths in other, which differs only in the reservations and blocks
// at the ends of its lists.
func (c *Config) Relocate(problems []Problem, other *Config) []Problem {
	blocks := len(c.Classes) - len(other.Classes)
	problems = slices.Clone(problems)
	for n, p := range problems {
		list, i, rest := splitPath(p.Path)
		if list == "classes" && i < len(c.Classes) && c.Classes[i].Part != "" {
			problems[n].Path = element(list, i-blocks) + rest
		}
	}
	return problems
}

// splitPath returns the list with which a path begins, the index in it, and the rest. list is empty if the
// path has no index.
func splitPath(path string) (list string, index int, rest string) {
	list, rest, _ = strings.Cut(path, "[")
	digits, rest, _ := strings.Cut(rest, "]")
	index, err := strconv.Atoi(digits)
	if err != nil {
		return "", 0, path
	}
	return list, index, rest
}

// DescribePath returns the path of a Problem as people can find it. It names the part, if c has any.
func (c *Config) DescribePath(path string) string {
	if len(c.Parts) == 0 {
		return path
	}
	part, inner := c.Locate(path)
	return strings.TrimPrefix(inner+" in part "+NameOfPart(part), " in ")
}

// topOf returns the settings at the top of the main text and of a part, outermost first.
func (c *Config) topOf(part string) []pathSettings {
	levels := []pathSettings{{"", &c.Settings}}
	if i := c.partIndex(part); i >= 0 {
		levels = append(levels, pathSettings{element("parts", i), &c.Parts[i].Settings})
	}
	return levels
}

// BootOverride is a class of the main text and a part that both choose a boot file.
type BootOverride struct{ Class, Part string }

// BootOverrides returns one BootOverride for each part that has any.
func (c *Config) BootOverrides() (out []BootOverride) {
	if len(c.Parts) == 0 {
		return nil
	}
	texts := c.Texts()
	i := slices.IndexFunc(texts[0].Classes, func(k Class) bool { return k.choosesBootFile() })
	for _, t := range texts[1:] {
		if i >= 0 && t.anywhere((*Settings).choosesBootFile) {
			out = append(out, BootOverride{Class: c.Classes[i].Name, Part: t.Part})
		}
	}
	return out
}

func (s *Settings) choosesBootFile() bool {
	return s.BootFile != "" || s.NoBootFile ||
		slices.ContainsFunc(s.Options, func(o Option) bool { return o.Code == opt4.BootFile }) ||
		slices.ContainsFunc(s.Guarded, func(o GuardedOption) bool { return o.Code == opt4.BootFile }) ||
		slices.ContainsFunc(s.Options6, func(o Option6) bool { return o.Code == opt6.BootFileURL }) ||
		slices.ContainsFunc(s.Guarded6, func(o GuardedOption6) bool { return o.Code == opt6.BootFileURL })
}

// IsClassOn reports whether a class can have clients on a link, which may be nil. The classes of a part match
// only on the links of that part. name may also be a value of a template, or an undecided class.
func (c *Compiled) IsClassOn(l *Link, name string) bool {
	name, _ = TemplateOf(strings.TrimPrefix(name, undecidedPrefix))
	part, ofPart := c.partOfClass[name]
	return !ofPart || l != nil && l.Part == part
}

// ClassesOn removes the classes of other parts from the results of the class tests for a client on a link.
func (c *Compiled) ClassesOn(l *Link, names []string, errs []error) ([]string, []error) {
	if len(c.partOfClass) == 0 {
		return names, errs
	}
	names = slices.DeleteFunc(names, func(name string) bool { return !c.IsClassOn(l, name) })
	errs = slices.DeleteFunc(errs, func(err error) bool {
		failed, ok := err.(*ClassError) //nolint:errorlint // Package classify wraps none.
		return ok && !c.IsClassOn(l, failed.Class)
	})
	return names, errs
}

// compileParts returns the settings that the links of each text inherit, and indexes the classes of parts.
func (c *Compiled) compileParts() map[string]*Effective {
	tops := map[string]*Effective{"": c.Global}
	for i := range c.Config.Parts {
		tops[c.Config.Parts[i].Name] = c.Global.under(&c.Config.Parts[i].Settings)
	}
	c.partOfClass = map[string]string{}
	for i := range c.Config.Classes {
		if class := &c.Config.Classes[i]; class.Part != "" {
			c.partOfClass[class.Name] = class.Part
		}
	}
	return tops
}

// parts checks the parts and their settings, and that the joined lists are in the order of Join.
func (v *validator) parts() {
	c := v.config
	if c.Part != "" {
		v.problem("part", "the text of a part is not a whole configuration")
	}
	if len(c.Parts) > partsMax {
		v.problem(element("parts", partsMax)+".part", "%d parts: at most %d", len(c.Parts), partsMax)
	}
	for i := range c.Parts {
		p := &c.Parts[i]
		path := element("parts", i)
		if why := CheckPartName(p.Name); why != "" {
			v.problem(path+".part", "%s", why)
		} else if i > 0 && c.Parts[i-1].Name >= p.Name {
			v.problem(path+".part", "%s is out of order", p.Name)
		}
		if len(p.DDNS.Transfer) > 0 {
			v.problem(path+".ddns.transfer", "%s", OnlyInMain)
		}
		v.part = p.Name
		v.tops[p.Name] = v.settings(path, &p.Settings, v.global)
	}
	v.part = ""
	if !inOrder(c, c.Subnets) || !inOrder(c, c.SharedNetworks) || !inOrder(c, c.Classes) {
		v.problem("part", "an element belongs to no part, or is out of order")
	}
}

// OnlyInMain is the text of the problem about a key that a part cannot have.
const OnlyInMain = "applies to the whole cluster, so a part cannot have it: move it to the main text"

// inOrder reports whether each element of a joined list belongs to a text of c, in the order of Join.
func inOrder[E any, P owned[E]](c *Config, joined []E) bool {
	last := ""
	for i := range joined {
		part := P(&joined[i]).owner().Part
		if part < last || part != last && !c.HasPart(part) {
			return false
		}
		last = part
	}
	return true
}

// enter makes the validator check an element of a part, and returns the settings that the element inherits.
func (v *validator) enter(part string) *Effective {
	v.part = part
	return cmp.Or(v.tops[part], v.global)
}

// ownClass checks that a class of a part cannot change what a name means in other parts.
func (v *validator) ownClass(path string, c *Class) {
	template, _ := TemplateOf(c.Name)
	if of := v.isClass[template]; of != nil && of.Part != c.Part && template != c.Name {
		v.problem(path+".name", "its template %s is in part %s: move this class there, or use by-class",
			template, NameOfPart(of.Part))
	} else if template == labelClass && c.Part != "" {
		v.problem(path+".name", "labels are the same in all parts: move this class to the main text, or use "+
			"by-class")
	}
}

// ForeignClass returns why an element of a part cannot name the class c, or "".
func ForeignClass(part string, c *Class) string {
	if c.Part == "" || c.Part == part {
		return ""
	}
	return "class " + c.Name + " belongs to part " + c.Part + ", and matches only there: move the class to " +
		"the main text, or define another class here"
}
