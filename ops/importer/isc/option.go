package isc

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"port67/ops/importer"
)

// options holds the option definitions of the file and dhcpd's built-in definitions.
type options struct {
	forms map[string]optionForm // by name; SPACE.NAME for an option of a space
	// holders maps a space to the options that encapsulate it. enterprises maps a space in option 125 to its
	// enterprise number.
	holders     map[string][]container
	enterprises map[string]uint64
	defined     map[container]*importer.Value // the definition of each code, in Kea's format
	spaces      map[string]string             // the name of each space as spelled in the file
	site        string                        // the site-option-space, whose options are top-level DHCP options
	// vendors holds the spaces that option 43 encapsulates anywhere, and classes holds those that it
	// encapsulates for a class.
	vendors map[string]bool
	widths  map[string]widths // by space
	// byEnterprise holds the spaces whose codes are enterprise numbers.
	byEnterprise map[string]bool
	classes      []vendorClass
}

// container is an option that encapsulates others. in is the option's own space, or "" for a top-level
// option.
type container struct {
	in   string
	code uint64
}

// vendorClass is a class whose clients get their own space in option 43.
type vendorClass struct{ class, space string }

func newOptions() options {
	return options{
		forms: standardForms(), holders: make(map[string][]container), enterprises: make(map[string]uint64),
		vendors: make(map[string]bool), spaces: make(map[string]string),
		defined: make(map[container]*importer.Value), widths: make(map[string]widths),
		byEnterprise: map[string]bool{"vendor": true, "vsio": true},
	}
}

// define reads the option definitions in all scopes.
func (t *translator) define(list []*statement) {
	for _, k := range list {
		switch {
		case k.key() == "vendor-option-space":
			t.options.vendors[strings.ToLower(k.word(1).text)] = true
		case k.key() == "site-option-space":
			t.options.site = strings.ToLower(k.word(1).text)
		case defines(k):
			t.definition(k)
		}
		t.define(k.block)
	}
}

// defines reports whether k is option NAME code NUMBER = TYPE.
func defines(k *statement) bool {
	return k.key() == "option" && k.word(2).is("code") && k.word(4).is("=")
}

// definition reads one option definition.
func (t *translator) definition(k *statement) {
	code, err := strconv.ParseUint(k.word(3).text, 10, 32)
	f, ok := formOf(k.words[5:])
	if err != nil || !ok {
		t.omit(k, "the importer does not know this option type", "define the option by hand")
		return
	}
	f.code = code
	full := strings.ToLower(strings.TrimPrefix(k.word(1).text, "dhcp."))
	t.options.forms[full] = f
	space, name, inSpace := strings.Cut(full, ".")
	if !inSpace {
		space, name = "", full
	}
	switch {
	case t.options.byEnterprise[space] && f.inner != "":
		t.options.enterprises[f.inner] = code
		t.taken(k)
		return
	case space == "agent" || inSpace && space == t.options.site, t.ipv6 && space == "",
		t.options.byEnterprise[space], t.options.byEnterprise[f.inner]:
		t.taken(k)
		return
	case f.inner != "" && !slices.Contains(t.options.holders[f.inner], container{space, code}):
		t.options.holders[f.inner] = append(t.options.holders[f.inner], container{space, code})
	}
	if t.irregular(space) {
		t.taken(k)
		return
	}
	if t.irregular(f.inner) {
		f = optionForm{format: "X"}
	}
	v := f.definition(k.Place)
	v.Set("name", importer.NewText(k.Place, name))
	v.Set("code", importer.NewNumber(k.Place, code))
	if f.inner != "" {
		v.Set("encapsulate", importer.NewText(k.Place, t.spaceName(f.inner)))
	}
	if in := t.spaceName(space); in != "" {
		v.Set("space", importer.NewText(k.Place, in))
	}
	if first := t.options.defined[container{space, code}]; first != nil {
		t.Say(first.Place, importer.Changed, "line "+line(k)+" defines the same code, and that definition was "+
			"kept; the values of both names were imported", "")
		*first = *v
		return
	}
	t.options.defined[container{space, code}] = v
	t.out.Add("option-def", v)
}

// spaceName returns the name of a space in Kea's format, or "" for top-level options.
func (t *translator) spaceName(space string) string {
	if t.ipv6 && space == space6 {
		return ""
	}
	if n, ok := t.options.enterprises[space]; ok {
		return "vendor-" + strconv.FormatUint(n, 10)
	}
	if strings.HasPrefix(space, "vendor-") || space == "dhcp4" {
		return "space-" + space
	}
	return cmp.Or(t.options.spaces[space], space)
}

// findOption returns the definition of an option and its space, which is "" for a top-level DHCPv4 option.
func (t *translator) findOption(name string) (space string, f optionForm, ok bool) {
	name = strings.ToLower(strings.TrimPrefix(name, "dhcp."))
	f, ok = t.options.forms[name]
	unnamed, bits := name, 8
	if before, after, inSpace := strings.Cut(name, "."); inSpace {
		if unnamed = after; before != t.options.site {
			space = before
		}
	}
	if t.ipv6 {
		bits = 16
	}
	for _, prefix := range []string{"unknown-", "option-"} { // dhcpd's names for undefined options.
		if digits, found := strings.CutPrefix(unnamed, prefix); found && !ok {
			code, err := strconv.ParseUint(digits, 10, bits)
			f, ok = optionForm{code: code, format: "X"}, err == nil
		}
	}
	return space, f, ok
}

