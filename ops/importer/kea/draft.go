package kea

import (
	"net/netip"
	"slices"
	"strconv"

	"port67/storage/config"
)

// settings holds the settings of one level and their source positions. The keys of at are the keys of our
// configuration file, or optionID.key for an option. Options restricted to classes are in guarded, not in
// Settings.
type settings struct {
	config.Settings
	at      map[string]*node
	guarded []guardedOption
	byClass []*classSettings
	// valid and preferred are the DHCPv6 lifetimes that Kea has at the level, in seconds; nil if it has none.
	valid, preferred *uint32
}

// classSettings holds the settings of a level that apply only to some classes.
type classSettings struct {
	settings
	at      *node
	classes []string
}

// guardedOption is an option restricted to some classes, with its source position.
type guardedOption struct {
	at     *node
	demand bool // the option comes from a class that the level requires
	gone   bool // the option is marked for removal
	config.GuardedOption
	six *config.Option6 // set for DHCPv6; GuardedOption then holds only the classes
}

// optionID identifies an option of either protocol: the code in the low 16 bits, and a flag for DHCPv6.
type optionID uint32

const ofDHCPv6 optionID = 1 << 16

func id4(code uint8) optionID  { return optionID(code) }
func id6(code uint16) optionID { return optionID(code) | ofDHCPv6 }

// key returns the key of an option in settings.at.
func (id optionID) key() string {
	if id&ofDHCPv6 != 0 {
		return "options6." + strconv.Itoa(int(id&^ofDHCPv6))
	}
	return "options." + strconv.Itoa(int(id))
}

func (g *guardedOption) id() optionID {
	if g.six != nil {
		return id6(g.six.Code)
	}
	return id4(g.Code)
}

// plain returns the unrestricted options of s for both protocols, each with its source position.
func (s *settings) plain() []guardedOption {
	var out []guardedOption
	for _, o := range s.Options {
		out = append(out, guardedOption{
			at: s.at[id4(o.Code).key()], GuardedOption: config.GuardedOption{Option: o},
		})
	}
	for _, o := range s.Options6 {
		out = append(out, guardedOption{at: s.at[id6(o.Code).key()], six: &o})
	}
	return out
}

// drop removes the unrestricted options for which gone returns true.
func (s *settings) drop(gone func(optionID) bool) {
	s.Options = slices.DeleteFunc(s.Options, func(o config.Option) bool { return gone(id4(o.Code)) })
	s.Options6 = slices.DeleteFunc(s.Options6, func(o config.Option6) bool { return gone(id6(o.Code)) })
}

// always records that an option is sent even if the client does not request it.
func (s *settings) always(id optionID) {
	if id&ofDHCPv6 != 0 {
		s.AlwaysSend6 = appendOnce(s.AlwaysSend6, uint16(id))
	} else {
		s.AlwaysSend = appendOnce(s.AlwaysSend, uint8(id))
	}
}

func (s *settings) note(key string, n *node) {
	if s.at == nil {
		s.at = make(map[string]*node)
	}
	s.at[key] = n
}

// never records that an option is never sent.
func (s *settings) never(id optionID) {
	if id&ofDHCPv6 != 0 {
		s.NeverSend6 = appendOnce(s.NeverSend6, uint16(id))
	} else {
		s.NeverSend = appendOnce(s.NeverSend, uint8(id))
	}
}

// draft is our configuration under construction. Every part records its position in Kea's file and can be
// removed again.
type draft struct {
	settings
	root        *node
	decline     config.Decline
	relays      []config.Relay
	definitions []*definition
	spaces      []*optionSpace
	classes     []*class
	networks    []*network
	subnets     []*subnet
	// reservations holds the global reservations.
	reservations []*reservation
	serverDUIDs  [][]byte
	zones        []*dnsZone
	lookedFor    []string // Kea's reservation identifiers, with Kea's order and names
	global       *bool    // whether global reservations apply; nil means the default
}

type definition struct {
	at *node
	config.OptionDefinition
}

// optionSpace is a space of sub-options. kea is its name in Kea.
type optionSpace struct {
	at         *node // the first definition in the space
	kea        string
	name       string
	enterprise uint32
	options    []*definition
}

// class is a client class. kea is its name in Kea.
type class struct {
	settings
	at       *node
	kea      string
	name     string
	test     string
	template string // replaces the test
	byTest   string // name of a helper class whose test is own; set only if needed
	own      string // the test without the clients assigned by reservations; set only if there are any
	ignore   bool
	limit    uint32
	// onDemand is set if the class applies only where it is required by name. options then holds the options
	// that the class adds there, and always lists the options that are sent without being requested.
	onDemand bool
	options  []guardedOption
	boot     config.Settings // the boot settings that the class adds there
	always   []optionID
}

type network struct {
	settings
	at      *node
	name    string
	classes []string
	global  *bool // whether global reservations apply; nil means inherited
	agents  []agent
	port    *node  // the interface-id that selects the network; nil if not set
	iface   string // the interface of all its subnets; empty if not set
}

