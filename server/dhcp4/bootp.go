package dhcp4

import (
	"net/netip"
	"strings"

	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option/opt4"
)

// A hardware address of zeros is not served, because many devices would be one client.
//
// A host that starts with DHCP keeps its address in BOOTP if it sent no identifier, or the usual one (type
// and hardware address). With any other identifier it gets a second address.

// bootpSizeMin is the size of a BOOTP message (RFC 951 §3). bootpOverhead is the size of the IP and UDP
// headers.
const (
	bootpSizeMin  = 300
	bootpOverhead = 28
)

// bootKey returns the key of a BOOTP client, which is always its hardware address (BP-003).
func (q *Query) bootKey() (lease.Key, bool) {
	hw := q.Hardware()
	if q.HType == 0 || len(hw) == 0 {
		return "", false
	}
	return lease.HardwareKey(q.HType, hw), true
}

// bootp decides about a BOOTREQUEST (RFC 951 §7.3, RFC 1542 §5, RFC 1534 §2).
//
// BOOTP has one request and one reply, after which the client uses the address permanently. The address must
// therefore be committed first, even if it is reserved. Only an address that already has an infinite booking
// can be repeated by any node without a commit. The nodes answer in the same order as for a DISCOVER.
func (c *chooser) bootp() Decision {
	has := c.query.CIAddr
	if c.query.Relayed() || !addressed(c.ingress) || !unicast(has) {
		has = netip.Addr{}
	}
	if o := c.meet(has); o != 0 {
		return noAnswer(o)
	}
	a, booked, refusal := c.bootAddr()
	knows := c.knows(a)
	switch {
	case knows && !c.bootServed():
		return noAnswer(outcome.BOOTPUnserved)
	case knows && !c.place.link.Contains(c.query.CIAddr):
		return noAnswer(outcome.OffLink)
	case knows:
		a = c.query.CIAddr
	case refusal == storage.OverLimit:
		return noAnswer(outcome.OverLimit)
	case refusal != storage.Granted && c.bootPools():
		return noAnswer(outcome.Exhausted)
	case refusal != storage.Granted:
		return noAnswer(outcome.BOOTPUnserved) // BP-002
	}
	if o := c.bootUnwanted(c.settingsFor(a)); o != 0 {
		return noAnswer(o)
	}
	if c.waits() {
		return Decision{}
	}
	c.mode, c.named = storage.BOOTP, a
	var d Decision
	d.Answer.Result.Lease.Addr, d.Answer.Result.AckedTime = a, lease.Infinite
	if knows || booked && c.mayRepeat() {
		return d
	}
	_, reserved := c.reservation(c.place.link)
	d.Drop = true
	d.Proposal = Proposal{Stranger: !reserved && !c.holds(a), Command: storage.Bind{
		Client: c.client(), Link: c.Path.Link, Addr: a, Mode: storage.BOOTP, VendorClass: c.vendorClass(),
	}}
	return d
}

// bootAddr returns the address for the client. In order of preference, that is its own address, the one it
// names if free, a free one of this node's share, or any free one. booked is true if the client has an
// infinite booking of it.
func (c *chooser) bootAddr() (a netip.Addr, booked bool, r storage.Refusal) {
	client, own, taken := c.client(), c.view.BucketsOf(c.self.Node), c.self.Offers.Held()
	link, wish := c.Path.Link, c.query.CIAddr
	if held, ok := c.self.Offers.Of(c.Holder, link); ok {
		taken = taken.Without(held.Addr)
		if !unicast(wish) {
			wish = held.Addr
		}
	}
	search := func() {
		a, booked, r = c.view.SuitableBOOTP(client, link, wish, &own, taken)
		if r != storage.Granted {
			a, booked, r = c.view.SuitableBOOTP(client, link, wish, nil, taken)
		}
	}
	search()
	if a != wish && c.isRelayAgents(&client, a) {
		taken = taken.With(a)
		search()
	}
	return a, booked, r
}

