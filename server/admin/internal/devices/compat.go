package devices

import (
	"slices"
	"time"

	"port67/internal/server/waiting"
	"port67/server/outcome"
)

// waitsAtOldNode reports whether the last message of a device was refused by a node before release 0.7.0,
// which does not report its waiting devices.
func (r *roster) waitsAtOldNode(d *summary) bool {
	m := d.last
	if m == nil || slices.Contains(r.reporting, m.Node) {
		return false
	}
	content := [...]outcome.Outcome{
		outcome.OtherServer, outcome.HandledElsewhere, outcome.LeftToOthers, outcome.AddressNotNeeded,
		outcome.Informed, outcome.TooEarly,
	}
	if m.Leases[0].Addr.IsValid() || time.Since(m.Time) > waiting.Memory ||
		slices.Contains(content[:], m.Outcome) || !m.Begins && !m.Outcome.NeedsAttention() {
		return false
	}
	for t := range r.chain(d.start) {
		if t.kind == boundLease && (t.addr.Is6() != m.IsIPv6() || t.seen >= m.Time.Unix() || !m.Begins) {
			return false
		}
	}
	return true
}
