package config

import (
	"cmp"
	"net/netip"
	"slices"
	"sort"
	"strconv"
	"strings"

	"port67/internal/feature"
)

// SharedNetwork groups several subnets on one link.
type SharedNetwork struct {
	Name string `json:"name"`
	// Classes are the classes whose clients may be given an address of the network, as in Pool.
	Classes []string `json:"classes,omitempty"`
	Period
	Settings
	ReservationScope
	Subnets []netip.Prefix `json:"subnets"`
	Owner
}

var networkKeys = slices.Concat(
	[]Entry[SharedNetwork]{
		{
			Key:   Key{Name: "name", Text: "The name of the link in command output and logs. Required."},
			field: plain(words, func(n *SharedNetwork) *string { return &n.Name }), names: true,
		},
		{
			Key:   Key{Name: "subnets", Text: "The prefixes of the subnets on this link. Required."},
			field: list(prefixes, func(n *SharedNetwork) *[]netip.Prefix { return &n.Subnets }), names: true,
		},
		{
			Key:   Key{Name: "classes", Text: guardText},
			field: list(classNames, func(n *SharedNetwork) *[]string { return &n.Classes }),
		},
	},
	within(func(n *SharedNetwork) *Period { return &n.Period }, periodKeys),
	within(func(n *SharedNetwork) *ReservationScope { return &n.ReservationScope }, scopeKeys),
	[]Entry[SharedNetwork]{inheriting(func(n *SharedNetwork) *Settings { return &n.Settings })},
)

const guardText = "Classes whose clients can get an address here. Write `not-` before a class to exclude " +
	"its clients, regardless of their other classes. In subnets and shared networks, the restriction also " +
	"applies to reserved addresses. Default: all clients."

// Subnet is a prefix on a link.
type Subnet struct {
	Prefix netip.Prefix `json:"prefix"`
	About
	// Classes restricts all addresses of the subnet, including reserved addresses, to these classes, as in
	// Pool.
	Classes []string `json:"classes,omitempty"`
	Period
	Settings
	ReservationScope
	// Relays lists the only relay agents (giaddr) whose packets are accepted for this subnet; empty means
	// all. If an agent's address lies in no subnet, its clients belong to this subnet.
	Relays []netip.Addr `json:"relays,omitempty"`
	// Interfaces names the node interfaces whose clients belong to this subnet, regardless of the nodes'
	// addresses.
	Interfaces []string `json:"interfaces,omitempty"`
	// InterfaceIDs lists the interface IDs of DHCPv6 relay agents whose clients belong to this subnet,
	// regardless of the link address.
	InterfaceIDs   [][]byte      `json:"interface_ids,omitempty"`
	ServiceAddress netip.Addr    `json:"service_address,omitzero"`
	ServerID       netip.Addr    `json:"server_id,omitzero"`
	Pools          []Pool        `json:"pools,omitempty"`
	Exclude        []AddrRange   `json:"exclude,omitempty"`
	Reservations   []Reservation `json:"reservations,omitempty"`
	EarlyReuse     bool          `json:"early_reuse,omitempty"`
	Allocation     Allocation    `json:"allocation,omitempty"`
	// WithoutQuorum is what a node serves here while it has no quorum.
	WithoutQuorum withoutQuorum `json:"without_quorum,omitzero"`
	// KeaID is the ID that the subnet had in Kea; 0 is unset. KeaNumber returns the effective ID.
	KeaID uint32 `json:"kea_id,omitempty"`
	Owner
}

