package events_test

import (
	"net/netip"
	"testing"
	"time"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/storage"
	"port67/storage/lease"
)

// leaseEvents returns a request for the lease events of the devices whose names contain "guest".
func leaseEvents(after string) *adminv1.WatchEventsRequest {
	return &adminv1.WatchEventsRequest{
		After: after, Search: "guest", Kinds: []adminv1.EventKind{adminv1.EventKind_EVENT_KIND_LEASE},
	}
}

// A script that has undone something at the expiry must learn that the device is back, although the address
// has not become reusable in between.
func TestWatchEvents_BoundAgainAfterTheExpiry(t *testing.T) {
	t.Parallel()
	guest, address := admintest.Client(30, "guest"), netip.MustParseAddr("10.67.1.30")
	bind := admintest.Bind(guest, "10.67.0.0/16", address.String())
	extend := storage.Extend{Addr: address, Key: guest.Key, HType: guest.HType, CHAddr: guest.CHAddr}
	for _, again := range []storage.Command{bind, extend} {
		c := admintest.Sample(t)
		l, _ := admintest.WatchEvents(t, admintest.Connect(t, c), leaseEvents(""))
		c.Apply(bind)
		l.Want("10.67.1.30 bound: guest 02:67:00:00:00:1e")
		var left lease.Instant
		c.Read(func(v storage.View) {
			booked, _ := v.Lease(address)
			left = booked.Booked - v.Clock()
		})
		c.Advance(time.Duration(left) * time.Second)
		l.Want("10.67.1.30 expired: guest 02:67:00:00:00:1e")
		c.Apply(again)
		l.Want("10.67.1.30 bound: guest 02:67:00:00:00:1e")
	}
}

// A reader that stops within a backlog of expiries goes on after the last one that it has handled.
func TestWatchEvents_ResumesWithinExpiries(t *testing.T) {
	t.Parallel()
	c := admintest.Sample(t)
	conn := admintest.Connect(t, c)
	for i, address := range []string{"10.67.1.32", "10.67.1.30", "10.67.1.31"} {
		c.Apply(admintest.Bind(admintest.Client(byte(30+i), "guest"), "10.67.0.0/16", address))
		c.Advance(time.Minute)
	}
	_, position := admintest.WatchEvents(t, conn, leaseEvents(""))
	c.Advance(3 * time.Hour)
	for _, want := range []string{
		"10.67.1.32 expired: guest 02:67:00:00:00:1e",
		"10.67.1.30 expired: guest 02:67:00:00:00:1f",
		"10.67.1.31 expired: guest 02:67:00:00:00:20",
	} {
		l, _ := admintest.WatchEvents(t, conn, leaseEvents(position))
		position = l.Want(want).GetPosition()
	}
}
