package devices

import (
	"cmp"
	"encoding/hex"
	"net/netip"
	"strings"

	"port67/server/admin/api"
	"port67/storage"
	"port67/storage/lease"
)

// signature returns a signature that all leases with the identifier have.
func (id deviceIdentifier) signature() lease.Signature {
	if id.kind == byClient {
		return lease.OctetsSignature(cmp.Or(lease.Key(id.value).DUID(), id.value))
	}
	return lease.OctetsSignature(id.value)
}

// signatures returns signatures for all leases that match a search exactly, unless the search is for an
// address.
func (w *deviceQuery) signatures() (all lease.Signatures) {
	for _, id := range leaseIdentifiers(&lease.Lease{
		CHAddr: cmp.Or(w.client.Hardware, w.guid), Client: cmp.Or(w.client.Key, w.clientID),
	}) {
		all.Add(id.signature())
	}
	if w.client != (api.ClientSelector{}) {
		return all
	}
	for _, form := range w.part.Forms() {
		all.Add(lease.NameSignature(form))
		all.Add(lease.TextSignature(form))
		if digits, marked := strings.CutPrefix(form, "hex:"); marked {
			octets, _ := hex.DecodeString(digits) // A needless signature is harmless.
			all.Add(lease.TextSignature(string(octets)))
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
