package waiting

import (
	"hash/crc32"
	"time"

	"port67/server/dhcp/outcome"
	"port67/server/dhcp/turn"
	"port67/server/diag/delivery"
)

// sampleMax is the number of served devices per path that one survey examines.
const sampleMax = 32

// evidence returns what the rows show about each path.
func (t *Table) evidence(rows []*row, now time.Time) map[delivery.Origin]*delivery.Evidence {
	paths := map[delivery.Origin]*delivery.Evidence{}
	for _, r := range rows {
		if r.cause.Outcome != outcome.Offered || r.awaitsProxy() {
			continue
		}
		e := paths[r.at.Origin]
		if e == nil {
			e = new(delivery.Evidence)
			paths[r.at.Origin] = e
		}
		c := delivery.Client{
			Hash: crc32.ChecksumIEEE([]byte(r.at.device)), First: r.first.UnixMilli(), Last: r.last.time.UnixMilli(),
		}
		if r.waits && now.Before(r.present()) {
			c.Known = r.bound
			c.Ends = r.present().UnixMilli()
			e.Stuck = append(e.Stuck, c)
		} else if r.hasLeft(now) || r.last.granted() && r.isOver(now) && r.bound {
			t.conclude(r, c, e)
		}
	}
	return paths
}

// conclude adds what a device has shown by falling silent with a lease.
func (t *Table) conclude(r *row, c delivery.Client, e *delivery.Evidence) {
	m := &r.last
	alone := !t.Node.Elsewhere(m.exchange)
	if m.granted() && (r.keepsAsking() || r.pause > 0 && (alone || r.ignoredAll)) {
		return // It may have given up.
	}
	e.Finished = max(e.Finished, c.Last)
	tookLease := m.granted() && r.pause == 0 && (m.named || alone && !r.served)
	tookOffer := !m.granted() && r.tries == 1 && alone && m.turn != turn.Private
	if tookLease || tookOffer {
		e.Confirmed = max(e.Confirmed, c.Last)
	} else if r.ignored && !r.ignoredAll {
		e.Bypassed = append(e.Bypassed, c)
	}
}