var subnetKeys = slices.Concat(
	[]Entry[Subnet]{
		{
			Key:   Key{Name: "prefix", Text: "The prefix of the subnet. Required."},
			field: plain(prefixes, func(s *Subnet) *netip.Prefix { return &s.Prefix }), names: true,
		},
	},
	within(func(s *Subnet) *About { return &s.About }, aboutKeys),
	[]Entry[Subnet]{
		{
			Key: Key{Name: "kea-id", Since: feature.Notes,
				Text: "The `subnet-id` by which programs written for Kea " +
					"identify the subnet. `dhcpctl import kea` writes the IDs that Kea used. By default the ID " +
					"is derived from the prefix alone, so it does not change when other subnets are added or " +
					"removed."},
			field: plain(keaIDs, func(s *Subnet) *uint32 { return &s.KeaID }),
		},
		{
			Key:   Key{Name: "classes", Text: guardText},
			field: list(classNames, func(s *Subnet) *[]string { return &s.Classes }),
		},
	},
	within(func(s *Subnet) *Period { return &s.Period }, periodKeys),
	[]Entry[Subnet]{
		{
			Key: Key{Name: "relays", Text: "The relay agents (`giaddr`) that may forward messages for this " +
				"subnet. If an agent's address is in no subnet, a client behind that agent belongs to the " +
				"first subnet that lists the agent and admits the client's classes. By default, all relay " +
				"agents are allowed."},
			field: list(hosts, func(s *Subnet) *[]netip.Addr { return &s.Relays }),
		},
		{
			Key: Key{Name: "interfaces", Since: feature.Interfaces,
				Text: "Node interfaces whose clients belong to this " +
					"subnet, even if the interface has no address in the subnet. If several subnets list an " +
					"interface, a client belongs to the first subnet that admits the client's classes. " +
					"However, a client that has a reserved address, or requests its previous address, belongs " +
					"to the subnet of that address. By default, clients belong to the subnet that contains the " +
					"interface's address. " +
					"If the node has no address in the subnet, clients send their renewals " +
					"through a router. Clients that cannot reach the node through a router get no answer " +
					"until they rebind."},
			field: list(words.called("interface"), func(s *Subnet) *[]string { return &s.Interfaces }),
		},
		{
			Key: Key{Name: "interface-ids", Source: "RFC 9915 §21.18", Family: IPv6Only, Since: feature.InterfaceIDs,
				Text: "Interface IDs of relay agents whose clients belong to this subnet, regardless of the " +
					"link address: pairs of hex digits, or `text:NAME`. If several agents use the same ID for " +
					"different links, also set `relays`."},
			field: list(interfaceIDs, func(s *Subnet) *[][]byte { return &s.InterfaceIDs }),
		},
		{
			Key: Key{Name: "service-address", Source: "RFC 2132 §9.7", Family: IPv4Only,
				Text: "The server identifier (option 54) that all nodes use for this subnet, and to which " +
					"clients send renewals. The address must be in the subnet's prefix, and either outside " +
					"all pools or listed in `exclude`. The cluster assigns the address to one of the nodes " +
					"that have another address in the subnet, and moves it if that node stops responding. " +
					"If the subnet is behind relay agents and no node has an address in it, you must add " +
					"the address to every node (anycast). By default, every node uses its own address."},
			field: plain(servers, func(s *Subnet) *netip.Addr { return &s.ServiceAddress }),
		},
		{
			Key: Key{Name: "server-identifier", Source: "RFC 2132 §9.7", Family: IPv4Only, Since: feature.NAT,
				Text: "The server identifier (option 54) if this subnet reaches the nodes through NAT or a load " +
					"balancer. No node adds this address to an interface, so the network must forward " +
					"packets for UDP port 67 of this address to the nodes."},
			field: plain(servers, func(s *Subnet) *netip.Addr { return &s.ServerID }),
		},
		{
			Key: Key{Name: "early-reuse", Default: "off", Text: "Make a released address available to " +
				"other clients at once. Use this only on links where every DHCPRELEASE is genuine and " +
				"arrives in time, because a release can be forged, late or repeated. With `off`, other " +
				"clients cannot get the address until its booking and the grace period have ended. Turning " +
				"this on affects only later bookings: existing bookings are not cut short."},
			field: toggle(func(s *Subnet) *bool { return &s.EarlyReuse }),
		},
		{
			Key: Key{Name: "allocation", Default: "spread", Text: "The order in which free addresses are " +
				"assigned. `spread` distributes clients across the addresses of a pool, and `lowest` " +
				"assigns a pool's lower addresses first. IPv4 addresses that end in .0 or .255 come last."},
			field: plain(oneOf(AllocationSpread, AllocationLowest), func(s *Subnet) *Allocation {
				return &s.Allocation
			}),
		},
	},
	withoutQuorumKeys,
	within(func(s *Subnet) *ReservationScope { return &s.ReservationScope }, scopeKeys),
	[]Entry[Subnet]{
		inheriting(func(s *Subnet) *Settings { return &s.Settings }),
		{
			Key: Key{Name: "pools", Text: "Address ranges for clients. A pool that has only a range can be " +
				"written as just that range."},
			field: mappings(func(s *Subnet) *[]Pool { return &s.Pools }),
			parts: func(f *flattener, parent *item, s *Subnet) {
				elements(f, parent, "pool", s.Pools, poolKeys, func(p *Pool) string { return p.Range.String() })
			},
		},
		{
			Key: Key{Name: "exclude", Text: "Addresses that the pools never assign. An excluded address " +
				"can still be reserved for a client."},
			field: list(ranges, func(s *Subnet) *[]AddrRange { return &s.Exclude }),
			parts: func(f *flattener, parent *item, s *Subnet) {
				for _, r := range s.Exclude {
					f.leaf(parent, "exclude", r.String(), "")
				}
			},
		},
		{
			Key: Key{Name: "reservations", Text: "Addresses and settings for individual clients. A " +
				"reservation is for a device, a class, or a place such as a switch port.\nA device is " +
				"matched by any of `hardware`, `client-id` and `duid`. All identifiers of a device are " +
				"treated as one client with one lease.\nA place is matched by `circuit-id`, `remote-id` " +
				"and `relay-id` in option 82. All keys that you set must match; if a key has a list, one " +
				"of its values must match.\nEach device at a place or in a class is a separate client. A " +
				"new device gets the address once the previous device can no longer use it."},
			field: mappings(func(s *Subnet) *[]Reservation { return &s.Reservations }),
			parts: func(f *flattener, parent *item, s *Subnet) {
				f.reservations(parent, StepReservation, s.Reservations)
			},
		},
	},
)

