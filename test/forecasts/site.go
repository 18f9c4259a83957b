// Package forecasts tests forecasts against reality. It generates sites with their devices and an edit, makes
// the forecast, then really applies the edit and lets every device renew and restart. Its devices and its
// node share no code with the rehearsal.
//
//	site.go    the generator, and the edits
//	text.go    a site as our configuration, and as that of ISC dhcpd
//	device.go  the clients
//	node.go    a node in virtual time
//	trial.go   the order of a trial, and the comparison
//
// The sites have shared networks, relay agents, classes, reservations and firmware, and get up to two random
// edits. The test fails if a device notices more than the forecast says, or if the forecast names more than 5
// % of the devices that notice nothing. The sites have only DHCPv4. Two effects are outside of the forecast:
// firmware that was never seen, and a pool that fills up because all devices boot at once.
//
// These commands play more sites. They test config diff, rehearse against a node that writes leases like ISC
// dhcpd, and rehearse against the real dhcpd:
//
//	go test ./test/forecasts -v -run Edits -sites 2000
//	go test ./test/forecasts -v -run Moves -sites 2000
//	sudo go test -tags lab ./test/lab -v -run GeneratedSitesOfDhcpd -dhcpd-sites 100
//
// This package is test machinery.
package forecasts

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
)

// site is a configuration with its devices. Subnet n is 10.70.n.0/24.
type site struct {
	random   *rand.Rand
	links    []*link
	devices  []*device
	hosts    []host
	denied   string // a class
	handover bool
	// The values that the classes test or set.
	vendor, bootFile string
	rackDNS, edgeDNS int
}

// link is a subnet, or a shared network.
type link struct {
	subnets    []*subnet
	match      string
	hours, dns int
}

type subnet struct {
	n      int
	pools  []pool
	relays []netip.Addr // the listed relay agents
}

// pool is a range of last octets. guard is a class, with or without "not-", or empty.
type pool struct {
	first, last int
	guard       string
}

// host is a reservation. If byName is set, dhcpd's file has a name instead of the address.
type host struct {
	device *device
	addr   netip.Addr
	byName bool
}

func (n *subnet) addr(last int) netip.Addr {
	return netip.AddrFrom4([4]byte{10, 70, byte(n.n), byte(last)})
}

// agent returns the subnet's relay agent.
func (n *subnet) agent() netip.Addr { return n.addr(1 + n.n%2*253) }

func (s *site) oneIn(n int) bool { return s.random.IntN(n) == 0 }

func pick[T any](s *site, all ...T) T { return all[s.random.IntN(len(all))] }

// generate returns the site of a seed. If foreign is set, ISC dhcpd can serve the site. If direct is set, the
// first link may be the server's own.
func generate(seed uint64, foreign, direct bool) *site {
	s := &site{random: rand.New(rand.NewPCG(seed, 67)), vendor: "cam", bootFile: "boot.0"}
	s.rackDNS, s.edgeDNS = 60, 70
	s.handover = foreign || !s.oneIn(4)
	for i := range 1 + s.random.IntN(3) {
		l := &link{hours: 2 + i, dns: 50 + i, match: pick(s, "strict", "strict", "mac")}
		if !foreign && s.oneIn(3) {
			l.match = pick(s, "cid-then-mac", "distinct-by-mac")
		}
		for j := range 1 + s.random.IntN(3) {
			n := &subnet{n: 4*i + j}
			if j > 0 || !s.oneIn(3) {
				n.pools = []pool{{10, 10 + pick(s, 15, 40, 40), pick(s, "", "", "", "not-cameras")}}
			}
			if s.oneIn(3) {
				n.pools = append(n.pools, pool{100, 119, pick(s, "cameras", "rack", "netboot")})
			}
			l.subnets = append(l.subnets, n)
		}
		s.links = append(s.links, l)
		agents := []netip.Addr{pick(s, l.subnets...).agent(), pick(s, l.subnets...).agent()}
		if i == 0 && direct && s.oneIn(3) {
			agents = []netip.Addr{{}}
		} else if !foreign && s.oneIn(5) {
			for _, n := range l.subnets {
				n.relays = slices.Compact(slices.Clone(agents))
			}
		}
		s.addDevices(l, agents)
	}
	return s
}

