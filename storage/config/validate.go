package config

import (
	"bytes"
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"port67/internal/humanize"
	"port67/storage/lease"
	"port67/storage/option"
	"port67/storage/option/opt4"
	"port67/storage/option6"
)

// Problem is one error in a Config, with a path such as subnets[0].pools[1].range.
type Problem struct {
	Path string
	Text string // what is wrong and what is allowed; printed after "PATH: "
	// Offset is the position of the problem within the value at Path, in octets; 0 means the whole value.
	Offset int
}

// String returns path and text as one line.
func (p Problem) String() string { return p.Path + ": " + p.Text }

// The size limits of a Config, which is replicated through the log and kept in memory on every node.
const (
	subnetsMax      = 16384
	poolsMax        = 65536
	reservationsMax = 262144
	optionOctetsMax = 1024 // of one option; a reply of 1500 octets holds little more
	levelOctetsMax  = 4096 // of all options of one level
	nameOctetsMax   = 64
	requestersMax   = 1024

	timerSpreadMax Permille = 100 // with more than 10 %, T1 and T2 would lose their meaning

	minSecsMax lease.Seconds = 255 // clients give up after about four minutes
)

// Validate returns all problems of c in file order. It examines only c; Diff reports the effect of a change
// on existing leases.
//
// Apply refuses configurations by these rules, and a snapshot whose configuration breaks a rule cannot be
// restored. So nodes of different releases must agree on the rules: Validate must accept and refuse the same
// configurations as release 0.1.0, as long as a cluster can be at that release's feature level. Add new rules
// to Contradictions.
func (c *Config) Validate() []Problem { return c.validateUnder(defaultSettings()) }

func (c *Config) validateUnder(defaults *Effective) []Problem {
	v := &validator{config: c, definitions: c.Definitions(), defaults: defaults, global: defaults}
	v.classNames = ReadyMade()
	for i := range c.Classes {
		v.classNames = append(v.classNames, c.Classes[i].Name)
	}
	v.isClass = make(map[string]*Class, len(v.classNames))
	for _, name := range ReadyMade() {
		v.isClass[name] = new(Class)
	}
	for i := range c.Classes {
		if first := v.isClass[c.Classes[i].Name]; first == nil || first.Part == c.Classes[i].Part {
			v.isClass[c.Classes[i].Name] = &c.Classes[i]
		}
	}
	v.global = v.settings("", &c.Settings, v.global)
	v.tops = make(map[string]*Effective, len(c.Parts))
	v.parts()
	checkValues(v, "", topKeys, c)
	v.knownServers()
	v.serverDUIDs()
	v.requesters("leasequery.requesters", v.config.LeaseQuery.Requesters, true)
	v.requesters("ddns.transfer", v.config.DDNS.Transfer, false)
	v.zones()
	v.receivers()
	v.sources()
	v.relays()
	v.optionDefinitions()
	v.optionSpaces()
	v.bootScripts()
	v.classes()
	v.reservationIdentifiers()
	v.sharedNetworks()
	v.subnets()
	v.globalReservations()
	v.reservedPrefixes()
	return v.problems
}

// validator collects the problems of one Config.
type validator struct {
	config      *Config
	definitions *option.Definitions
	defaults    *Effective // of the feature level; nil means the latest
	global      *Effective
	tops        map[string]*Effective // of the parts
	problems    []Problem
	part        string // of the element being checked
	family      Family // of the subnet being checked; AnyFamily outside subnets

	networkOf  map[netip.Prefix]int // index of the shared network that names the prefix
	outerOf    []*Effective         // of the shared networks
	classNames []string             // that guards may use, except template values
	isClass    map[string]*Class    // the same by name
	prefixes   []indexed[netip.Prefix]
	reservedBy map[netip.Addr]string // the path of the reservation that has the address
	delegated  []delegation          // by all pools
	reserved   []reservedPrefix      // by all reservations, in file order
}

// indexed is a value with its index in the original list.
type indexed[T any] struct {
	value T
	index int
}

func (v *validator) problem(path, format string, args ...any) {
	p := Problem{Path: strings.TrimPrefix(path, "."), Text: fmt.Sprintf(format, args...)}
	v.problems = append(v.problems, p)
}

// describe names element i of a list at the top of the configuration.
func (v *validator) describe(list string, i int) string {
	return v.config.DescribePath(element(list, i))
}

