package lease

import (
	"net/netip"
	"testing"
)

func TestBucket_RFC3074_6_MixIsPermutation(t *testing.T) {
	var seen [256]bool
	for i, v := range loadBalanceMix {
		if seen[v] {
			t.Errorf("loadBalanceMix[%d] = %d stands there twice", i, v)
		}
		seen[v] = true
	}
}

// TestFree_HA_013_PrefixesOfAllBuckets: each node finds exactly the prefixes of its own buckets, including
// expired ones that the table has not freed yet.
func TestFree_HA_013_PrefixesOfAllBuckets(t *testing.T) {
	a := netip.MustParseAddr("2001:db8:0:6700::")
	table := NewTable()
	table.Put(Lease{Addr: a, Bits: 56, Client: PrefixesKey(1, []byte("router")), Status: Bound, Booked: 10, Reusable: 20})
	for _, bucket := range []uint8{0, 0x67, 0x68} {
		w := FreeQuery{Ranges: []Range{{a, LastOf(a, 56)}}, Bits: 56, Now: 20}
		w.Buckets.Add(bucket)
		if _, found := table.Free(w); found != (bucket == 0x67) {
			t.Errorf("2001:db8:0:6700::/56 is in bucket %#x: %t", bucket, found)
		}
	}
}
