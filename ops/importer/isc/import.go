// Package isc reads the configuration and the leases of an ISC DHCP server (dhcpd), for DHCPv4 and DHCPv6.
//
// Read this file first. parse.go produces statements with their source positions, and surplus.go checks where
// they end. They are converted to Kea's format, from which package kea builds our configuration: scope.go
// collects networks, pools and hosts, parameter.go, times.go, option.go and computed.go convert their
// settings, and class.go, expression.go and formatted.go convert classes. lease.go and leasehosts.go read
// lease files, and site.go adds what is needed to follow a generated file. overlap.go reports the settings
// that only dhcpd combines.
//
// The package opens no files itself; the caller supplies a function for that. Statements that it does not
// understand are reported as not imported, and anything that they restrict is not opened to all clients.
//
// The importer follows what dhcpd does, even where its manual suggests something else.
//
// "and" and "or" have the same precedence, and a comparison takes the rest of the test with it. Lease files
// depend on this, because dhcpd writes them without parentheses.
//
// dhcpd reconciles the three lease times last, and the minimum wins. So the times of a class go into by-class
// of the subnets and pools if the result differs between them.
//
// If a second range is declared outside any pool, dhcpd can apply the settings of an earlier pool to that
// range. The importer does not reproduce that behaviour.
//
// dhcpd uses the narrowest of nested subnets, but our subnets must not overlap. The enclosing subnet is
// omitted if it has no addresses of its own to assign. Otherwise the subnet that comes later is omitted.
//
// For dhcpctl sync, the class of a condition is named after a checksum of the condition, so that the class
// keeps its name when lines move in the file.
//
// Values stay constants, because an expression for each option would run for every reply. A computed value is
// solved for each host and subclass instead.
//
// no-boot-file is a key of its own, because an empty boot-file-name already means that the level sets
// nothing.
//
// This package is a codec.
package isc

import (
	"cmp"
	"errors"
	"net/netip"

	"port67/ops/importer"
	"port67/ops/importer/kea"
)

// Sources holds the inputs of an import.
type Sources struct {
	// Files holds dhcpd's configuration for DHCPv4, for DHCPv6 (-6), or both, which are merged into one.
	Files []importer.File
	Open  importer.Open // reads included files
	// Lookup resolves a name that the file uses instead of an address. If it is nil, names are not resolved.
	Lookup func(name string) ([]netip.Addr, error)
	// Leases holds lease files by name. dhcpd stores the hosts that were created at run time in them.
	Leases map[string][]byte
	// ServerDUIDs holds lease files that contain dhcpd's DHCPv6 DUID. Leases is also searched for the DUID.
	ServerDUIDs []importer.File
	// StableNames names generated classes after their tests instead of their lines, so that the names stay when
	// lines move.
	StableNames bool
	Site        importer.Site
}

// Import is ImportFrom for a single configuration file.
func Import(name string, src []byte, open importer.Open, checks ...kea.Check) (*kea.Imported, error) {
	return ImportFrom(Sources{Files: []importer.File{{Name: name, Text: src}}, Open: open}, checks...)
}

// ImportFrom reads a dhcpd configuration and returns ours. Unknown statements are not an error; the report
// lists them. It returns an *importer.SyntaxError if the input is not a dhcpd configuration at all. checks
// are as in kea.Import.
func ImportFrom(from Sources, checks ...kea.Check) (*kea.Imported, error) {
	var said kea.ForeignConfig
	var report importer.Report
	order := make(map[string]int)
	for _, f := range from.Files {
		t, file, err := translate(f, from)
		if err != nil {
			return nil, err
		}
		to, version := &said.DHCPv4, "DHCPv4"
		if t.ipv6 {
			to, version = &said.DHCPv6, "DHCPv6"
		}
		if *to != nil {
			return nil, &importer.SyntaxError{File: f.Name, Line: 1, Column: 1,
				Text: "this file is for " + version + ", and so is " +
					(*to).File + ": pass only one file per protocol"}
		}
		*to = t.out
		said.ServerDUIDs = append(said.ServerDUIDs, t.duids...)
		report.Add(&t.Report)
		number(order, file)
	}
	said.Borrowed = report.Borrowed
	in := kea.TranslateBoth(said, checks...)
	if in.TooLarge != nil {
		return nil, in.TooLarge
	}
	in.Report = report.Join(&in.Report, "dhcpd", order)
	importer.AddImplicitDefaults(importer.ISC, cmp.Or(said.DHCPv4, said.DHCPv6).File, in.Config, &in.Report)
	return in, nil
}

