package dnsserver

import (
	"io"
	"iter"
	"net"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"time"

	"port67/test/testenv"
)

// A transfer is aborted if the secondary server reads the zone slowly or not at all. Other servers wait for a
// slot, but only for a limited time.
func TestListener_SlowSecondary(t *testing.T) {
	zone := slices.Repeat([][]byte{[]byte("names")}, 100)
	const patience = 10 * time.Second
	never := func(net.Conn) {}
	slowly := func(conn net.Conn) {
		for b := make([]byte, 7); ; <-time.After(patience / 2) {
			if _, err := io.ReadFull(conn, b); err != nil {
				return
			}
		}
	}
	for _, c := range []struct {
		what string
		read []func(net.Conn) // one for each secondary server
		want []string
		last time.Duration // time until all have finished
	}{
		{"reads at once", []func(net.Conn){func(conn net.Conn) { _, _ = io.Copy(io.Discard, conn) }}, []string{"done"}, patience},
		{"never reads", []func(net.Conn){never}, []string{"slow"}, patience},
		{"reads slowly", []func(net.Conn){slowly}, []string{"slow"}, transferPatience * patience},
		{"three read slowly", []func(net.Conn){slowly, slowly, slowly}, []string{"busy", "slow", "slow"}, transferPatience * patience},
		{"three never read", []func(net.Conn){never, never, never}, []string{"slow", "slow", "slow"}, 2 * patience},
	} {
		testenv.Bubble(t, func(t *testing.T) {
			results := make(chan string, len(c.read))
			l := New(Options{
				Answers:     func([]byte, netip.Addr) (iter.Seq[[]byte], bool) { return slices.Values(zone), true },
				Transferred: func(result string) { results <- result }, Patience: patience,
			})
			began, ended := time.Now(), make(chan struct{})
			var all sync.WaitGroup
			defer all.Wait()
			for _, read := range c.read {
				near, far := net.Pipe()
				go func() {
					l.questions(t.Context(), far, netip.MustParseAddr("10.67.0.53"))
					_ = far.Close()
					ended <- struct{}{}
				}()
				all.Go(func() {
					_, _ = near.Write([]byte{0, 1, 0})
					read(near)
				})
			}
			var got []string
			for range c.read {
				got = append(got, <-results)
				<-ended
			}
			slices.Sort(got)
			if took := time.Since(began); !slices.Equal(got, c.want) || took != c.last {
				t.Errorf("%s: %v after %v, want %v after %v", c.what, got, took, c.want, c.last)
			}
		})
	}
}
