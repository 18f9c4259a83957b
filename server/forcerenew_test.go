package server

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"testing"
	"time"

	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/storage"
	"port67/storage/lease"
)

// flock is a group of clients that are told to renew. Each client's reaction depends on how often it has been
// told.
type flock struct {
	*site
	clock *stubClock
	times map[netip.Addr][]time.Duration // when each client was told
	began time.Time
	heeds func(a netip.Addr, times int) // nil: no client reacts
}

// Send4 implements Sender4.
func (f *flock) Send4(_ context.Context, payload []byte, to dhcp.Dest) error {
	if to.Addr.As4()[3] == 99 {
		return errors.New("no route")
	}
	if payload[242] != 9 || to.Kind != dhcp.DestRouted || to.Port != 68 || to.Source.String() != "10.67.0.2" {
		return errors.New("not a unicast DHCPFORCERENEW from this node: " + to.Addr.String())
	}
	f.times[to.Addr] = append(f.times[to.Addr], f.clock.now.Sub(f.began))
	if f.heeds != nil {
		f.heeds(to.Addr, len(f.times[to.Addr]))
	}
	return nil
}

// newFlock returns a server and n clients, 10.67.1.1 and so on, of which each can be told to renew.
func newFlock(t *testing.T, n int) (*flock, *Server) {
	t.Helper()
	s, _ := newSite(t)
	f := &flock{site: s, clock: &stubClock{now: time.Unix(1_000_000, 0)}, times: map[netip.Addr][]time.Duration{}}
	f.began = f.clock.now
	for i := range n {
		if err := s.alone.Must(f.bind(byte(i+1), byte(i+1), 1)); err != nil {
			t.Fatal(err)
		}
	}
	return f, New(Options{
		Self: "n1", Cluster: "test", Reader: s, Proposer: s, Timekeeper: s, Notifier: s, Sender: f, Observer: s,
		Clock: f.clock, Logger: slog.New(slog.NewTextHandler(io.Discard, nil)),
	})
}

// bind gives the address 10.67.1.a to client i in exchange xid.
func (f *flock) bind(i, a byte, xid uint32) storage.Command {
	hw := []byte{2, 0x67, 0, 0, 0, i}
	return storage.Bind{
		Client: storage.Client{Key: lease.HardwareKey(1, hw), HType: 1, CHAddr: string(hw), XID: xid},
		Link:   "10.67.0.0/16", Addr: netip.AddrFrom4([4]byte{10, 67, 1, a}), Mode: storage.Selecting,
	}
}

func (f *flock) leases() []lease.Lease {
	return slices.Collect(storage.ViewOf(f.alone.State).Leases(netip.Addr{}))
}

func TestRecall_RFC3203_2_2_UntilEachRenews(t *testing.T) {
	f, s := newFlock(t, 4)
	addr := netip.MustParseAddr
	unable, unreachable := f.bind(5, 5, 0), f.bind(99, 99, 1)
	if err := f.alone.Must(unable, unreachable); err != nil {
		t.Fatal(err)
	}
	f.heeds = func(a netip.Addr, times int) {
		switch {
		case a == addr("10.67.1.1") && times == 1:
			f.alone.Apply(storage.Extend{Addr: a, Key: lease.HardwareKey(1, []byte{2, 0x67, 0, 0, 0, 1}), XID: 2})
		case a == addr("10.67.1.2") && times == 3:
			f.alone.Apply(f.bind(2, 2, 2))
		case a == addr("10.67.1.3") && times == 1: // Denied: the client restarts, and gets another address.
			f.alone.Apply(f.bind(3, 33, 2))
		}
	}
	got := map[string]outcome.Outcome{}
	if err := s.Recall(t.Context(), slices.Values(f.leases()), 50, func(l *lease.Lease, o outcome.Outcome) error {
		got[l.Addr.String()] = o
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	want := map[string]outcome.Outcome{
		"10.67.1.1": outcome.RenewedWhenAsked, "10.67.1.2": outcome.RenewedWhenAsked, "10.67.1.3": outcome.RenewedWhenAsked,
		"10.67.1.4": outcome.AskedInVain, "10.67.1.5": outcome.CannotBeAsked, "10.67.1.99": outcome.SendFailed,
	}
	if !maps.Equal(got, want) {
		t.Errorf("ended as %v, want %v", got, want)
	}
	if at := f.times[addr("10.67.1.4")]; !slices.Equal(at, []time.Duration{0, 4e9, 12e9, 28e9}) {
		t.Errorf("who keeps silent was told at %v, want ever longer pauses", at)
	}
	for a, n := range map[string]int{"10.67.1.1": 1, "10.67.1.2": 3, "10.67.1.3": 1, "10.67.1.5": 0} {
		if len(f.times[addr(a)]) != n {
			t.Errorf("%s was told at %v, want %d times", a, f.times[addr(a)], n)
		}
	}
}

func TestRecall_NotAllAtOnce(t *testing.T) {
	const clients, perSecond = 90, 10
	f, s := newFlock(t, clients)
	if err := s.Recall(t.Context(), slices.Values(f.leases()), perSecond,
		func(*lease.Lease, outcome.Outcome) error { return nil }); err != nil {
		t.Fatal(err)
	}
	in := map[time.Duration]int{}
	for _, at := range f.times {
		for _, d := range at {
			in[d.Truncate(time.Second)]++
		}
	}
	for second, n := range in {
		if n > perSecond {
			t.Errorf("%d messages in second %v, want at most %d", n, second, perSecond)
		}
	}
	if len(f.times) != clients {
		t.Errorf("%d clients were told, want %d", len(f.times), clients)
	}
}

// TestRecall_AnyRate: all clients are told to renew at the configured rate, however low the rate is.
func TestRecall_AnyRate(t *testing.T) {
	const clients = 12
	for perSecond := 1; perSecond <= 11; perSecond++ {
		f, s := newFlock(t, clients)
		ctx, cancel := context.WithCancel(t.Context())
		f.clock.meanwhile = func(time.Duration) {
			if f.clock.now.Sub(f.began) > time.Hour {
				cancel()
			}
		}
		if err := s.Recall(ctx, slices.Values(f.leases()), perSecond,
			func(*lease.Lease, outcome.Outcome) error { return nil }); err != nil {
			t.Errorf("%d a second: %v after %v, when %d of %d clients were told", perSecond, err,
				f.clock.now.Sub(f.began), len(f.times), clients)
		}
		cancel()
		var last time.Duration
		for _, at := range f.times {
			last = max(last, at[0])
		}
		if want := time.Duration(clients/perSecond+3) * time.Second; perSecond > 4 && last > want {
			t.Errorf("%d a second: the last of %d clients was told after %v, want %v", perSecond, clients, last, want)
		}
	}
}

func TestRecall_EndsWithItsCaller(t *testing.T) {
	f, s := newFlock(t, 3)
	ctx, cancel := context.WithCancel(t.Context())
	f.heeds = func(netip.Addr, int) { cancel() }
	err := s.Recall(ctx, slices.Values(f.leases()), 1, func(*lease.Lease, outcome.Outcome) error { return nil })
	if !errors.Is(err, context.Canceled) || len(f.times) != 1 {
		t.Errorf("got %v after %d messages, want the caller's end after one", err, len(f.times))
	}
}