// settings checks s, which is at path and inherits from outer, and returns the effective settings.
func (v *validator) settings(path string, s *Settings, outer *Effective) *Effective {
	inner := outer.under(s)
	if inner == outer { // s is empty.
		return outer
	}
	checkValues(v, path, inheritedKeys, s)
	v.lifetimes(path, s, outer, inner)
	if a := s.NextServer; a.IsValid() && (!a.Is4() || a.IsMulticast() || a == broadcast) {
		v.problem(path+".next-server", "%s is not a valid IPv4 address for a server: use a unicast address, or "+
			"0.0.0.0 for none", a)
	}
	v.field(path+".server-name", s.ServerName, 63)
	v.field(path+".boot-file-name", s.BootFile, 255)
	v.layout(path, &s.Layout, inner.Layout)
	v.bootp(path+".bootp", &s.BOOTP)
	v.identity(path+".identity", &s.Identity)
	v.options(path+".options", s.OptionValues(v.definitions), outer)
	if _, ok := inner.Option(opt4.V6OnlyPreferred); s.IPv6Only != nil && *s.IPv6Only && !ok {
		v.problem(path+".ipv6-only", "requires the option v6-only-preferred at this level or above: set the "+
			"option, because it tells clients to do without IPv4 (RFC 8925 §3.1)")
	}
	checkCodes(v, path+".always-send", s.AlwaysSend, nil, v.definitions.Name, RefusedOption)
	if i := slices.Index(s.AlwaysSend, opt4.V6OnlyPreferred); i >= 0 {
		v.problem(path+".always-send["+strconv.Itoa(i)+"]", "v6-only-preferred may be sent only to clients that "+
			"request it (RFC 8925 §3.3): remove it")
	}
	checkCodes(v, path+".never-send", s.NeverSend, nil, v.definitions.Name,
		func(code uint8) string { return Unsendable(code, true) })
	for _, code := range s.NeverSend {
		if slices.Contains(s.AlwaysSend, code) {
			v.problem(path+".never-send", "option %s is also in always-send: remove one", v.definitions.Name(code))
		}
	}
	v.options(path+".options6", s.OptionValues6(), outer)
	checkCodes(v, path+".always-send6", s.AlwaysSend6, nil, option6.Name, refusedAlways6)
	checkCodes(v, path+".never-send6", s.NeverSend6, s.AlwaysSend6, option6.Name, option6.Refused)
	v.byClass(path, s, inner)
	return inner
}

// checkValues checks each value of h, which is at path, on its own: the value must be within its bounds and
// apply to the IP version of the enclosing subnet.
func checkValues[H any](v *validator, path string, keys []Entry[H], h *H) {
	for i := range keys {
		k := &keys[i]
		fits := k.Family == AnyFamily || v.family == AnyFamily || k.Family == v.family
		if k.Inherited != nil || fits && k.wrong == nil || !k.Said(h) {
			continue
		}
		if !fits {
			instead := "remove it from this subnet"
			if k.Name == "options" || k.Name == "always-send" || k.Name == "never-send" {
				instead = "use " + k.Name + "6"
			}
			v.problem(path+"."+k.Name, "for %s only: %s", k.Family, instead)
			continue
		}
		for _, why := range k.wrong(h) {
			v.problem(path+"."+k.Name, "%s", why)
		}
	}
}

// lifetimes checks lease times and timers together with the values that this level inherits (RFC 2131 §4.3.1,
// §4.4.5).
func (v *validator) lifetimes(path string, s *Settings, outer, e *Effective) {
	v.pressure(path+".lease.pressure", s, e)
	most := e.LeaseMax
	ofOneClient := strings.Contains(path, "reservations[")
	if s.Lease.Max == nil && outer.hasMax && !outer.singleLease && !ofOneClient {
		most = outer.LeaseMax // For many clients, even a default of more than a day must respect an outer max.
	}
	if s.Lease != (LeaseTimes{}) && (e.LeaseMin > e.LeaseDefault || e.LeaseDefault > most) {
		v.problem(path+".lease", "min %s, default %s and max %s are not in ascending order: set the values that "+
			"do not fit; values that are not set here are inherited from the level above",
			FormatSeconds(e.LeaseMin), FormatSeconds(e.LeaseDefault), FormatSeconds(most))
	}
	v.timers(path, s, e)
	v.timerSpread(path, s, e)
}

