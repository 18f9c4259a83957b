package lease

import "math"

// Instant is a point in cluster time, in whole seconds. It has no time zone and no fraction, so that all
// nodes compare it alike and a snapshot stores it exactly. It is not wall time: it comes from the log, never
// goes back, and may run slow but never fast. The core never reads a clock; the time is passed in.
//
// The zero Instant means "not set"; cluster time starts at Genesis.
type Instant int64

const (
	// Genesis is the time at which the clock of a new cluster starts.
	Genesis Instant = 1_000_000
	// Never is the end of an infinite lease.
	Never Instant = math.MaxInt64
)

// Seconds is a duration as DHCP encodes it: 32 bits, where 0xffffffff means infinite (RFC 2131 §3.3).
type Seconds uint32

// Infinite is the infinite duration (RFC 2131 §3.3).
const Infinite Seconds = math.MaxUint32

// Add returns the moment d after i. It saturates: anything plus Infinite, and Never plus anything, is Never.
func (i Instant) Add(d Seconds) Instant {
	if d == Infinite || i > Never-Instant(d) {
		return Never
	}
	return i + Instant(d)
}

// Until returns the duration from i to end: 0 if end is not after i, and Infinite only if end is Never. A
// finite duration that DHCP cannot encode becomes the longest finite duration.
func (i Instant) Until(end Instant) Seconds {
	switch {
	case end == Never:
		return Infinite
	case end <= i:
		return 0
	case end-i >= Instant(Infinite):
		return Infinite - 1
	}
	return Seconds(end - i)
}