// option translates the value of an option into obj.
func (t *translator) option(k *statement, obj *importer.Value) {
	if defines(k) || k.word(1).is("space") {
		return // define has already read it.
	}
	name := strings.ToLower(k.word(1).text)
	space, f, ok := t.findOption(name)
	switch {
	case ok && t.ipv6 && t.option6(k, space, f, obj):
		return
	case space == space6 && !t.ipv6:
		t.Say(k.Place, importer.Imported, "this is a DHCPv6 option, which dhcpd sends only with -6", "")
		return
	case isRequestList(k.word(1)):
		t.always(k, obj)
		return
	case name == "fqdn.fqdn" && t.ipv6:
		t.Lose(importer.Option, k.Place, "option 39 can carry only the host name of a reservation",
			"set the name without a condition in each host declaration")
		return
	case name == "fqdn.fqdn":
		t.Lose(importer.Option, k.Place, "option 81 is sent only to clients that send it, with their name in the "+
			"DNS or else with their own name", "set option host-name, which clients get in option 12")
		return
	case space == "fqdn":
		t.keyword(k, "ddns-"+name, "")
		return
	case space == "agent" || f.code == 82 && space == "":
		t.Lose(importer.Option, k.Place, "option 82 is set by the relay agent and is returned unchanged", "")
		return
	case !ok:
		t.Lose(importer.Option, k.Place, "the importer does not know the option, and the file does not define it",
			"define the option or correct its name")
		return
	case isComputed(k):
		t.unsolved = append(t.unsolved, k)
		return
	case t.irregular(space) && strings.HasPrefix(t.spaceName(space), "vendor-"):
		t.Lose(importer.Option, k.Place, "the space has other widths than the sub-options of an enterprise",
			"set the whole vendor option by hand, using hex:…")
		return
	}
	octets, err := t.valueOf(k, f)
	if err != nil {
		t.SayFor(concernOf(err), k.Place, importer.Omitted, err.Error(), todoOf(err))
		t.Had(importer.Option, k.Place, false)
		return
	}
	to := map[uint64]string{58: "renew-timer", 59: "rebind-timer"}[f.code]
	if to != "" && space == "" && len(octets) == 4 {
		obj.Set(to, importer.NewNumber(k.Place, numberOf(octets)))
		return
	}
	if t.options.byEnterprise[space] && !t.ipv6 {
		t.enterpriseOption(k, f.code, octets, obj)
		return
	}
	obj.Add("option-data", withOctets(datum(k.Place, t.spaceName(space), f.code), octets))
}

// datum returns an entry of option-data without its value.
func datum(at importer.Place, space string, code uint64) *importer.Value {
	v := &importer.Value{Place: at, Form: importer.Object}
	if space != "" {
		v.Set("space", importer.NewText(at, space))
	}
	v.Set("code", importer.NewNumber(at, code))
	return v
}

// valueOf returns the octets of an option's value.
func (t *translator) valueOf(k *statement, f optionForm) ([]byte, error) {
	if k.word(2).is("=") {
		return constant(k.value())
	}
	return t.encode(f.format, k.value())
}

// numberOf decodes octets as a big-endian number.
func numberOf(octets []byte) uint64 {
	var n uint64
	for _, o := range octets {
		n = n<<8 | uint64(o)
	}
	return n
}

// isRequestList reports whether w names the option that lists the options that a client requests.
func isRequestList(w word) bool { return w.is("dhcp-parameter-request-list") || w.is(space6+".oro") }

// always translates a request list. Its options are usually appended to the client's own list,
// so that all clients get them.
func (t *translator) always(k *statement, obj *importer.Value) {
	words := k.value()
	if n := len(words); n > 5 && words[0].is("concat") && words[2].is("option") && words[n-1].is(")") {
		words = append([]word{{text: "concat"}, {text: "("}}, words[5:]...)
	}
	size, format := 1, "BA"
	if t.ipv6 {
		size, format = 2, "SA"
	}
	codes, err := constant(words)
	if err != nil || !k.word(2).is("=") {
		codes, err = t.encode(format, words)
	}
	if err != nil {
		t.Lose(importer.Option, k.Place, err.Error(),
			"set always-send for the options that clients should get without requesting them")
		return
	}
	for code := range slices.Chunk(codes, size) {
		obj.Add("option-data", alwaysSent(k.Place, numberOf(code)))
	}
}

// alwaysSent returns an entry of option-data by which clients get an option without requesting it.
func alwaysSent(at importer.Place, code uint64) *importer.Value {
	v := datum(at, "", code)
	v.Set("always-send", importer.NewTruth(at, true))
	return v
}

// forced reports whether a conditional only tests "exists dhcp-parameter-request-list" and extends that list.
// The test can be dropped, because dhcpd sends all options to clients that send no list.
func forced(k *statement) bool {
	if !k.word(1).is("exists") || !isRequestList(k.word(2)) || len(k.words) != 3 {
		return false
	}
	return !slices.ContainsFunc(k.block, func(p *statement) bool {
		return p.key() != "option" || !isRequestList(p.word(1))
	})
}
