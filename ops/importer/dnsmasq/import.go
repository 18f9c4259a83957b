package dnsmasq

import (
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"port67/ops/importer"
	"port67/ops/importer/kea"
)

// Import reads a dnsmasq.conf and the files that it refers to, and returns our configuration. Unknown lines
// are not an error; the report lists them. It returns an *importer.SyntaxError if the input is not a dnsmasq
// configuration. checks are as in kea.Import.
func Import(name string, src []byte, from Sources, checks ...kea.Check) (*kea.Imported, error) {
	if openWrt.Match(src) {
		return nil, &importer.SyntaxError{File: name, Text: "this is OpenWrt's /etc/config/dhcp: import the file " +
			"that OpenWrt generates from it, /var/etc/dnsmasq.conf.*"}
	}
	t := &translator{
		from: from, out: &importer.Value{Form: importer.Object}, port: "53",
		rangeTags: make(map[string]bool), hostTags: make(map[string]int), classes: make(map[string]string),
		named: make(map[string]bool), seen: make(map[string]bool), rules: make(map[string][]tagRule),
		perSubnet: make(map[uint16]bool), suppressed: make(map[uint16]bool),
		byPrefix: make(map[netip.Prefix]*subnet), networks: make(map[string]*importer.Value),
		local: make(map[string]bool), members: make(map[string]string), protocol: protocol4(),
		tested: make(map[string][]importer.Place),
	}
	t.out.Place = importer.Place{File: name, Line: 1, Column: 1}
	if err := t.read(name, fromCommandLine(src), "", 0); err != nil {
		return nil, err
	}
	if err := t.readDebianFolder(name); err != nil {
		return nil, err
	}
	if from.Refusal != nil && from.Refusal() != nil {
		return nil, from.Refusal()
	}
	if !slices.ContainsFunc(t.lines, func(l line) bool { return isOption(l.key) }) {
		return nil, &importer.SyntaxError{File: name, Line: 1, Column: 1,
			Text: "the file contains no dnsmasq settings"}
	}
	t.orderLines()
	for i := range t.lines {
		t.line(&t.lines[i])
	}
	t.prepare()
	t.denied6 = slices.Clone(t.denied)
	t.dhcpv4()
	both := kea.ForeignConfig{DHCPv4: t.out, DHCPv6: t.dhcpv6(), ServerDUIDs: t.duids}
	both.Borrowed = t.Borrowed
	in := kea.TranslateBoth(both, checks...)
	if in.TooLarge != nil {
		return nil, in.TooLarge
	}
	if t.serves6() {
		t.sendNames6(in.Config)
	} else { // The habits of dnsmasq must not change the site's own DHCPv6.
		in.Config.Lease.Preferred = nil
		in.Config.Preference = nil
	}
	in.Report = t.Join(&in.Report, "dnsmasq", t.files())
	importer.AddImplicitDefaults(importer.Dnsmasq, name, in.Config, &in.Report)
	t.reportNames(&in.Report)
	in.BootFolder = t.tftp.folder
	return in, nil
}

// reportNames reports that the DNS service of dnsmasq, unless it is off, will lack the names of clients.
func (t *translator) reportNames(r *importer.Report) {
	if t.port == "0" || len(t.subnets)+len(t.subnets6) == 0 {
		return
	}
	at := t.out.Place
	at.Element = "default for client names"
	r.SayFor(importer.ForOthers, at, importer.Changed, "dnsmasq will no longer learn the names of clients",
		"to let the nodes resolve the names, set ddns.domain: see docs/operations/names.md")
}

// prepare determines what depends on several lines.
func (t *translator) prepare() {
	t.findAddresses()
	t.findLinks()
	t.completeHosts()
	t.borrowSubnets()
	t.listHosts()
	t.reportTwins()
	t.patterns()
	t.domainsOfSubnets()
	t.planTFTP()
	t.defaultBootServer()
	t.findPerSubnet()
	t.privateTags()
	t.findLocalTags(t.hosts, t.subnets)
	t.index = t.indexOf(t.opts, t.rangeTags)
	t.defaultsPerSubnet()
}

// dhcpv4 converts the lines for DHCPv4.
func (t *translator) dhcpv4() {
	whole := importer.Place{} // The position for defaults.
	t.out.Set("authoritative", importer.NewTruth(whole, t.authoritative))
	t.out.Set("match-client-id", importer.NewTruth(whole, !t.byMAC))
	for _, id := range []string{"client-id", "duid", "hw-address", "circuit-id"} { // This is dnsmasq's order.
		t.out.Add("host-reservation-identifiers", importer.NewText(whole, id))
	}
	lifetime(t.out, whole, usualSeconds)
	top := level{Value: t.out, own: t.self}
	t.settled = t.options(top, false)
	if !t.perSubnet[bootSlot] {
		t.slot(top, bootSlot)
	}
	t.placeHosts()
	t.reportOrder(inOrder(t.subnets))
	for _, s := range inOrder(t.subnets) {
		t.subnet(s)
	}
	if !t.onlyIPv6() {
		t.reservations(t.out, nil, t.global)
		t.finishClasses(t)
	}
	t.unused()
	t.reportTwoBootFiles()
}

