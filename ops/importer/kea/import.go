// Package kea reads the configuration of a Kea DHCP server (JSON with comments and includes) and its leases
// (memfile CSV). It also exports leases in the memfile format.
//
// Read this file first. parse.go builds a tree in which every value has its source position. translate.go and
// the related files turn the tree into a draft of our configuration. links.go determines which subnets share
// a link, report.go reports the result for every keyword, and prune.go removes from the draft whatever our
// configuration cannot express. Package expression translates the tests of classes. memfile.go reads and
// writes the lease file. overlap.go covers the settings that Kea takes from several places for one client.
//
// DHCPv4 and DHCPv6 use the same code. The parts specific to DHCPv6 are in options6.go and in subnets6.go,
// which also merges both protocols into one configuration. ddns.go translates DNS updates.
//
// The package opens no files itself; the caller supplies a function for that. It never guesses the meaning of
// an element. If it cannot translate a class restriction, it does not open the restricted element to all
// clients.
//
// Additional (required) classes take precedence in the order pool, subnet, shared network, as in Kea since
// version 2.7. Subnets that Kea selects by class behind one relay agent are put on one link, so a relay agent
// with an address in one of these subnets can also use the others.
//
// The importer has its own parser, because no library supports line numbers, comments and includes together.
//
// A DHCPv6 option value that clients must ignore causes a warning, not a refusal, because a configuration in
// force may contain the value and must remain editable.
//
// This package is a codec.
package kea

import (
	"cmp"
	"fmt"
	"net/netip"
	"strings"

	"port67/ops/importer"
	"port67/storage/config"
	"port67/storage/option"
)

// Imported is the result of importing a Kea configuration.
type Imported struct {
	// Config is valid: Validate finds no problems in it.
	Config *config.Config
	Report importer.Report
	// SubnetIDs holds the IDs by which Kea's leases refer to subnets.
	SubnetIDs map[netip.Prefix]uint32
	// LeaseFile is the memfile that the configuration names; empty if it names none.
	LeaseFile string
	// BootFolder is the folder of a TFTP server that the nodes replace, or nil. Only package dnsmasq sets it.
	BootFolder *importer.Value
	// Reserved holds the descriptions of reservations, by address. The configuration file cannot store them.
	Reserved map[netip.Addr]config.About
	// TooLarge names the limit that the result of Translate exceeds, or is nil. Config is then empty, because a
	// part of a site is no usable result. Import returns this error instead.
	TooLarge error

	site importer.Site
}

// Import reads a Kea configuration (JSON with comments and includes) and returns ours. Unknown elements are
// not an error: the report lists every element that was changed or not imported, with its line, so that the
// operator can decide whether the result is good enough. Import returns an *importer.SyntaxError if the input
// is not a Kea configuration at all.
//
// name is the file name for the report, and open reads included files. checks find problems in addition to
// those of Validate, and use the same paths. Elements that they reject are not imported either.
func Import(name string, src []byte, open importer.Open, checks ...Check) (*Imported, error) {
	return ImportFrom(Sources{Files: []importer.File{{Name: name, Text: src}}, Open: open}, checks...)
}

// Sources holds the input files of an import.
type Sources struct {
	// Files holds the configuration of kea-dhcp4, kea-dhcp6 or both, which are merged into one.
	Files []importer.File
	// Open reads included files.
	Open importer.Open
	// ServerDUIDs holds the files in which DHCPv6 servers store their DUID (ServerDUIDFile).
	ServerDUIDs []importer.File
	Site        importer.Site
}

// ImportFrom is Import for several files.
func ImportFrom(from Sources, checks ...Check) (*Imported, error) {
	t, err := translate(from)
	if err != nil {
		return nil, err
	}
	out := t.end(checks)
	if out.TooLarge != nil {
		return nil, out.TooLarge
	}
	importer.AddImplicitDefaults(importer.Kea, t.draft.root.file, out.Config, &out.Report)
	return out, nil
}