// addDevices adds the devices of a link. On some links no device starts while the traffic is recorded.
func (s *site) addDevices(l *link, agents []netip.Addr) {
	quiet := s.oneIn(3)
	for range 3 + s.random.IntN(8) {
		d := &device{
			n: byte(len(s.devices) + 1), agent: pick(s, agents...), identifier: s.oneIn(2), netboots: s.oneIn(3),
			reboots: s.oneIn(2), seen: pick(s, seenStarting, seenStarting, seenStarting, seenRenewing, seenNever),
		}
		if quiet && d.seen == seenStarting {
			d.seen = seenRenewing
		}
		if s.oneIn(4) {
			d.vendor = "cam"
		}
		if d.agent.IsValid() && s.oneIn(2) {
			d.circuit = pick(s, "rack", "desk")
		}
		if s.devices = append(s.devices, d); s.oneIn(4) {
			s.hosts = append(s.hosts, host{d, pick(s, l.subnets...).addr(200 + int(d.n)), s.oneIn(8)})
		}
	}
}

// edit makes up to two random changes, and returns them in words.
func (s *site) edit() (done []string) {
	for range pick(s, 0, 1, 1, 1, 1, 2, 2) {
		l := pick(s, s.links...)
		n := pick(s, l.subnets...)
		all := slices.Concat(s.addressEdits(l, n), s.settingEdits(l))
		e := pick(s, all...)
		e.apply()
		done = append(done, fmt.Sprint(e.name, " (subnet ", n.n, ")"))
	}
	return done
}

type edit struct {
	name  string
	apply func()
}

// addressEdits returns the changes of the subnets, pools and reservations.
func (s *site) addressEdits(l *link, n *subnet) []edit {
	all := []edit{
		{"list one relay agent", func() { n.relays = []netip.Addr{pick(s, l.subnets...).agent()} }},
		{"move a reservation", func() {
			d := pick(s, s.devices...)
			s.hosts = slices.DeleteFunc(s.hosts, func(h host) bool { return h.device == d })
			s.hosts = append(s.hosts, host{device: d, addr: n.addr(150 + int(d.n))})
		}},
	}
	if len(l.subnets) > 1 {
		split := edit{"take a subnet out of its shared network", func() {
			own := *l
			own.subnets, l.subnets = []*subnet{n}, slices.DeleteFunc(l.subnets, func(o *subnet) bool { return o == n })
			s.links = append(s.links, &own)
		}}
		all = append(all, split, split, edit{"delete a subnet", func() {
			l.subnets = slices.DeleteFunc(l.subnets, func(o *subnet) bool { return o == n })
		}})
	}
	if len(n.pools) > 0 {
		p := &n.pools[s.random.IntN(len(n.pools))]
		all = append(all,
			edit{"shrink a pool", func() { p.last = p.first + (p.last-p.first)/pick(s, 2, 4) }},
			edit{"enlarge a pool", func() { p.last += 9 }},
			edit{"guard a pool", func() {
				p.guard = pick(s, "cameras", "not-cameras", "not-netboot", "not-rack", "known", "not-edge")
			}})
	}
	if len(s.hosts) > 0 {
		i := s.random.IntN(len(s.hosts))
		all = append(all, edit{"delete a reservation", func() { s.hosts = slices.Delete(s.hosts, i, i+1) }},
			edit{"replace the reservations with a pool", func() {
				s.hosts = slices.DeleteFunc(s.hosts, func(h host) bool { return int(h.addr.As4()[2]) == n.n })
				if !slices.Contains(n.pools, pool{200, 240, ""}) {
					n.pools = append(n.pools, pool{200, 240, ""})
				}
			}})
	}
	return all
}

// settingEdits returns the changes of classes, identities and settings.
func (s *site) settingEdits(l *link) []edit {
	return []edit{
		{"deny a class", func() { s.denied = pick(s, "cameras", "netboot", "rack", "edge") }},
		{"misspell a vendor", func() { s.vendor = "kam" }},
		{"change the identity", func() { l.match = pick(s, "strict", "mac", "cid-then-mac", "distinct-by-mac") }},
		{"switch the handover", func() { s.handover = !s.handover }},
		{"change the boot file", func() { s.bootFile = "other.0" }},
		{"change the DNS server of a link", func() { l.dns += 100 }},
		{"change the DNS server of a circuit", func() { s.rackDNS++ }},
		{"change the DNS server of a relay agent", func() { s.edgeDNS++ }},
		{"change the lease time", func() { l.hours = pick(s, 1, 9) }},
	}
}