// knows reports whether the client got its address by other means and only wants its boot file (BP-020): its
// ciaddr differs from a, the address that the log would give it, and a is not reserved. As with DHCPINFORM,
// the reply repeats the client's address and grants nothing.
func (c *chooser) knows(a netip.Addr) bool {
	if !unicast(c.query.CIAddr) || a == c.query.CIAddr {
		return false
	}
	return !c.isReserved(a)
}

// bootServed reports whether the link serves this BOOTP client, through a reservation or a pool.
func (c *chooser) bootServed() bool {
	_, known := c.reservation(c.place.link)
	return known || c.bootPools()
}

// bootPools reports whether the link has pools for BOOTP that are open to the client.
func (c *chooser) bootPools() bool {
	res, _ := c.reservation(c.place.link)
	for _, s := range c.place.link.Subnets {
		for _, p := range s.Pools {
			if s.Open(c.Classes) && p.Open(c.Classes) &&
				c.Config.EffectiveFor(s, p, res, c.Classes).BOOTP.Dynamic {
				return true
			}
		}
	}
	return false
}

// bootUnwanted returns the outcome if the settings e forbid an answer, otherwise 0. The message may be too
// short (BP-014), be meant for another server (BP-010), or name an unknown boot file (BP-012).
func (c *chooser) bootUnwanted(e *config.Effective) outcome.Outcome {
	switch {
	case c.query.Size < bootpSizeMin && !e.BOOTP.ShortRequests:
		return outcome.ShortRequest
	case len(c.query.SName) > 0 && !c.isOurs(string(c.query.SName), e):
		return outcome.OtherServer
	case e.BOOTP.StrictFiles && !bootFileKnown(c.query, e):
		return outcome.NoBootFile
	}
	return 0
}

// isOurs reports whether name refers to this cluster: it is the configured server name or next server, the
// name of a node, or an address of the cluster (RFC 951 §7.3).
func (c *chooser) isOurs(name string, e *config.Effective) bool {
	if strings.EqualFold(name, e.ServerName) || name == e.NextServer.String() {
		return true
	}
	for _, n := range c.view.Nodes() {
		if !n.Removed && strings.EqualFold(name, n.Name) {
			return true
		}
	}
	a, err := netip.ParseAddr(name)
	if err != nil {
		return false
	}
	_, ours := c.view.OwnerOfAddress(a)
	return ours || c.Config.IsSharedIdentifier(a) || local(c.ingress, a)
}

// bootFileKnown reports whether the client names no file, a known file, or the configured boot file.
func bootFileKnown(q *Query, e *config.Effective) bool {
	if len(q.File) == 0 || string(q.File) == e.BootFile {
		return true
	}
	_, ok := e.BOOTP.Path(string(q.File))
	return ok
}

// bootReply builds the BOOTREPLY from a decision and the cluster's result. BOOTP has no negative reply.
func (d *Decision) bootReply(r storage.Result) (Message, outcome.Outcome) {
	switch r.Refusal {
	case storage.Granted:
	case storage.Exhausted, storage.TooMany:
		return Message{}, outcome.Exhausted
	case storage.NoSuchLink:
		return Message{}, outcome.UnknownLink
	case storage.Filtered:
		return Message{}, outcome.Filtered
	case storage.OverLimit:
		return Message{}, outcome.OverLimit
	default:
		return Message{}, outcome.RefusedUnheard
	}
	q, a := d.query, r.Lease.Addr
	g, ok := d.grant(a, r.AckedTime)
	if !ok {
		return Message{}, outcome.Reconfigured
	}
	m := d.header(0)
	m.Hops, m.Secs, m.CIAddr = q.Hops, q.Secs, q.CIAddr // BP-016, BP-017
	if !unicast(q.CIAddr) {                             // No yiaddr if the client has an address (RFC 951 §3).
		m.YIAddr = a
	}
	d.boot(&m, g.Effective)
	if m.SIAddr.IsUnspecified() {
		m.SIAddr = source(&m, d.ingress) // RFC 951 §7.3: this node's address.
	}
	m.File = bootFile(q, g.Effective, m.File)
	m.broadcast(g.AlwaysBroadcast)
	if !q.Cookie && !g.BOOTP.AlwaysOptions {
		m.Vend = q.Vend // BP-007, BP-008
		return m, 0
	}
	m.MaxSize = q.bootSize(d.ingress)
	m.Options = d.bootOptions(&m, &g)
	return m, 0
}