// translate builds the draft.
func translate(from Sources) (*translator, error) {
	t := newTranslator()
	t.out.site = from.Site
	for _, f := range from.ServerDUIDs {
		duid, err := serverDUID(f)
		if err != nil {
			return nil, err
		}
		t.duids = append(t.duids, duid)
	}
	var four, six *protocolRoot
	for _, f := range from.Files {
		p := &parser{open: from.Open, inPlace: from.Site.InPlace}
		read, err := p.file(f.Name, f.Text)
		if err != nil {
			return nil, err
		}
		file, around := configOf(read.root)
		t.roots, t.around = append(t.roots, read.root), append(t.around, around)
		t.number(read.root)
		t.reportParsing(read)
		found := len(from.Files) > 1 && file.get("DhcpDdns") != nil
		t.ddns = cmp.Or(t.ddns, file.get("DhcpDdns"))
		for _, one := range []struct {
			key, subnets string
			to           **protocolRoot
		}{{"Dhcp4", "subnet4", &four}, {"Dhcp6", "subnet6", &six}} {
			dhcp := file.get(one.key)
			if dhcp == nil || dhcp.form != isObject {
				continue
			}
			if found = true; *one.to != nil {
				return nil, &importer.SyntaxError{File: f.Name, Line: dhcp.line, Column: dhcp.column,
					Text: one.key + " is also in " + (*one.to).dhcp.file +
						": pass only one file per protocol"}
			}
			*one.to = &protocolRoot{file, dhcp}
			t.borrowSubnets(from.Site, dhcp, one.subnets)
			t.listHosts(dhcp)
		}
		if !found {
			return nil, noDHCP(f.Name, file)
		}
	}
	if four == nil && six == nil {
		return nil, &importer.SyntaxError{File: from.Files[0].Name, Line: 1, Column: 1,
			Text: "this file only configures DNS updates: also pass the file of kea-dhcp4 or kea-dhcp6"}
	}
	if !four.updates() && !six.updates() {
		t.say(t.ddns, importer.Imported, noUpdates, "")
	} else {
		t.updatesOf(t.ddns)
	}
	t.families(four, six)
	return t, nil
}

// protocolRoot holds the Dhcp4 or Dhcp6 object and the object that contains it.
type protocolRoot struct{ file, dhcp *node }

// updates reports whether Kea writes client names to the DNS.
func (s *protocolRoot) updates() bool {
	on := s != nil && s.dhcp.get("dhcp-ddns").get("enable-updates") != nil
	return on && s.dhcp.get("dhcp-ddns").get("enable-updates").yes
}

// families translates the configurations of one or both protocols into one draft.
func (t *translator) families(four, six *protocolRoot) {
	if six != nil {
		t.root6 = six.dhcp
	}
	switch {
	case six == nil:
		t.root(four.file, four.dhcp)
	case four == nil:
		t.ipv6 = true
		t.root(six.file, six.dhcp)
	default:
		t.root(four.file, four.dhcp)
		t.six = t.ofDHCPv6()
		t.six.root(six.file, six.dhcp)
		t.joinFamilies(t.six)
	}
}

// Translate is like Import for another server's configuration that was converted to Kea's format; v is the
// content of Dhcp4. Unlike in Kea, the settings of a class take precedence over those of a subnet or pool,
// and not-NAME in client-class or client-classes excludes the clients of NAME.
func Translate(v *importer.Value, checks ...Check) *Imported {
	return TranslateBoth(ForeignConfig{DHCPv4: v}, checks...)
}

// ForeignConfig is another server's configuration, converted to Kea's format.
type ForeignConfig struct {
	// DHCPv4 and DHCPv6 are the contents of Dhcp4 and Dhcp6; nil if the server does not serve that protocol.
	DHCPv4, DHCPv6 *importer.Value
	// ServerDUIDs holds the DUIDs by which DHCPv6 clients know the server.
	ServerDUIDs [][]byte
	// Borrowed holds the subnets that were taken from the site.
	Borrowed []netip.Prefix
}

// TranslateBoth is Translate for a server that serves both protocols, or only DHCPv6.
func TranslateBoth(said ForeignConfig, checks ...Check) *Imported {
	t := newTranslator()
	t.classesFirst, t.limited, t.duids = true, true, said.ServerDUIDs
	t.out.Report.Borrowed = said.Borrowed
	var of [2]*protocolRoot
	for i, v := range []*importer.Value{said.DHCPv4, said.DHCPv6} {
		if v == nil {
			continue
		}
		root := nodeOf(v, nil)
		t.number(root)
		t.roots = append(t.roots, root)
		t.updatesOf(root.get("DhcpDdns"))
		of[i] = &protocolRoot{root, root}
	}
	t.families(of[0], of[1])
	return t.end(checks)
}

