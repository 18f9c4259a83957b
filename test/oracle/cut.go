package oracle

import (
	"fmt"
	"net/netip"
	"slices"
	"time"
)

// A node can lose its peers for longer than a booking while clients still reach it (design/cut-off.md#dhcp).
// Whether a client then keeps its address depends on its timers, so test/clients has those of real clients.
// Apple's client waits at least 60 s between two requests. lwIP counts whole minutes. DHCPv6 has neither
// habit, so its clients wait 10 s, and then twice as long each time. These worlds play such cuts:
//
//   - "-aim plain-long-cuts": one cut, with leases of 5 to 20 minutes, and no other fault. The majority
//     stays, dies later, or never exists.
//   - "-aim long-cuts": several cuts under the full judge, with lost messages and changes of the
//     configuration.
//   - Real nodes, if the seed ends in 5: one cut, with leases of 270 s.
//
// New clients give the node without a quorum a true sign. Others give it a false one: they accept an offer
// that no node has made. Except under the full judge, oracle.Cut makes two comparisons, and reports "lost":
//
//   - Beside a majority, the node must do no more harm than a dead node. From 25 s after a new client on the
//     link, a client keeps its address if its timers would have let it rebind in time.
//   - Without a majority, the node must do as well as a node that holds nothing back. If a client asks it
//     while at least 60 s of its booking are left, the client keeps the address for that rest, or for one
//     lease time if that is shorter.
//
// Limits: the second rule reads the booking from the node without a quorum, and allows 2 % of the time since
// the cut for the errors of clocks. With leases below three minutes, the two rules can contradict each other,
// because a rest below 90 s is worth giving, but leaves lwIP no time to rebind. No comparison covers
// without-quorum, or the order of two ACKs.

const (
	// signWithin is the time in which a node without a quorum concludes from a client of the others that they
	// serve.
	signWithin = 25 * time.Second
	// shortestRest is the least rest of a booking that a node without a quorum gives (safety.md §3).
	shortestRest = time.Minute
	// slack covers the rounding of times to seconds, and the delay of an answer without a quorum.
	slack = 3 * time.Second
	// driftIn covers the errors of clocks, which add up from the beginning of a cut: each node without a quorum
	// assumes that its clock is slow, and the clock of a client may be fast.
	driftIn = 50 // one part in so many
	// bootWithin is the time in which a client that boots repeats its request several times.
	bootWithin = 30 * time.Second
)

// Cut judges the clients of one link while a node has lost its peers, but not its clients. It assumes that no
// message of a client is lost. Times count from the start of the world. The zero Cut is ready, and is not
// safe for concurrent use.
type Cut struct {
	Failures []string

	state   cutState
	began   time.Duration
	signed  time.Duration // from when on the cut-off node knows that the majority serves; 0 if it cannot know
	tenures []*tenure
}

type cutState int

const (
	mended cutState = iota
	besideMajority
	withoutMajority
)

// Lease is a lease as its client times it.
type Lease struct {
	Client  string
	Address netip.Prefix
	Until   time.Duration // the end that the client was told
	Rebinds time.Duration // when the client would first ask all nodes, or 0 if it would give up before that
	GivesUp time.Duration // when it stops using the address, unless it gets another answer
}

// tenure is the time for which a client has an address without a break.
type tenure struct {
	Lease
	// safeUntil is the last moment at which the client had an earlier lease, and its rebind still ahead.
	safeUntil time.Duration
	// owed is the latest end of a lease that the node without a quorum could have given without a majority.
	owed time.Duration
}

// Begin records that a node loses its peers, which are a majority.
func (c *Cut) Begin(now time.Duration) {
	c.change(now, besideMajority)
	c.began = now
}

// LoseMajority records that no majority is left.
func (c *Cut) LoseMajority(now time.Duration) { c.change(now, withoutMajority) }

// End records that the cut is mended.
func (c *Cut) End(now time.Duration) { c.change(now, mended) }

func (c *Cut) change(now time.Duration, next cutState) {
	c.review(now)
	c.state = next
	c.signed = 0
	for _, t := range c.tenures {
		t.owed = 0
	}
}

// Visited records that the node without a quorum has heard how a new client got an address.
func (c *Cut) Visited(now time.Duration) {
	if c.state == besideMajority && c.signed == 0 {
		c.signed = now + signWithin
	}
}

// Granted records a new lease, or a renewal.
func (c *Cut) Granted(now time.Duration, l Lease) {
	c.review(now)
	t := c.find(l.Address)
	if t == nil {
		c.tenures = append(c.tenures, &tenure{Lease: l})
		return
	}
	t.safeUntil = max(t.safeUntil, min(now, t.Rebinds))
	t.Lease = l
}

// Boots records that the client of an address restarts, so that it needs an answer to use the address again.
func (c *Cut) Boots(now time.Duration, address netip.Prefix) {
	c.review(now)
	if t := c.find(address); t != nil {
		t.Until = now
		t.Rebinds = now
		t.GivesUp = now + bootWithin
		t.owed = 0
	}
}

// Asked records that the node without a quorum receives a request for an address. rest is the part of the
// address's booking that is left in that node's copy, but at most the lease time.
func (c *Cut) Asked(now time.Duration, address netip.Prefix, rest time.Duration) {
	c.review(now)
	if t := c.find(address); t != nil && c.state == withoutMajority && rest >= shortestRest+slack {
		t.owed = max(t.owed, now+rest-(now+rest-c.began)/driftIn)
	}
}

// review judges and forgets the tenures that have ended.
func (c *Cut) review(now time.Duration) {
	c.tenures = slices.DeleteFunc(c.tenures, func(t *tenure) bool {
		if t.GivesUp >= now {
			return false
		}
		switch {
		case c.signed != 0 && max(t.safeUntil, t.Rebinds) > c.signed:
			c.fail(t, "beside a majority, which it would have asked in time if the lone node were dead")
		case t.Until+slack < t.owed:
			c.fail(t, fmt.Sprint("without a majority, although it has asked a node that could give it until ", t.owed))
		}
		return true
	})
}

func (c *Cut) find(address netip.Prefix) *tenure {
	i := slices.IndexFunc(c.tenures, func(t *tenure) bool { return t.Address == address })
	if i < 0 {
		return nil
	}
	return c.tenures[i]
}

func (c *Cut) fail(t *tenure, how string) {
	text := fmt.Sprintf("lost: %s loses %v %s (at %v)", t.Client, t.Address, how, t.GivesUp)
	c.Failures = append(c.Failures, text)
}