// Allocation is the order in which free addresses are assigned.
type Allocation string

// The orders. The zero Allocation is AllocationSpread.
const (
	AllocationSpread Allocation = "spread"
	AllocationLowest Allocation = "lowest"
)

func (a Allocation) withDefault() Allocation {
	return cmp.Or(a, AllocationSpread)
}

var broadcast = netip.AddrFrom4([4]byte{255, 255, 255, 255})

func (v *validator) sharedNetworks() {
	v.networkOf = make(map[netip.Prefix]int)
	known := make(map[netip.Prefix]*Subnet)
	for i := range v.config.Subnets {
		known[v.config.Subnets[i].Prefix] = &v.config.Subnets[i]
	}
	byName := make(map[string]int)
	for i := range v.config.SharedNetworks {
		n := &v.config.SharedNetworks[i]
		path := "shared-networks[" + strconv.Itoa(i) + "]"
		if why := checkName(n.Name); why != "" {
			v.problem(path+".name", "%s", why)
		} else if first, taken := byName[n.Name]; taken {
			v.problem(path+".name", "%s is also the name of %s: use a unique name", n.Name,
				v.describe("shared-networks", first))
		} else {
			byName[n.Name] = i
		}
		if len(n.Subnets) == 0 {
			v.problem(path+".subnets", "no subnets: list the prefixes that share the link, or remove the shared "+
				"network")
		}
		for j, p := range n.Subnets {
			at := path + ".subnets[" + strconv.Itoa(j) + "]"
			if first, taken := v.networkOf[p]; taken && first == i {
				v.problem(at, "%s is listed twice: remove one", p)
			} else if taken {
				v.problem(at, "%s is also in %s: a subnet can be on only one link", p,
					v.describe("shared-networks", first))
			} else if known[p] == nil {
				v.problem(at, "%s is not listed under subnets: add it there or remove it here", p)
			} else if known[p].Part != n.Part {
				v.problem(at, "%s belongs to part %s: move the shared network and its subnets into one part", p,
					NameOfPart(known[p].Part))
			}
			if _, taken := v.networkOf[p]; !taken {
				v.networkOf[p] = i
			}
		}
		top := v.enter(n.Part)
		v.guard(path+".classes", n.Classes)
		v.period(path, n.Period)
		checkValues(v, path, networkKeys, n)
		v.outerOf = append(v.outerOf, v.settings(path, &n.Settings, top))
	}
}

