package storage

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"

	"port67/storage/config"
	"port67/storage/configfile"
	"port67/storage/lease"
)

// The kinds of clients.
const (
	dhcpClient   = "IPv4"
	bootpClient  = "BOOTP"
	hostClient   = "IPv6"
	routerClient = "prefix"
)

// drawnClient is a DHCPv4 client, a BOOTP client or an IA. No two cards share an identifier.
type drawnClient struct {
	Client
	card  int
	kind  string
	asked lease.Seconds
}

func (c *drawnClient) link() int { return c.card / cardsPerLink }

// heldLease is a lease as its client knows it, in true time.
type heldLease struct {
	*drawnClient
	unit        netip.Prefix // the address or the prefix
	uplink      netip.Prefix // the part of a prefix that the router does not use
	from, until lease.Instant
	origin      string // the kind of lease, by which failures are grouped
}

func (k *heldLease) String() string {
	return fmt.Sprintf("card %x (classes %v, asks for %d s) has %v from %d until %d", k.card, k.Classes, k.asked,
		k.unit, k.from, k.until)
}

// conflicts reports whether two machines use one address.
func (k *heldLease) conflicts(other *heldLease) bool {
	return k.card != other.card && k.unit.Overlaps(other.unit) && !k.spares(other) && !other.spares(k)
}

func (k *heldLease) spares(other *heldLease) bool {
	return other.unit.IsSingleIP() && k.uplink.Contains(other.unit.Addr())
}

// pluggedClient returns the client of a card, with its port and its rack.
func pluggedClient(card int) Client {
	c := client(byte(card))
	port := fmt.Sprint("p", card/2)
	for _, code := range []byte{lease.SubOptionCircuitID, lease.SubOptionRemoteID, lease.SubOptionRelayID} {
		c.RelayInfo += string([]byte{code, byte(len(port))}) + port
	}
	c.Classes = []string{fmt.Sprint("rack:", card/2)}
	return c
}

func clientIDOf(card int) lease.Key { return lease.ClientIDKey(fmt.Append(nil, "c", card)) }

// makeClients gives each card a DHCPv4 or BOOTP client, a DHCPv6 host and a router.
func (r *drawnRun) makeClients() {
	for card := cardsPerLink; card < (drawnLinks+1)*cardsPerLink; card++ {
		c := drawnClient{Client: pluggedClient(card), card: card, kind: dhcpClient}
		for _, class := range []string{"a", "b", fmt.Sprint("after@", noon)} {
			if r.chance.IntN(3) == 0 {
				c.Classes = append(c.Classes, class)
			}
		}
		na := c
		na.Key = host(byte(card)).Key
		na.kind = hostClient
		pd := c
		pd.Key = router(byte(card)).Key
		pd.kind = routerClient
		r.clients = append(r.clients, &na, &pd)

		if r.file.oneIn(3, "BOOTP") && r.chance.IntN(2) == 0 { // Its firmware uses BOOTP.
			firmware := c
			firmware.kind = bootpClient
			r.clients = append(r.clients, &firmware)
		}
		if r.chance.IntN(2) == 0 {
			c.Key = clientIDOf(card)
		}
		if r.file.oneIn(2, "requests") && r.chance.IntN(2) == 0 {
			c.asked = []lease.Seconds{60, 600, 90 * day}[r.chance.IntN(3)]
		}
		r.clients = append(r.clients, &c)
	}
}

// traffic plays messages that are less than pause seconds apart.
func (r *drawnRun) traffic(messages, pause int) {
	for ; messages > 0 && r.fault == ""; messages-- {
		r.apply(lease.Seconds(r.chance.IntN(pause)), Tick{})
		r.held = slices.DeleteFunc(r.held, func(k *heldLease) bool { return k.until <= r.now })
		c := r.clients[r.chance.IntN(len(r.clients))]
		action := r.chance.IntN(16)
		which := r.chance.IntN(1 << 20)
		own := r.pickLease(c, which, true)
		switch {
		case c.kind == bootpClient:
			r.bind(c, r.request(c, BOOTP, r.pickLease(c, which, false)))
		case action >= 4 || own == nil: // The client asks for an address that is in use.
			mode := []Mode{Rapid, Selecting, Selecting, InitReboot}[action%4]
			r.bind(c, r.request(c, mode, r.pickLease(c, which, false)))
		case action == 0:
			r.giveUp(own, which%5 == 0)
		case action == 1:
			r.bind(c, r.request(c, Selecting, own))
		default:
			r.renew(c, r.request(c, []Mode{Renewing, Rebinding}[action%2], own))
		}
	}
}

