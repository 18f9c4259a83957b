package load

import (
	"fmt"
	"net/netip"
	"slices"
	"time"
)

// offer is an address that a client was offered.
type offer struct {
	client string
	server netip.Addr // option 54
	at     time.Duration
}

const (
	// offersKept is the number of offers that are remembered for each address.
	offersKept = 8
	// fresh is the time for which a client can rely on an offer, whatever happens to the servers.
	fresh = 2 * time.Second
	// rivalry is the time for which another client may still request an address that it was offered.
	rivalry = 2 * time.Minute
)

// Complaint is a reply that a client should not have received, although it caused no duplicate address.
type Complaint struct {
	At     time.Duration
	Addr   netip.Addr
	Client string
	Server netip.Addr // the sender of the reply
	What   string
	// Declined is the time when the client declined the address, if the complaint is about a declined
	// address. A DECLINE is never retransmitted, so servers that missed it or could not commit it do not know
	// of it.
	Declined time.Duration

	offeredBy netip.Addr // the server that had offered the refused address
}

// String describes the complaint.
func (c Complaint) String() string {
	return fmt.Sprintf("%s: at %v %s told %s: %s", c.Addr, c.At, c.Server, c.Client, c.What)
}

// Complain records a complaint.
func (k *Checker) Complain(c Complaint) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.complaints = append(k.complaints, c)
}

// Complaints returns all complaints so far.
func (k *Checker) Complaints() []Complaint {
	k.mu.Lock()
	defer k.mu.Unlock()
	return append([]Complaint(nil), k.complaints...)
}

// offered records an offer.
func (k *Checker) offered(a netip.Addr, o offer) {
	k.mu.Lock()
	defer k.mu.Unlock()
	list := k.offers[a]
	if len(list) >= offersKept {
		list = append(list[:0], list[1:]...)
	}
	k.offers[a] = append(list, o)
	// The offer to the other client may arrive after the NAK that it explains.
	before := len(k.complaints)
	k.complaints = slices.DeleteFunc(k.complaints, func(c Complaint) bool {
		return c.offeredBy.IsValid() && c.Addr == a && c.Client != o.client && o.at-c.At < fresh
	})
	k.raced += before - len(k.complaints)
}

// refused checks a NAK for an address that the client was just offered. Servers that cannot reach each other
// may offer the same address to two clients, one of which is then refused. The same can happen if a server
// has used up its own addresses, because it then asks the log, which does not know of open offers. But a
// server must not offer an address that it has offered to another client since it started.
func (k *Checker) refused(a netip.Addr, client string, from netip.Addr, at time.Duration, why string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	var own offer
	for _, o := range k.offers[a] {
		if o.client == client {
			own = o
		}
	}
	if own.client == "" || at-own.at > fresh {
		return
	}
	const nobody = "to nobody else"
	rival := nobody
	for _, o := range k.offers[a] {
		if o.client == client || at-o.at > rivalry {
			continue
		}
		forgotten := k.Started != nil && k.Start.Add(o.at).Before(k.Started(o.server))
		if o.server != own.server || o.at > own.at || forgotten {
			k.raced++
			return
		}
		rival = fmt.Sprintf("to %s at %v, too", o.client, o.at)
	}
	if rival == nobody && k.Killed != nil && k.Killed().Sub(k.Start) > own.at-fresh {
		k.raced++
		return
	}
	k.complaints = append(k.complaints, Complaint{
		At: at, Addr: a, Client: client, Server: from, offeredBy: own.server, What: fmt.Sprintf(
			"no (%q), although %s had offered it %v before, and %s", why, own.server, at-own.at, rival),
	})
}

// Raced returns the number of clients that were refused an offered address because another server had offered
// it to another client.
func (k *Checker) Raced() int {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.raced
}
