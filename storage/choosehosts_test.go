package storage

import (
	"testing"

	"port67/internal/feature"
	"port67/storage/config"
)

// Nodes of the previous release apply the same log, so the choice of Apply changes only with the level.
func TestOffer_P16_NamedHostIsSkipped(t *testing.T) {
	for level, want := range map[uint32]string{feature.NamedHosts - 1: "10.67.0.10", feature.NamedHosts: "10.67.0.11"} {
		w := newWorldAt(t, level, office(func(c *config.Config) {
			c.NextServer = addr("10.67.0.10")
			c.Subnets[0].Allocation = config.AllocationLowest
		}))
		if got := w.must(Offer{Client: client(1), Link: link}).Lease.Addr; got != addr(want) {
			t.Errorf("level %d: got %v, want %s", level, got, want)
		}
	}
}
