package crosscheck

import (
	"encoding/binary"
	"iter"
	"math/bits"
	"net/netip"
	"slices"

	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option/opt4"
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

// Loss is a reason why a record may not work.
type Loss uint8

// The losses.
const (
	None         Loss = iota
	NoSubnet          // no subnet contains the record
	AddressTaken      // another reservation gives its address to another client
	ClientTaken       // its client has a second reservation on the link
	WrongOptions      // its own mask or router does not fit its subnet
	Losses            // the number of values
)

// LossOf returns why r, one of the records, may not work under c. A record that the file repeats has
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
	if len(r.Options) > 0 && in[0].Prefix != r.Subnet && !optionsFit(r, in[0]) {
		return WrongOptions
	}
	return None
}

// optionsFit reports whether the options of r, which were written for another prefix, also fit sub.
func optionsFit(r *reservation.Record, sub *config.CompiledSubnet) bool {
	own := config.FromRecord(r)
	isFormerMask := func(a netip.Addr) bool {
		return bits.OnesCount32(binary.BigEndian.Uint32(a.AsSlice())) == r.Subnet.Bits()
	}
	return !slices.ContainsFunc(addressesIn(own, opt4.SubnetMask), isFormerMask) &&
		!slices.ContainsFunc(StrayRouters(own, sub.Link), r.Subnet.Contains)
}

// StrayRouters returns the routers in the options of r, which may be nil, that are not on l.
func StrayRouters(r *config.Reservation, l *config.Link) []netip.Addr {
	return slices.DeleteFunc(addressesIn(r, opt4.Routers), l.Contains)
}

// addressesIn returns the IPv4 addresses in one option of r, which may be nil.
func addressesIn(r *config.Reservation, code uint8) (all []netip.Addr) {
	if r == nil {
		return nil
	}
	for _, o := range r.Options {
		for data := o.Data; o.Code == code && len(data) >= 4; data = data[4:] {
			all = append(all, netip.AddrFrom4([4]byte(data)))
		}
	}
	return all
}

// String describes l as a clause that can follow "it".
func (l Loss) String() string {
	return [Losses]string{
		NoSubnet:     "has no subnet, and so no effect",
		AddressTaken: "loses its address to a reservation in the file",
		ClientTaken:  "is for a device with two reservations on one link, of which only one applies",
		WrongOptions: "has its own mask or router, which does not fit its subnet",
	}[l]
}

// NamesHolder reports whether r lists an identifier or the card of the holder of l. Another reservation may
// take precedence for that holder.
func NamesHolder(c *config.Compiled, r *config.Reservation, l *lease.Lease) bool {
	listed := r.Identities()
	return slices.ContainsFunc(c.Ranked(new(c.Holder(l))), func(id string) bool {
		return slices.Contains(listed, id)
	})
}

// Replaced yields each record that feature.Together deletes, with the record that replaces it. Below that
// level, another mask disabled a record, and its address could then be reserved again. The record that
// applies stays, and otherwise the newest. The caller may change book during the loop.
func Replaced(c *config.Compiled, book *reservation.Book) iter.Seq2[reservation.Record, reservation.Record] {
	return func(yield func(dropped, kept reservation.Record) bool) {
		var kept reservation.Record
		for r := range book.Copy().From(reservation.Cursor{}) {
			if !r.Address.IsValid() {
				continue
			}
			if r.Address != kept.Address {
				kept = r
				continue
			}
			if _, applies := c.Subnet(kept.Subnet); !applies {
				kept, r = r, kept
			}
			if !yield(r, kept) {
				return
			}
		}
	}
}
