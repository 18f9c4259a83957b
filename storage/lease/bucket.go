package lease

import (
	"math/bits"
	"net/netip"
)

// Buckets is the number of parts into which clients and free addresses are split. Every node owns some
// buckets of both, so that two nodes seldom choose the same address (RFC 3074 §5).
const Buckets = 256

// Bucket returns a client's bucket: the Pearson hash of its identifier (RFC 3074 §6). All IAs of a machine
// are in one bucket, because they share a message.
func (k Key) Bucket() uint8 {
	id := k
	if len(id) > 0 {
		id = id[1:]
	}
	if k.IsIA() {
		id = id[iaidLen:]
	}
	var hash uint8
	for i := len(id); i > 0; i-- {
		hash = loadBalanceMix[hash^id[i-1]]
	}
	return hash
}

// AddrBucket returns the bucket of an address, which is its last octet. A pool of 256 addresses or more has
// addresses in every bucket.
func AddrBucket(a netip.Addr) uint8 {
	b := a.As16()
	return b[15]
}

// bucketOf returns the bucket of a delegated IPv6 prefix, or of an address if bits is 0. The bucket is the
// last eight significant bits.
func bucketOf(a netip.Addr, bits uint8) uint8 { return uint8(unitOf(a, bits).low) }

// loadBalanceMix is the table of RFC 3074 §6, a permutation of the octets.
var loadBalanceMix = [256]uint8{
	251, 175, 119, 215, 81, 14, 79, 191, 103, 49, 181, 143, 186, 157, 0, 232,
	31, 32, 55, 60, 152, 58, 17, 237, 174, 70, 160, 144, 220, 90, 57, 223,
	59, 3, 18, 140, 111, 166, 203, 196, 134, 243, 124, 95, 222, 179, 197, 65,
	180, 48, 36, 15, 107, 46, 233, 130, 165, 30, 123, 161, 209, 23, 97, 16,
	40, 91, 219, 61, 100, 10, 210, 109, 250, 127, 22, 138, 29, 108, 244, 67,
	207, 9, 178, 204, 74, 98, 126, 249, 167, 116, 34, 77, 193, 200, 121, 5,
	20, 113, 71, 35, 128, 13, 182, 94, 25, 226, 227, 199, 75, 27, 41, 245,
	230, 224, 43, 225, 177, 26, 155, 150, 212, 142, 218, 115, 241, 73, 88, 105,
	39, 114, 62, 255, 192, 201, 145, 214, 168, 158, 221, 148, 154, 122, 12, 84,
	82, 163, 44, 139, 228, 236, 205, 242, 217, 11, 187, 146, 159, 64, 86, 239,
	195, 42, 106, 198, 118, 112, 184, 172, 87, 2, 173, 117, 176, 229, 247, 253,
	137, 185, 99, 164, 102, 147, 45, 66, 231, 52, 141, 211, 194, 206, 246, 238,
	56, 110, 78, 248, 63, 240, 189, 93, 92, 51, 53, 183, 19, 171, 72, 50,
	33, 104, 101, 69, 8, 252, 83, 120, 76, 135, 85, 54, 202, 125, 188, 213,
	96, 235, 136, 208, 162, 129, 190, 132, 156, 38, 47, 1, 7, 254, 24, 4,
	216, 131, 89, 21, 28, 133, 37, 153, 149, 80, 170, 68, 6, 169, 234, 151,
}

// BucketSet is a set of buckets, as a bitmap.
type BucketSet [4]uint64

// AllBuckets returns the set of every bucket.
func AllBuckets() BucketSet { return BucketSet{^uint64(0), ^uint64(0), ^uint64(0), ^uint64(0)} }

// EdgeBuckets returns the buckets of the IPv4 addresses that end in .0 or .255.
func EdgeBuckets() BucketSet { return BucketSet{1, 0, 0, 1 << 63} }

// Without returns the buckets of s that are not in o.
func (s *BucketSet) Without(o BucketSet) BucketSet {
	return BucketSet{s[0] &^ o[0], s[1] &^ o[1], s[2] &^ o[2], s[3] &^ o[3]}
}

// Add puts b into s.
func (s *BucketSet) Add(b uint8) { s[b>>6] |= 1 << (b & 63) }

// Has reports whether b is in s.
func (s *BucketSet) Has(b uint8) bool { return s[b>>6]&(1<<(b&63)) != 0 }

// Len returns the number of buckets in s.
func (s *BucketSet) Len() int {
	n := 0
	for _, w := range s {
		n += bits.OnesCount64(w)
	}
	return n
}

// from returns the smallest bucket of s that is not below b.
func (s *BucketSet) from(b int) (int, bool) {
	for ; b < Buckets; b = b&^63 + 64 {
		if w := s[b>>6] >> (b & 63); w != 0 {
			return b + bits.TrailingZeros64(w), true
		}
	}
	return 0, false
}

// and returns the buckets that are in both s and o.
func (s *BucketSet) and(o *BucketSet) BucketSet {
	return BucketSet{s[0] & o[0], s[1] & o[1], s[2] & o[2], s[3] & o[3]}
}

// remove takes b out of s.
func (s *BucketSet) remove(b uint8) { s[b>>6] &^= 1 << (b & 63) }
