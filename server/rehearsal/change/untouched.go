package change

import (
	"net/netip"
	"slices"

	"port67/server/dhcp"
	"port67/server/dhcp4"
	"port67/server/dhcp4/wire4"
	"port67/server/dhcp6"
	"port67/server/dhcp6/wire6"
	"port67/server/diag/lastseen"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option/opt4"
	"port67/storage/option/opt6"
)

// noLink stands for the link of the clients whose link is unknown. They are always played.
const noLink = ""

func nameOfLink(l *config.Link) string {
	if l == nil {
		return noLink
	}
	return l.Name
}

// linkOfInterface returns a name that stands for all links on an interface, and that no link has.
func linkOfInterface(in *dhcp.Ingress) string { return "/" + in.Interface }

// ways finds the links that the known clients connect with a change.
type ways struct {
	*Links
	r  *run
	q4 dhcp4.Query
	q6 dhcp6.Query
	// last has the link of each identifier that was seen under one-lease-per-client.
	last map[string]string
}

// compareLinks sets r.links, unless there is no current configuration.
func (r *run) compareLinks() {
	if r.old == nil {
		return
	}
	v := r.old.View()
	r.links = CompareLinks(v.Config(), r.next.View().Config())
	r.links.Touch(noLink)
	// During a recovery, the lease times of one link can close the pools of another link.
	if r.everyLink || len(r.Commands) > 0 || v.Recovery() != 0 || len(v.SlowPools()) > 0 {
		r.links.TouchAll()
	}
}

// maySkip reports whether some links may still be untouched.
func (r *run) maySkip() bool { return r.links != nil && !r.links.All() }

// findUntouched sets r.untouched.
func (r *run) findUntouched(clients []*client) {
	if !r.maySkip() {
		return
	}
	w := &ways{Links: r.links, r: r, last: map[string]string{}}
	for i := range r.Served {
		w.addInterface(&r.Served[i])
	}
	for _, c := range clients {
		r.goesOn()
		w.addClient(c)
	}
	if w.EditsGlobalHosts() {
		w.addHosts()
	}
	r.untouched = w.Untouched()
	r.result.UntouchedLinks = map[string]bool{}
	for l := range r.untouched {
		r.result.UntouchedLinks[l.Name] = true
		r.result.skipped = r.result.skipped || r.silent[l] > 0 || slices.ContainsFunc(l.Subnets, r.hasHosts)
	}
	isSkipped := func(c *client) bool { return r.untouched[c.device.link] }
	r.result.skipped = r.result.skipped || slices.ContainsFunc(clients, isSkipped)
}

// hasHosts reports whether a subnet has reservations or records.
func (r *run) hasHosts(sub *config.CompiledSubnet) bool {
	return len(sub.Reserved) > 0 || r.old.View().Reservations().Within(sub.Prefix) > 0
}

// withoutUntouched returns the clients that are not on untouched links.
func (r *run) withoutUntouched(all []*client) []*client {
	return slices.DeleteFunc(slices.Clone(all), func(c *client) bool { return r.untouched[c.device.link] })
}

// editedFirst moves the clients of edited links to the front, so that the time limit hits others.
func (r *run) editedFirst(all []*client) []*client {
	var edited, others []*client
	for _, c := range all {
		if r.links != nil && r.links.Edited(nameOfLink(c.device.link)) {
			edited = append(edited, c)
		} else {
			others = append(others, c)
		}
	}
	return append(edited, others...)
}

// addInterface joins the links on an interface of the local node.
func (w *ways) addInterface(in *dhcp.Ingress) {
	name := linkOfInterface(in)
	w.JoinInterface(name, in.Interface)
	for _, p := range slices.Concat(in.Prefixes, in.Prefixes6) {
		w.JoinAt(name, p.Addr())
		w.addServer(p.Addr())
	}
	w.JoinAt(name, in.Local)
	w.addServer(in.Local)
}

// addServer notes an address under which clients reach the nodes.
func (w *ways) addServer(a netip.Addr) {
	if w.EditsServer(a) {
		w.TouchAll()
	}
}

// addClient joins the link of a client with every link to which one of its messages may lead.
func (w *ways) addClient(c *client) {
	home := c.device.link
	for _, m := range []*client{c, c.start} {
		switch {
		case m == nil:
			continue
		case m.IsIPv6():
			w.addMessage6(home, m)
		default:
			w.addMessage4(home, m)
		}
		if m.Link != nameOfLink(home) {
			w.joinAt(home, w.r.onLink(m))
		}
		w.joinAt(home, m.Relay)
		if w.EditsHostOf(m.identity) {
			w.Touch(nameOfLink(home))
		}
	}
	w.joinAt(home, c.addr)
	if home != nil && w.hasOneLease(home) { // Its lease on one link ends its leases on the others.
		w.joinSame(home, string(c.Client))
		w.joinSame(home, c.Hardware)
	}
}