// leaseOfClasses checks the lease times of classes in combination with the subnets and pools that they
// override (V4-064). They can conflict there even if they fit the global lease times.
func (v *validator) leaseOfClasses() {
	type inPart struct {
		leaseBounds
		part string
	}
	known := map[inPart]bool{{leaseBounds: v.topLeaseBounds("")}: true}
	v.eachLeaseBounds(func(s *Subnet, where string, b leaseBounds) {
		if known[inPart{b, s.Part}] {
			return
		}
		ofMain := !known[inPart{leaseBounds: b}]
		known[inPart{b, s.Part}] = true
		known[inPart{leaseBounds: b}] = true
		for i := range v.config.Classes {
			class := &v.config.Classes[i]
			applies := class.Part == "" && ofMain || class.Part != "" && class.Part == s.Part
			if !applies || class.Lease == (LeaseTimes{}) {
				continue
			}
			if in := b.under(&class.Lease); in.least > in.usual || in.usual > in.longest() {
				v.problem("classes["+strconv.Itoa(i)+"].lease", "in %s the lease times would be min %s, default %s "+
					"and max %s, which are not in ascending order: also set the values that do not fit in this class", where,
					FormatSeconds(in.least), FormatSeconds(in.usual), FormatSeconds(in.longest()))
			}
		}
	})
}

// topLeaseBounds returns the lease times that the links of a part inherit.
func (v *validator) topLeaseBounds(part string) leaseBounds {
	b := cmp.Or(v.defaults, defaultSettings()).leaseBounds()
	for _, level := range v.config.topOf(part) {
		b = b.under(&level.Lease)
	}
	return b
}

// eachLeaseBounds calls check with the lease times of each subnet and each pool, for clients of no class.
func (v *validator) eachLeaseBounds(check func(s *Subnet, where string, b leaseBounds)) {
	var top leaseBounds
	for i := range v.config.Subnets {
		s := &v.config.Subnets[i]
		if i == 0 || s.Part != v.config.Subnets[i-1].Part {
			top = v.topLeaseBounds(s.Part)
		}
		b := top
		if n, ok := v.networkOf[s.Prefix]; ok {
			b = b.under(&v.config.SharedNetworks[n].Lease)
		}
		b = b.under(&s.Lease)
		check(s, "subnet "+s.Prefix.String(), b)
		for j := range s.Pools {
			check(s, "pool "+s.Pools[j].Range.String(), b.under(&s.Pools[j].Lease))
		}
	}
}

// pressure checks the lease time for nearly full pools.
func (v *validator) pressure(path string, s *Settings, e *Effective) {
	p := s.Lease.Pressure
	switch {
	case p.Max != nil && *p.Max < e.LeaseMin:
		v.problem(path+".max", "%s is less than the minimum lease time, %s, which always applies: lower "+
			"lease.min as well",
			FormatSeconds(*p.Max), FormatSeconds(e.LeaseMin))
	case p.Max == nil && p.Above != nil && e.PressureMax == 0:
		v.problem(path+".max", "missing: set the longest lease time for a nearly full pool")
	}
}

// timerSpread checks that T2 stays below the end of the lease for every client (V4-078).
func (v *validator) timerSpread(path string, s *Settings, e *Effective) {
	switch {
	case s.TimerSpread != nil && *s.TimerSpread > timerSpreadMax: // checkValues has already reported it.
	case s.TimerSpread == nil && s.T2 == nil || e.TimerSpread == 0 || e.T2 >= 1000:
	case uint64(e.T2)*uint64(1000+e.TimerSpread) >= 1000*1000:
		v.problem(path+".timer-spread", "T2 %s plus a spread of %s reaches the end of the lease: lower one of them",
			e.T2, e.TimerSpread)
	}
}

// field checks a text for a fixed, NUL-terminated field of the message (RFC 2131 §2). A boot file name may be
// longer than its field of 128 octets; it is then also sent in option 67.
func (v *validator) field(path, s string, octetsMax int) {
	if s == "" {
		return
	}
	if err := option.CheckText(s); err != nil {
		v.problem(path, "%v", err)
	}
	if len(s) > octetsMax {
		v.problem(path, "%d octets: at most %d", len(s), octetsMax)
	}
}

// checkName returns why a configured name is invalid, or "". A name must fit into a log line and a metric
// label, and must not look like a number.
func checkName(s string) string {
	switch {
	case s == "":
		return "name missing"
	case len(s) > nameOctetsMax:
		return fmt.Sprintf("name of %d octets: at most %d", len(s), nameOctetsMax)
	case !utf8.ValidString(s) || strings.ContainsFunc(s, func(r rune) bool {
		return r > 0x7e || !isAlphanumeric(byte(r)) && r != '-' && r != '_' && r != '.'
	}):
		return fmt.Sprintf("name %q: use only letters, digits, hyphens, underscores and dots", s)
	case strings.Trim(s, "0123456789") == "":
		return fmt.Sprintf("name %q: a name of only digits would be read as a code", s)
	}
	return ""
}

