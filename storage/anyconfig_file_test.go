package storage

import (
	"fmt"
	"hash/fnv"
	"slices"
	"strings"

	"port67/storage/configfile"
)

// drawnFile is a random configuration file with the keys that decide who gets an address, and for how long.
// Each choice depends only on the seed and on its own name, so omitting a key changes no other key.
//
// The file has two links. Each has an IPv4 subnet, an IPv6 subnet with two prefix pools and, in a shared
// network, a second IPv4 subnet.
type drawnFile struct {
	seed  uint64
	edits []fileEdit
	// omitted holds keys with their level, such as "pool: lease", that the file does not get.
	omitted map[string]bool
	// written receives the keys that text has written, in the same form, each with its values.
	written map[string][]string
}

// fileEdit draws one in oneIn choices again.
type fileEdit struct{ salt, oneIn uint64 }

// The subnets of a link.
const (
	firstSubnet = iota
	secondSubnet
	ipv6Subnet
	subnetsPerLink
)

const (
	drawnLinks = 2
	// cardsPerLink is the number of network cards on a link. Link n has the cards from n·cardsPerLink on, and
	// two successive cards share a switch port and a rack.
	cardsPerLink = 8
)

// hash returns a number that depends only on the seed and the arguments. It ends with the mixer of SplitMix64.
func (f *drawnFile) hash(name string, salt uint64) uint64 {
	h := fnv.New64a()
	h.Write([]byte(name))
	x := h.Sum64() + f.seed*0x9e3779b97f4a7c15 + salt*0xd1342543de82ef95
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// oneIn reports whether the seed has a trait that one in n seeds has. No edit changes it.
func (f *drawnFile) oneIn(n uint64, trait string) bool { return f.hash(trait, 0)%n == 0 }

// draw returns a number below n.
func (f *drawnFile) draw(name string, n int) int {
	for _, e := range slices.Backward(f.edits) {
		if f.hash(name+" is edited", e.salt)%e.oneIn == 0 {
			return int(f.hash(name, e.salt) % uint64(n))
		}
	}
	return int(f.hash(name, 0) % uint64(n))
}

// nested reports whether the IPv6 subnet of link 2 lies in a prefix pool of link 1.
func (f *drawnFile) nested() bool { return f.oneIn(3, "nested") }

// stem returns the beginning of the addresses of a subnet.
func (f *drawnFile) stem(link, subnet int) string {
	switch {
	case subnet != ipv6Subnet:
		return fmt.Sprintf("10.%d.%d.", link, subnet)
	case link == 2 && f.nested():
		return "2001:db8:100:41::"
	}
	return fmt.Sprintf("2001:db8:%d::", link)
}

func (f *drawnFile) prefix(link, subnet int) string {
	if subnet == ipv6Subnet {
		return f.stem(link, subnet) + "/64"
	}
	return f.stem(link, subnet) + "0/24"
}

// mapping is one mapping of a drawnFile, such as a pool.
type mapping struct {
	*drawnFile
	level   string // the kind of mapping
	path    string // distinguishes it from the other mappings of its kind
	ipv6    bool
	entries []string
}

func (m *mapping) inner(level string, index any) *mapping {
	path := fmt.Sprint(m.path, "/", level, index)
	return &mapping{drawnFile: m.drawnFile, level: level, path: path, ipv6: m.ipv6}
}

func (m *mapping) String() string { return "{" + strings.Join(m.entries, ", ") + "}" }

// number draws a number below n for m.
func (m *mapping) number(name string, n int) int { return m.draw(m.path+"/"+name, n) }

// has draws whether m has a key. Only one seed in rarity has that key at this level at all.
func (m *mapping) has(key string, rarity uint64) bool {
	name := m.level + ": " + key
	if m.omitted[name] || !m.oneIn(rarity, name) || m.number(key+" is set", 3) == 0 {
		return false
	}
	m.written[name] = append(m.written[name], "")
	return true
}

func (m *mapping) set(key, format string, args ...any) {
	m.entries = append(m.entries, key+": "+fmt.Sprintf(format, args...))
}

// maybe draws whether m has a key, and one of its values.
func (m *mapping) maybe(key string, rarity uint64, values ...string) {
	if !m.has(key, rarity) {
		return
	}
	value := values[m.number(key, len(values))]
	name := m.level + ": " + key
	m.written[name] = append(m.written[name], fmt.Sprint(value, m.ipv6))
	m.set(key, "%s", value)
}

func (m *mapping) list(key string, items []string) {
	if len(items) > 0 {
		m.set(key, "[\n  %s]", strings.ReplaceAll(strings.Join(items, ",\n"), "\n", "\n  "))
	}
}

// times draws the inherited keys of one mapping.
func (m *mapping) times() {
	rarity := uint64(6)
	if slices.Contains([]string{"top", "subnet", "pool", "prefix pool"}, m.level) {
		rarity = 2
	}
	if m.oneIn(4, "sparse") && m.level != "top" { // One long time anywhere can hide a wrong wait.
		rarity *= 8
	}
	if m.oneIn(3, "short leases") {
		m.shortLease()
	} else {
		m.maybe("lease", rarity, "2m", "10m", "10m", "1h", "8h", "8h", "3d", "{default: 10m}", "{default: 8h}",
			"{min: 1h}", "{max: 3d}", "{max: infinite}", "{default: 10m, min: 2m, max: 8h}",
			"{default: 8h, min: 8h, max: 8h}", "{default: infinite, min: infinite, max: infinite}",
			"{pressure: {above: 30%, max: 5m}}")
	}
	if m.ipv6 {
		return
	}
	m.maybe("adopt-unknown", 12, "on", "off")
	m.maybe("authoritative", 12, "on", "off")
	m.maybe("keep-expiry", 8, "on", "off")
	m.maybe("bootp", 8, "{dynamic: on}", "{dynamic: off}", "{lease: 1d}", "{lease: 30d}",
		"{dynamic: on, lease: 1d}")
}

// shortLease draws the key lease for a site whose subnets all have short leases, so that only lease.min and
// lease.max can give a long one.
func (m *mapping) shortLease() {
	switch m.level {
	case "top":
		m.set("lease", "1h")
	case "subnet":
		m.set("lease", "%s", []string{"2m", "{default: 2m, max: 8h}"}[m.draw("maximum of all subnets", 2)])
	case "global reservation":
		m.maybe("lease", 1, "{min: 1h}")
	}
}

// settings draws the inherited keys, for all clients and by class.
func (m *mapping) settings() {
	m.times()
	var byClass []string
	for i := range 2 {
		by := m.inner("by-class of "+m.level, i)
		by.times()
		if len(by.entries) > 0 {
			by.set("classes", "[%s]", []string{"a", "b", "not-a", "known"}[by.number("classes", 4)])
			byClass = append(byClass, by.String())
		}
	}
	m.list("by-class", byClass)
}

func (m *mapping) identity() {
	m.maybe("identity", 4, "{match: mac}", "{match: cid-then-mac}", "{match: distinct-by-mac}",
		"{card-handover: on}", "{firmware-handover: off}", "{one-lease-per-client: on}", "{old-device-gone: on}")
}

func (m *mapping) reservationScope() {
	m.maybe("reservations-global", 10, "on", "off")
	m.maybe("reservations-in-subnet", 10, "on", "off")
}

func (m *mapping) audience() {
	const atNoon = "2027-01-15T08:00:00Z"
	m.maybe("classes", 8, "[a]", "[not-b]", "[known]", "[unknown]")
	m.maybe([]string{"from", "until"}[m.number("period", 2)], 8, atNoon)
}

// client draws whom a reservation is for: a card, or its port or rack.
func (m *mapping) client(card int) {
	place := []string{"circuit-id", "remote-id", "relay-id"}[m.hash("place", 0)%3]
	switch {
	case m.has(place, 5):
		m.set(place, `"text:p%d"`, card/2)
	case m.has("class", 3):
		m.set("class", `"rack:%d"`, card/2)
	case m.has("duid", 6):
		m.set("duid", `"00:03:00:01:02:67:00:00:00:%02x"`, card)
		return
	case !m.ipv6 && m.has("client-id", 4):
		m.set("client-id", `"text:c%d"`, card)
		return
	default:
		m.set("hardware", `"02:67:00:00:00:%02x"`, card)
		return
	}
	if m.has("address", 1) {
		m.maybe("one-device", 2, "on")
	}
}

// reservation draws the reservation for one of the four ports of a link. An edit can pass its address to
// the other card at the port, or rotate the addresses of all ports.
func (m *mapping) reservation(link, subnet, port int) string {
	card := link*cardsPerLink + 2*port + m.number("card", 2)
	m.client(card)
	slot := (port + m.draw(fmt.Sprint("rotation", link), 4)) % 4
	if m.has("address", 1) {
		m.set("address", `"%s%d"`, m.stem(link, subnet), 1+2*slot+m.number("address", 2))
	}
	if m.ipv6 && m.has("prefix", 1) {
		m.set("prefix", `"2001:db8:%d00:%x::/%d"`, link, slot<<6, 58+m.number("prefix", 3))
	}
	m.set("hostname", "h%d", card) // A reservation must reserve something.
	m.settings()
	return m.String()
}

// pool draws the keys that all kinds of pools have.
func (m *mapping) pool() string {
	if m.ipv6 {
		m.maybe("limit", 8, "1", "3")
	}
	m.audience()
	m.settings()
	return m.String()
}

func (m *mapping) addressPools(link, subnet int) (out []string) {
	border := 2 + m.number("border", 3)
	for i, r := range [][2]int{{1, border}, {border + 1, 5 + m.number("last", 4)}} {
		p := m.inner("pool", i)
		if p.has("range", 1) {
			p.set("range", `"%s%d-%[1]s%[3]d"`, m.stem(link, subnet), r[0], r[1])
			out = append(out, p.pool())
		}
	}
	return out
}

func (m *mapping) prefixPools(link int) (out []string) {
	for i := range 2 {
		p := m.inner("prefix pool", i)
		p.set("range", `"2001:db8:%d00:%x::/57"`, link, i<<7)
		p.set("length", "%d", 58+p.number("length", 3))
		p.maybe("uplink", 4, "0/64", "1/64")
		out = append(out, p.pool())
	}
	return out
}

// subnet draws a subnet, and returns the global reservations for its addresses.
func (m *mapping) subnet(link, subnet int) (global []string) {
	m.set("prefix", "%q", m.prefix(link, subnet))
	m.settings()
	m.reservationScope()
	m.audience()
	m.maybe("early-reuse", 5, "on")
	m.maybe("allocation", 3, "lowest")
	pools := m.addressPools(link, subnet)
	if m.ipv6 {
		pools = append(pools, m.prefixPools(link)...)
	} else {
		m.maybe("without-quorum", 8, "{reservations: on}", "{reservations: on, lease: 1d}")
	}
	m.list("pools", pools)
	if link == 1 && m.ipv6 && m.nested() {
		m.set("exclude", "[%q]", m.prefix(2, ipv6Subnet))
	} else if m.has("exclude", 4) {
		m.set("exclude", `["%s%d"]`, m.stem(link, subnet), 1+m.number("exclude", 6))
	}
	ports := []int{0, 1, 2}
	if subnet == secondSubnet {
		ports = []int{3}
	}
	var own []string
	for _, port := range ports {
		mayBeGlobal := (port == 1) == m.ipv6 // A client has at most one global reservation.
		switch {
		case m.has(fmt.Sprint("reservation ", port), 2):
			own = append(own, m.inner("reservation", port).reservation(link, subnet, port))
		case mayBeGlobal && m.has(fmt.Sprint("global reservation ", port), 2):
			global = append(global, m.inner("global reservation", port).reservation(link, subnet, port))
		}
	}
	m.list("reservations", own)
	return global
}

func (m *mapping) classes() []string {
	all := []string{`{name: rack, template: "pkt.hardware"}`}
	for _, name := range []string{"a", "b"} {
		c := m.inner("class", name)
		c.set("name", "%s", name)
		c.set("test", `"true"`) // The log evaluates no tests: each client brings its classes.
		c.maybe("limit", 12, "2")
		c.maybe("ignore", 24, "on")
		c.times()
		all = append(all, c.String())
	}
	return all
}

// link draws the shared network of a link, if it has one, its subnets, and its global reservations.
func (m *mapping) link(link int) (networks, subnets, global []string) {
	shared := m.has("subnets", 2)
	if shared {
		m.set("name", "n%d", link)
		m.set("subnets", "[%q, %q, %q]", m.prefix(link, firstSubnet), m.prefix(link, secondSubnet),
			m.prefix(link, ipv6Subnet))
		m.settings()
		m.identity()
		m.reservationScope()
		m.audience()
		networks = []string{m.String()}
	}
	for subnet := range subnetsPerLink {
		if subnet == secondSubnet && !shared {
			continue
		}
		s := m.inner("subnet", subnet)
		s.ipv6 = subnet == ipv6Subnet
		global = append(global, s.subnet(link, subnet)...)
		if !shared {
			s.identity()
		}
		subnets = append(subnets, s.String())
	}
	return networks, subnets, global
}

// text returns the file, which may be invalid.
func (f *drawnFile) text() string {
	f.written = map[string][]string{}
	top := &mapping{drawnFile: f, level: "top"}
	top.settings()
	top.identity()
	top.reservationScope()
	top.maybe("booking", 2, "{factor: 1}", "{factor: 2}", "{factor: 10}", "{grace: 10s + 1%, pause: 1s}")
	top.maybe("renewals", 8, "committed")
	top.maybe("decline", 4, "{quarantine: 1m}")
	top.maybe("deny", 12, "[b]")
	top.maybe("limits", 12, "{bindings-per-circuit: 1}", "{bindings-per-remote-id: 1}")
	top.maybe("reservation-identifiers", 6, "[hardware, client-id, circuit-id, class]")
	top.list("classes", top.classes())
	var networks, subnets, global []string
	for link := 1; link <= drawnLinks; link++ {
		n, s, g := top.inner("shared network", link).link(link)
		networks = append(networks, n...)
		subnets = append(subnets, s...)
		global = append(global, g...)
	}
	top.list("shared-networks", networks)
	top.list("subnets", subnets)
	top.list("reservations", global)
	return strings.Join(top.entries, "\n") + "\n"
}

// withPart moves the links and the settings of a drawn text into a part. The main text gets the shortest
// lease time, so that it cannot hide a wait that is too short.
func withPart(text string) []configfile.File {
	main := "lease: {min: 1s, default: 1s, max: 1s}\n"
	part := "part: drawn\n"
	for line := range strings.Lines(text) {
		switch key, _, _ := strings.Cut(line, ":"); key {
		case "booking", "renewals", "decline", "deny", "limits", "classes", "reservations",
			"reservation-identifiers", "reservations-global", "reservations-in-subnet":
			main += line
		default:
			part += line
		}
	}
	return []configfile.File{{Text: main}, {Text: part}}
}

// openText returns a file in which any client may have any address or prefix of f.
func (f *drawnFile) openText() string {
	text := "lease: 1s\nbooking: {factor: 1, grace: 10s + 1%, pause: 1s}\nsubnets:\n"
	for link := 1; link <= drawnLinks; link++ {
		for subnet := range subnetsPerLink {
			text += fmt.Sprintf(`- {prefix: %q, pools: ["%s1-%[2]s9"`, f.prefix(link, subnet), f.stem(link, subnet))
			if subnet == ipv6Subnet {
				text += fmt.Sprintf(`, {range: "2001:db8:%d00::/56", length: 60}]`, link)
				text += fmt.Sprintf(`, exclude: ["2001:db8:%d00:41::/64"`, link)
			}
			text += "]}\n"
		}
	}
	return text
}
