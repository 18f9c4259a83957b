package dhcp4

import (
	"port67/server/dhcp"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option/opt4"
)

// sentTimers returns T1 and T2 for the reply that gives client k a lease of valid seconds. A timer of 0 is
// not sent. The client then uses half or seven eighths of the lease (RFC 2131 §4.4.5), so the other timer
// keeps its distance from that default.
//
// If a node without a quorum has shortened the lease, twoRebinds or half of the lease is left after T2.
func sentTimers(valid lease.Seconds, e *config.Effective, k lease.Key, shortened bool,
) (t1, t2 lease.Seconds) {
	t1, t2 = dhcp.Timers(valid, e, dhcp.ShareOf(k, e.TimerSpread))
	if shortened {
		t2 = min(t2, valid-min(twoRebinds, valid/2))
		t1 = dhcp.T1Before(t1, t2)
	}
	if e.NeverSend[opt4.T1] {
		t1 = 0
	}
	if e.NeverSend[opt4.T2] {
		t2 = 0
	}
	switch {
	case t2 == 0:
		t1 = dhcp.T1Before(t1, valid-valid/8)
	case t1 == 0:
		half := valid / 2
		apart := dhcp.TimersApart(half)
		if t2 > half-apart && t2 < half+apart {
			t2 = half + apart
		}
	}
	return t1, t2
}