// requesters checks a list of hosts that may read all leases or all names. Very wide prefixes are refused,
// because they are never intended.
func (v *validator) requesters(key string, list []netip.Prefix, onlyIPv4 bool) {
	if len(list) > requestersMax {
		v.problem(key, "%d entries: at most %d", len(list), requestersMax)
	}
	for i, p := range list {
		path := key + "[" + strconv.Itoa(i) + "]"
		switch {
		case !p.IsValid():
			v.problem(path, "is not an address or a prefix")
		case onlyIPv4 && !p.Addr().Is4():
			v.problem(path, "is not an IPv4 address or prefix")
		case p != p.Masked():
			v.problem(path, "%s has bits set outside its mask: write %s", p, p.Masked())
		case p.Bits() < 8:
			v.problem(path, "%s lets nearly everybody ask who has which address: use a /8 or a longer prefix", p)
		case slices.Contains(list[:i], p):
			v.problem(path, "%s is listed twice: remove one", FormatRequester(p))
		}
	}
}

// Suggest returns " (did you mean NAME?)" with the name closest to word, or "" if no name is close.
func Suggest(word string, names []string) string { return option.Suggest(word, names) }

// EditDistance returns the number of octets to insert, delete or replace to turn a into b.
func EditDistance(a, b string) int { return option.EditDistance(a, b) }

// ParseBool reads the common words for yes and no.
func ParseBool(s string) (bool, error) { return option.ParseBool(s) }

// options checks the options of one protocol in the mapping at path. Their level inherits from outer.
func (v *validator) options(path string, values []OptionValue, outer *Effective) {
	total := 0
	for i, o := range values {
		at := o.path(path)
		switch {
		case i == 0:
		case o.nth == 0 && values[i-1].Code >= o.Code:
			v.problem(at, "option %d is listed twice or out of order: list each option once, by ascending code",
				o.Code)
		case values[i-1].nth > 0 && values[i-1].Code > o.Code:
			v.problem(at, "option %d is out of order: list options by ascending code", o.Code)
		}
		if o.Template {
			v.template(at, o.Value())
		} else if o.nth > 0 && len(o.Classes) == 0 {
			v.problem(at, "no classes: list the classes that get the value, or write the value without classes")
		}
		v.guard(at+".classes", o.Classes)
		if o.definitions != nil {
			total += v.option(at, o.four, outer)
		} else {
			total += v.option6(at, o.six)
		}
	}
	if total > levelOctetsMax {
		v.problem(path, "%d octets in total: at most %d at one level", total, levelOctetsMax)
	}
}

// option checks one option of a level that inherits from outer, and returns the length of its value in
// octets.
func (v *validator) option(at string, o Option, outer *Effective) int {
	if why := RefusedOption(o.Code); why != "" {
		v.problem(at, "option %d %s", o.Code, why)
	}
	def := v.definitions.ByCode(o.Code)
	if len(o.Data) == 0 && !def.Type.Empty() && !def.Type.None {
		v.problem(at, "empty value: at least one octet is required; omit the option if you do not want to send it")
	}
	if len(o.Data) > optionOctetsMax {
		v.problem(at, "%d octets: at most %d", len(o.Data), optionOctetsMax)
	}
	pxe := o.Code == opt4.VendorClass && bytes.HasPrefix(o.Data, []byte("PXEClient"))
	if pxe && !v.config.sets(opt4.VendorOptions) { // W-021
		v.problem(at, "PXEClient is set, but vendor-encapsulated-options is not set anywhere, so firmware would "+
			"look for a boot server on port 4011: set that option, or remove this one")
	}
	if o.Space != "" {
		v.composed(at, o, def, outer)
	}
	return len(o.Data)
}

// composed checks an option that consists of sub-options, on its own and merged with the inherited
// sub-options.
func (v *validator) composed(at string, o Option, def option.Def, outer *Effective) {
	if !v.definitions.Composed(def, o.Data, o.Space) {
		v.problem(at, "the value is not a list of the defined sub-options of %s in ascending order: enter them "+
			"again", o.Space)
		return
	}
	above, _ := outer.composed(o.Code)
	if above.Space != o.Space {
		return
	}
	merged, fits := option.Merge(o.Space, above.Data, o.Data)
	if !fits {
		v.problem(at, "with the sub-options of the level above, one enterprise has more than 255 octets")
	}
	if len(merged) > optionOctetsMax {
		v.problem(at, "%d octets with the sub-options of the level above: at most %d", len(merged),
			optionOctetsMax)
	}
}

// composed returns an option that is made of sub-options.
func (e *Effective) composed(code uint8) (Option, bool) {
	i, ok := slices.BinarySearchFunc(e.Options, code, byCode)
	if !ok || e.Options[i].Space == "" {
		return Option{}, false
	}
	return e.Options[i], true
}