func (v *validator) subnets() {
	c := v.config
	pools, reservations := 0, len(c.Reservations)
	v.reservedBy = make(map[netip.Addr]string)
	for i := range c.Subnets {
		pools, reservations = pools+len(c.Subnets[i].Pools), reservations+len(c.Subnets[i].Reservations)
	}
	for _, limit := range []struct {
		word    string
		is, max int
	}{
		{"subnets", len(c.Subnets), subnetsMax},
		{"pools", pools, poolsMax},
		{"reservations", reservations, reservationsMax},
	} {
		if limit.is > limit.max {
			v.problem("subnets", "%d %s: at most %d", limit.is, limit.word, limit.max)
		}
	}
	overlapping := v.overlappingSubnets()
	onLink := make(map[linkName]string)
	for i := range c.Subnets {
		path := "subnets[" + strconv.Itoa(i) + "]"
		ok := v.prefix(path+".prefix", c.Subnets[i].Prefix)
		if other, found := overlapping[i]; ok && found {
			v.problem(path+".prefix", "%s overlaps %s of %s: prefixes must be disjoint",
				c.Subnets[i].Prefix, c.Subnets[other].Prefix, v.describe("subnets", other))
		}
		v.subnet(path, &c.Subnets[i], ok, onLink)
	}
	v.enter("")
	v.delegations()
	v.keaIDs()
}

// overlappingSubnets maps each subnet that overlaps an earlier subnet in the file to the index of one such
// earlier subnet.
func (v *validator) overlappingSubnets() map[int]int {
	v.sortSubnets()
	out := make(map[int]int)
	var open []indexed[netip.Prefix] // the prefixes that contain the current one, widest first
	for _, p := range v.prefixes {
		for len(open) > 0 && !open[len(open)-1].value.Overlaps(p.value) {
			open = open[:len(open)-1]
		}
		for _, outer := range open {
			later := max(outer.index, p.index)
			if _, told := out[later]; !told {
				out[later] = min(outer.index, p.index)
			}
		}
		if len(open) == 0 || open[len(open)-1].value != p.value {
			open = append(open, p)
		}
	}
	return out
}

// sortSubnets records the prefixes of the subnets in ascending order.
func (v *validator) sortSubnets() {
	for i := range v.config.Subnets {
		if p := v.config.Subnets[i].Prefix; p.IsValid() && (p.Addr().Is4() || is6(p.Addr())) {
			v.prefixes = append(v.prefixes, indexed[netip.Prefix]{p, i})
		}
	}
	slices.SortStableFunc(v.prefixes, func(a, b indexed[netip.Prefix]) int {
		return comparePrefixes(a.value, b.value)
	})
}

// subnetOf returns the subnet in whose prefix a lies, or nil if there is none.
func (v *validator) subnetOf(a netip.Addr) *Subnet {
	i := sort.Search(len(v.prefixes), func(i int) bool { return v.prefixes[i].value.Addr().Compare(a) > 0 })
	if i == 0 || !v.prefixes[i-1].value.Contains(a) {
		return nil
	}
	return &v.config.Subnets[v.prefixes[i-1].index]
}

// prefix checks the prefix of a subnet and reports whether the rest of the subnet can be checked against it.
func (v *validator) prefix(path string, p netip.Prefix) bool {
	switch a := p.Addr(); {
	case !p.IsValid():
		v.problem(path, "prefix missing: use a value such as 10.67.0.0/16")
	case is6(a):
		return v.prefix6(path, p)
	case !a.Is4():
		v.problem(path, "%s is not an IPv4 prefix", p)
	case p != p.Masked():
		v.problem(path, "%s has bits set outside its mask: write %s", p, p.Masked())
	case p.Bits() == 0 || a.IsMulticast() || a.IsLoopback() || a.As4()[0] == 0 || a.As4()[0] >= 240:
		v.problem(path, "%s cannot be used for hosts", p)
	default:
		return true
	}
	return false
}

// interfaceNameMax is one less than IFNAMSIZ of Linux.
const interfaceNameMax = 15