// translate converts one file to Kea's format, and also returns its statements.
func translate(f importer.File, from Sources) (*translator, []*statement, error) {
	whole := importer.Place{File: f.Name, Line: 1, Column: 1, Element: "the file"}
	t := &translator{
		out: &importer.Value{Place: whole, Form: importer.Object}, lookup: from.Lookup, options: newOptions(),
		members: make(map[string][]*scope), tests: make(map[*importer.Value]string),
		conditions: make(map[string]string), places: make(map[string]importer.Place), names: make(map[string]bool),
		declared: make(map[string]*scope), partial: make(map[string]bool),
		timedLevels: make(map[*importer.Value]timedLevel), enclosesAll: make(map[*scope]bool),
		solved: make(map[importer.Place]bool), computedIn: make(map[*scope][]*statement),
		suffixes: make(map[string]int), isIgnored: make(map[string]bool),
		naming: make(map[*statement]bool), hidesPools: make(map[*scope]bool),
		omitted:    make(map[*statement]bool),
		leaseFiles: from.Leases, deleted: make(map[string]bool), stableNames: from.StableNames,
	}
	t.site = from.Site
	file, err := t.parse(f.Name, f.Text, from.Open)
	if err != nil {
		return nil, nil, err
	}
	t.ipv6 = isDHCPv6(file)
	kept, err := t.dynamicRecords(len(from.Files) > 1)
	if err != nil {
		return nil, nil, err
	}
	file = plain(append(file, kept...), "")
	t.convert(file)
	if !t.ipv6 {
		t.duids = nil // DHCPv4 does not use the DUID.
		return t, file, nil
	}
	for _, f := range from.ServerDUIDs {
		if err := t.keptDUID(f); err != nil {
			return nil, nil, err
		}
	}
	if len(t.duids) == 0 {
		t.SayFor(importer.ForOthers, whole, importer.Omitted,
			"dhcpd generated the DUID that renewing clients use, and stores it in its lease file",
			"also import that file: --server-duid /var/lib/dhcp/dhcpd6.leases")
	}
	return t, file, nil
}

// convert translates the statements of a configuration.
func (t *translator) convert(file []*statement) {
	t.declareSpaces(file)
	t.define(file)
	t.reportUnsentEnterprises(file, false)
	t.countBootFiles(file)
	t.sharedNames = namesOutsideHosts(file)
	t.root = &scope{value: t.out}
	t.collect(file, t.root)
	t.borrowSubnets()
	t.listHosts()
	t.disjoint()
	t.linkWide("ignore-client-uids")
	t.linkWide("one-lease-per-client")
	t.updates(file)
	t.makeClasses(t.root)
	outside := t.level(t.root.own, t.out, nil, t.dhcpdTimes())
	t.defaults(outside)
	t.makeNetworks(outside)
	t.makeSubnets(outside)
	t.makePools()
	t.reportPartlyClosed()
	t.reportPrefixPools()
	t.reserve(outside)
	t.ignore()
	t.undeclared()
	t.reportComputed()
}

