package microsoft

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"maps"
	"math"
	"math/bits"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"port67/ops/importer"
	"port67/ops/importer/kea"
	"port67/storage/config"
	"port67/storage/option"
)

// Import reads the output of Export-DhcpServer and returns our configuration. Unknown elements are not an
// error; the report lists them. It returns an *importer.SyntaxError if the input is not such an export.
// checks are as in kea.Import.
func Import(name string, src []byte, checks ...kea.Check) (*kea.Imported, error) {
	server, err := parse(name, src)
	if err != nil {
		return nil, err
	}
	root := server.get("IPv4")
	t := &translator{
		root: root,
		out:  &importer.Value{Place: root.Place, Form: importer.Object}, types: make(map[definitionKey]string),
		networks: make(map[string]*importer.Value), classes: maps.Clone(standardClasses),
		scopes: make(map[netip.Prefix]config.About), reserved: make(map[netip.Addr]config.About),
		byTest: map[string]string{bootpTest: bootp, "(" + bootpTest + ")": bootp},
		named:  map[string]bool{bootp: true}, standard: new(config.Config).Definitions(),
	}
	whole := importer.Place{} // Windows has no setting for these.
	t.out.Set("authoritative", importer.NewTruth(whole, true))
	t.out.Set("match-client-id", importer.NewTruth(whole, true))
	t.lifetime(t.out, whole, 8*86400)
	if attempts := root.get("ConflictDetectionAttempts"); t.numberOf(attempts, 0) > 0 {
		t.out.Set("ping-check", importer.NewTruth(attempts.Place, true))
	}
	for _, d := range root.all("OptionDefinitions", "OptionDefinition") {
		t.definition(d)
	}
	for _, k := range root.all("Classes", "Class") {
		t.classes[t.oneOf(k.get("Type"), "User", "Vendor")+" "+k.get("Name").text] = k.get("Data").text
	}
	t.scanBootOptions(root)
	for _, r := range t.policies(root, t.out) {
		t.Lose(importer.Range, r.at, "only the policy of a scope can have a range", "add a pool for the class")
	}
	t.options(root, t.out, "")
	t.updates(root, t.out)
	for _, s := range root.all("Scopes", "Scope") {
		t.scope(s)
	}
	in := kea.Translate(t.out, checks...)
	if in.TooLarge != nil {
		return nil, in.TooLarge
	}
	if err := t.filters(in.Config); err != nil {
		return nil, err
	}
	t.rest(server)
	in.Report, in.Reserved = t.Join(&in.Report, "Windows", nil), t.reserved
	for i := range in.Config.Subnets {
		in.Config.Subnets[i].About = t.scopes[in.Config.Subnets[i].Prefix]
	}
	importer.AddImplicitDefaults(importer.Windows, name, in.Config, &in.Report)
	return in, nil
}

// translator converts an export to Kea's format.
type translator struct {
	importer.Report

	root     *element // the IPv4 element
	out      *importer.Value
	types    map[definitionKey]string // the type of each option, in lower case
	classes  map[string]string        // the data of each class, by type and name
	byTest   map[string]string        // the generated classes, by test
	named    map[string]bool          // the names of the generated classes
	networks map[string]*importer.Value
	standard *option.Definitions
	scopes   map[netip.Prefix]config.About // the name and description of each scope
	reserved map[netip.Addr]config.About
	// ofPolicies holds the values of the server's policies, and ofClasses the lease times of its classes.
	ofPolicies, ofClasses []serverValue
	// hasBootAddress is set if any value of option 66 is an address, and hasBootFile if any level has option 67.
	hasBootAddress, hasBootFile bool
}

// scope translates a scope.
func (t *translator) scope(e *element) {
	id := e.get("ScopeId")
	e.Element = "scope " + id.text
	prefix, ok := prefixOf(id.text, e.get("SubnetMask").text)
	if !ok {
		t.Lose(importer.Subnet, e.Place, "ScopeId or SubnetMask is missing or invalid", "correct the value")
		return
	}
	if t.oneOf(e.get("State"), "Active", "Inactive") == "Inactive" {
		t.Lose(importer.Subnet, e.Place, "the scope is inactive",
			"to serve it, activate the scope and export again")
		t.Had(importer.Range, e.get("StartRange").Place, false)
		for _, r := range e.all("Reservations", "Reservation") {
			t.Had(importer.Reservation, r.Place, false)
		}
		return
	}
	v := &importer.Value{Place: e.Place, Form: importer.Object}
	v.Set("subnet", importer.NewText(e.Place, prefix.String()))
	t.scopes[prefix.Masked()] = aboutOf(e)
	t.leaseDuration(e, v, "")
	only := t.clientType(e, v)
	var nobodys []importer.Span
	for _, r := range e.all("Reservations", "Reservation") {
		nobodys = append(nobodys, t.reservation(r, v)...)
	}
	ranges := t.policies(e, v)
	repeat(t.ofPolicies, e, v)
	t.options(e, v, "")
	repeat(t.ofClasses, e, v)
	t.updates(e, v)
	t.pools(e, v, append(nobodys, t.exclusions(e)...), ranges, only)
	if leases := e.all("Leases", "Lease"); len(leases) > 0 {
		at := e.get("Leases").Place
		at.Element = e.Element + ": leases"
		t.Say(at, importer.Changed, "the file also contains leases", "import them with --leases")
		e.get("Leases").useAll()
	}
	t.inNetwork(e.get("SuperScopeName")).Add("subnet4", v)
}