// checkCodes checks a list of options of either protocol, such as always-send. No option may be in always6.
func checkCodes[C comparable](v *validator, path string, codes, always6 []C, name, refused func(C) string) {
	for i, code := range codes {
		at := path + "[" + strconv.Itoa(i) + "]"
		if why := refused(code); why != "" {
			v.problem(at, "option %v %s", code, why)
		}
		if slices.Contains(codes[:i], code) {
			v.problem(at, "option %s is listed twice: remove one", name(code))
		}
		if slices.Contains(always6, code) {
			v.problem(at, "option %s is also in always-send6: remove one", name(code))
		}
	}
}

// definitionSet holds the names and codes that are already in use, each with the path of its first use.
type definitionSet struct {
	names map[string]string
	codes map[uint8]string
}

func newDefinitionSet() *definitionSet {
	return &definitionSet{names: make(map[string]string), codes: make(map[uint8]string)}
}

// optionDefinitions checks the site's own definitions of options.
func (v *validator) optionDefinitions() {
	seen := newDefinitionSet()
	for i := range v.config.OptionDefinitions {
		o := &v.config.OptionDefinitions[i]
		path := "option-definitions[" + strconv.Itoa(i) + "]"
		if code, ok := option.Known(o.Name); ok && (code != o.Code || option.Reserved(code)) {
			v.problem(path+".name", "%s is a standard option: choose another name", o.Name)
		}
		if option.Reserved(o.Code) {
			v.problem(path+".code", "%d is the standard option %s, which the server needs in its replies: codes "+
				"from 224 to 254 are free for private use (RFC 3942 §4)", o.Code, v.definitions.Name(o.Code))
		}
		v.definition(path, o, 1, seen)
		v.encapsulates(path, o.Space, 1)
	}
}

// definition checks one option or sub-option on its own and against the earlier definitions. Valid codes are
// first to 254.
func (v *validator) definition(path string, o *OptionDefinition, first uint8, seen *definitionSet) {
	if why := checkName(o.Name); why != "" {
		v.problem(path+".name", "%s", why)
	} else if first, taken := seen.names[o.Name]; taken {
		v.problem(path+".name", "%s is already defined by %s: use a unique name", o.Name,
			v.config.DescribePath(first))
	} else {
		seen.names[o.Name] = path
	}
	if o.Code < first || o.Code == 255 {
		v.problem(path+".code", "%d: the code must be from %d to 254", o.Code, first)
	} else if at, taken := seen.codes[o.Code]; taken {
		v.problem(path+".code", "%d is already defined by %s: use a unique code", o.Code,
			v.config.DescribePath(at))
	} else {
		seen.codes[o.Code] = path
	}
	for i, name := range o.Fields {
		at := path + ".fields[" + strconv.Itoa(i) + "]"
		if why := checkName(name); why != "" {
			v.problem(at, "%s", why)
		} else if slices.Contains(o.Fields[:i], name) {
			v.problem(at, "%s is listed twice: use a unique name", name)
		}
	}
	if o.Space != "" {
		if len(o.Type) > 0 || len(o.Fields) > 0 || o.Repeat {
			v.problem(path+".space", "cannot be combined with type, fields or repeat: a value consists of either "+
				"fields or sub-options")
		}
		return
	}
	if _, err := option.ParseType(o.Type, o.Fields, o.Repeat); err != nil {
		v.problem(path+".type", "%v", err)
	}
}

// spaceDepthMax is the maximum nesting depth of sub-options: in an option, and in one of its sub-options.
const spaceDepthMax = 2

// encapsulates checks that space is defined, and that using it at this depth does not nest sub-options too
// deeply. A space that contains itself fails this check.
func (v *validator) encapsulates(path, space string, depth int) {
	if space == "" {
		return
	}
	s, err := v.definitions.Space(space)
	if err != nil {
		v.problem(path+".space", "%v", err)
		return
	}
	for _, o := range s.Options {
		if inner := o.Type.Space; inner != "" && depth == spaceDepthMax {
			v.problem(path+".space", "%s contains sub-options of %s: sub-options can be nested at most %d deep",
				space, inner,
				spaceDepthMax)
			return
		}
	}
}

// optionSpaces checks the configured spaces. Their sub-options are at depth 1 of the option that contains
// them.
func (v *validator) optionSpaces() {
	for i := range v.config.OptionSpaces {
		s := &v.config.OptionSpaces[i]
		path := "option-spaces[" + strconv.Itoa(i) + "]"
		if why := checkName(s.Name); why != "" {
			v.problem(path+".name", "%s", why)
		} else if s.Name == option.Enterprises {
			v.problem(path+".name", "%s is reserved for option 125: give the space another name", s.Name)
		}
		for j, first := range v.config.OptionSpaces[:i] {
			if first.Name == s.Name && s.Name != "" {
				v.problem(path+".name", "%s is already defined by %s: use a unique name", s.Name,
					v.describe("option-spaces", j))
			}
			if first.Enterprise == s.Enterprise && s.Enterprise != 0 {
				v.problem(path+".enterprise", "%d already has its sub-options in %s: use one space per enterprise",
					s.Enterprise, v.describe("option-spaces", j))
			}
		}
		seen := newDefinitionSet()
		for j := range s.Options {
			o := &s.Options[j]
			at := path + ".options[" + strconv.Itoa(j) + "]"
			v.definition(at, o, 0, seen)
			v.encapsulates(at, o.Space, 2)
		}
	}
}

