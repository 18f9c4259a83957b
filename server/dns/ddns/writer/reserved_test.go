package writer

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"port67/server/dns/ddns/ddnsclient"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/reservation"
	"port67/storage/zone"
	"port67/test/testenv"
)

// reserve changes a reservation outside the configuration for client 1. number is 0 for a new reservation, and
// an empty hostname deletes the reservation.
func (w *world) reserve(number uint64, addr, hostname string) {
	w.t.Helper()
	r := w.apply(storage.ChangeReservations{Changes: []storage.ReservationChange{{Delete: hostname == "", Record: reservation.Record{
		Number: number, Subnet: netip.MustParsePrefix("10.67.0.0/16"), Address: netip.MustParseAddr(addr),
		Hardware: [][]byte{{2, 0x67, 1, 0, 0, 1}}, Hostname: hostname,
	}}}})
	if r.Refusal != storage.Granted {
		w.t.Fatal(r.Detail)
	}
}

// soon waits a second, and compares the address records and the number of PTR records with want.
func (w *world) soon(want ...string) {
	w.t.Helper()
	<-time.After(time.Second)
	got := slices.DeleteFunc(w.zone(forwardZone).Lines(), func(l string) bool { return strings.HasSuffix(l, "DHCID") })
	refused := cmp.Or(w.bad, w.unread) // Such a name may have a PTR record alone.
	pointers := slices.DeleteFunc(w.zone(reverseZone).Lines(), func(l string) bool {
		return refused != "" && strings.Contains(l, refused)
	})
	if !slices.Equal(got, want) || len(pointers) != len(want) {
		w.t.Errorf("after a second the zones have %q and %q, want %q", got, pointers, want)
	}
}

func TestWriter_ReservationsWithinASecond(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := newWorld(t, 1, long)
		defer w.run(1)()
		<-time.After(time.Minute)
		w.reserve(0, "10.67.0.30", "plotter")
		w.soon("plotter.example.org 10.67.0.30")
		w.reserve(1, "10.67.0.31", "plotter")
		w.soon("plotter.example.org 10.67.0.31")
		c := storage.Client{HType: 1, CHAddr: string([]byte{2, 0x67, 1, 0, 0, 1})}
		c.Key = lease.HardwareKey(1, []byte(c.CHAddr))
		w.apply(storage.Bind{Client: c, Addr: netip.MustParseAddr("10.67.0.31"), Mode: storage.Selecting})
		w.soon("plotter.example.org 10.67.0.31")
		w.reserve(1, "10.67.0.31", "cutter")
		w.soon("cutter.example.org 10.67.0.31")
		w.reserve(1, "10.67.0.31", "")
		w.soon()
	})
}

func TestWriter_ClientMovesAndIsRenamed(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := newWorld(t, 1, long)
		defer w.run(1)()
		<-time.After(time.Minute)
		for _, at := range [][2]string{{"first", "10.67.1.9"}, {"second", "10.67.1.3"}} {
			c := storage.Client{Key: lease.ClientIDKey([]byte("mover")), Hostname: at[0]}
			w.apply(storage.Bind{Client: c, Addr: netip.MustParseAddr(at[1]), Mode: storage.Selecting})
			w.soon(at[0] + ".example.org " + at[1])
		}
	})
}

func TestWriter_ClientReturns(t *testing.T) {
	for _, conflict := range []config.Conflict{config.ConflictNewest, config.ConflictFirst} {
		testenv.Bubble(t, func(t *testing.T) {
			w := newWorld(t, 1, func(c *config.Config) { c.Zones[0].Conflict = conflict })
			defer w.run(1)()
			var all []lease.Lease
			for _, a := range []string{"10.67.1.9", "10.67.1.3"} {
				<-time.After(time.Minute)
				c := storage.Client{Key: lease.ClientIDKey([]byte(a)), Hostname: "laptop"}
				r := w.apply(storage.Bind{Client: c, Addr: netip.MustParseAddr(a), Mode: storage.Selecting})
				all = append(all, r.Lease)
			}
			for _, l := range all {
				<-time.After(time.Minute)
				w.apply(storage.Extend{Addr: l.Addr, Key: l.Client, Booted: lease.Never})
				<-time.After(time.Second)
				want := []string{"laptop.example.org " + l.Addr.String(), "laptop.example.org DHCID"}
				if got := w.zone(forwardZone).Lines(); !slices.Equal(got, want) {
					t.Errorf("conflict %v: the zone has %q, want %q", conflict, got, want)
				}
			}
		})
	}
}