// openWrt matches the start of a section in OpenWrt's own format.
var openWrt = regexp.MustCompile(`(?m)^[ \t]*config[ \t]+['"]?(dnsmasq|dhcp|host|odhcpd)\b`)

// translator converts a dnsmasq configuration to Kea's format.
type translator struct {
	importer.Report

	from  Sources
	lines []line
	out   *importer.Value

	subnets  []*subnet
	subnets6 []*subnet
	byPrefix map[netip.Prefix]*subnet
	networks map[string]*importer.Value // the shared networks, by protocol and name
	shares   []*line                    // the shared-network lines
	domains  []*line                    // the domain lines for some addresses
	domain   string                     // the domain for all other addresses
	opts6    []*opt
	duids    [][]byte
	hosts    []*host
	global   []*host // the hosts without an address
	opts     []*opt  // the options and boot lines
	index    index   // of opts
	setters  []tagRule
	setters6 []tagRule            // the rules for DHCPv6 clients
	rules    map[string][]tagRule // setters, by tag
	denied   []ignoreRule
	denied6  []ignoreRule          // denied, without the rules that the conversion of DHCPv4 adds
	names    map[string]netip.Addr // the names in hosts files; nil until a name is needed

	addresses []netip.Addr // dnsmasq's own addresses
	self      netip.Addr   // its address for subnets behind relay agents
	port      string       // its DNS port
	tftp      tftpServer

	folders      []string // the folders of configuration files that lines include
	byMAC        bool
	ignoresHosts bool  // denied has the rule for ignoredTag
	bootFields   uint8 // the fields that any dhcp-boot sets

	settled    map[uint16]bool // the slots that have a global value for all clients
	perSubnet  map[uint16]bool
	suppressed map[uint16]bool // the slots with never-send above the reservations

	authoritative, sequential bool

	rangeTags map[string]bool             // the tags that ranges set
	hostTags  map[string]int              // the number of hosts that set each tag that becomes a class
	private   map[string]int              // the same for the tags that go into reservations
	local     map[string]bool             // the tags of hosts that apply on only some links
	members   map[string]string           // the classes that list the hosts of a tag
	tested    map[string][]importer.Place // the tag-if lines so far, by the tags of their conditions
	listings  []listing
	protocol  protocol
	classes   map[string]string
	named     map[string]bool
	seen      map[string]bool // the configuration files that were read
}

// ignoreRule is a dhcp-ignore.
type ignoreRule struct {
	importer.Place
	when condition
}

// files returns the order in which the files were read.
func (t *translator) files() map[string]int {
	out := make(map[string]int)
	for _, l := range t.lines {
		if _, known := out[l.File]; !known {
			out[l.File] = len(out)
		}
	}
	return out
}

// lifetime sets the lease time of a level. A client may request a shorter time, down to two minutes.
func lifetime(obj *importer.Value, at importer.Place, seconds uint32) {
	obj.Set("valid-lifetime", importer.NewNumber(at, uint64(seconds)))
	obj.Set("min-valid-lifetime", importer.NewNumber(at, uint64(min(seconds, leastSeconds))))
	obj.Set("max-valid-lifetime", importer.NewNumber(at, uint64(seconds)))
}

const (
	usualSeconds = 3600
	leastSeconds = 120
)

// line reads one line.
func (t *translator) line(l *line) {
	switch l.key {
	case "dhcp-range":
		t.dhcpRange(l)
	case "dhcp-host", "ethers":
		t.host(l)
	case "dhcp-option", "dhcp-option-force":
		t.option(l)
	case "dhcp-duid":
		t.duid(l)
	case "dhcp-boot":
		t.dhcpBoot(l)
	case "dhcp-vendorclass", "dhcp-userclass", "dhcp-circuitid", "dhcp-remoteid", "dhcp-subscrid":
		t.byClient(l)
	case "dhcp-mac":
		t.byMACLine(l)
	case "dhcp-match":
		t.byOption(l)
	case "dhcp-name-match":
		t.byName(l)
	case "tag-if":
		t.byTags(l)
	case "dhcp-ignore":
		t.dhcpIgnore(l)
	default:
		t.setting(l)
	}
}

