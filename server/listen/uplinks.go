package listen

import (
	"maps"
	"net/netip"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// linkless reports whether l only holds addresses, which other hosts reach through other interfaces.
func (l *link) linkless() bool { return l.loopback || l.kind == "dummy" || l.kind == "vrf" }

// routedAddresses returns the addresses of a VRF that belong to no link.
func (t *table) routedAddresses(vrf int) (out []netip.Addr) {
	for _, l := range t.sorted {
		for _, p := range slices.Concat(l.prefixes, l.prefixes6) {
			if l.linkless() && l.vrf == vrf && !p.Addr().IsLoopback() {
				out = append(out, p.Addr())
			}
		}
	}
	return out
}

// Uplinks returns the interfaces that make this machine a routed host, each with the addresses that belong to
// no link. They receive requests, and either lead to a router or hold those addresses.
func (l *Listener) Uplinks() map[string][]netip.Addr {
	t, out := l.links.now(), map[string][]netip.Addr{}
	toRouter := sync.OnceValue(l.links.toRouter)
	for _, on := range t.sorted {
		if !on.served && !on.uplink {
			continue
		}
		if addrs := t.routedAddresses(on.vrf); len(addrs) > 0 && (on.linkless() || toRouter()[on.index]) {
			out[on.name] = addrs
		}
	}
	return out
}

// Routed returns the addresses that belong to no link, if requests arrive on an interface without an IPv4
// address. It omits addresses in VRFs.
func (l *Listener) Routed() []netip.Addr {
	t := l.links.now()
	if !slices.ContainsFunc(t.sorted, func(on *link) bool {
		return on.vrf == 0 && (on.uplink || on.served && !on.local.IsValid())
	}) {
		return nil
	}
	return t.routedAddresses(0)
}

// toRouter returns the indexes of the interfaces that a route with a gateway uses, in any routing table.
func (ls *links) toRouter() map[int]bool {
	out := map[int]bool{}
	// After an error, fewer interfaces count as uplinks.
	_ = ls.handle.RouteListFilteredIter(netlink.FAMILY_ALL, &netlink.Route{}, netlink.RT_FILTER_TABLE,
		func(r netlink.Route) bool {
			out[r.LinkIndex] = out[r.LinkIndex] || r.Gw != nil || r.Via != nil
			for _, hop := range r.MultiPath {
				out[hop.LinkIndex] = true
			}
			return true
		})
	return out
}

const (
	// missedMin is the number of requests from which an unlisted interface is reported, so that a stray packet
	// raises no alarm. missedMemory is the time after the last request at which the report ends.
	missedMin    = 3
	missedMemory = 10 * time.Minute
	// missedPerPoll limits the packets that one poll reads from a socket.
	missedPerPoll = 256
	// listedMax is the maximum number of interfaces in a filter, whose size the kernel limits.
	listedMax = 512
)

// unlisted finds requests that are addressed to this node, but arrive on an interface that the node file does
// not list. Sockets that are bound to the listed interfaces do not receive them, so packet sockets watch the
// other interfaces.
type unlisted struct {
	mu       sync.Mutex
	watchers [2]*os.File        // for IPv4 and IPv6; nil if one socket serves all interfaces
	missed   map[string]*missed // by interface; nil if the node file lists none
	reported []string
}

// missed counts the requests on one unlisted interface.
type missed struct {
	to    netip.Addr // destination of the first request
	count int
	last  time.Time
}

// watch opens the packet sockets if necessary, and makes them ignore the listed interfaces.
func (u *unlisted) watch(t *table, port uint16) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for i, etherType := range []uint16{unix.ETH_P_IP, unix.ETH_P_IPV6} {
		filter := unlistedOnly(t, etherType, port)
		if u.watchers[i] != nil {
			raw, _ := u.watchers[i].SyscallConn() // It fails only for a nil file.
			// An old filter is harmless, because note checks the interface again.
			_ = quietControl(raw, func(fd int) error { return attachFilter(fd, filter) })
		} else if fd, err := openFiltered(etherType, filter); err == nil {
			u.watchers[i] = quietFile(fd, "unlisted")
		}
	}
}

func (u *unlisted) close() {
	for _, f := range u.watchers {
		if f != nil {
			_ = f.Close()
		}
	}
}

// note counts a request to the address to, which has arrived on the interface with an index.
func (u *unlisted) note(t *table, index int, to netip.Addr) {
	on := t.byIndex[index]
	if u.missed == nil || on == nil || on.served || on.linkless() || !t.local[to] {
		return
	}
	if !slices.ContainsFunc(t.sorted, func(l *link) bool {
		return (l.served || l.linkless() && t.servesIn(l.vrf)) && l.vrf == on.vrf && l.has(to)
	}) {
		return // Another server may use that address.
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.missed[on.name] == nil {
		u.missed[on.name] = &missed{to: to}
	}
	u.missed[on.name].count++
	u.missed[on.name].last = time.Now()
}

// poll reads the packet sockets, and reports whether the result of reasons has changed. It must not be called
// at the same time as watch.
func (u *unlisted) poll(t *table) bool {
	for _, f := range u.watchers {
		if f == nil {
			continue
		}
		readHeaders(f, missedPerPoll, func(header []byte, at *unix.SockaddrLinklayer) {
			to := netip.AddrFrom16([16]byte(header[24:]))
			if header[0]>>4 == 4 {
				to = netip.AddrFrom4([4]byte(header[16:]))
			}
			u.note(t, at.Ifindex, to)
		})
	}
	before := u.reported
	u.reported = slices.Sorted(maps.Keys(u.reasons()))
	return !slices.Equal(before, u.reported)
}

// reasons returns the interfaces that should be listed, in the form of Listener.Unserved.
func (u *unlisted) reasons() map[string]string {
	u.mu.Lock()
	defer u.mu.Unlock()
	out := map[string]string{}
	for name, m := range u.missed {
		if time.Since(m.last) >= missedMemory {
			delete(u.missed, name)
		} else if m.count >= missedMin {
			out[name] = "requests to " + m.to.String() + " arrive on this interface, which is not listed: add " +
				name + " to interfaces in the node file, and restart the node"
		}
	}
	return out
}

// unlistedOnly returns a filter that passes the headers of unicasts to the server port, unless they arrive on
// a served interface. Offsets are relative to the IP header.
func unlistedOnly(t *table, etherType, port uint16) []unix.SockFilter {
	const packetType, interfaceIndex = 0xfffff000 + 4, 0xfffff000 + 8 // SKF_AD_PKTTYPE, SKF_AD_IFINDEX
	f := slices.Concat(require(loadByte, 6, protocolUDP), require(loadHalf, ip6Len+2, serverPort6))
	if etherType == unix.ETH_P_IP {
		f = toPort4(port)
	}
	f = append(append(f, require(loadWord, packetType, unix.PACKET_HOST)...),
		unix.SockFilter{Code: loadWord, K: interfaceIndex})
	for _, l := range t.sorted {
		if l.served && len(f) < 2*listedMax {
			f = append(f, unix.SockFilter{Code: equal, K: uint32(l.index), Jf: 1}, unix.SockFilter{Code: end})
		}
	}
	return append(f, unix.SockFilter{Code: end, K: headerMax})
}
