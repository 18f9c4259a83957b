package demo

import (
	"context"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"port67/ops/load"
	"port67/server"
	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/server/diag/tap"
	"port67/server/listen"
	"port67/test/testenv"
)

// runWith runs a site whose only node gives each client the address that choose returns for the end of its
// hardware address. If that address is invalid, the node does not answer.
func runWith(t *testing.T, choose func(last [2]byte) netip.Addr) (s *Site, stop func()) {
	t.Helper()
	s, err := NewSite(1)
	if err != nil {
		t.Fatal(err)
	}
	link := s.Attach(0, listen.Options{
		Tap: new(tap.Tap), Admit: func(server.Datagram) bool { return true },
		Serve: func(ctx context.Context, in server.Datagram) (outcome.Outcome, server.Pending) {
			const discover, offer, request, ack = 1, 2, 3, 5
			var kind byte
			for o := in.Payload[240:]; kind == 0; o = o[2+o[1]:] {
				if o[0] == 53 {
					kind = o[2]
				}
			}
			a, answer := choose([2]byte(in.Payload[32:])), map[byte]byte{discover: offer, request: ack}[kind]
			if a.IsValid() && answer != 0 {
				b := append(slices.Clone(in.Payload[:240]), 53, 1, answer, 54, 4, 192, 0, 2, 1, 51, 4, 0, 0, 14, 16, 255)
				b[0] = 2
				copy(b[16:], a.AsSlice())
				_ = s.links[0].Load().Send4(ctx, b, dhcp.Dest{})
			}
			return outcome.Duplicate, nil // Nothing reads the outcome.
		},
	})
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = s.Run(ctx) })
	running.Go(func() { _ = link.Run(ctx) })
	return s, func() { cancel(); running.Wait() }
}

// advance advances the virtual time of the bubble.
func advance(d time.Duration) { <-time.After(d) }

func unique(last [2]byte) netip.Addr { return netip.AddrFrom4([4]byte{10, 64, last[0], last[1]}) }

func switchOn(t *testing.T, s *Site, n int, wait time.Duration) Figures {
	t.Helper()
	if err := s.SwitchOn(n); err != nil {
		t.Fatal(err)
	}
	advance(wait)
	return s.Figures()
}

// The devices notice an address that a server acknowledges twice.
func TestFigures_HeldTwice(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		s, stop := runWith(t, func(last [2]byte) netip.Addr { return unique([2]byte{last[0], min(last[1], 2)}) })
		defer stop()
		if got, want := switchOn(t, s, 2, time.Second), (Figures{Holding: 2}); got != want {
			t.Errorf("two addresses for two devices: got %+v, want %+v", got, want)
		}
		if got, want := switchOn(t, s, 2, time.Second), (Figures{Holding: 4, HeldTwice: 1}); got != want {
			t.Errorf("the second address for two more devices: got %+v, want %+v", got, want)
		}
	})
}

// The longest wait includes the devices that still wait, and omits those that get no address on purpose.
func TestFigures_LongestWait(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		var answers atomic.Bool
		s, stop := runWith(t, func(last [2]byte) (a netip.Addr) {
			if answers.Load() && last[1] > 1 {
				return unique(last)
			}
			return a
		})
		defer stop()
		s.unserved = append(s.unserved, s.devices.Add(load.Group{Clients: 1}))
		advance(time.Minute)
		if got, want := switchOn(t, s, 2, 2*time.Second), (Figures{Waiting: 2, LongestWait: 2, Faults: true}); got != want {
			t.Errorf("without an answer: got %+v, want %+v", got, want)
		}
		answers.Store(true)
		advance(time.Minute)
		if got := s.Figures(); got.Waiting != 0 || got.LongestWait < 3 || got.LongestWait > 5 {
			t.Errorf("got %+v, want the 3 to 5 s of one retransmission", got)
		}
		s.ForgetWaits()
		if got, want := s.Figures(), (Figures{Holding: 2, Faults: true}); got != want {
			t.Errorf("after ForgetWaits: got %+v, want %+v", got, want)
		}
	})
}

// Devices leave, and are used again, so that any number of crowds fits into their pool.
func TestSwitchOn_Repeated(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		s, stop := runWith(t, unique)
		defer stop()
		s.created = crowdMax - 5
		for _, n := range []int{3, 5, 4} {
			if got := switchOn(t, s, n, time.Second); got.Holding != n {
				t.Errorf("got %+v, want %d devices with an address", got, n)
			}
			for _, wrong := range []int{-1, 0, 5 - n + 1} {
				if s.SwitchOn(wrong) == nil {
					t.Errorf("%d of 5 devices are on, and %d more were accepted", n, wrong)
				}
			}
			advance(crowdStay)
		}
	})
}

// The rest of a large crowd starts when the first devices have their addresses.
func TestSwitchOn_Large(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		var answers atomic.Bool
		s, stop := runWith(t, func(last [2]byte) (a netip.Addr) {
			if answers.Load() {
				return unique(last)
			}
			return a
		})
		defer stop()
		if got := switchOn(t, s, 2*Crowd+1, 2*time.Second); got.Waiting != Crowd {
			t.Errorf("without an answer: got %+v, want %d devices that wait", got, Crowd)
		}
		answers.Store(true)
		advance(10 * time.Second)
		if got := s.Figures(); got.Holding != 2*Crowd+1 {
			t.Errorf("got %+v, want %d devices with an address", got, 2*Crowd+1)
		}
	})
}

// Visitors return, so new leases do not end.
func TestVisitors(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		s, stop := runWith(t, unique)
		defer stop()
		c := s.devices.Add(visitors(guests, 2, 1))
		advance(5*time.Minute - time.Millisecond)
		if r := c.Report(); r.Discovers != 600 || r.Holding != 90 {
			t.Errorf("got %d DISCOVERs and %d leases after five minutes, want 600 and 90", r.Discovers, r.Holding)
		}
	})
}