// nodeOf converts v to a node of the tree. Form and form have the same values.
func nodeOf(v *importer.Value, parent *node) *node {
	n := &node{
		form: form(v.Form), text: v.Text, yes: v.Text == "true", parent: parent,
		file: v.File, line: v.Line, column: v.Column, element: v.Element,
	}
	for i, item := range v.Items {
		if v.Form == importer.Object {
			n.members = append(n.members, member{v.Keys[i], nodeOf(item, n)})
		} else {
			n.items = append(n.items, nodeOf(item, n))
		}
	}
	return n
}

// end removes from the draft whatever our configuration cannot express, and builds the report.
func (t *translator) end(checks []Check) *Imported {
	t.checks = checks
	t.unusedZones()
	if t.out.Config = t.prune(); t.out.TooLarge != nil {
		return t.out
	}
	t.out.Config.PinFormerDefaults() // No other server adds a default route to classless routes.
	t.dropBorrowedSettings(t.out.Config)
	t.reportMembers()
	if t.six != nil {
		t.six.reportMembers()
	}
	for _, root := range t.roots {
		t.reportRest(root)
	}
	t.finish()
	return t.out
}

// Check returns the problems of a configuration.
type Check func(*config.Config) []config.Problem

// reportParsing reports duplicate keys, and included files found at another path.
func (t *translator) reportParsing(read *parseResult) {
	for _, n := range read.twice {
		t.number(n)
		t.omit(n, "duplicate key: the first value was used", "remove one of the keys")
	}
	for _, n := range read.elsewhere {
		t.number(n)
		t.changed(n, "the file does not exist at this path, so it was read from "+n.text, "")
	}
}

// hasDHCP reports whether n holds the configuration of a DHCP server.
func hasDHCP(n *node) bool { return n.get("Dhcp4") != nil || n.get("Dhcp6") != nil }

// configOf returns the object that holds Dhcp4 or Dhcp6, and the path to it. The root is either that object
// or Kea's response to config-get, which the control agent wraps in a list. The other members of a response
// are ignored.
func configOf(root *node) (*node, string) {
	answer := root
	if root.form == isList {
		for _, i := range root.items {
			if hasDHCP(i.get("arguments")) || answer == root && i.get("result") != nil {
				answer = i
			}
		}
	}
	file := answer.get("arguments")
	if !hasDHCP(file) {
		return answer, ""
	}
	for _, m := range answer.members {
		m.value.told = m.value != file
	}
	if hash := file.get("hash"); hash != nil {
		hash.told = true
	}
	return file, file.element + "."
}

// noDHCP returns the error for a file that has neither Dhcp4 nor Dhcp6.
func noDHCP(name string, root *node) *importer.SyntaxError {
	e := &importer.SyntaxError{File: name, Line: root.line, Column: root.column}
	switch {
	case root.get("result") != nil:
		e.Text = "this Kea response contains no configuration (" + textOf(root,
			"text") + "): save the response to config-get instead"
	case root.form != isObject:
		e.Text = "the file begins with " + root.form.String() +
			", but a Kea configuration is an object: {\"Dhcp4\": {…}}"
	case root.get("Control-agent") != nil || root.get("DhcpDdns") != nil || root.get("Netconf") != nil:
		e.Text = "this file configures another Kea daemon: pass the file of kea-dhcp4 or kea-dhcp6"
	default:
		e.Text = "the file contains neither Dhcp4 nor Dhcp6: pass the file that kea-dhcp4 or kea-dhcp6 is " +
			"started with, usually /etc/kea/kea-dhcp4.conf"
	}
	return e
}

// translator builds a draft of our configuration from Kea's tree, and records a result for every node.
type translator struct {
	*remarkLog
	out    *Imported
	draft  *draft
	checks []Check

	ipv6        bool            // the translator handles Dhcp6
	six         *translator     // the translator for Dhcp6 if there is also Dhcp4; otherwise nil
	ids         map[uint32]bool // subnet IDs in use
	named       map[string]bool // class names used by Dhcp4
	others      []omittedRange  // addresses and prefixes of omitted reservations
	roots       []*node         // the root of each file
	root6       *node           // the content of Dhcp6; nil if there is none
	namesServer map[*node]bool  // the results of hasServer
	written     bool            // Kea wrote the file itself, with all defaults filled in
	definitions *option.Definitions
	forms       []definedOption // the options that the file defines
	local       []definedOption // the options that the current class defines for itself
	classes     classNames
	globals     []*node // global reservations
	ddns        *node   // the configuration of kea-dhcp-ddns; nil if there is none
	flex        *flexID // nil without the hook, or if its expression cannot be translated
	suffix      string  // the global suffix of host names
	// noLastOctets is the setting that excludes addresses ending in .0 or .255; nil if it is not set.
	noLastOctets *node
	rolled       []*node  // class names in the client-classes of reservations
	hooked       bool     // hook libraries are loaded, which may assign clients to classes
	pings        bool     // the ping check hook is loaded
	noUpdates    bool     // the file disables DNS updates
	pair         bool     // the server is part of an HA pair or group
	limited      bool     // the limits hook is loaded
	scopes       []string // the HA scopes: HA_ plus a server name; empty if the file names none
	// classesFirst is set if classes take precedence over subnets, as they do here but not in Kea.
	classesFirst bool
}

