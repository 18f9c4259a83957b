package clients

import (
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
)

// Pacing is the way in which a client times the requests that extend its lease. The zero Pacing means that
// the test has timers of its own.
type Pacing int

const (
	// Halving waits for half of the remaining time, but for at least 60 s, even if that passes T2 or the end of
	// the lease (RFC 2131 §4.4.5). Each request has a new transaction ID. Apple's client does this.
	Halving Pacing = iota + 1
	// Minutes rounds T1, T2 and the lease to whole minutes, and counts them with a timer that ticks once per
	// minute. Its requests have one transaction ID, and no elapsed time. lwIP does this.
	Minutes
	// Doubling is for DHCPv6. It waits for 10 s, and then twice as long each time (RFC 9915 §7.6, §15).
	Doubling
)

// Timers are the times that a reply grants.
type Timers struct{ T1, T2, Lease time.Duration }

// TimersOf returns the times in an ACK, with the defaults of RFC 2131 §4.4.5.
func TimersOf(ack *dhcpv4.DHCPv4) Timers {
	lease := ack.IPAddressLeaseTime(0)
	return Timers{ack.IPAddressRenewalTime(lease / 2), ack.IPAddressRebindingTime(lease / 8 * 7), lease}
}

// Request is one attempt to extend a lease.
type Request struct {
	At      time.Duration // since the reply
	Rebinds bool
	NewID   bool          // it begins a transaction
	Elapsed time.Duration // the time for which it says that the client has been trying
}

// Schedule is what a client does after a reply, for as long as it gets no other.
type Schedule struct {
	Requests []Request
	GivesUp  time.Duration // since the reply
}

// FirstRebind returns the time of the first request to all servers, or 0 if the client gives up before that.
func (s Schedule) FirstRebind() time.Duration {
	for _, r := range s.Requests {
		if r.Rebinds {
			return r.At
		}
	}
	return 0
}

// Schedule returns the schedule for a reply. uptime is the time for which the client has been running.
func (p Pacing) Schedule(t Timers, uptime time.Duration) Schedule {
	switch p {
	case Halving:
		return halving(t)
	case Minutes:
		return minutes(t, uptime%time.Minute)
	}
	return doubling(t)
}

func halving(t Timers) Schedule {
	s := Schedule{GivesUp: t.Lease}
	for at := t.T1; at < t.Lease; {
		r := Request{At: at, Rebinds: at >= t.T2, NewID: true, Elapsed: at - t.T1}
		s.Requests = append(s.Requests, r)
		remaining := t.T2 - at
		if r.Rebinds {
			remaining = t.Lease - at
		}
		at += max(remaining/2, time.Minute)
	}
	return s
}

// minutes returns the schedule of a client whose timer last ticked sinceTick before the reply. If several
// times fall on one tick, only the latest of them takes effect.
func minutes(t Timers, sinceTick time.Duration) Schedule {
	ticks := func(d time.Duration) time.Duration { return max(d.Round(time.Minute), time.Minute) }
	t1, t2, end := ticks(t.T1), ticks(t.T2), ticks(t.Lease)
	s := Schedule{GivesUp: end - sinceTick}
	ask := func(from, until time.Duration, rebinds bool) {
		for at := from; at < until; at += max(((until - at) / 2).Truncate(time.Minute), time.Minute) {
			s.Requests = append(s.Requests, Request{At: at - sinceTick, Rebinds: rebinds})
		}
	}
	ask(t1, t2, false)
	ask(t2, end, true)
	return s
}

func doubling(t Timers) Schedule {
	s := Schedule{GivesUp: t.Lease}
	ask := func(from, until time.Duration, rebinds bool) {
		wait := 10 * time.Second
		for at := from; at < until; {
			s.Requests = append(s.Requests, Request{At: at, Rebinds: rebinds, NewID: at == from, Elapsed: at - from})
			at += wait
			wait = min(2*wait, 10*time.Minute)
		}
	}
	ask(t.T1, min(t.T2, t.Lease), false)
	ask(t.T2, t.Lease, true)
	return s
}
