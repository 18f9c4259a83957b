package load

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// Checker records the replies to every client, and detects addresses that two clients held at the same time.
// It takes the clients' view: a client holds an address from the arrival of the ACK until the time of its
// REQUEST plus the lease time, or until it gives the address up. Several loads may share one Checker. It is
// safe for concurrent use.
type Checker struct {
	// Start is the origin of all times.
	Start time.Time
	// Started returns when a server's process started, because a server does not know of earlier offers. If
	// Started is nil, all servers are assumed to know all their offers.
	Started func(server netip.Addr) time.Time
	// Killed returns when a server was last killed; nil: never. A killed server may have committed an offer
	// that neither its client nor the other servers have received.
	Killed func() time.Time

	mu         sync.Mutex
	claims     map[netip.Addr][]Claim
	violations []Violation
	denials    []Denial
	unserved   map[string][]int // by client, the indexes of its denials since its last lease
	complaints []Complaint
	offers     map[netip.Addr][]offer
	raced      int
	acks       int
}

// Claim is a client's belief that it holds an address. Times are durations since Checker.Start.
type Claim struct {
	Addr   netip.Addr
	Client string // hardware address; id:HEX for clones
	From   time.Duration
	Until  time.Duration
	Server netip.Addr // option 54 of the ACK
}

// Violation records that two clients held the same address at the same time.
type Violation struct {
	At          time.Duration
	First, Then Claim
}

// String describes both claims.
func (v Violation) String() string {
	return fmt.Sprintf("%s: at %v %s holds it from %s until %v, and %s holds it from %s until %v",
		v.Then.Addr, v.At, v.Then.Client, v.Then.Server, v.Then.Until,
		v.First.Client, v.First.Server, v.First.Until)
}

// Addr returns the address that both clients held.
func (v Violation) Addr() netip.Addr { return v.Then.Addr }

// Denial is a NAK to a client that held the address it asked for.
type Denial struct {
	At     time.Duration
	Addr   netip.Addr
	Client string        // hardware address; id:HEX for clones
	Server netip.Addr    // the sender of the NAK
	Until  time.Duration // end of the lease
	// ID is the NAK's server identifier (option 54), and Why is its message (option 56). XID is the
	// transaction ID, and Asked describes the client's request.
	ID    netip.Addr
	Why   string
	XID   uint32
	Asked string
	// Served is set once the client has got a lease again.
	Served bool
}

// String describes the denial.
func (d Denial) String() string {
	return fmt.Sprintf("%s: at %v %s refused it to %s, whose lease lasts until %v; the request was: %s, "+
		"and the NAK names server %v with the reason %q (xid %d)",
		d.Addr, d.At, d.Server, d.Client, d.Until, d.Asked, d.ID, d.Why, d.XID)
}

// NewChecker returns a Checker whose time starts now.
func NewChecker(now time.Time) *Checker {
	return &Checker{Start: now, claims: map[netip.Addr][]Claim{}, offers: map[netip.Addr][]offer{}}
}

// Hold records an ACK.
func (k *Checker) Hold(c Claim) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.acks++
	for _, i := range k.unserved[c.Client] {
		k.denials[i].Served = true
	}
	delete(k.unserved, c.Client)
	now := c.From
	list := k.claims[c.Addr]
	kept := list[:0]
	for _, other := range list {
		switch {
		case other.Client == c.Client:
			// A newer ACK to the same client never shortens an older claim.
			if other.Until >= now {
				c.From, c.Until = min(c.From, other.From), max(c.Until, other.Until)
			}
		case other.Until > now:
			k.violations = append(k.violations, Violation{At: now, First: other, Then: c})
			kept = append(kept, other)
		}
	}
	k.claims[c.Addr] = append(kept, c)
}

// Give records that a client no longer holds an address, because it released it, got a NAK or forgot it.
func (k *Checker) Give(addr netip.Addr, client string, at time.Duration) {
	k.mu.Lock()
	defer k.mu.Unlock()
	list := k.claims[addr]
	for i := range list {
		if list[i].Client == client {
			list[i].Until = min(list[i].Until, at)
		}
	}
}

// Deny records that a rightful holder was refused its address.
func (k *Checker) Deny(d Denial) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.unserved == nil {
		k.unserved = map[string][]int{}
	}
	k.unserved[d.Client] = append(k.unserved[d.Client], len(k.denials))
	k.denials = append(k.denials, d)
}

// Denials returns all NAKs to rightful holders.
func (k *Checker) Denials() []Denial {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Clone(k.denials)
}

// Violations returns every overlap so far, in the order in which they were seen.
func (k *Checker) Violations() []Violation {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Clone(k.violations)
}

// ACKs returns the number of recorded ACKs.
func (k *Checker) ACKs() int {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.acks
}

// Held returns the claims that are valid at a moment, ordered by address.
func (k *Checker) Held(at time.Duration) []Claim {
	k.mu.Lock()
	defer k.mu.Unlock()
	var out []Claim
	for _, list := range k.claims {
		for _, c := range list {
			if c.From <= at && at < c.Until {
				out = append(out, c)
			}
		}
	}
	slices.SortFunc(out, func(a, b Claim) int {
		return cmp.Or(a.Addr.Compare(b.Addr), cmp.Compare(a.Client, b.Client))
	})
	return out
}