// The refusal of the only waiting name is a problem of the zone only if the server refuses all updates.
func TestWriter_OneRefusedName(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := newWorld(t, 1, long)
		w.bad = "_"
		defer w.run(1)()
		w.reserve(0, "10.67.0.30", "label_printer")
		<-time.After(10 * time.Minute)
		w.Read(func(v storage.View) {
			r := v.ZoneRecordsNamed("label_printer.example.org")
			if len(v.ZoneTroubles()) > 0 || len(r) != 1 || r[0].Refused != zone.Denied {
				t.Errorf("troubles %v and records %v, want only the name refused", v.ZoneTroubles(), r)
			}
		})
		w.apply(storage.Bind{
			Client: storage.Client{Key: lease.ClientIDKey([]byte("new")), Hostname: "new"},
			Addr:   netip.MustParseAddr("10.67.1.1"), Mode: storage.Selecting,
		})
		w.soon("new.example.org 10.67.1.1")
		w.mu.Lock()
		w.closed = forwardZone
		w.mu.Unlock()
		w.bind(2, "late")
		<-time.After(time.Second)
		w.Read(func(v storage.View) {
			if got := v.ZoneTroubles(); len(got) != 1 {
				t.Errorf("troubles %v, want the refusal of the zone", got)
			}
		})
	})
}

// A name for which the server answers SERVFAIL, to updates or to queries, delays no name that comes later.
func TestWriter_OneFailingName(t *testing.T) {
	for _, byQuery := range []bool{false, true} {
		testenv.Bubble(t, func(t *testing.T) {
			w := newWorld(t, 1, func(c *config.Config) { long(c); c.Zones[0].DHCID = new(!byQuery) })
			if byQuery {
				w.unread = "odd.example.org"
			} else {
				w.bad, w.result = "odd", ddnsclient.ServerFailure
			}
			defer w.run(1)()
			w.reserve(0, "10.67.0.30", "odd")
			<-time.After(10 * time.Minute)
			w.apply(storage.Bind{
				Client: storage.Client{Key: lease.ClientIDKey([]byte("new")), Hostname: "new"},
				Addr:   netip.MustParseAddr("10.67.1.1"), Mode: storage.Selecting,
			})
			w.soon("new.example.org 10.67.1.1")
			w.Read(func(v storage.View) {
				r := v.ZoneRecordsNamed("odd.example.org")
				if len(v.ZoneTroubles()) > 0 || len(r) != 1 || r[0].Refused != zone.Denied {
					t.Fatalf("troubles %v and records %v, want only the name refused", v.ZoneTroubles(), r)
				}
				if byQuery && r[0].Forward != zone.Absent {
					t.Errorf("%v: the cluster claims a name that it could not look up", r[0])
				}
			})
		})
	}
}

// A server that cannot write its journal fails for all real changes, but accepts an update that changes
// nothing. That is a problem of the zone, and the server is not asked once for each name.
func TestWriter_AllNamesFail(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := newWorld(t, 1, long)
		w.bad, w.result = "example.org", ddnsclient.ServerFailure
		defer w.run(1)()
		for n := range 200 {
			w.bind(n, fmt.Sprint("client-", n))
			<-time.After(time.Second)
		}
		w.Read(func(v storage.View) {
			if got, sent := v.ZoneTroubles(), w.sent[forwardZone]; len(got) != 1 || sent > 200 {
				t.Errorf("troubles %v after %d messages, want that of the zone after at most 200", got, sent)
			}
			w.bad = ""
		})
		<-time.After(retryLast + 10*time.Second)
		if got := len(w.zone(forwardZone).Lines()); got != 400 {
			t.Errorf("%d records after the repair, want 200 addresses, each with a DHCID", got)
		}
	})
}
