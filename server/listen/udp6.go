package listen

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"golang.org/x/net/ipv6"
	"golang.org/x/sys/unix"

	"port67/internal/rawudp"
	"port67/server"
	"port67/server/dhcp6/wire6"
)

// groups6 returns the multicast groups for clients and relay agents that know no server address
// (RFC 9915 §7.1): all servers and relay agents of a link, and all servers of a site.
func groups6() []netip.Addr {
	return []netip.Addr{netip.MustParseAddr("ff02::1:2"), netip.MustParseAddr("ff05::1:3")}
}

// options6 is the IPv6 counterpart of options4.
func options6() []socketOption {
	return []socketOption{
		{"IPV6_RECVPKTINFO", unix.IPPROTO_IPV6, unix.IPV6_RECVPKTINFO},
		{"SO_TIMESTAMPNS", unix.SOL_SOCKET, unix.SO_TIMESTAMPNS},
		{"SO_RXQ_OVFL", unix.SOL_SOCKET, unix.SO_RXQ_OVFL},
	}
}

// portFor returns the server port for the address family of a.
func (l *Listener) portFor(a netip.Addr) uint16 {
	if a.Is6() {
		return serverPort6
	}
	return l.opt.Port
}

// pollWanted6 polls Options.Wanted6 and reports whether its result has changed.
func (l *Listener) pollWanted6() bool {
	if l.opt.Serve6 == nil || l.opt.Wanted6 == nil {
		return false
	}
	wanted := l.opt.Wanted6()
	l.sockets.mu.Lock()
	defer l.sockets.mu.Unlock()
	changed := wanted != l.sockets.on6
	l.sockets.on6 = wanted
	return changed
}

// updateSockets6 opens the IPv6 sockets and joins the multicast groups as interfaces come and go. A failure
// is only recorded in unserved, so that the node keeps serving IPv4.
func (l *Listener) updateSockets6(t *table, unserved map[string]string) {
	e, served := &l.sockets, []string{}
	var one *socket
	var err error
	if e.on6 {
		if err := l.senders6.open(unix.ETH_P_IPV6, senders6Only()); err != nil { // Before any datagram arrives.
			l.opt.Log.Warn("cannot read the hardware addresses of DHCPv6 clients from the network; only those in "+
				"relay options, client addresses and DUIDs are known", "error", err, "remedy", rawRemedy)
		}
		if !e.apart {
			if one, err = l.listenOn6(binding{addr: netip.IPv6Unspecified()}, ""); err == nil {
				one.leave(t)
				l.listenInVRFs(t, one.binding, unserved)
			}
		}
	}
	for _, on := range t.sorted {
		if !e.on6 || !on.served6 {
			continue
		}
		if e.apart {
			one, err = l.listenOn6(binding{on.index, netip.IPv6Unspecified()}, on.name)
			l.listenAt6(on)
		}
		why := err
		if why == nil {
			why = one.join(on)
		}
		switch {
		case why == nil:
			served = append(served, on.name)
		case unserved[on.name] == "":
			unserved[on.name] = "DHCPv6: " + why.Error()
		}
	}
	if !slices.Equal(served, e.served6) {
		e.served6 = served
		l.opt.Log.Info("listening for DHCPv6", "port", serverPort6, "interfaces", served)
	}
	mute := e.on6 && !slices.ContainsFunc(t.sorted, func(on *link) bool { return on.served6 }) &&
		slices.ContainsFunc(t.sorted, func(on *link) bool { return on.served && t.whyUnserved(on) == "" })
	if mute && !e.mute6 {
		l.opt.Log.Warn("no interface has an IPv6 address, so this node serves no DHCPv6 clients",
			"remedy", "configure an address; if that fails, run sysctl net.ipv6.conf.all.disable_ipv6=0")
	}
	e.mute6 = mute
}

// listenOn6 returns the socket with the given binding, and opens it if necessary.
func (l *Listener) listenOn6(at binding, name string) (*socket, error) {
	e := &l.sockets
	if one := e.open[at]; one != nil {
		return one, nil
	}
	if e.apart && l.raw6 == nil {
		if err := l.openRaw6(); err != nil {
			return nil, err
		}
	}
	one := &socket{binding: at, name: name, joined: make(map[int]bool)}
	if err := l.listenOn(one); err != nil || e.apart {
		return one, err
	}
	l.out6.Store(one.out)
	return one, nil
}

// listenAt6 is the IPv6 counterpart of listenAt: it keeps another server from receiving what relay agents
// send to our addresses. A tentative address gets its socket when it becomes usable.
func (l *Listener) listenAt6(on *link) {
	for _, p := range on.prefixes6 {
		if at := (binding{on.index, p.Addr()}); l.sockets.open[at] == nil {
			_ = l.listenOn(&socket{binding: at, name: on.name}) // The interface socket is the fallback.
		}
	}
}

// join joins the multicast groups on an interface.
func (s *socket) join(on *link) error {
	if s.joined[on.index] {
		return nil
	}
	for _, group := range groups6() {
		at := &net.UDPAddr{IP: group.AsSlice()}
		err := ipv6.NewPacketConn(s.conn).JoinGroup(&net.Interface{Index: on.index}, at)
		switch {
		case errors.Is(err, unix.ENOMEM), errors.Is(err, unix.ENOBUFS):
			return fmt.Errorf("too many interfaces for one socket (%w): raise net.core.optmem_max, or name "+
				"interfaces in the node file", err)
		case err != nil && !errors.Is(err, unix.EADDRINUSE): // EADDRINUSE: already a member.
			return wrapError("joining the group "+group.String(), err)
		}
	}
	s.joined[on.index] = true
	return nil
}

// leave leaves the multicast groups on interfaces that are not served any more, so that the groups are joined
// again if the interfaces return.
func (s *socket) leave(t *table) {
	for index := range s.joined {
		if on := t.byIndex[index]; on != nil && on.served6 {
			continue
		}
		delete(s.joined, index)
		for _, group := range groups6() {
			at := &net.UDPAddr{IP: group.AsSlice()}
			_ = ipv6.NewPacketConn(s.conn).LeaveGroup(&net.Interface{Index: index}, at) // The interface may be gone.
		}
	}
}

// classify6 sets the kind, urgency and flow of p without parsing the whole message.
func (p *packet) classify6() {
	kind, purpose := wire6.Peek(p.in.Payload)
	p.kind, p.urgency = kind, urgencyOf(purpose)
	relay := netip.IPv6Unspecified()
	if wire6.Relayed(p.in.Payload) {
		relay = p.in.Ingress.Src.Addr()
	}
	p.flow = flowOf(relay, p.in.Ingress.IfIndex)
}

// describe6 sets p.in from the received message. It returns the reason to drop p, or "".
func (l *Listener) describe6(p *packet, m rawudp.Datagram, overflows *uint32) (drop string) {
	arrival := l.readControl(m.Control, overflows)
	if m.Truncated {
		return DropTooLong
	}
	on, ok := l.links.now().byIndex[arrival.ifIndex]
	if !ok || !on.served6 {
		l.unlisted.note(l.links.now(), arrival.ifIndex, arrival.dst)
		return DropNotServed
	}
	p.in = server.Datagram{Payload: p.b[:m.Size], Heard: arrival.at, Ingress: on.ingress()}
	p.in.Ingress.Src = m.From
	p.in.Ingress.Dst = arrival.dst
	p.in.Ingress.Hardware = l.senders6.hardware(on, p.in.Ingress.Src.Addr())
	p.in.Ingress.Neighbour = l.senders6.neighbour6(on, p.in.Ingress.Src.Addr())
	return ""
}
