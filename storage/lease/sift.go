package lease

import (
	"cmp"
	"net/netip"
	"unicode/utf8"
)

// signature returns the union of the signatures by which a search finds l.
func (l *Lease) signature() Signature {
	for i := range len(l.Hostname) {
		if l.Hostname[i] >= utf8.RuneSelf {
			return AnySignature // Only the search knows which other spellings are equal.
		}
	}
	circuit, _ := RelayOption(l.RelayInfo, SubOptionCircuitID)
	remote, _ := RelayOption(l.RelayInfo, SubOptionRemoteID)
	return NameSignature(l.Hostname) | TextSignature(circuit) | TextSignature(remote) |
		OctetsSignature(l.CHAddr) | OctetsSignature(l.GUID()) |
		OctetsSignature(cmp.Or(l.Client.DUID(), string(l.Client)))
}

// siftMax is the number of leases whose signatures one call of Sift tests.
const siftMax = 8192

// Sift appends the leases that fit wanted to found, in ascending order from address from. A lease has the
// signatures of its host name, circuit ID, remote ID, hardware address and GUID, and of its DUID or else its
// Key. Sift stops after a bounded amount of work, or when found is full. next is the address at which to
// continue, or the zero Addr at the end.
func (t *Table) Sift(found []Lease, wanted Signatures, from netip.Addr) (_ []Lease, next netip.Addr) {
	left := siftMax
	for run := range t.leases.runs(from) {
		for _, s := range run {
			if left == 0 || len(found) == cap(found) {
				return found, read(s.record).Addr
			}
			left--
			if wanted.Fits(s.signature) {
				found = append(found, read(s.record))
			}
		}
	}
	return found, netip.Addr{}
}
