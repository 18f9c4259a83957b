// Package pinned describes the reservations that a node serves without a quorum, and the addresses that
// wait because such a reservation has ended (design/alone.md).
//
// This package is pure.
package pinned

import (
	"cmp"
	"net/netip"
	"slices"

	"port67/storage/lease"
)

// Address is a booking without an end: any node may give the address of a reservation to its device.
type Address struct {
	// Device has the identities of the reservation, sorted. All of them are one client.
	Device []string
	// Lease is the longest lease time that a node grants alone. It is 0 if there is no pin.
	Lease lease.Seconds
	// Clients are the identities that a node serves, the latest first. A Wait keeps only the latest.
	Clients []lease.Machine
}

// Covers reports whether p allows at least as much as old, so that old need not end.
func (p Address) Covers(old Address) bool {
	return p.Lease >= old.Lease && within(old.Device, p.Device) &&
		(len(old.Clients) == 0 || p.Holder() == old.Holder())
}

func within(part, all []string) bool {
	return !slices.ContainsFunc(part, func(id string) bool { return !slices.Contains(all, id) })
}

// Wait keeps an address for the device of a pin that has ended, because a node may not know that yet.
type Wait struct {
	Addr netip.Addr
	Address
	// Change numbers the change that has ended the pin, and Since is its time.
	Change uint64
	Since  lease.Instant
	// Until is the time from which other clients can get the address. It is Never until every member has
	// confirmed the change.
	Until lease.Instant
}

// Open reports whether w still needs the confirmation of the members.
func (w *Wait) Open() bool { return w.Until == lease.Never }

// Waits is a table of waits. Its methods return a changed table, and never change one in place.
type Waits struct {
	all  []Wait        // by address, device and holder
	due  lease.Instant // the earliest Until
	open uint64        // the latest Change that is open, or 0
}

// Of returns the table of a list, which it keeps. Of two waits for one address, device and holder, the later
// one stays, with the longer lease.
func Of(list []Wait) Waits {
	order := func(a, b Wait) int {
		if by := a.Addr.Compare(b.Addr); by != 0 {
			return by
		}
		return cmp.Or(slices.Compare(a.Device, b.Device), cmp.Compare(a.Holder().Client, b.Holder().Client),
			cmp.Compare(a.Holder().CHAddr, b.Holder().CHAddr))
	}
	slices.SortStableFunc(list, order)
	t := Waits{all: list[:0], due: lease.Never}
	for i := range list {
		w := list[i]
		if i+1 < len(list) && order(w, list[i+1]) == 0 {
			list[i+1].Lease = max(list[i+1].Lease, w.Lease)
			continue
		}
		if t.all, t.due = append(t.all, w), min(t.due, w.Until); w.Open() {
			t.open = max(t.open, w.Change)
		}
	}
	return t
}

// All returns the waits by address. The caller must not modify them.
func (t Waits) All() []Wait { return t.all }

// At returns the waits of address a.
func (t Waits) At(a netip.Addr) []Wait {
	from, _ := slices.BinarySearchFunc(t.all, a, func(w Wait, a netip.Addr) int { return w.Addr.Compare(a) })
	to := from
	for to < len(t.all) && t.all[to].Addr == a {
		to++
	}
	return t.all[from:to]
}

// Open returns the number of the latest change that the members have not confirmed, or 0.
func (t Waits) Open() uint64 { return t.open }

// Due returns the time at which the next wait ends, and false if none is known to end.
func (t Waits) Due() (lease.Instant, bool) { return t.due, len(t.all) > 0 && t.due != lease.Never }

// With returns t with more waits.
func (t Waits) With(more []Wait) Waits { return Of(slices.Concat(t.all, more)) }

// Without returns t without the waits for which gone is true.
func (t Waits) Without(gone func(Wait) bool) Waits {
	return Of(slices.DeleteFunc(slices.Clone(t.all), gone))
}

// Confirmed returns t after every member has confirmed the changes up to through. end returns the time at
// which a lease that is granted now is certainly over.
func (t Waits) Confirmed(through uint64, end func(lease.Seconds) lease.Instant) Waits {
	all := slices.Clone(t.all)
	for i := range all {
		if w := &all[i]; w.Open() && w.Change <= through {
			w.Until = end(w.Lease)
		}
	}
	return Of(all)
}

// Bar reports whether a waits for identities that are not all among those of device. Only a reservation that
// still has all of them makes its client the one that a node may serve.
func (t Waits) Bar(a netip.Addr, device []string) bool {
	return slices.ContainsFunc(t.At(a), func(w Wait) bool { return w.Bars(device) })
}

// Bars is Waits.Bar for one wait.
func (w *Wait) Bars(device []string) bool { return !within(w.Device, device) }

// Begin reports whether address a begins to wait if its pin changes from was to now. A pin that
// still waits for its address begins no wait: that wait is as old as the pin, so no node has served it.
func (t Waits) Begin(a netip.Addr, was, now Address) bool {
	return was.Lease > 0 && !now.Covers(was) && !t.Bar(a, was.Device)
}

// Effect is what a planned change does to the pin of an address.
type Effect struct {
	// Wait is the short lease for which the address would wait, or 0.
	Wait lease.Seconds
	// Separates is set if clients that a node may serve as one would get different reservations.
	Separates bool
	// Refusal says why the log would refuse the change, if it would.
	Refusal string
}