// bootFile returns the boot file for a client: the path of the file that it names (BP-011), otherwise the
// configured file, otherwise the name that it sent (BP-012).
func bootFile(q *Query, e *config.Effective, configured string) string {
	if path, ok := e.BOOTP.Path(string(q.File)); ok {
		return path
	}
	if configured == "" {
		return string(q.File)
	}
	return configured
}

// bootSize returns the largest datagram that a BOOTP client accepts: the size in option 57 if present,
// otherwise the size of its request, with a vendor area of at least 64 octets (BP-006).
func (q *Query) bootSize(in *dhcp.Ingress) int {
	if b, _ := q.Options.Get(opt4.MaxSize); len(b) == 2 {
		return q.maxSize(in)
	}
	most := sizeMax
	if in.MTU > 0 {
		most = min(in.MTU, sizeMax)
	}
	return max(min(q.Size+bootpOverhead, most), bootpSizeMin+bootpOverhead)
}

// bootOrder lists the options that a vendor area of 64 octets is used for, most important first (RFC 1497;
// BP-006). It never changes.
var bootOrder = [...]uint8{
	opt4.SubnetMask, opt4.Routers, opt4.DNSServers, opt4.DomainName, opt4.Hostname, opt4.RootPath,
	opt4.BootSize, opt4.ExtensionsPath,
}

// bootOptions returns the options of a BOOTREPLY: those of bootOrder, then all other configured options that
// are not specific to DHCP (BP-005). A BOOTP client cannot request options. Its client identifier does not
// identify it, and is echoed only if options are always sent (BP-003).
func (d *Decision) bootOptions(m *Message, g *grant) []ReplyOption {
	b := builder{d: d, g: *g, list: make([]ReplyOption, 0, 16)}
	b.mask()
	for i, code := range bootOrder {
		b.value(code, rankRequested+uint16(i))
	}
	for _, o := range g.Options {
		if o.Code != opt4.V6OnlyPreferred && o.Code != opt4.AutoConfigure {
			b.value(o.Code, rankUnrequested)
		}
	}
	b.alwaysSent()
	if id, _ := d.query.Options.Get(opt4.ClientID); len(id) > 0 && g.EchoClientID && g.BOOTP.AlwaysOptions {
		b.put(opt4.ClientID, rankUnrequested, id)
	}
	list := d.echo(b.list, m, false)
	bootFileLast(list)
	return list
}

// bootDestination returns the destination of a BOOTREPLY (RFC 1542 §5.4; BP-013). Unlike in DHCP, a client
// that has an address is answered at that address, even if its message came through a relay agent.
//
//	ciaddr set      to ciaddr, port 68
//	giaddr set      to the relay at giaddr, port 67
//	broadcast bit   broadcast on the ingress link, port 68
//	otherwise       to yiaddr at the client's hardware address, port 68, without ARP
func bootDestination(q *Query, m *Message, in *dhcp.Ingress) dhcp.Dest {
	d := dhcp.Dest{Source: source(m, in), Port: ClientPort}
	switch {
	case unicast(q.CIAddr):
		d.Kind, d.Addr = dhcp.DestRouted, q.CIAddr
		if onLink(in, q.CIAddr) {
			d.IfIndex = in.IfIndex
		}
	case q.Relayed():
		toRelay(&d, q, m, in)
	case q.Flags&BroadcastFlag != 0 || m.AlwaysBroadcast || q.HType != hardwareEthernet || q.HLen != 6:
		toAll(&d, in)
	default:
		d.Kind, d.Addr, d.IfIndex = dhcp.DestRaw, m.YIAddr, in.IfIndex
		d.HW = [6]byte(q.CHAddr[:6])
	}
	return d
}