// words describes the code and type of o.
func (o *OptionDefinition) words() string {
	def, err := o.compiled()
	if err != nil {
		return strconv.Itoa(int(o.Code))
	}
	return fmt.Sprintf("%d, %s", o.Code, def.Type)
}

// FormatValue returns the value of an option on one line, in the syntax of the configuration.
func FormatValue(d *option.Definitions, o Option) string {
	return option.Format(d.Value(d.ByCode(o.Code), o.Data, o.Space))
}

// sets reports whether any level of c sets the option code, even if only for certain classes. Global
// reservations are skipped, because release 0.1.0 skips them and Apply must decide as its nodes do: see
// Validate.
func (c *Config) sets(code uint8) bool {
	others := *c
	others.Reservations = nil
	return others.anywhere(func(s *Settings) bool {
		return slices.ContainsFunc(s.Options, func(o Option) bool { return o.Code == code }) ||
			slices.ContainsFunc(s.Guarded, func(o GuardedOption) bool { return o.Code == code })
	})
}

// anywhere reports whether inOne is true for the settings of any level of c.
func (c *Config) anywhere(inOne func(*Settings) bool) bool {
	for s := range c.everySettings {
		if inOne(s) {
			return true
		}
	}
	return false
}

// CheckHostname checks that s is a host name: labels of letters, digits and hyphens (RFC 1123 §2.1). It also
// accepts underscores, because devices and host lists use them.
func CheckHostname(s string) error {
	if len(s) > 253 {
		return fmt.Errorf("%d octets: at most 253", len(s))
	}
	for label := range strings.SplitSeq(s, ".") {
		if label == "" || len(label) > 63 || label[0] == '-' || label[len(label)-1] == '-' {
			return fmt.Errorf("%q is not a host name: a label must have 1 to 63 letters, digits or hyphens, and "+
				"must not begin or end with a hyphen", s)
		}
		for _, r := range label {
			if r >= utf8.RuneSelf || !isAlphanumeric(byte(r)) && r != '-' && r != '_' {
				return fmt.Errorf("%q is not a host name: %q is not a letter, digit or hyphen", s, r)
			}
		}
	}
	return nil
}

func isAlphanumeric(c byte) bool {
	return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9'
}

// linkName identifies a client on a link by one of its identifiers.
type linkName struct{ link, name string }

// reservations checks the reservations of a subnet, which inherit from outer. onLink holds the clients that
// already have a reservation on each link.
func (v *validator) reservations(path string, s *Subnet, prefixOK bool, outer *Effective, link string,
	onLink map[linkName]string,
) {
	for i := range s.Reservations {
		r := &s.Reservations[i]
		at := path + ".reservations[" + strconv.Itoa(i) + "]"
		v.reservation(at, link, r, outer, onLink)
		if r.Address.IsValid() && v.reservedOnce(at, r.Address) && prefixOK {
			v.reservedAddress(at+".address", r.Address, s)
		}
		v.reservedPrefix(at+".prefix", r.Prefix, s.Prefix)
	}
}

// globalReservations checks the reservations that are in no subnet.
func (v *validator) globalReservations() {
	known := make(map[linkName]string)
	for i := range v.config.Reservations {
		r := &v.config.Reservations[i]
		at := "reservations[" + strconv.Itoa(i) + "]"
		v.reservation(at, "", r, v.global, known)
		v.reservedPrefix(at+".prefix", r.Prefix, netip.Prefix{})
		switch s := v.subnetOf(r.Address); {
		case !r.Address.IsValid() || !v.reservedOnce(at, r.Address):
		case s == nil:
			v.problem(at+".address", "%s is not in any subnet: add its subnet, or correct the address", r.Address)
		default:
			v.reservedAddress(at+".address", r.Address, s)
		}
	}
}