// remarkLog collects the remarks about the nodes of all files.
type remarkLog struct {
	remarks  []remark
	numbered int      // the nodes that have got their position
	duids    [][]byte // DHCPv6 server DUIDs, read from separate files
	around   []string // path prefixes before Dhcp4 and Dhcp6, which the report omits
}

func newTranslator() *translator {
	return &translator{
		remarkLog: &remarkLog{}, draft: &draft{},
		out: &Imported{SubnetIDs: make(map[netip.Prefix]uint32)},
	}
}

// number records the reading order of n and its descendants.
func (t *translator) number(n *node) {
	n.position = t.numbered
	t.numbered++
	for _, m := range n.members {
		t.number(m.value)
	}
	for _, i := range n.items {
		t.number(i)
	}
}

// text returns the value of a string member. A member of another type is reported as not imported.
func (t *translator) text(obj *node, key string) (string, *node) {
	n := obj.get(key)
	if n == nil || n.told {
		return "", nil
	}
	if n.form != isText {
		t.wrongForm(n, "text")
		return "", nil
	}
	return n.text, n
}

// bool returns the value of a boolean member, or nil if it is missing.
func (t *translator) bool(obj *node, key string) (*bool, *node) {
	n := obj.get(key)
	if n == nil || n.told {
		return nil, nil
	}
	if n.form != isBool {
		t.wrongForm(n, "true or false")
		return nil, nil
	}
	return &n.yes, n
}

// uint returns the value of a 32-bit unsigned member, or nil if it is missing.
func (t *translator) uint(obj *node, key string) (*uint32, *node) {
	n := obj.get(key)
	if n == nil || n.told {
		return nil, nil
	}
	v, ok := parseUint(n.text, 32)
	if n.form != isNumber || !ok {
		t.wrongForm(n, "an unsigned 32-bit integer")
		return nil, nil
	}
	u := uint32(v)
	return &u, n
}

// list returns the items of a list.
func (t *translator) list(obj *node, key string) []*node {
	n := obj.get(key)
	if n == nil || n.told {
		return nil
	}
	if n.form != isList {
		t.wrongForm(n, "a list")
		return nil
	}
	return n.items
}

// objects returns the items of a list that are objects.
func (t *translator) objects(obj *node, key string) []*node {
	var out []*node
	for _, n := range t.list(obj, key) {
		if n.form == isObject {
			out = append(out, n)
		} else {
			t.wrongForm(n, "an object")
		}
	}
	return out
}

// words returns the strings in a list.
func (t *translator) words(n *node) []string {
	var out []string
	for _, i := range n.items {
		if i.form == isText {
			out = append(out, i.text)
		} else {
			t.wrongForm(i, "text")
		}
	}
	return out
}

func (t *translator) wrongForm(n *node, want string) {
	t.omit(n, fmt.Sprintf("the value is %s, but must be %s", n.form, want), "correct the value")
}

// ServerDUIDFile is the file in which kea-dhcp6 stores its DUID, in its data folder.
const ServerDUIDFile = "kea-dhcp6-serverid"

// serverDUID parses a ServerDUIDFile. Renewing clients identify the server by its DUID.
func serverDUID(f importer.File) ([]byte, error) {
	text := strings.TrimSpace(string(f.Text))
	duid, err := colonHex(text, 130)
	if err != nil || len(duid) < 3 {
		return nil, &importer.SyntaxError{File: f.Name, Line: 1, Column: 1,
			Text: fmt.Sprintf("%.40q is not a DUID in hex: pass the file %s from "+
				"the data folder of kea-dhcp6", text, ServerDUIDFile)}
	}
	return duid, nil
}
