package load

import (
	"cmp"
	"net/netip"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
)

// Plan describes the behaviour of a bound client. With the zero Plan, the client stays and renews at T1.
type Plan struct {
	// RenewAfter is the time from an ACK to an early renewal. If it is 0, the client renews at T1.
	RenewAfter time.Duration
	// ReleaseAfter is the time after the first ACK at which the client releases its address and falls silent.
	// 0 means never.
	ReleaseAfter time.Duration
	// ReturnAfter is the time after a release at which the client starts again. 0 means never.
	ReturnAfter time.Duration
	// RebootAfter is the time after the first ACK at which the client reboots once, and requests its address
	// in INIT-REBOOT. 0 means never.
	RebootAfter time.Duration
	// Silent means that the client is switched off after its ACK, so its lease expires.
	Silent bool
	// Hurries means that the client repeats a renewal as soon as any other message, and not only after half of
	// the remaining time.
	Hurries bool
	Habits
}

// state is a client's state in figure 5 of RFC 2131.
type state uint8

const (
	idle state = iota
	selecting
	requesting
	bound
	renewing
	rebinding
	rebooting
	insisting // the lease has expired, but the client keeps renewing
	gone
)

// never is an unreachable time.
const never = time.Duration(1<<63 - 1)

// requestTries is the number of times that a REQUEST is sent before the client starts again, with waits of 4,
// 8, 16 and 32 seconds (RFC 2131 §4.1 and §4.4.1).
const requestTries = 4

// client is one DHCP client. Times are durations since the start of the load. Only wake and hear change its
// state, and it passes its messages and events to a world.
type client struct {
	id         int
	hw         [6]byte
	identifier []byte // option 61
	name       string // for reports: the hardware address, or the identifier of clones
	relay      int    // index of its relay agent; -1 for a direct client
	plan       Plan

	state     state
	xid       uint32
	began     time.Duration // the start of this exchange, from which secs is counted
	sent      time.Duration // the time of the last message
	tries     int           // messages sent in this exchange
	due       time.Duration // next wake
	server    netip.Addr    // option 54 of the offer or the ACK
	addr      netip.Addr    // offered or bound
	bound     time.Duration // the time of the first ACK, or 0
	acked     time.Duration // the time of the last ACK
	t1, t2    time.Duration
	until     time.Duration // end of the lease as the client counts it
	rebooted  bool
	cut       bool
	restarts  bool // the client loses power at its next wake
	flickered bool
	wants     bool          // the client is looking for an address
	wanted    time.Duration // since when
	declined  []declinedAddr

	lastXID  uint32 // the previous exchange, and the time of its last message
	lastSent time.Duration

	group   *group
	place   int           // its index in the timer queue
	first   time.Duration // the time of its first message
	counted bool          // it is included in the bindings of its group
}

// world is a client's interface to its environment.
type world interface {
	send(c *client, r request, unicast bool)
	nextXID(c *client) uint32
	jitter() time.Duration // between -1 s and 1 s
	held(c *client, now time.Duration, r reply)
	dropped(c *client, now time.Duration, why loss)
	answered(c *client, now time.Duration)
	offered(c *client, now time.Duration, r reply)
}

// loss is the reason why a client lost its address, or why an exchange failed.
type loss uint8

const (
	lossRelease loss = iota
	lossNAK
	lossExpiry
	lossReboot
	lossGaveUp // an unanswered REQUEST
)

// wake is called when the time due is reached.
func (c *client) wake(now time.Duration, w world) {
	if c.restarts {
		c.restarts = false
		w.dropped(c, now, lossReboot)
		c.state = idle
	}
	switch c.state {
	case idle:
		c.begin(now, w, selecting)
	case selecting:
		c.transmit(now, w)
	case rebooting:
		if c.plan.Relies && c.tries >= 2 && now < c.until {
			c.state, c.due = bound, c.nextStep()
			return
		}
		fallthrough
	case requesting:
		if c.tries >= requestTries && !c.plan.Stubborn {
			w.dropped(c, now, lossGaveUp)
			c.begin(now, w, selecting)
			return
		}
		c.transmit(now, w)
	case bound:
		c.wakeBound(now, w)
	case renewing:
		if now >= c.t2 {
			c.begin(now, w, rebinding)
			return
		}
		c.transmit(now, w)
	case rebinding:
		if now >= c.until {
			c.expire(now, w)
			return
		}
		c.transmit(now, w)
	case insisting:
		c.transmit(now, w)
	case gone: // It is switched on again.
		c.bound = 0
		c.begin(now, w, selecting)
	}
}

func (c *client) wakeBound(now time.Duration, w world) {
	switch {
	case now >= c.until:
		c.expire(now, w)
	case c.plan.ReleaseAfter > 0 && now >= c.bound+c.plan.ReleaseAfter:
		c.xid = w.nextXID(c)
		w.dropped(c, now, lossRelease)
		w.send(c, request{
			kind: dhcpv4.MessageTypeRelease, xid: c.xid, hw: c.hw, ciaddr: c.addr, server: c.server,
		}, true)
		c.state, c.due = gone, never
		if c.plan.ReturnAfter > 0 {
			c.due = now + c.plan.ReturnAfter
		}
	case c.plan.RebootAfter > 0 && !c.rebooted && now >= c.bound+c.plan.RebootAfter:
		c.rebooted = true
		if !c.plan.Relies {
			w.dropped(c, now, lossReboot)
		}
		c.begin(now, w, rebooting)
	case c.plan.CutAfter > 0 && !c.cut && now >= c.bound+c.plan.CutAfter:
		c.cut = true
		w.dropped(c, now, lossReboot)
		c.begin(now, w, selecting)
	default:
		c.begin(now, w, renewing)
	}
}

