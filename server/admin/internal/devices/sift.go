package devices

import (
	"cmp"
	"context"
	"encoding/hex"
	"iter"
	"net/netip"
	"strings"

	"port67/internal/storage/clue"
	"port67/server/admin/internal/api"
	"port67/storage"
	"port67/storage/lease"
)

// siftLen is the maximum number of leases that sift reads per lock of the state.
const siftLen = 128

// sift is like Walk, but skips the leases that do not fit wanted. A clue that the caller adds meanwhile
// applies from the next lease on.
func (s *Service) sift(ctx context.Context, wanted *clue.Set) iter.Seq[lease.Lease] {
	return func(yield func(lease.Lease) bool) {
		piece := make([]lease.Lease, 0, siftLen)
		var from, last netip.Addr
		for ctx.Err() == nil {
			clues := len(*wanted)
			s.Cluster.Read(func(v storage.View) { piece, from = v.SiftLeases(piece[:0], *wanted, from) })
			for _, l := range piece {
				if l.Addr != last && !yield(l) {
					return
				}
				last = l.Addr
				if len(*wanted) != clues {
					from = last
					break
				}
			}
			if !from.IsValid() {
				return
			}
		}
	}
}

// clue returns a clue that all leases with the identifier have.
func (id deviceIdentifier) clue() clue.Bits {
	if id.kind == byClient {
		return clue.OfOctets(cmp.Or(lease.Key(id.value).DUID(), id.value))
	}
	return clue.OfOctets(id.value)
}

// clues returns clues for all leases that match a search exactly, unless the search is for an address.
func (w *deviceQuery) clues() (all clue.Set) {
	for _, id := range leaseIdentifiers(&lease.Lease{
		CHAddr: w.client.Hardware, Client: cmp.Or(w.client.Key, w.clientID),
	}) {
		all.Add(id.clue())
	}
	if w.client != (api.ClientSelector{}) {
		return all
	}
	for _, form := range w.part.Forms() {
		all.Add(clue.OfName(form))
		all.Add(clue.OfText(form))
		if digits, marked := strings.CutPrefix(form, "hex:"); marked {
			octets, _ := hex.DecodeString(digits) // A needless clue is harmless.
			all.Add(clue.OfText(string(octets)))
		}
	}
	return all
}

// leasesAround returns the leases that begin where a prefix of a begins, in ascending order. They include the
// lease of a, and the delegated prefix that contains a.
func (s *Service) leasesAround(a netip.Addr) (found []lease.Lease) {
	s.Cluster.Read(func(v storage.View) {
		var last netip.Addr
		for bits := range a.BitLen() + 1 {
			first := netip.PrefixFrom(a, bits).Masked().Addr()
			if l, ok := v.Lease(first); ok && first != last {
				found = append(found, l)
			}
			last = first
		}
	})
	return found
}
