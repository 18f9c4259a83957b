package dhcp

import (
	"port67/storage/config"
	"port67/storage/lease"
)

// This file computes when a client renews its lease (T1) and when it starts rebinding with any server
// (T2).
//
// A shortened lease can have any length, so T1 could come just before T2. So every node keeps the timers of
// every lease apart, in both families: by 10 s, or by a third of T2 if that is less. A T1 that is too close
// becomes half of T2. If a DHCPv4 reply omits one timer, for example because of never-send, the other timer
// keeps that distance from the client's default.

// million is the denominator of a client's share of the spread.
const million = 1_000_000

// ShareOf returns the shift of client k's timers in millionths: a hash of the client within ±spread (V4-078).
// It is the same at every renewal and on every node.
func ShareOf(k lease.Key, spread config.Permille) int64 {
	if spread == 0 {
		return 0
	}
	h := uint64(14695981039346656037) // FNV-1a
	for i := range len(k) {
		h = (h ^ uint64(k[i])) * 1099511628211
	}
	most := uint64(spread) * (million / 1000)
	return int64(h%(2*most+1)) - int64(most)
}

// Timers returns T1 and T2 for a lease of valid seconds: the values from e, shifted by share millionths and
// rounded down (RFC 2131 §4.4.5). If e sets a timer as a duration that does not fit into this lease, because
// the client requested a short one, the timer's fraction of the lease time applies instead.
func Timers(valid lease.Seconds, e *config.Effective, share int64) (lease.Seconds, lease.Seconds) {
	first, second := timers(valid, e.T1, e.T2, share)
	if valid == lease.Infinite {
		return first, second
	}
	after := func(d lease.Seconds) lease.Seconds {
		return lease.Seconds(uint64(d) * uint64(million+share) / million)
	}
	if d := after(e.T2After); d != 0 && d < valid {
		second = d
	}
	if d := after(e.T1After); d != 0 && d < valid && (second == 0 || d < second) {
		first = d
	}
	return T1Before(first, second), second
}

// TimersApart returns the minimum distance between a client's timer t and its other timer: 10 s, or a third
// of t if that is less. Clients shift both timers at random, and systemd-networkd sends nothing more if they
// coincide.
func TimersApart(t lease.Seconds) lease.Seconds { return min(10, t/3) }

// T1Before returns t1, or half of t2 if t1 does not precede t2 by TimersApart. A timer of 0 is not sent, and
// changes nothing.
func T1Before(t1, t2 lease.Seconds) lease.Seconds {
	if t2 != 0 && (t1 >= t2 || t2-t1 < TimersApart(t2)) {
		return t2 / 2
	}
	return t1
}

// Timers6 is like Timers, for DHCPv6. preferred is the shortest preferred lifetime of a client's leases.
func Timers6(preferred lease.Seconds, e *config.Effective, share int64) (lease.Seconds, lease.Seconds) {
	six := config.Effective{T1: e.T1, T2: e.T2IPv6, T1After: e.T1After, T2After: e.T2After}
	return Timers(preferred, &six, share)
}

// timers computes T1 and T2 from thousandths of the lease time. A share that would move T2 to the end of the
// lease is ignored; the configuration is checked for that, but not for every combination of pool and
// reservation. A timer of 0 is not sent: an infinite lease has no timers (V4-075), and a timer that violates
// T1 < T2 < valid is omitted (V4-076).
func timers(valid lease.Seconds, t1, t2 config.Permille, share int64) (lease.Seconds, lease.Seconds) {
	if valid == lease.Infinite {
		return 0, 0
	}
	if uint64(t2)*uint64(million+share) >= 1000*million {
		share = 0
	}
	part := func(p config.Permille) lease.Seconds {
		return lease.Seconds(uint64(valid) * uint64(min(p, 1000)) * uint64(million+share) / (1000 * million))
	}
	first, second := part(t1), part(t2)
	if second >= valid {
		second = 0
	}
	if first >= valid || second != 0 && first >= second {
		first = 0
	}
	return first, second
}
