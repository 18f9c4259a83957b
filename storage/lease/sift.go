package lease

import (
	"cmp"
	"iter"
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

// siftLen is the maximum number of leases that one step of Sifted finds.
const siftLen = 128

// SiftStep is one step of a search, with the arguments and results of Table.Sift.
type SiftStep func(found []Lease, wanted Signatures, from netip.Addr) (_ []Lease, next netip.Addr)

// Sifted yields the leases that fit wanted, in ascending order from address start. It yields no lease during
// a step, so step may hold a lock. A signature that the caller adds meanwhile applies from the next lease on.
func Sifted(step SiftStep, wanted *Signatures, start netip.Addr) iter.Seq[Lease] {
	return func(yield func(Lease) bool) {
		piece := make([]Lease, 0, siftLen)
		from := start
		var last netip.Addr
		for more := true; more; more = from.IsValid() {
			signatures := len(*wanted)
			piece, from = step(piece[:0], *wanted, from)
			for _, l := range piece {
				if l.Addr != last && !yield(l) {
					return
				}
				last = l.Addr
				if len(*wanted) != signatures {
					from = last
					break
				}
			}
		}
	}
}
