package main

import (
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/insomniacslk/dhcp/iana"

	adminv1 "port67/proto/admin/v1"
	"port67/test/clients"
)

// ledger6 records and checks the replies to DHCPv6 clients. No two clients may have overlapping addresses or
// prefixes, and no client may be refused a lease that it holds. It is safe for concurrent use.
type ledger6 struct {
	mu       sync.Mutex
	claims   []claim6
	faults   []fault6
	replies  int // the number of replies that granted a lease
	overlaps int
	refusals int
}

// claim6 is a client's belief that it may use an address or a prefix during a period. Lifetimes start when
// the REPLY arrives.
type claim6 struct {
	client string       // an identity association, as the API names it: duid:HEX/na:1
	unit   netip.Prefix // a delegated prefix, or an address as a prefix of 128 bits
	from   time.Duration
	until  time.Duration
	// promised is the end that the cluster has certainly promised. It counts from the request, because the
	// REPLY may have been late.
	promised time.Duration
	old      bool // deprecated, because the client has a replacement
}

// name returns the claimed address or prefix in the API's notation.
func (c *claim6) name() string {
	if c.unit.IsSingleIP() {
		return c.unit.Addr().String()
	}
	return c.unit.String()
}

// fault6 is a reply that a client should not have received.
type fault6 struct {
	client string
	addr   netip.Addr
	text   string
}

// hear records the reply to a request that a client first sent at asked. renews means that the client had
// asked to keep its leases.
func (k *ledger6) hear(client string, ia clients.IA, asked, now time.Duration, renews bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if ia.Status == iana.StatusNoBinding && renews {
		for _, c := range k.of(client, now) {
			k.refuse(c, now, "is told that it has nothing")
		}
	}
	for _, l := range ia.Leases {
		if l.Valid > 0 {
			k.hold(claim6{client, l.Unit, now, now + l.Valid, asked + l.Valid, l.Preferred == 0})
			continue
		}
		for _, c := range k.of(client, now) {
			if c.unit != l.Unit {
				continue
			}
			if renews {
				k.refuse(c, now, "is told that this is over")
			}
			k.end(c, now)
		}
	}
	if len(ia.Granted()) > 0 {
		k.replies++
	}
}

// hold records a claim. A newer reply never shortens an older claim.
func (k *ledger6) hold(c claim6) {
	now, kept := c.from, k.claims[:0]
	for _, other := range k.claims {
		switch {
		case other.until <= now:
			continue
		case other.client == c.client && other.unit == c.unit:
			c.from, c.until = min(c.from, other.from), max(c.until, other.until)
			c.promised = max(c.promised, other.promised)
			continue
		case other.client != c.client && other.unit.Overlaps(c.unit):
			k.overlaps++
			k.faults = append(k.faults, fault6{c.client, c.unit.Addr(), fmt.Sprintf(
				"P1: %v was given to %s at %v until %v, and %v is that of %s until %v",
				c.unit, c.client, c.from, c.until, other.unit, other.client, other.until)})
		}
		kept = append(kept, other)
	}
	k.claims = append(kept, c)
}

// refuse records that a client was refused a lease that it holds.
func (k *ledger6) refuse(c claim6, now time.Duration, how string) {
	k.refusals++
	k.faults = append(k.faults, fault6{c.client, c.unit.Addr(), fmt.Sprintf(
		"P13: %s has %v until %v, and at %v %s", c.client, c.unit, c.until, now, how)})
}

// denied records that a client got NotOnLink although it has not moved.
func (k *ledger6) denied(client string, now time.Duration) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, c := range k.of(client, now) {
		k.refuse(c, now, "is told that this is of another link")
	}
}

// give records that a client has released or forgotten all its leases.
func (k *ledger6) give(client string, now time.Duration) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, c := range k.of(client, now) {
		k.end(c, now)
	}
}

// end ends a claim.
func (k *ledger6) end(c claim6, now time.Duration) {
	for i := range k.claims {
		if k.claims[i].client == c.client && k.claims[i].unit == c.unit {
			k.claims[i].until = min(k.claims[i].until, now)
		}
	}
}

// of returns the claims of a client at a moment, or the claims of all clients if client is empty.
func (k *ledger6) of(client string, at time.Duration) (out []claim6) {
	for _, c := range k.claims {
		if (client == "" || c.client == client) && c.from <= at && at < c.until {
			out = append(out, c)
		}
	}
	return out
}

// held is like of, but takes the lock.
func (k *ledger6) held(client string, at time.Duration) []claim6 {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.of(client, at)
}

// verdict returns the violations so far, and the number of checked REPLYs.
func (k *ledger6) verdict() (faults []fault6, replies, overlaps, refusals int) {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Clone(k.faults), k.replies, k.overlaps, k.refusals
}

// lost6 returns the claims that a node should know but does not. These are claims that clients had both
// before and after the node listed its leases. A client that released a lease and got it again may have had
// no lease in between. The same holds for a lease that was not promised until end before the listing, even
// if the client has renewed it since.
func lost6(before, after []claim6, end time.Duration, known map[string]*adminv1.Lease) (lost []claim6) {
	type key struct {
		client string
		unit   netip.Prefix
		from   time.Duration
	}
	still := map[key]bool{}
	for _, c := range after {
		still[key{c.client, c.unit, c.from}] = true
	}
	for _, c := range before {
		l := known[c.name()]
		bound := l.GetStatus() == adminv1.LeaseStatus_LEASE_STATUS_BOUND || c.old
		if still[key{c.client, c.unit, c.from}] && c.promised > end && !(bound && l.GetClient() == c.client) {
			lost = append(lost, c)
		}
	}
	return lost
}
