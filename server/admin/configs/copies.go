package configs

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"port67/server/admin/api"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/reservation"
)

// CopiedRecords returns the records that c repeats, by their numbers. A reservation repeats a record if they
// share a client and the address or, without an address, a client, the subnet and the host name.
func CopiedRecords(c *config.Config, book *reservation.Book) map[uint64]reservation.Record {
	if c == nil || !book.Any() {
		return nil
	}
	out := make(map[uint64]reservation.Record)
	for _, l := range (Scope{}).Lists(c) {
		for i := range *l.List {
			r := &(*l.List)[i]
			if r.Address.IsValid() && !book.Has(r.Address) {
				continue
			}
			for _, id := range r.Identities() {
				for _, o := range book.Having(id) {
					sameName := o.Hostname == r.Hostname && o.Subnet.Overlaps(l.Scope.Prefix)
					if o.Address == r.Address && (r.Address.IsValid() || sameName) {
						out[o.Number] = o
					}
				}
			}
		}
	}
	return out
}

// endedRecords are records that the configuration has repeated, and that end with their lines in it (see the
// package comment).
type endedRecords []reservation.Record

// endedBy returns the records that end if next is applied.
func endedBy(now *State, next *Next, book *reservation.Book) (out endedRecords) {
	if next.restores != 0 { // It may undo the copying.
		return nil
	}
	before := CopiedRecords(now.Config, book)
	if len(before) == 0 {
		return nil
	}
	after := CopiedRecords(next.Config, book)
	removed := removedSubnets(now.Config, next.Config)
	for _, number := range slices.Sorted(maps.Keys(before)) {
		r := before[number]
		if _, stays := after[number]; stays || storage.OwnerOf(now.Compiled, &r) != "" {
			continue
		}
		place := r.Subnet
		if r.Address.IsValid() {
			place = netip.PrefixFrom(r.Address, r.Address.BitLen())
		}
		if !slices.ContainsFunc(removed, place.Overlaps) {
			out = append(out, r)
		}
	}
	return out
}

// removedSubnets returns the prefixes of now that no subnet of next overlaps.
func removedSubnets(now, next *config.Config) (out []netip.Prefix) {
	kept := make([]netip.Prefix, len(next.Subnets))
	isKept := make(map[netip.Prefix]bool, len(next.Subnets))
	for i := range next.Subnets {
		kept[i] = next.Subnets[i].Prefix
		isKept[kept[i]] = true
	}
	for i := range now.Subnets {
		if p := now.Subnets[i].Prefix; !isKept[p] && !slices.ContainsFunc(kept, p.Overlaps) {
			out = append(out, p)
		}
	}
	return out
}

// deletions returns the commands that delete the records.
func (e endedRecords) deletions(author string) (out []storage.Command) {
	for some := range slices.Chunk(e, storage.ReservationChangesMax) {
		c := storage.ChangeReservations{Author: author}
		for _, r := range some {
			c.Changes = append(c.Changes, storage.ReservationChange{
				Delete: true, Record: reservation.Record{Number: r.Number}, Expected: r.Revision,
			})
		}
		out = append(out, c)
	}
	return out
}

func (e endedRecords) names() string {
	var list api.RecordList
	for i := range e {
		list.Add(&e[i])
	}
	return list.String()
}

func (e endedRecords) warnings() []string {
	if len(e) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("these reservations leave the file, so their copies outside the file are "+
		"deleted too, with their names, notes and labels: %s", e.names())}
}

// submit is Backend.Submit for the command that applies next. It deletes the ended records first, because the
// current configuration still repeats them. So a failure loses no reservation, and leaves no copy.
func submit(ctx context.Context, b api.Backend, now *State, next *Next, set storage.SetConfig,
	validateOnly bool,
) (storage.Result, error) {
	var book *reservation.Book
	b.Cluster.Read(func(v storage.View) { book = v.Reservations().Copy() })
	ended := endedBy(now, next, book)
	if len(ended) == 0 || validateOnly {
		return b.Submit(ctx, api.SubjectConfig, set, validateOnly)
	}
	if r, err := b.Submit(ctx, api.SubjectConfig, set, true); err != nil {
		return r, err
	}
	for _, c := range ended.deletions(set.Author) {
		if r, err := b.Propose(ctx, "copies outside the file: "+ended.names(), c); err != nil {
			return r, err
		}
	}
	return b.Propose(ctx, api.SubjectConfig, set)
}