type subnet struct {
	settings
	global       *bool // as in network
	countsGlobal bool  // whether global reservations apply, after inheritance
	at           *node
	network      *network // nil if the subnet is not in a shared network
	prefix       netip.Prefix
	id           uint32 // 0 if the file gives the subnet no ID
	iface        string // the subnet's interface; empty if not set
	agents       []agent
	port         *node        // as in network
	interfaceID  string       // the ID that selects the subnet without a class; empty if not set
	relays       []netip.Addr // the agents that select the subnet by their address
	classes      []string
	exclude      []config.AddrRange
	excluded     map[netip.Addr]bool // the addresses in exclude, as a set
	allocation   config.Allocation
	pools        []*pool
	reservations []*reservation
	promised     map[netip.Addr]bool // cache of the addresses in reservations[:promises]
	promises     int
}

type pool struct {
	settings
	at      *node
	span    config.AddrRange
	length  uint8 // length of the delegated prefixes; 0 for an address pool
	uplink  config.Uplink
	host    *reservation // the only reservation that gets the prefix; nil if any client can
	classes []string
	ha      bool // the pool was restricted to an HA scope
}

type reservation struct {
	settings
	at                                            *node
	hardware, clientID, duid, circuitID, remoteID [][]byte
	class                                         []string
	address                                       netip.Addr
	prefix                                        netip.Prefix // the IPv6 prefix to delegate to a router
	hostname                                      string
	// one host name per hardware address, if the names differ
	names      []string
	precedence uint32  // among the reservations of one client, the lowest applies
	merged     []*node // the other declarations that this reservation stands for
}

// config returns the draft as a Config.
func (d *draft) config() *config.Config {
	c := &config.Config{
		Settings: d.settings.config(), Decline: d.decline, Relays: d.relays, ServerDUIDs: d.serverDUIDs,
	}
	for _, z := range d.zones {
		c.Zones = append(c.Zones, z.DNSZone)
	}
	for _, o := range d.definitions {
		c.OptionDefinitions = append(c.OptionDefinitions, o.OptionDefinition)
	}
	for _, o := range d.spaces {
		space := config.OptionSpace{Name: o.name, Enterprise: o.enterprise}
		for _, def := range o.options {
			space.Options = append(space.Options, def.OptionDefinition)
		}
		c.OptionSpaces = append(c.OptionSpaces, space)
	}
	for _, k := range d.classes {
		c.Classes = append(c.Classes, config.Class{
			Name: k.name, Test: k.test, Template: k.template, Ignore: k.ignore, Limit: k.limit,
			Settings: k.settings.config(),
		})
	}
	prefixes := d.prefixes()
	for _, n := range d.networks {
		c.SharedNetworks = append(c.SharedNetworks, config.SharedNetwork{
			Name: n.name, Classes: n.classes, Settings: n.settings.config(), Subnets: prefixes[n],
		})
	}
	for _, s := range d.subnets {
		c.Subnets = append(c.Subnets, s.config())
	}
	d.reserve(c)
	return c
}

// reserve adds the global reservations and the related settings to c, where they are needed.
func (d *draft) reserve(c *config.Config) {
	used, byDUID := make(map[config.Identifier]bool), false
	note := func(list []*reservation) {
		for _, r := range list {
			byDUID = byDUID || len(r.duid) > 0
			for _, by := range r.kinds() {
				used[by] = true
			}
		}
	}
	note(d.reservations)
	for _, s := range d.subnets {
		note(s.reservations)
	}
	if len(used) > 1 {
		for _, word := range d.lookedFor {
			by := byIdentifier(word)
			unused := (by == config.ByClass || by == config.ByRemoteID) && !used[by] || word == "duid" && !byDUID
			if !unused {
				c.ReservationIdentifiers = appendOnce(c.ReservationIdentifiers, by)
			}
		}
	}
	for _, r := range d.reservations {
		c.Reservations = append(c.Reservations, r.config())
	}
	if len(d.reservations) == 0 {
		return
	}
	c.ReservationsGlobal = d.global
	for i, n := range d.networks {
		c.SharedNetworks[i].ReservationsGlobal = n.global
	}
	for i, s := range d.subnets {
		c.Subnets[i].ReservationsGlobal = s.global
	}
}

// levels returns the settings of all levels, starting with the global level.
func (d *draft) levels() []*settings {
	out := []*settings{&d.settings}
	for _, k := range d.classes {
		out = append(out, &k.settings)
	}
	for _, n := range d.networks {
		out = append(out, &n.settings)
	}
	for _, s := range d.subnets {
		out = append(out, &s.settings)
		for _, p := range s.pools {
			out = append(out, &p.settings)
		}
		for _, r := range s.reservations {
			out = append(out, &r.settings)
		}
	}
	for _, r := range d.reservations {
		out = append(out, &r.settings)
	}
	for _, s := range out {
		for _, c := range s.byClass {
			out = append(out, &c.settings)
		}
	}
	return out
}