// hasOneLease reports whether a link has one-lease-per-client before or after the change.
func (w *ways) hasOneLease(l *config.Link) bool {
	return l.Identity.OneLease || slices.ContainsFunc(l.Subnets, func(sub *config.CompiledSubnet) bool {
		next, stays := w.r.next.View().Config().SubnetOf(sub.Prefix.Addr())
		return stays && next.Link.Identity.OneLease
	})
}

func (w *ways) addMessage4(home *config.Link, c *client) {
	_ = wire4.ParseInto(&w.q4, c.Payload) // The message of a client is well-formed.
	if wanted, ok := w.q4.Options.Get(opt4.SubnetSelection); ok {
		a, _ := netip.AddrFromSlice(wanted)
		w.joinAt(home, a)
	}
	w.joinAt(home, selectedLink(c.RelayInfo))
	isRouted := c.Relay.IsValid() || c.Dst.IsGlobalUnicast() && c.Phase == lastseen.Running
	if !isRouted {
		w.joinInterface(home, c)
	}
	w.addServer(c.Dst)
	if server, ok := w.q4.ServerID(); ok {
		w.addServer(server)
	}
	if _, asks := w.q4.Options.Get(opt4.FQDN); asks {
		w.addName(home)
	}
}

func (w *ways) addMessage6(home *config.Link, c *client) {
	_ = wire6.ParseInto(&w.q6, c.Payload) // The message of a client is well-formed.
	for i := range w.q6.Relays {
		if id, ok := w.q6.Relays[i].Option(opt6.InterfaceID); ok {
			w.JoinInterfaceID(nameOfLink(home), id)
		}
	}
	if src := c.Src.Addr(); !c.Relay.IsValid() || c.Relay == src && (home == nil || !home.Contains(src)) {
		w.joinAt(home, src)
		w.joinInterface(home, c)
	}
	if _, asks := w.q6.Option(opt6.FQDN); asks {
		w.addName(home)
	}
}

// selectedLink returns the address in the link selection of relay agent information, or the invalid address.
func selectedLink(info string) netip.Addr {
	value, _ := lease.RelayOption(info, lease.SubOptionLinkSelection)
	a, _ := netip.AddrFromSlice([]byte(value))
	return a
}

// joinAt is JoinAt with a shortcut for the link's own addresses, which the configurations have joined.
func (w *ways) joinAt(home *config.Link, a netip.Addr) {
	if a.IsValid() && (home == nil || !home.Contains(a)) {
		w.JoinAt(nameOfLink(home), a)
	}
}

// joinInterface joins a link with the links of the interface that has received the message of c.
func (w *ways) joinInterface(home *config.Link, c *client) {
	w.JoinInterface(nameOfLink(home), c.Interface)
	if in := w.r.served(c); in != nil && (c.Own || !w.r.onLink(c).IsValid()) {
		w.Join(nameOfLink(home), linkOfInterface(in))
	}
}

// joinSame joins the links on which an identifier is seen.
func (w *ways) joinSame(home *config.Link, id string) {
	if other, seen := w.last[id]; seen && id != "" {
		w.Join(home.Name, other)
	}
	w.last[id] = home.Name
}

// addName notes a client that is told its DNS name, for which it competes with the clients of other links.
func (w *ways) addName(home *config.Link) {
	if home != nil && w.EditsNamesOn(home) {
		w.Touch(home.Name)
	}
}

// addHosts touches the links on which the device of an edited global reservation has another reservation.
func (w *ways) addHosts() {
	for h := range w.r.hosts {
		w.r.goesOn()
		for _, d := range h.senders() {
			identity := func(c *config.Compiled) config.ClientIdentity { return h.identity(c, &d) }
			if h.sub != nil && w.EditsHostOf(identity) {
				w.Touch(h.sub.Link.Name)
			}
		}
	}
}

// noteEntrance joins the link of c with the links of its relay agent. Other clients of the link are played
// through that agent, even if c has moved away.
func (r *run) noteEntrance(c *client) {
	if home := r.linkAt(r.onLink(c)); r.maySkip() && home != nil && !home.Contains(c.Relay) {
		r.links.JoinAt(home.Name, c.Relay)
	}
}

// noteLease adds what a lease on a link shows about its holder to r.links.
func (r *run) noteLease(l *lease.Lease, home *config.Link) {
	if !r.maySkip() {
		return
	}
	if a := selectedLink(l.RelayInfo); a.IsValid() {
		r.links.JoinAt(nameOfLink(home), a)
	}
	if r.links.EditsHostOf(func(c *config.Compiled) config.ClientIdentity { return c.Holder(l) }) {
		r.links.Touch(nameOfLink(home))
	}
}
