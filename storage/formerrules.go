package storage

import (
	"net/netip"
	"slices"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/lease"
)

// This file holds the longer rules of lower feature levels. They never change, because old logs must replay
// to the same state. The rules for the waits of a recovery are in formerwaits.go.

// dropOldestRevisions is trimHistory below feature.Repeats.
func (p *Part) dropOldestRevisions(level uint32) {
	p.history = p.history[max(0, len(p.history)-revisionsKept):]
	if level < feature.LargeConfigs {
		return
	}
	p.history = p.history[tooLarge(p.history):]
}

// distrustRevocable distrusts the leases that c made revocable in a cluster below feature.FirmLeases. From
// that level on, a configuration does not change the terms of earlier leases.
func (s *State) distrustRevocable(c *config.Compiled) {
	if c == nil {
		return
	}
	for _, l := range slices.Collect(s.leases.All(netip.Addr{})) {
		if sub, ok := c.SubnetOf(l.Addr); ok && termsFor(sub, &l) == lease.Revocable {
			s.distrust(l)
		}
	}
}

// passedLevel4 reports whether the release of level 4 accepts c at that level although c is Beyond the level.
// That release overlooks its own keys next to an IPv6 subnet or in a large text. Apply accepts such a command
// too, because the logs of that release must replay unchanged.
func (c SetConfig) passedLevel4(level uint32) bool {
	return level == 3 && MinLevel(c) == 4 && (c.large() || c.Config.HasIPv6())
}
