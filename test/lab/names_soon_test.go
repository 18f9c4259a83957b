//go:build lab

package lab

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/miekg/dns"
)

// soon is the time within which the name of a new client must resolve.
const soon = time.Second

// nameLimits has the time within which a name must resolve, by the address of the DNS server.
type nameLimits map[string]time.Duration

// resolveSoon binds new clients one by one, starting with client n, and measures the time from each ACK until
// the client's name resolves on each server. Every client must meet the limit of each server.
func (c *crowd4) resolveSoon(ctx context.Context, t *testing.T, domain string, n, clients int, limits nameLimits) {
	t.Helper()
	servers := slices.Sorted(maps.Keys(limits))
	took := make(map[string][]time.Duration)
	for i := range clients {
		name := fmt.Sprint("new-", n+i)
		if err := c.bind(ctx, n+i, name); err != nil {
			t.Fatal(err)
		}
		began, all := time.Now(), make(chan error)
		times := make([]time.Duration, len(servers))
		for k, server := range servers {
			go func() {
				err := c.awaitName(ctx, server, name+"."+domain, c.addrs[n+i])
				times[k] = time.Since(began)
				all <- err
			}()
		}
		for range servers {
			if err := <-all; err != nil {
				t.Fatal(err)
			}
		}
		for k, server := range servers {
			took[server] = append(took[server], times[k])
		}
	}
	for _, server := range servers {
		times := took[server]
		slices.Sort(times)
		t.Logf("%s has new names in %s after %v, the middle one of %d; %v to %v", server, domain,
			times[len(times)/2].Round(time.Millisecond), len(times), times[0].Round(time.Millisecond),
			times[len(times)-1].Round(time.Millisecond))
		if slowest := times[len(times)-1]; slowest > limits[server] {
			t.Errorf("%s: a new client resolves after %v, want within %v", server, slowest, limits[server])
		}
	}
}

// awaitName queries a DNS server until name resolves to addr.
func (c *crowd4) awaitName(ctx context.Context, server, name string, addr netip.Addr) error {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	var conn net.Conn
	if err := c.host.In(func() (err error) {
		conn, err = new(net.Dialer).DialContext(ctx, "udp", server+":53")
		return err
	}); err != nil {
		return err
	}
	defer conn.Close()
	last := errors.New("no answer")
	for ctx.Err() == nil {
		m := new(dns.Msg).SetQuestion(name+".", dns.TypeA)
		answer, _, err := new(dns.Client).ExchangeWithConnContext(ctx, m, &dns.Conn{Conn: conn})
		switch {
		case err != nil:
			last = err
		case len(answer.Answer) == 1 && answer.Answer[0].(*dns.A).A.String() == addr.String():
			return nil
		default:
			last = fmt.Errorf("%s, %v", dns.RcodeToString[answer.Rcode], answer.Answer)
		}
		select {
		case <-ctx.Done():
		case <-time.After(5 * time.Millisecond):
		}
	}
	return fmt.Errorf("%s at %s is not %v: %w", name, server, addr, last)
}