// prefixOf returns the prefix with an IPv4 address and a mask. ok is false if either is invalid.
func prefixOf(address, mask string) (prefix netip.Prefix, ok bool) {
	if !isIPv4(address) || !isIPv4(mask) {
		return netip.Prefix{}, false
	}
	m := binary.BigEndian.Uint32(netip.MustParseAddr(mask).AsSlice())
	ones := bits.LeadingZeros32(^m)
	return netip.PrefixFrom(netip.MustParseAddr(address), ones), ones == bits.OnesCount32(m)
}

// clientType translates whether a scope serves DHCP clients, BOOTP clients or both. It returns the classes to
// which all pools of the scope are restricted.
func (t *translator) clientType(e *element, obj *importer.Value) []string {
	kind, limit := e.get("Type"), e.get("MaxBootpClients")
	kind.Element = e.Element + ": Type"
	limit.Element = e.Element + ": MaxBootpClients"
	serves := t.oneOf(kind, "Dhcp", "Bootp", "Both")
	if serves == "Dhcp" {
		return nil
	}
	most := t.numberOf(limit, math.MaxUint32)
	obj.Set("dynamic-bootp", importer.NewTruth(kind.Place, most > 0))
	if most > 0 && most < math.MaxUint32 {
		t.Say(limit.Place, importer.Omitted, "the number of BOOTP clients is not limited",
			"move bootp: {dynamic: on} from the subnet to a pool of that size")
	}
	if serves == "Bootp" {
		return []string{bootp}
	}
	return nil
}

// aboutOf returns the name and the description of a scope or a reservation.
func aboutOf(e *element) config.About {
	line := strings.Join(strings.Fields(e.get("Name").text), " ")
	if len(line) > 255 { // Windows limits characters, but our configuration limits bytes.
		return config.About{Note: line + "\n" + e.get("Description").text}
	}
	return config.About{Name: line, Note: strings.TrimSpace(e.get("Description").text)}
}

// inNetwork returns the parent object of a scope: its superscope if it has one, otherwise the top level.
func (t *translator) inNetwork(name *element) *importer.Value {
	if name.text == "" {
		return t.out
	}
	to := t.networks[name.text]
	if to == nil {
		to = &importer.Value{Place: name.Place, Form: importer.Object}
		to.Set("name", importer.NewText(name.Place, name.text))
		t.networks[name.text] = to
		t.out.Add("shared-networks", to)
	}
	return to
}

// duration parses DAYS.HH:MM:SS and returns seconds. More than 40,000 days means infinite.
func duration(text string) (uint64, bool) {
	days, clock, found := strings.Cut(text, ".")
	if !found || strings.Contains(days, ":") {
		days, clock = "0", text
	}
	d, err := strconv.ParseUint(days, 10, 32)
	var h, m, s uint64
	n, _ := fmt.Sscanf(clock, "%d:%d:%d", &h, &m, &s)
	out := d*86400 + h*3600 + m*60 + s
	if d > 40000 {
		out = 1<<32 - 1
	}
	return out, err == nil && n == 3 && out > 0
}