// reservation checks everything in a reservation except its address. taken holds the clients that already
// have a reservation.
func (v *validator) reservation(at, link string, r *Reservation, outer *Effective,
	taken map[linkName]string,
) {
	v.identifiers(at, r)
	var names []string
	if max(len(r.CircuitID), len(r.RemoteID), len(r.RelayID)) <= identifiersMax {
		names = r.Names()
	}
	for _, name := range names {
		key := linkName{link, name}
		switch first, known := taken[key]; {
		case !known:
			taken[key] = at
		case first == at:
			v.problem(at, "%s is listed twice: remove one", name)
		case link == "":
			v.problem(at, "%s already has a global reservation: %s; a client can have only one", name, first)
		default:
			v.problem(at, "%s already has a reservation on this link: %s; a client can have only one", name,
				v.config.DescribePath(first))
		}
	}
	for _, name := range r.AllHostnames() {
		if err := CheckHostname(name); err != nil {
			v.problem(at+".hostname", "%v", err)
		}
	}
	n, keys := len(r.Hostnames), len(r.Hardware)+len(r.ClientID)
	if n > 0 && (r.Hostname != "" || n != keys || n < 2) {
		v.problem(at+".hostname", "%d names for %d identifiers: give one name, or one for each entry of "+
			"hardware and client-id", n, keys)
	}
	if r.RARP && (!r.HasEthernet() || !r.Address.IsValid()) {
		v.problem(at+".rarp", "RARP maps an Ethernet address to an IPv4 address: set both hardware and address, "+
			"or remove rarp")
	}
	if r.OneDevice && (len(r.Keys()) > 0 || !r.Address.IsValid() && !r.Prefix.IsValid()) {
		v.problem(at+".one-device", "applies only to the address of a place or class: set address and one of "+
			"circuit-id, remote-id, relay-id or class, or remove one-device")
	}
	checkValues(v, at, reservationKeys, r)
	v.settings(at, &r.Settings, outer)
}

// reservedOnce checks that no earlier reservation has address a, which the reservation at path has.
func (v *validator) reservedOnce(path string, a netip.Addr) bool {
	if first, taken := v.reservedBy[a]; taken {
		v.problem(path+".address", "%s is already the address of %s: an address can be reserved only once", a,
			v.config.DescribePath(first))
		return false
	}
	v.reservedBy[a] = path
	return true
}

func (v *validator) reservedAddress(path string, a netip.Addr, s *Subnet) {
	switch {
	case !s.Prefix.Contains(a):
		where := ""
		for _, p := range v.prefixes {
			if p.value.Contains(a) {
				where = fmt.Sprintf(": move the reservation to %s, %s", v.describe("subnets", p.index), p.value)
			}
		}
		v.problem(path, "%s lies outside %s%s", a, s.Prefix, where)
	case unusable(s.Prefix, a):
		v.problem(path, "%s is the network or broadcast address of %s", a, s.Prefix)
	case a == s.ServiceAddress:
		v.problem(path, "%s is the service address of the subnet", a)
	}
}

// identifiersMax is the maximum number of values per kind of identifier in a reservation.
const identifiersMax = 16

// identifiers checks the identifiers of r.
func (v *validator) identifiers(path string, r *Reservation) {
	device := len(r.Hardware)+len(r.ClientID)+len(r.DUID) > 0
	place, class := r.placeKinds() != 0, len(r.Class) > 0
	switch {
	case !device && !place && !class:
		v.problem(path, "no identifier: add hardware or client-id for a device; circuit-id, remote-id or "+
			"relay-id for a place; or class")
	case device && (place || class):
		v.problem(path, "a reservation is for either a device (hardware, client-id) or a place (circuit-id, "+
			"remote-id, relay-id, class): use two reservations, or a class whose test checks both")
	case place && class:
		v.problem(path+".class", "cannot be combined with circuit-id, remote-id or relay-id: check those values "+
			"in the test of the class")
	}
	v.values(path, ByHardware, r.Hardware, func(b []byte) string {
		if n := len(b); n != ethernetLen && n != lease.GUIDLen {
			return fmt.Sprintf("%d octets: an Ethernet address has 6, and the GUID of an InfiniBand port has 8; "+
				"use client-id for other clients", n)
		}
		return ""
	})
	v.values(path, ByClientID, r.ClientID, func(b []byte) string {
		if n := len(b); n < 2 || n > 255 {
			return fmt.Sprintf("%d octets: must be 2 to 255 (RFC 2132 §9.14)", n)
		}
		return ""
	})
	v.duids(path+".duid", r.DUID)
	subOption := func(b []byte) string {
		if n := len(b); n == 0 || n > 255 {
			return fmt.Sprintf("%d octets: must be 1 to 255 (RFC 3046 §2.0)", n)
		}
		return ""
	}
	v.values(path, ByCircuitID, r.CircuitID, subOption)
	v.values(path, ByRemoteID, r.RemoteID, subOption)
	v.values(path, ByRelayID, r.RelayID, subOption)
	names := make([][]byte, 0, len(r.Class))
	for i, name := range r.Class {
		names = append(names, []byte(name))
		switch at := elementOf(path+".class", i, len(r.Class)); {
		case name == Known || name == Unknown:
			v.problem(at, "%s cannot be used here, because having a reservation is what makes a client known", name)
		case v.isLabel(name):
			v.problem(at, "%s cannot be used here, because labels come from the client's reservation", name)
		case strings.HasPrefix(name, notPrefix):
			v.problem(at, "%s: a reservation cannot exclude a class", name)
		default:
			v.className(at, name, "")
		}
	}
	v.values(path, ByClass, names, func([]byte) string { return "" })
}

