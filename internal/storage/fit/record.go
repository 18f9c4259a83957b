package fit

import (
	"net/netip"
	"slices"

	"port67/storage/config"
	"port67/storage/reservation"
)

// Subnet returns the present prefix of the subnet of r. It returns the stored prefix if r applies in no
// subnet, or in several.
func Subnet(c *config.Compiled, r *reservation.Record) netip.Prefix {
	if in := c.SubnetsFor(r); len(in) == 1 {
		return in[0].Prefix
	}
	return r.Subnet
}

// OnLink reports whether r applies on l, a link of c.
func OnLink(c *config.Compiled, r *reservation.Record, l *config.Link) bool {
	return slices.ContainsFunc(c.SubnetsFor(r), func(s *config.CompiledSubnet) bool { return s.Link == l })
}

// Loss is a reason why a record may have no effect.
type Loss uint8

// The losses.
const (
	None         Loss = iota
	NoSubnet          // no subnet contains the record
	AddressTaken      // another reservation gives its address to another client
	ClientTaken       // its client has a second reservation on the link
)

// LossOf returns why r, one of the records, may have no effect under c. A record that the file repeats has
// lost nothing.
func LossOf(c *config.Compiled, records *reservation.Book, r *reservation.Record) Loss {
	in := c.SubnetsFor(r)
	if len(in) == 0 {
		return NoSubnet
	}
	other, reserved := in[0].ReservationAt(r.Address)
	if reserved && other.Record != r.Number && !other.SameClient(config.FromRecord(r)) {
		return AddressTaken
	}
	for _, sub := range in {
		if o := sub.Link.ReservedBesides(r); o != nil && o.Address != r.Address {
			return ClientTaken
		}
		rivals := func(o reservation.Record) bool { return o.Number != r.Number && OnLink(c, &o, sub.Link) }
		for _, id := range r.Identities() {
			if slices.ContainsFunc(records.Having(id), rivals) {
				return ClientTaken
			}
		}
	}
	return None
}