// pools creates pools for the range of a scope and for the ranges of its policies, without the excluded
// addresses. Clients of a policy with a range get no address outside that range. All pools are restricted to
// the classes in only.
func (t *translator) pools(e *element, obj *importer.Value, nobodys []importer.Span, own []policyRange,
	only []string,
) {
	first := e.get("StartRange")
	if first.text == "" && len(own) == 0 {
		return
	}
	whole, err := config.ParseAddrRange(first.text + "-" + e.get("EndRange").text)
	if err != nil {
		t.Lose(importer.Range, first.Place, "this is not a range of addresses", "correct the value")
		return
	}
	taken := slices.Clone(nobodys)
	others := slices.Clone(only)
	for _, r := range own {
		taken = append(taken, importer.Span(r.AddrRange))
		if name := "not-" + r.class; r.class != "" && !slices.Contains(others, name) {
			others = append(others, name)
		}
	}
	for _, r := range importer.Span(whole).Without(taken) {
		addPool(obj, first.Place, r, others)
	}
	for _, r := range own {
		if r.class != "" {
			for _, part := range importer.Span(r.AddrRange).Without(nobodys) {
				addPool(obj, r.at, part, slices.Compact(append(slices.Clone(only), r.class)))
			}
		}
	}
}

// addPool adds a pool for the clients of the given classes, or for all clients if the list is empty.
func addPool(obj *importer.Value, at importer.Place, r importer.Span, classes []string) {
	pool := &importer.Value{Place: at, Form: importer.Object}
	pool.Set("pool", importer.NewText(at, r.First.String()+" - "+r.Last.String()))
	for _, k := range classes {
		pool.Add("client-classes", importer.NewText(at, k))
	}
	obj.Add("pools", pool)
}

// exclusions returns the exclusion ranges of a scope.
func (t *translator) exclusions(e *element) []importer.Span {
	var out []importer.Span
	for _, x := range e.all("ExclusionRanges", "IPRange") {
		r, err := config.ParseAddrRange(x.get("StartRange").text + "-" + x.get("EndRange").text)
		if err != nil {
			x.Element = e.Element + ": exclusion"
			t.Say(x.Place, importer.Omitted, "this is not a range of addresses", "correct the value")
			continue
		}
		out = append(out, importer.Span(r))
	}
	return out
}

// reservation translates a reservation. Windows identifies clients by identifiers, which are usually Ethernet
// addresses. If the client cannot be identified, reservation returns the address so that no client gets it.
func (t *translator) reservation(e *element, in *importer.Value) (nobodys []importer.Span) {
	a := e.get("IPAddress").text
	e.Element = "reservation " + a
	v := &importer.Value{Place: e.Place, Form: importer.Object}
	v.Set("ip-address", importer.NewText(e.Place, a))
	shown, ok := octetsOf(e.get("ClientId").text)
	id, known := config.WindowsIdentifier(shown)
	if !known {
		why, todo := unknownType, "reserve the address by client-id or hardware; until then no client gets it"
		if !ok {
			why, todo = "ClientId is missing or not in the form 02-67-00-00-00-01",
				"correct the value; until then no client gets the address"
		}
		t.Lose(importer.Reservation, e.Place, why, todo)
		if r, err := config.ParseAddrRange(a); err == nil {
			return []importer.Span{importer.Span(r)}
		}
		return nil
	}
	if len(shown) == 6 {
		v.Set("hw-address", importer.NewText(e.Place, fmt.Sprintf("0x%x", shown)))
	} else {
		v.Set("client-id", importer.NewText(e.Place, fmt.Sprintf("0x%x", id)))
	}
	if kind := e.get("Type"); t.oneOf(kind, "Both", "Dhcp", "Bootp") == "Bootp" {
		kind.Element = e.Element + ": Type"
		t.Say(kind.Place, importer.Changed, "the device also gets the address if it asks with DHCP", "")
	}
	name, about := e.get("Name").text, aboutOf(e)
	if at, err := netip.ParseAddr(a); err == nil {
		if config.WhyNoHostname(name) == "" {
			about.Name = "" // The name becomes the host name.
		}
		t.reserved[at] = about
	}
	if strings.ContainsAny(name, " \t") { // The name is descriptive and not a valid host name.
		t.Note("address: "+a, name, e.get("Description").text)
		name = ""
	}
	t.Note("address: "+a, e.get("Description").text)
	if name != "" {
		v.Set("hostname", importer.NewText(e.Place, name))
	}
	t.options(e, v, "")
	in.Add("reservations", v)
	return nil
}

// octetsOf parses octets such as 02-67-00-00-00-01 or 0x0267, with any of the common separators.
func octetsOf(text string) ([]byte, bool) {
	text = strings.TrimPrefix(strings.ToLower(text), "0x")
	octets, err := hex.DecodeString(strings.NewReplacer("-", "", ":", "", " ", "", ".", "").Replace(text))
	return octets, err == nil && len(octets) > 0 && len(octets) <= 254
}

// unknownType is the reason for an identifier whose first octet cannot be determined.
const unknownType = "type unknown: Windows omits the first octet of every identifier, and this " +
	"identifier is neither an Ethernet address nor an IAID with a DUID"