// translator converts a dhcpd configuration to Kea's format.
type translator struct {
	importer.Report // entries for statements that have no equivalent in Kea's format

	out     *importer.Value
	ipv6    bool     // the file is for dhcpd -6
	duids   [][]byte // the DUIDs by which DHCPv6 clients know the server
	lookup  func(string) ([]netip.Addr, error)
	options options

	stableNames bool
	site        importer.Site

	omitted map[*statement]bool // the statements that omitOnce has reported

	leaseFiles map[string][]byte
	deleted    map[string]bool // the names of the hosts that a lease file marks as deleted

	root                     *scope
	enclosesAll              map[*scope]bool // the results of everywhere
	hidesPools               map[*scope]bool // the scopes that reportHiddenPools has examined
	networks, classes, hosts []*scope
	members                  map[string][]*scope // the subclasses of each class
	declared                 map[string]*scope   // the first declaration of each class and subclass
	partial                  map[string]bool     // the classes that lack some of their subclasses
	subnets                  []*subnet
	byPrefix                 map[netip.Prefix]*subnet
	spans                    []span

	tests       map[*importer.Value]string // the test of each class, in Kea's syntax
	conditions  map[string]string          // the class for each condition, by test
	places      map[string]importer.Place  // the position of each condition, by test
	names       map[string]bool            // class names in use
	ignored     []string                   // tests for the clients that get no answer
	isIgnored   map[string]bool            // the tests in ignored
	denied      []*importer.Value          // the reservations of the hosts that get no answer
	suffixes    map[string]int             // the last number that newName has appended to a name
	ignoredAt   importer.Place
	naming      map[*statement]bool // the results of namesAnywhere
	sharedNames bool                // the result of namesOutsideHosts
	testsKnown  bool                // a test on any link can distinguish known from unknown clients
	strangers   []*scope            // links whose pools distinguish known from unknown clients
	closed      []span              // the ranges that deny unknown clients outside their permits
	open        []span              // the other ranges

	timesOfPlaces []times // the different lease times of subnets and pools
	timedClasses  []variant
	timedBranches []variant // the conditions outside classes and hosts
	timedLevels   map[*importer.Value]timedLevel

	unsolved    []*statement            // statements whose value depends on the client
	solved      map[importer.Place]bool // the statements that have a result for a host or subclass
	computedIn  map[*scope][]*statement // the results of computedAround
	classValues map[string]bool         // the names of the values that classes set

	updating   ddnsMode
	domainSaid bool // ddns-domainname is set globally
}

func (t *translator) omit(s *statement, why, todo string) {
	t.Say(s.Place, importer.Omitted, why, todo)
}

// omitOnce is omit for a statement that can be found several times.
func (t *translator) omitOnce(s *statement, why, todo string) {
	if !t.omitted[s] {
		t.omitted[s] = true
		t.omit(s, why, todo)
	}
}

// setAside is omit for a statement that changes no answer.
func (t *translator) setAside(s *statement, why, todo string) {
	t.SayFor(importer.ForOthers, s.Place, importer.Omitted, why, todo)
}

// concernOf returns the concern of a value that was omitted because of err.
func concernOf(err error) importer.Concern {
	if errors.Is(err, errNone) {
		return importer.ForOthers
	}
	return importer.ForClients
}

func (t *translator) taken(s *statement) { t.Say(s.Place, importer.Imported, "", "") }

// defaults sets dhcpd's defaults explicitly where they differ from Kea's.
func (t *translator) defaults(now times) {
	if t.out.Get("valid-lifetime") == nil {
		now.into(t.out, nil)
	}
	lookedFor := []string{"client-id", "hw-address", "circuit-id", "remote-id"} // in the order of dhcpd
	if t.ipv6 {
		lookedFor = []string{"duid", "hw-address", "circuit-id", "remote-id"}
	}
	for _, key := range lookedFor {
		t.out.Add("host-reservation-identifiers", importer.NewText(importer.Place{}, key))
	}
	if t.ipv6 {
		return
	}
	for _, key := range []string{"authoritative", "match-client-id"} {
		if t.out.Get(key) == nil {
			t.out.Set(key, importer.NewTruth(importer.Place{}, key != "authoritative"))
		}
	}
}

// undeclared reports subclasses whose class is not declared.
func (t *translator) undeclared() {
	for name, list := range t.members { //lint:sorted the report is sorted into file order
		if t.declared[classKey(name, "")] == nil {
			for _, m := range list {
				t.omit(m.at, "the class of this subclass is not declared", "declare the class, or remove the subclass")
			}
		}
	}
}

// number records the order in which the files were read.
func number(order map[string]int, list []*statement) {
	for _, s := range list {
		if _, known := order[s.File]; !known {
			order[s.File] = len(order)
		}
		number(order, s.block)
	}
}
