package config

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"port67/storage/lease"
	"port67/storage/option"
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
func (c *Config) Validate() []Problem {
	v := &validator{config: c, definitions: c.Definitions(), global: defaultSettings()}
	v.classNames = ReadyMade()
	for i := range c.Classes {
		v.classNames = append(v.classNames, c.Classes[i].Name)
	}
	v.isClass = make(map[string]*Class, len(v.classNames))
	for _, name := range ReadyMade() {
		v.isClass[name] = new(Class)
	}
	for i := range c.Classes {
		v.isClass[c.Classes[i].Name] = &c.Classes[i]
	}
	v.global = v.settings("", &c.Settings, v.global)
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
	global      *Effective
	problems    []Problem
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

// settings checks s, which is at path and inherits from outer, and returns the effective settings.
func (v *validator) settings(path string, s *Settings, outer *Effective) *Effective {
	inner := outer.under(s)
	if inner == outer { // s is empty.
		return outer
	}
	checkValues(v, path, inheritedKeys, s)
	v.lifetimes(path, s, inner)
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
	if _, ok := inner.Option(optionV6OnlyPreferred); s.IPv6Only != nil && *s.IPv6Only && !ok {
		v.problem(path+".ipv6-only", "requires the option v6-only-preferred at this level or above: set the "+
			"option, because it tells clients to do without IPv4 (RFC 8925 §3.1)")
	}
	checkCodes(v, path+".always-send", s.AlwaysSend, nil, v.definitions.Name, RefusedOption)
	if i := slices.Index(s.AlwaysSend, optionV6OnlyPreferred); i >= 0 {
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
func (v *validator) lifetimes(path string, s *Settings, e *Effective) {
	v.pressure(path+".lease.pressure", s, e)
	if s.Lease != (LeaseTimes{}) && (e.LeaseMin > e.LeaseDefault || e.LeaseDefault > e.LeaseMax) {
		v.problem(path+".lease", "min %s, default %s and max %s are not in ascending order: set the values that "+
			"do not fit; values that are not set here are inherited from the level above",
			FormatSeconds(e.LeaseMin), FormatSeconds(e.LeaseDefault), FormatSeconds(e.LeaseMax))
	}
	v.timers(path, s, e)
	v.timerSpread(path, s, e)
}

// leaseOfClasses checks the lease times of classes in combination with the subnets and pools that they
// override (V4-064). They can conflict there even if they fit the global lease times.
func (v *validator) leaseOfClasses() {
	outer := defaultSettings().leaseBounds().under(&v.config.Lease)
	known := map[leaseBounds]bool{outer: true}
	v.eachLeaseBounds(func(_ *Subnet, where string, b leaseBounds) {
		if known[b] {
			return
		}
		known[b] = true
		for i := range v.config.Classes {
			l := &v.config.Classes[i].Lease
			if in := b.under(l); *l != (LeaseTimes{}) && (in.least > in.usual || in.usual > in.most) {
				v.problem("classes["+strconv.Itoa(i)+"].lease", "in %s the lease times would be min %s, default %s "+
					"and max %s, which are not in ascending order: also set the values that do not fit in this class", where,
					FormatSeconds(in.least), FormatSeconds(in.usual), FormatSeconds(in.most))
			}
		}
	})
}

// eachLeaseBounds calls check with the lease times of each subnet and each pool, for clients of no class.
func (v *validator) eachLeaseBounds(check func(s *Subnet, where string, b leaseBounds)) {
	outer := defaultSettings().leaseBounds().under(&v.config.Lease)
	for i := range v.config.Subnets {
		s, b := &v.config.Subnets[i], outer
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
