package cluster

import (
	"net/netip"
	"testing"

	"port67/cluster/policy"
	"port67/storage"
	"port67/storage/configfile"
	"port67/storage/storagetest"
)

// A service address stays on its node when other nodes leave and return, and moves when its node leaves.
func TestKeepServiceAddresses(t *testing.T) {
	conf, _ := configfile.Decode("dhcp.yaml", []byte("subnets: [{prefix: 10.67.0.0/24, service-address: 10.67.0.67}]"))
	s, a := storagetest.New(), netip.MustParseAddr("10.67.0.67")
	for _, err := range []error{
		s.Found("site", storagetest.Member("n1", "10.67.0.1"), storagetest.Member("n2", "10.67.0.2"), storagetest.Member("n3", "10.67.0.3")),
		s.Must(storage.SetConfig{Config: conf}),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	v := storage.ViewOf(s.State)
	share := func(live ...storage.NodeID) storage.NodeID {
		owners, epoch := v.Buckets()
		next := policy.Assign(owners, live)
		keepServiceAddresses(v, &next)
		if err := s.Must(storage.SetBuckets{Epoch: epoch + 1, Owners: next}); err != nil || policy.Assign(next, live) != next {
			t.Fatalf("the table for %v is refused or uneven: %v", live, err)
		}
		holder, _ := v.ServiceHolder(a)
		return holder
	}
	for _, only := range []storage.NodeID{"n1", "n2", "n3", "n1"} {
		if moved, stays := share(only), share("n1", "n2", "n3"); moved != only || stays != only {
			t.Errorf("%s has the address while only %s serves, and %s after the others have returned", moved, only, stays)
		}
	}
}
