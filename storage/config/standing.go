package config

import (
	"cmp"
	"errors"
	"net/netip"
	"slices"
	"strconv"

	"port67/internal/feature"
	"port67/internal/storage/standing"
	"port67/storage/lease"
)

// withoutQuorum is what a node serves in a subnet while it has no quorum (design/alone.md).
type withoutQuorum struct {
	Reservations bool          `json:"reservations,omitempty"`
	Lease        lease.Seconds `json:"lease,omitempty"`
}

// The default and the bounds of without-quorum.lease. Clients retransmit up to 64 s apart, so they would lose
// a shorter lease now and then.
const (
	aloneLease, aloneLeaseMin, aloneLeaseMax lease.Seconds = 600, 300, 86400
)

// aloneLeases checks the lower bound only in a text, because the simulator plays shorter leases.
var aloneLeases = func() form[lease.Seconds] {
	f := spans.within("between 5m and 1d", "%s: %s", func(d lease.Seconds) bool { return d <= aloneLeaseMax })
	f.parse = func(s string) (lease.Seconds, error) {
		d, err := ParseSeconds(s)
		if _, notNumber := strconv.Atoi(s); notNumber == nil && err != nil {
			err = errors.New(s + " has no unit: write a time between 5m and 1d, such as 10m")
		} else if err == nil && d < aloneLeaseMin {
			err = errors.New(s + ": must be at least 5m, because clients retransmit up to 64s apart")
		}
		return d, err
	}
	return f
}()

var withoutQuorumKeys = []Entry[Subnet]{
	{
		Key: Key{Name: "without-quorum.reservations", Default: "off", Family: IPv4Only, Since: feature.Alone,
			Text: "Let a node without a quorum give reserved devices their addresses, even after a restart. The " +
				"price: if you change or remove such a reservation, its address goes to another device only " +
				"after every node has applied the change or has been removed, and `lease` has passed."},
		field: toggle(func(s *Subnet) *bool { return &s.WithoutQuorum.Reservations }),
	},
	{
		Key: Key{Name: "without-quorum.lease", Default: "10m", Family: IPv4Only, Since: feature.Alone,
			Text: "The lease time that such a node grants, unless the device's usual lease time is shorter."},
		field: plain(aloneLeases, func(s *Subnet) *lease.Seconds { return &s.WithoutQuorum.Lease }),
	},
}

// ServesAlone reports whether a subnet of c has reservations that are served without a quorum. c may be nil.
func (c *Config) ServesAlone() bool {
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

// Standing returns what c promises for address a even without a quorum, or the zero Promise. c may be nil.
// The grantees are those before the first lease.
//
// Only a device has such a promise. The clients of a place or a class change, and so may the cards behind
// several identifiers if identity.match keeps them apart.
func (c *Compiled) Standing(a netip.Addr) standing.Promise {
	if c == nil || !a.Is4() {
		return standing.Promise{}
	}
	sub, ok := c.SubnetOf(a)
	if !ok || !sub.WithoutQuorum.Reservations {
		return standing.Promise{}
	}
	r, ok := sub.ReservationAt(a)
	if !ok || len(r.places)+len(r.Class) > 0 {
		return standing.Promise{}
	}
	m, device := sub.Link.Identity.Match, sortedSet(r.Identities())
	apart := (m == MatchHardware || m == MatchBoth) && (len(device) > 1 || len(r.Hardware) == 0)
	if apart || len(device) == 0 {
		return standing.Promise{}
	}
	return standing.Promise{
		Device: device, Lease: cmp.Or(sub.WithoutQuorum.Lease, aloneLease),
		Grantees: standing.First(r.Hardware, r.ClientID),
	}
}

// Ranked returns the identities by which a standing.Promise can name the client, in their order of
// precedence.
func (c *Compiled) Ranked(id *ClientIdentity) (out []string) {
	for _, s := range c.inOrder([]step{{by: ByClientID}, {by: ByHardware}, {by: byOtherForm}}) {
		out = append(out, id.identities(s)...)
	}
	return out
}

// KeepsPromises reports whether next certainly keeps the promises of c, so that they need not be compared one
// by one. That holds if the links with promises have the same rules, subnets and reservations.
func (c *Compiled) KeepsPromises(next *Compiled) bool {
	same := func(a, b []Reservation) bool {
		return slices.EqualFunc(a, b, func(a, b Reservation) bool {
			return a.Address == b.Address && a.SameClient(&b) && slices.Equal(a.Class, b.Class)
		})
	}
	sameSubnet := func(a, b *CompiledSubnet) bool {
		return a.Prefix == b.Prefix && a.WithoutQuorum == b.WithoutQuorum && a.counts == b.counts &&
			same(a.Subnet.Reservations, b.Subnet.Reservations)
	}
	for _, l := range c.Links {
		if !slices.ContainsFunc(l.Subnets, func(s *CompiledSubnet) bool { return s.WithoutQuorum.Reservations }) {
			continue
		}
		n, stays := next.Link(l.Name)
		if !stays || n.Identity.Match != l.Identity.Match || n.countsGlobal != l.countsGlobal ||
			!slices.EqualFunc(l.Subnets, n.Subnets, sameSubnet) {
			return false
		}
	}
	return same(c.Config.Reservations, next.Config.Reservations) &&
		slices.Equal(c.Config.ReservationIdentifiers, next.Config.ReservationIdentifiers)
}