func (v *validator) subnet(path string, s *Subnet, prefixOK bool, onLink map[linkName]string) {
	outer, link := v.enter(s.Part), s.Prefix.String()
	if i, ok := v.networkOf[s.Prefix]; ok {
		outer, link = v.outerOf[i], "shared-networks["+strconv.Itoa(i)+"]"
		v.noIdentity(path, &s.Identity, "within a shared network")
		if s.Prefix.Addr().Is6() {
			link += suffixOfIPv6
		}
	}
	v.guard(path+".classes", s.Classes)
	v.period(path, s.Period)
	v.family = familyOf(s.Prefix)
	checkValues(v, path, subnetKeys, s)
	inner := v.settings(path, &s.Settings, outer)
	for i, a := range s.Relays {
		at := path + ".relays[" + strconv.Itoa(i) + "]"
		if v.family == IPv6Only && !forHosts(a) {
			v.problem(at, "%s is not a valid IPv6 address for a relay agent on a link", a)
		} else if v.family != IPv6Only && (!a.Is4() || a.IsMulticast() || a.IsUnspecified() || a == broadcast) {
			v.problem(at, "%s is not a valid IPv4 address for a relay agent", a)
		} else if slices.Contains(s.Relays[:i], a) {
			v.problem(at, "%s is listed twice: remove one", a)
		}
	}
	for i, name := range s.Interfaces {
		at := path + ".interfaces[" + strconv.Itoa(i) + "]"
		if name == "" || len(name) > interfaceNameMax || strings.ContainsAny(name, "/ \t\n") {
			v.problem(at, "%q is not the name of an interface; see ip link on the nodes", name)
		} else if slices.Contains(s.Interfaces[:i], name) {
			v.problem(at, "%s is listed twice: remove one", name)
		}
	}
	v.interfaceIDs(path, s.InterfaceIDs)
	if prefixOK && v.family != IPv6Only {
		v.serviceAddress(path+".service-address", s)
		v.serverID(path+".server-identifier", s)
		v.neighbours(path, s, inner)
	}
	v.pools(path, s, prefixOK, inner)
	for i, r := range s.Exclude {
		at := path + ".exclude[" + strconv.Itoa(i) + "]"
		inside := s.Prefix.Contains(r.First) && s.Prefix.Contains(r.Last) || s.delegates(r)
		if v.addrRange(at, r) && prefixOK && !inside {
			v.problem(at, "%s lies outside %s", r, s.Prefix)
		}
	}
	v.reservations(path, s, prefixOK, inner, link, onLink)
	v.family = AnyFamily
}

func (v *validator) interfaceIDs(path string, ids [][]byte) {
	seen := make(map[string]bool)
	for i, id := range ids {
		at := path + ".interface-ids[" + strconv.Itoa(i) + "]"
		if len(id) == 0 || len(id) > 255 {
			v.problem(at, "%d octets: an interface ID has 1 to 255", len(id))
		} else if seen[string(id)] {
			v.problem(at, "is listed twice: remove one")
		}
		seen[string(id)] = true
	}
}

// ReservationScope selects which reservations apply to the clients of a link. A nil field is inherited; by
// default both kinds apply.
type ReservationScope struct {
	// ReservationsGlobal enables the reservations at the top level of the Config.
	ReservationsGlobal *bool `json:"reservations_global,omitempty"`
	// ReservationsInSubnet enables the reservations in subnets. The addresses of disabled reservations are
	// not assigned to any client.
	ReservationsInSubnet *bool `json:"reservations_in_subnet,omitempty"`
}

// scopeKeys are keys of the top level, of shared networks and of subnets.
var scopeKeys = []Entry[ReservationScope]{
	{
		Key: Key{Name: "reservations-global", Default: "on", Text: "Whether the reservations at the top of " +
			"the file apply. If they are enabled for one subnet of a link, they apply on the whole link. " +
			"This key can be set at the top, in shared networks and in subnets; the innermost " +
			"level takes precedence."},
		field: pointer(switches, func(s *ReservationScope) **bool { return &s.ReservationsGlobal }),
	},
	{
		Key: Key{Name: "reservations-in-subnet", Default: "on", Text: "Whether the reservations in subnets " +
			"apply. This key can be set at the same levels as `reservations-global`. Even if a reservation " +
			"does not apply, its address is not assigned to any other client."},
		field: pointer(switches, func(s *ReservationScope) **bool { return &s.ReservationsInSubnet }),
	},
}

// reservationKinds holds which kinds of reservations apply.
type reservationKinds struct{ global, inSubnet bool }

var bothCount = reservationKinds{true, true}

// under returns the result of applying s on top of c.
func (c reservationKinds) under(s *ReservationScope) reservationKinds {
	override(&c.global, s.ReservationsGlobal)
	override(&c.inSubnet, s.ReservationsInSubnet)
	return c
}
