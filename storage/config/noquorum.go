package config

import (
	"cmp"
	"errors"
	"net/netip"
	"slices"
	"strconv"

	"port67/internal/feature"
	"port67/storage/lease"
	"port67/storage/reservation"
	"port67/storage/reservation/pinned"
)

// withoutQuorum is what a node serves in a subnet while it has no quorum (design/alone.md).
type withoutQuorum struct {
	Reservations bool          `json:"reservations,omitempty"`
	Lease        lease.Seconds `json:"lease,omitempty"`
}

// The default and the bounds of without-quorum.lease. Clients retransmit up to 64 s apart, so they would lose
// a shorter lease now and then.
const (
	aloneLease, noQuorumLeaseMin, noQuorumLeaseMax lease.Seconds = 600, 300, 86400
)

// noQuorumLeases checks the lower bound only in a text, because the simulator plays shorter leases.
var noQuorumLeases = func() form[lease.Seconds] {
	f := spans.within("between 5m and 1d", "%s: %s", func(d lease.Seconds) bool { return d <= noQuorumLeaseMax })
	f.parse = func(s string) (lease.Seconds, error) {
		d, err := ParseSeconds(s)
		if _, notNumber := strconv.Atoi(s); notNumber == nil && err != nil {
			err = errors.New(s + " has no unit: write a time between 5m and 1d, such as 10m")
		} else if err == nil && d < noQuorumLeaseMin {
			err = errors.New(s + ": must be at least 5m, because clients retransmit up to 64s apart")
		}
		return d, err
	}
	return f
}()

var withoutQuorumKeys = []Entry[Subnet]{
	{
		Key: Key{Name: "without-quorum.reservations", Default: "off", Family: IPv4Only,
			Since: feature.WithoutQuorum,
			Text: "Let a node without a quorum give reserved devices their addresses, even after a restart. The " +
				"price: if you change or remove such a reservation, another device has to wait for the " +
				"address. First, every node must have applied the change or have been removed. Then " +
				"`without-quorum.lease` and the grace period must pass."},
		field: toggle(func(s *Subnet) *bool { return &s.WithoutQuorum.Reservations }),
	},
	{
		Key: Key{Name: "without-quorum.lease", Default: "10m", Family: IPv4Only, Since: feature.WithoutQuorum,
			Text: "The lease time that a node without a quorum grants to a reserved device, unless the device's " +
				"usual lease time is shorter."},
		field: plain(noQuorumLeases, func(s *Subnet) *lease.Seconds { return &s.WithoutQuorum.Lease }),
	},
}

// ServesWithoutQuorum reports whether a subnet of c has reservations that are served without a quorum. c may
// be nil.
func (c *Config) ServesWithoutQuorum() bool {
	if c == nil {
		return false
	}
	for i := range c.Subnets {
		if c.Subnets[i].WithoutQuorum.Reservations {
			return true
		}
	}
	return false
}

// Pinned returns what c pins for address a, to be served even without a quorum, or the zero pinned.Address. c
// may be nil. The pinned clients are those before the first lease.
//
// Only a device has such a pin. The clients of a place or a class change, and so may the cards behind
// several identifiers if identity.match keeps them apart.
func (c *Compiled) Pinned(a netip.Addr) pinned.Address {
	if c == nil || !a.Is4() {
		return pinned.Address{}
	}
	sub, ok := c.SubnetOf(a)
	if !ok || !sub.WithoutQuorum.Reservations {
		return pinned.Address{}
	}
	r, ok := sub.ReservationAt(a)
	if !ok || len(r.places)+len(r.Class) > 0 {
		return pinned.Address{}
	}
	m, device := sub.Link.Identity.Match, sortedSet(r.Identities())
	apart := (m == MatchHardware || m == MatchBoth) && (len(device) > 1 || !r.HasEthernet())
	if apart || len(device) == 0 {
		return pinned.Address{}
	}
	return pinned.Address{
		Device: device, Lease: cmp.Or(sub.WithoutQuorum.Lease, aloneLease),
		Clients: pinned.First(r.Hardware, r.ClientID, r.DUID),
	}
}

// Ranked returns the identities by which a pinned.Address can name the client, in their order of
// precedence.
func (c *Compiled) Ranked(id *ClientIdentity) (out []string) {
	for _, s := range c.inOrder([]step{{by: ByClientID}, {by: ByHardware}, {by: byOtherForm}}) {
		out = append(out, id.identities(s)...)
	}
	return out
}

// Forms returns k and the client identifiers that mean the same.
func (c *Compiled) Forms(k lease.Key) []lease.Key {
	return append(new(c.IdentityOf(k, "", "", nil)).otherForms(), k)
}

// servesWithoutQuorum reports whether a subnet of l has reservations that are served without a quorum.
func (l *Link) servesWithoutQuorum() bool {
	return slices.ContainsFunc(l.Subnets, func(s *CompiledSubnet) bool { return s.WithoutQuorum.Reservations })
}

// KeepsRules reports whether next can end a pin of c only through its reservations, because the links
// with pins keep their subnets and their rules for matching clients.
func (c *Compiled) KeepsRules(next *Compiled) bool {
	same := func(a, b *CompiledSubnet) bool {
		return a.Prefix == b.Prefix && a.WithoutQuorum == b.WithoutQuorum && a.counts == b.counts
	}
	for _, l := range c.Links {
		if !l.servesWithoutQuorum() {
			continue
		}
		n, stays := next.Link(l.Name)
		if !stays || n.Identity.Match != l.Identity.Match || n.countsGlobal != l.countsGlobal ||
			!slices.EqualFunc(l.Subnets, n.Subnets, same) {
			return false
		}
	}
	return slices.Equal(c.Config.ReservationIdentifiers, next.Config.ReservationIdentifiers)
}

// NewDevices returns the addresses and identifiers of the reservations that next adds to the subnets of the
// links with pins.
func (c *Compiled) NewDevices(next *Compiled) (out []reservation.Record) {
	for _, sub := range c.Subnets() {
		if n, stays := next.Subnet(sub.Prefix); stays && sub.Link.servesWithoutQuorum() {
			out = append(out, added(sub.Prefix, sub.Reservations, n.Reservations)...)
		}
	}
	return out
}

// added returns the reservations in now that give an identifier another address than it has in was.
func added(subnet netip.Prefix, was, now []Reservation) (out []reservation.Record) {
	same := func(a, b Reservation) bool { return a.Address == b.Address && a.SameClient(&b) }
	if slices.EqualFunc(was, now, same) { // As in most subnets, so the map is not worth its time.
		return nil
	}
	known := make(map[lease.Key]netip.Addr, len(was))
	for i := range was {
		for _, k := range was[i].DeviceKeys() {
			known[k] = was[i].Address
		}
	}
	for i := range now {
		r := &now[i]
		isNew := func(k lease.Key) bool { a, ok := known[k]; return !ok || a != r.Address }
		if slices.ContainsFunc(r.DeviceKeys(), isNew) {
			record := reservation.Record{Subnet: subnet, Hardware: r.Hardware, ClientID: r.ClientID, DUID: r.DUID}
			record.Address = r.Address
			out = append(out, record)
		}
	}
	return out
}