// prefixes returns the prefixes of the shared networks.
func (d *draft) prefixes() map[*network][]netip.Prefix {
	out := make(map[*network][]netip.Prefix)
	for _, s := range d.subnets {
		if s.network != nil {
			out[s.network] = append(out[s.network], s.prefix)
		}
	}
	return out
}

// subnetsAround returns a function that finds the subnets that contain an address.
func (d *draft) subnetsAround() func(netip.Addr) []*subnet {
	of := make(map[netip.Prefix][]*subnet)
	var lengths []int
	for _, s := range d.subnets {
		of[s.prefix] = append(of[s.prefix], s)
		lengths = appendOnce(lengths, s.prefix.Bits())
	}
	return func(a netip.Addr) []*subnet {
		var out []*subnet
		for _, bits := range lengths {
			if p, err := a.Prefix(bits); err == nil {
				out = append(out, of[p]...)
			}
		}
		return out
	}
}

func (s *subnet) config() config.Subnet {
	out := config.Subnet{
		Prefix: s.prefix, Classes: s.classes, Settings: s.settings.config(), Exclude: s.exclude,
		Allocation: s.allocation, KeaID: s.id, Relays: s.relays,
	}
	if s.iface != "" {
		out.Interfaces = []string{s.iface}
	}
	if s.interfaceID != "" {
		out.InterfaceIDs = [][]byte{[]byte(s.interfaceID)}
	}
	for _, p := range s.pools {
		out.Pools = append(out.Pools, config.Pool{
			Range: p.span, Length: p.length, Uplink: p.uplink, Classes: p.classes, Settings: p.settings.config(),
		})
	}
	for _, r := range s.reservations {
		out.Reservations = append(out.Reservations, r.config())
	}
	return out
}

func (r *reservation) config() config.Reservation {
	out := config.Reservation{
		Hardware: r.hardware, ClientID: r.clientID, DUID: r.duid, CircuitID: r.circuitID, RemoteID: r.remoteID,
		Class: r.class, Address: r.address, Prefix: r.prefix,
		Hostname: r.hostname, Settings: r.settings.config(),
	}
	if len(r.names) > 0 {
		out.Hostname, out.Hostnames = "", r.names
	}
	return out
}

// config returns s with its options in the order that Config requires.
func (s *settings) config() config.Settings {
	out := s.Settings
	out.Options = slices.Clone(s.Options)
	out.Options6 = slices.Clone(s.Options6)
	for _, g := range s.guarded {
		if g.six != nil {
			out.Guarded6 = append(out.Guarded6, config.GuardedOption6{Option6: *g.six, Classes: g.Classes})
			continue
		}
		out.Guarded = append(out.Guarded, g.GuardedOption)
	}
	out.SortOptions()
	for _, c := range s.byClass {
		out.ByClass = append(out.ByClass, config.ClassSettings{Classes: c.classes, Settings: c.settings.config()})
	}
	return out
}

// has reports whether the level sets the option itself, for all clients or for some classes.
func (s *settings) has(id optionID) bool {
	return slices.ContainsFunc(s.Options, func(o config.Option) bool { return id4(o.Code) == id }) ||
		slices.ContainsFunc(s.Options6, func(o config.Option6) bool { return id6(o.Code) == id }) ||
		slices.ContainsFunc(s.guarded, func(g guardedOption) bool { return g.id() == id && !g.demand })
}

// reserved reports whether a is reserved in s.
func (s *subnet) reserved(a netip.Addr) bool {
	if s.promised == nil || s.promises != len(s.reservations) {
		s.promised, s.promises = make(map[netip.Addr]bool), len(s.reservations)
		for _, r := range s.reservations {
			s.promised[r.address] = true
		}
	}
	return s.promised[a]
}

// keep makes sure that no pool of s assigns a. It reports whether a had to be excluded.
func (s *subnet) keep(a netip.Addr) bool {
	given := slices.ContainsFunc(s.pools, func(p *pool) bool { return p.span.Contains(a) })
	if !a.IsValid() || !given || s.excluded[a] || s.reserved(a) {
		return false
	}
	s.without(a)
	return true
}

// without excludes an address from the pools of s.
func (s *subnet) without(a netip.Addr) {
	if s.excluded == nil {
		s.excluded = make(map[netip.Addr]bool)
	}
	if !s.excluded[a] {
		s.excluded[a] = true
		s.exclude = append(s.exclude, config.AddrRange{First: a, Last: a})
	}
}

// joinReservations adds the global reservations of DHCPv6. A client can have only one, so a reservation that
// has nothing but options gives them to the DHCPv4 reservation with the same hardware address.
func (d *draft) joinReservations(six []*reservation) {
	four := make(map[string]*reservation)
	for _, r := range d.reservations {
		if len(r.hardware) == 1 {
			four[string(r.hardware[0])] = r
		}
	}
	for _, r := range six {
		bare := !r.address.IsValid() && !r.prefix.IsValid() && r.hostname == "" && r.Lease.Default == nil
		if bare && len(r.hardware) == 1 && four[string(r.hardware[0])] != nil {
			four[string(r.hardware[0])].merge(&r.settings)
		} else {
			d.reservations = append(d.reservations, r)
		}
	}
}
