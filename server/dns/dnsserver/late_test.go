package dnsserver

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"

	"port67/test/testenv"
)

// An outdated node answers each query late, and from the state that it has after the wait.
func TestListener_OutdatedAnswersLate(t *testing.T) {
	t.Parallel()
	began := time.Now()
	l := New(Options{
		Outdated: func([]byte) bool { return true },
		Answer: func(message []byte, _ netip.Addr) []byte {
			return fmt.Appendf(nil, "%s waited: %t", message, time.Since(began) >= lateBy)
		},
	})
	s, err := l.listen(t.Context(), netip.MustParseAddrPort("127.0.0.1:0"))
	if err != nil {
		t.Fatal(err)
	}
	defer s.close()
	conn, err := net.Dial("udp", s.udp.LocalAddr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(10 * time.Second))
	messages := []string{"first", "second"}
	for _, m := range messages {
		if _, err := conn.Write([]byte(m)); err != nil {
			t.Fatal(err)
		}
	}
	for _, m := range messages {
		got := make([]byte, 64)
		n, err := conn.Read(got)
		if want := m + " waited: true"; err != nil || string(got[:n]) != want {
			t.Errorf("got %q, %v, want %q", got[:n], err, want)
		}
	}
}

// The waits of several queries do not add up, and they end when the node becomes current.
func TestListener_WaitEnds(t *testing.T) {
	for _, c := range []struct{ outdatedFor, want time.Duration }{
		{outdatedFor: time.Hour, want: lateBy},
		{outdatedFor: recheckEvery * 3 / 2, want: 2 * recheckEvery},
	} {
		testenv.Bubble(t, func(t *testing.T) {
			began := time.Now()
			waits := make(chan time.Duration)
			l := New(Options{
				Outdated: func([]byte) bool { return time.Since(began) < c.outdatedFor },
				Answer: func([]byte, netip.Addr) []byte {
					waits <- time.Since(began)
					return nil
				},
			})
			waiting := make(chan query, 3)
			for range cap(waiting) {
				l.postpone(waiting, nil, netip.AddrPort{})
			}
			go l.answerLate(t.Context(), nil, waiting)
			for range cap(waiting) {
				if got := <-waits; got != c.want {
					t.Errorf("outdated for %v: answered after %v, want %v", c.outdatedFor, got, c.want)
				}
			}
		})
	}
}

// A query that is too long, or finds the queue full, is dropped and counted.
func TestListener_WaitingIsBounded(t *testing.T) {
	var reasons []string
	l := New(Options{Dropped: func(reason string) { reasons = append(reasons, reason) }})
	waiting := make(chan query, 1)
	for _, length := range []int{waitingLengthMax + 1, waitingLengthMax, 1} {
		l.postpone(waiting, make([]byte, length), netip.AddrPort{})
	}
	if want := []string{"too_long", "queue_full"}; !slices.Equal(reasons, want) {
		t.Errorf("dropped %v, want %v", reasons, want)
	}
}