// pickLease returns a lease that c could have on its link: its own, or that of another client. It returns nil
// if there is none.
func (r *drawnRun) pickLease(c *drawnClient, which int, own bool) *heldLease {
	fitting := slices.DeleteFunc(slices.Clone(r.held), func(k *heldLease) bool {
		sameKind := k.Key.IsIA() == c.Key.IsIA() && k.Key.IsForPrefixes() == c.Key.IsForPrefixes()
		return k.link() != c.link() || !sameKind || own != (k.drawnClient == c)
	})
	if len(fitting) == 0 {
		return nil
	}
	return fitting[which%len(fitting)]
}

// request returns the request of c for the address of k or, if k is nil, for any address.
func (r *drawnRun) request(c *drawnClient, mode Mode, k *heldLease) Bind {
	subnet := firstSubnet
	if c.Key.IsIA() {
		subnet = ipv6Subnet
	}
	sub, _ := r.s.config.Subnet(netip.MustParsePrefix(r.file.prefix(c.link(), subnet)))
	b := Bind{Client: c.Client, Link: sub.Link.Name, Mode: mode, AskedLease: c.asked}
	switch {
	case k != nil:
		b.Addr, b.Bits = unitOf(k.unit)
	case mode != BOOTP:
		b.Mode = Rapid
	}
	return b
}

// unitOf returns an address or a prefix in the form of the commands.
func unitOf(p netip.Prefix) (a netip.Addr, bits uint8) {
	if p.IsSingleIP() {
		return p.Addr(), 0
	}
	return p.Addr(), uint8(p.Bits())
}

func (r *drawnRun) bind(c *drawnClient, b Bind) {
	if got := r.apply(0, b); got.Refusal == Granted {
		r.granted(c, got.Lease.Addr, got.Lease.Bits, got.AckedTime)
	}
}

// renew answers a renewal without the log if a node would.
func (r *drawnRun) renew(c *drawnClient, b Bind) {
	told, extend, local, _ := ViewOf(r.s).Renewal(b.Addr, b.Bits, &c.Client, c.asked, r.s.clock)
	if !local {
		r.bind(c, b)
		return
	}
	r.granted(c, b.Addr, b.Bits, told)
	if extend {
		r.apply(0, Extend{
			Addr: b.Addr, Bits: b.Bits, Key: c.Key, HType: c.HType, CHAddr: c.CHAddr, AskedLease: c.asked,
			Classes: c.Classes, RelayInfo: c.RelayInfo,
		})
	}
}

// giveUp releases or declines the address of k. No client on that card uses the address afterwards.
func (r *drawnRun) giveUp(k *heldLease, declines bool) {
	r.held = slices.DeleteFunc(r.held, func(o *heldLease) bool { return o.card == k.card && o.unit == k.unit })
	a, bits := unitOf(k.unit)
	if declines && bits == 0 {
		r.apply(0, Decline{Addr: a, Key: k.Key, HType: k.HType, CHAddr: k.CHAddr})
		return
	}
	r.apply(0, Release{Addr: a, Bits: bits, Key: k.Key, HType: k.HType, CHAddr: k.CHAddr})
}

// granted judges a grant. Earlier leases of the client stay, because the reply may be lost.
func (r *drawnRun) granted(c *drawnClient, a netip.Addr, bits uint8, told lease.Seconds) {
	r.grants++
	sub, _ := r.s.config.SubnetOf(a)
	reserved, _ := sub.ReservationAt(a)
	k := &heldLease{
		drawnClient: c,
		unit:        netip.PrefixFrom(a, cmp.Or(int(bits), a.BitLen())),
		from:        r.now,
		until:       r.now.Add(told),
		origin:      c.kind + " from a pool",
	}
	if reserved != nil {
		k.origin = c.kind + " reserved"
	}
	if sub.Delegates {
		k.uplink = uplinkOf(k.unit, sub.Pools[0].Uplink)
	}
	r.excuse(k, reserved)
	r.excuseMove(k)
	for _, other := range r.held {
		if k.conflicts(other) {
			r.fail(k.origin+" overlaps "+other.origin, "%v, and %v", k, other)
		}
	}
	r.held = append(r.held, k)
}