func (c *client) expire(now time.Duration, w world) {
	w.dropped(c, now, lossExpiry)
	if c.plan.Silent {
		c.state, c.due = gone, never
		return
	}
	if c.plan.Insists {
		c.begin(now, w, insisting)
		return
	}
	c.begin(now, w, selecting)
}

// begin starts a new exchange with its first message.
func (c *client) begin(now time.Duration, w world, s state) {
	c.state, c.xid, c.began, c.tries = s, w.nextXID(c), now, 0
	if s == selecting && !c.wants {
		c.wants, c.wanted = true, now
	}
	c.transmit(now, w)
}

// transmit sends or retransmits the message of the current exchange, with the seconds since the exchange
// began (RFC 2131 §4.4.1).
func (c *client) transmit(now time.Duration, w world) {
	if c.plan.Renumbers && c.tries > 0 {
		c.xid = w.nextXID(c)
	}
	r := request{
		kind: dhcpv4.MessageTypeRequest, xid: c.xid, hw: c.hw, secs: uint16(min((now-c.began)/time.Second, 0xffff)),
	}
	switch c.state {
	case selecting:
		r.kind = dhcpv4.MessageTypeDiscover
		if c.plan.Remembers && c.acked > 0 {
			r.requested, r.ciaddr = c.addr, c.addr
		}
	case requesting:
		r.server, r.requested = c.server, c.addr
	case rebooting:
		r.requested = c.addr
	case renewing, rebinding, insisting:
		r.ciaddr = c.addr
	default:
		return
	}
	c.tries++
	c.sent = now
	c.due = now + c.patience(now, w)
	w.send(c, r, c.state == renewing)
}

// patience returns the time to wait for an answer to the last message: 4 s, doubling up to 64 s, ±1 s
// (RFC 2131 §4.1). A renewal waits for half of the remaining time, but at least 4 s, and never beyond the end
// of its state. RFC 2131 §4.4.5 requires at least 60 s, but real clients are quicker.
func (c *client) patience(now time.Duration, w world) time.Duration {
	wait := min(4*time.Second<<min(c.tries-1, 4), 64*time.Second) + w.jitter()
	if c.plan.Impatient {
		wait = 2 * time.Second
	}
	switch c.state {
	case renewing:
		if c.plan.Hurries {
			return max(0, min(wait, c.t2-now))
		}
		return max(0, min(max(wait, (c.t2-now)/2), c.t2-now))
	case rebinding:
		return max(0, min(max(wait, (c.until-now)/2), c.until-now))
	}
	return wait
}

// hear handles a reply to the client's current transaction.
func (c *client) hear(now time.Duration, r reply, w world) {
	switch {
	case c.ignores(r):
	case r.kind == dhcpv4.MessageTypeOffer && c.state == selecting && r.server.IsValid() && r.yiaddr.IsValid():
		c.offered(now, r, w)
	case r.kind == dhcpv4.MessageTypeAck && c.waits():
		c.take(now, r, w)
	case r.kind == dhcpv4.MessageTypeNak && c.waits():
		w.answered(c, now)
		w.dropped(c, now, lossNAK)
		c.addr, c.server = netip.Addr{}, netip.Addr{}
		c.state, c.due = idle, now+time.Second+w.jitter()
	}
}

// waits reports whether the client is waiting for an ACK or a NAK.
func (c *client) waits() bool {
	switch c.state {
	case requesting, rebooting, renewing, rebinding, insisting:
		return true
	}
	return false
}

// take accepts an ACK. The lease starts at the time of the last REQUEST.
func (c *client) take(now time.Duration, r reply, w world) {
	if !r.hasLease || !r.yiaddr.IsValid() {
		return
	}
	w.answered(c, now)
	if len(c.declined) < c.plan.Declines {
		c.decline(now, r, w)
		return
	}
	span := time.Duration(r.lease) * time.Second
	if r.lease == 0xffffffff {
		c.until = never
	} else {
		c.until = c.sent + span
	}
	c.addr, c.acked = r.yiaddr, now
	if r.server.IsValid() {
		c.server = r.server
	}
	c.bound = cmp.Or(c.bound, now)
	c.t1, c.t2 = c.sent+span/2, c.sent+span/8*7
	if r.t1 != 0 {
		c.t1 = c.sent + time.Duration(r.t1)*time.Second
	}
	if r.t2 != 0 {
		c.t2 = c.sent + time.Duration(r.t2)*time.Second
	}
	if c.until == never {
		c.t1, c.t2 = never, never
	}
	c.state = bound
	c.due = c.nextStep()
	w.held(c, now, r)
}

// nextStep returns the time of a bound client's next action.
func (c *client) nextStep() time.Duration {
	next := c.t1
	if c.plan.RenewAfter > 0 {
		next = min(next, c.acked+c.plan.RenewAfter)
	}
	if c.plan.Silent {
		next = c.until
	}
	if c.plan.ReleaseAfter > 0 {
		next = min(next, c.bound+c.plan.ReleaseAfter)
	}
	if c.plan.RebootAfter > 0 && !c.rebooted {
		next = min(next, c.bound+c.plan.RebootAfter)
	}
	if c.plan.CutAfter > 0 && !c.cut {
		next = min(next, c.bound+c.plan.CutAfter)
	}
	return next
}