// setting reads a global setting, or reports why it is not imported.
func (t *translator) setting(l *line) {
	taken := true
	switch l.key {
	case "dhcp-authoritative":
		t.authoritative = true
	case "dhcp-sequential-ip":
		t.sequential = true
	case "dhcp-ignore-clid":
		t.byMAC = true
	case "no-ping":
		t.out.Set("ping-check", importer.NewTruth(l.Place, false))
	case "dhcp-no-override":
		t.out.Set("option-overload", importer.NewTruth(l.Place, false))
	case "domain":
		taken = false
		t.domainName(l)
	case "listen-address":
		for _, w := range words(bare(l.value)) {
			if a, err := netip.ParseAddr(w); err == nil {
				t.addresses = append(t.addresses, a)
			}
		}
		taken = false
		t.untranslated(l)
	case "port":
		t.port = l.value
	case "shared-network":
		taken, t.shares = false, append(t.shares, l)
	default:
		if l.key == "dhcp-broadcast" && l.value == "" {
			t.out.Set("always-broadcast", importer.NewTruth(l.Place, true))
			return
		}
		if isTFTP(l.key) {
			t.tftp.lines = append(t.tftp.lines, l)
			return
		}
		if l.key == "pxe-service" && namesFile(l) {
			t.Had(importer.BootFile, l.Place, false)
		}
		taken = false
		t.untranslated(l)
	}
	if taken {
		t.Say(l.Place, importer.Imported, "", "")
	}
}

// surplus reports a line with words that its setting does not accept.
func (t *translator) surplus(l *line, todo string) {
	at := l.Place
	at.Element += ": " + importer.MarkSurplus
	t.Say(at, importer.Omitted, "dnsmasq refuses the line", todo)
}

// kinds counts the fields of a line by kind, for the kinds that a line can have only once.
type kinds map[string]int

// repeated returns a kind that occurs more than once, or "".
func (k kinds) repeated() string {
	for _, kind := range slices.Sorted(maps.Keys(k)) {
		if k[kind] > 1 {
			return kind
		}
	}
	return ""
}

// refuseRepeated reports a line that dnsmasq refuses because it repeats a kind of field.
func (t *translator) refuseRepeated(l *line, k kinds) {
	if kind := k.repeated(); kind != "" {
		t.surplus(l, "write only one "+kind)
	}
}

// reportRepeated reports a line that dnsmasq accepts although it repeats a kind of field.
func (t *translator) reportRepeated(l *line, k kinds) {
	if kind := k.repeated(); kind != "" {
		t.Say(l.Place, importer.Changed, "the line has more than one "+kind+", and only the last applies", "")
	}
}

// untranslated reports a setting that has no translation.
func (t *translator) untranslated(l *line) {
	r, concern := reasonOf(l.key)
	t.SayFor(concern, l.Place, r.verdict, r.why, r.todo)
}

// namesFile reports whether a pxe-service has a boot file, and not the number of a service type.
func namesFile(l *line) bool {
	_, list := conditionOf(words(l.value))
	return len(list) > 2 && strings.Trim(list[2], "0123456789") != ""
}

// domainName converts a domain line to the domain-name option.
func (t *translator) domainName(l *line) {
	switch list := words(l.value); {
	case list[0] == "#" || list[0] == "":
		t.Lose(importer.Option, l.Place, "a domain that comes from resolv.conf cannot be converted",
			"set the option domain-name")
	case len(list) > 1:
		if len(list) > 2 && strings.Contains(list[1], "/") && !slices.Equal(list[2:], []string{"local"}) {
			t.surplus(l, "write one domain line for each network")
		}
		t.domains = append(t.domains, l)
	default:
		t.domain = bare(list[0])
		t.opts = append(t.opts, domainOption(l, rankDefault))
	}
}

func domainOption(l *line, rank int) *opt {
	return &opt{line: *l, code: 15, octets: []byte(bare(words(l.value)[0])), isText: true, rank: rank}
}

// domainsOfSubnets converts the domain lines for a network. Each subnet in the network gets a tag for the
// line.
func (t *translator) domainsOfSubnets() {
	for _, l := range t.domains {
		p, _ := netip.ParsePrefix(words(l.value)[1])
		o := domainOption(l, rankDomainOfSubnet)
		o.when = condition{"domain " + p.String()}
		found := false
		for _, s := range t.subnets {
			if p.Contains(s.prefix.Addr()) && p.Bits() <= s.prefix.Bits() {
				s.tags, found = append(s.tags, o.when[0]), true
			}
		}
		if !found {
			t.Lose(importer.Option, l.Place, "the domain does not apply to a whole IPv4 subnet",
				"set the option domain-name in the pools or reservations")
			continue
		}
		t.rangeTags[o.when[0]], t.opts = true, append(t.opts, o)
	}
}

// dhcpIgnore reads a condition for clients that get no answer.
func (t *translator) dhcpIgnore(l *line) {
	var when condition
	for _, w := range words(l.value) {
		tag, ok := prefixed(w)
		if !ok {
			tag = bare(w)
		}
		when = append(when, tag)
	}
	t.denied = append(t.denied, ignoreRule{l.Place, when})
}