// uplinkOf returns the /64 of p that u names, or the zero Prefix.
func uplinkOf(p netip.Prefix, u config.Uplink) netip.Prefix {
	if u.Length == 0 || u.Number >= 1<<(64-p.Bits()) {
		return netip.Prefix{}
	}
	octets := p.Addr().As16()
	octets[7] += byte(u.Number)
	return netip.PrefixFrom(netip.AddrFrom16(octets), 64)
}

// excuse applies the exceptions in safety.md to a new lease. reserved is the reservation of its address, or
// nil.
func (r *drawnRun) excuse(k *heldLease, reserved *config.CompiledReservation) {
	if reserved != nil && reserved.OneDevice { // A setting says that the other device at the port is gone.
		r.held = slices.DeleteFunc(r.held, func(o *heldLease) bool {
			return o.card == k.card^1 && o.unit.Overlaps(k.unit)
		})
	}
	if reserved != nil && k.kind == bootpClient && r.lost {
		k.until = k.from // The operator switches a BOOTP device off before its address goes to another device.
	}
	if !r.unread || k.kind != dhcpClient {
		return
	}
	// The backup lacks a longer lease that the client has requested within lease.max. Under keep-expiry, a
	// later client can get the rest of that lease.
	sub, _ := r.s.config.SubnetOf(k.unit.Addr())
	q := r.s.clientOn(&k.Client, sub.Link)
	settings := q.effective(q.entitlementTo(sub, k.unit.Addr(), 0))
	if k.asked != 0 && k.until <= k.from.Add(settings.LeaseMax) {
		r.requested[k.unit] = max(r.requested[k.unit], k.until)
	}
	if k.until <= r.requested[k.unit] {
		k.until = min(k.until, k.from.Add(settings.LeaseDefault))
	}
}

// excuseMove applies the exception for early-reuse to one-lease-per-client, which releases the leases that
// the client of k has in other subnets.
func (r *drawnRun) excuseMove(k *heldLease) {
	sub, _ := r.s.config.SubnetOf(k.unit.Addr())
	if !sub.Link.Identity.OneLease {
		return
	}
	r.held = slices.DeleteFunc(r.held, func(o *heldLease) bool {
		left, ok := r.s.config.SubnetOf(o.unit.Addr())
		return ok && left != sub && o.card == k.card && o.kind == k.kind &&
			left.EarlyReuse && left.Link.Identity.OneLease
	})
}

// sendStranger removes all reservations and guards from a copy of the state. A stranger then asks for the
// address of each running lease in the last second of that lease.
func (r *drawnRun) sendStranger() {
	if r.fault != "" {
		return
	}
	trial := &drawnRun{s: r.s.clone(), now: r.now}
	for record := range r.s.reservations.All(0) {
		trial.apply(0, ChangeReservations{Changes: []ReservationChange{{Record: record, Delete: true}}})
	}
	open, problems := configfile.Decode("open.yaml", []byte(r.file.openText()))
	if got := trial.apply(0, SetConfig{Expected: trial.s.revision, Config: open}); got.Refusal != Granted {
		r.t.Fatal(got.Detail, problems)
	}
	trial.endWaits()
	byEnd := func(a, b *heldLease) int { return cmp.Compare(a.until, b.until) }
	for _, k := range slices.SortedStableFunc(slices.Values(r.held), byEnd) {
		b := Bind{Client: client(99), Addr: k.unit.Addr(), Mode: Selecting}
		switch k.kind {
		case hostClient:
			b.Client = host(99)
		case routerClient:
			b.Client = router(99)
			b.Bits = 60
		}
		lastSecond := min(k.until-1, r.now+400*day)
		if lastSecond >= trial.now && trial.apply(trial.now.Until(lastSecond), b).Refusal == Granted {
			r.fail("a stranger gets "+k.origin, "at %d, although %v", trial.now, k)
			return
		}
	}
}