// duids checks the DUIDs of a reservation. They have the same precedence as client identifiers.
func (v *validator) duids(path string, list [][]byte) {
	for i, b := range list {
		if n := len(b); n < 3 || n > 130 {
			v.problem(elementOf(path, i, len(list)), "%d octets: a DUID has 3 to 130, without the ff and the IAID "+
				"that precede it in option 61", n)
		}
	}
	if len(list) > identifiersMax {
		v.problem(path, "%d values: at most %d", len(list), identifiersMax)
	}
	order := v.config.ReservationIdentifiers
	if len(list) > 0 && len(order) > 0 && !slices.Contains(order, ByClientID) {
		v.problem(path, "client-id is not in reservation-identifiers: add it there, otherwise no client matches")
	}
}

// values checks the values of one kind of identifier. wrong returns why a value is invalid.
func (v *validator) values(path string, by Identifier, list [][]byte, wrong func([]byte) string) {
	at := path + "." + string(by)
	for i, b := range list {
		if why := wrong(b); why != "" {
			v.problem(elementOf(at, i, len(list)), "%s", why)
		}
	}
	if len(list) > identifiersMax {
		v.problem(at, "%d values: at most %d", len(list), identifiersMax)
	}
	order := v.config.ReservationIdentifiers
	if len(list) > 0 && len(order) > 0 && !slices.Contains(order, by) {
		v.problem(at, "is not in reservation-identifiers: add it there, otherwise no client matches")
	}
}

// elementOf returns the path of value i of the n values at path. A single value has no index.
func elementOf(path string, i, n int) string {
	if n == 1 {
		return path
	}
	return path + "[" + strconv.Itoa(i) + "]"
}

// reservationIdentifiers checks the key reservation-identifiers.
func (v *validator) reservationIdentifiers() {
	list := v.config.ReservationIdentifiers
	for i, by := range list {
		at := "reservation-identifiers[" + strconv.Itoa(i) + "]"
		if !slices.Contains(Identifiers(), by) {
			v.problem(at, "%q: use one of %s", string(by), humanize.Commas(Identifiers(), Identifier.String))
		} else if slices.Contains(list[:i], by) {
			v.problem(at, "%s is listed twice: remove one", by)
		}
	}
}

// eachLevel calls look for the settings of every level, including those by class. around holds the enclosing
// levels, and is valid only during the call. v must come from linkValidator.
func (v *validator) eachLevel(look func(path string, s *Settings, around []*Settings)) {
	level := func(path string, s *Settings, around []*Settings) []*Settings {
		look(path, s, around)
		around = append(slices.Clip(around), s)
		for i := range s.ByClass {
			look(element(path+".by-class", i), &s.ByClass[i].Settings, around)
		}
		return around
	}
	c := v.config
	global := level("", &c.Settings, nil)
	tops := map[string][]*Settings{"": global}
	for i := range c.Parts {
		tops[c.Parts[i].Name] = level(element("parts", i), &c.Parts[i].Settings, global)
	}
	for i := range c.Classes {
		level(element("classes", i), &c.Classes[i].Settings, tops[c.Classes[i].Part])
	}
	for i := range c.Reservations {
		level(element("reservations", i), &c.Reservations[i].Settings, global)
	}
	networks := make([][]*Settings, len(c.SharedNetworks))
	for i := range c.SharedNetworks {
		n := &c.SharedNetworks[i]
		networks[i] = level(element("shared-networks", i), &n.Settings, tops[n.Part])
	}
	for i := range c.Subnets {
		s := &c.Subnets[i]
		path := element("subnets", i)
		around := tops[s.Part]
		if n, ok := v.networkOf[s.Prefix]; ok {
			around = networks[n]
		}
		around = level(path, &s.Settings, around)
		for j := range s.Pools {
			level(element(path+".pools", j), &s.Pools[j].Settings, around)
		}
		for j := range s.Reservations {
			level(element(path+".reservations", j), &s.Reservations[j].Settings, around)
		}
	}
}
