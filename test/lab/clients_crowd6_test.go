//go:build lab

package lab

import (
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv6"
	"github.com/insomniacslk/dhcp/iana"

	"port67/test/clients"
)

// crowd6 simulates routers that each request an address and a prefix, through a simulated relay agent on the
// servers' link. It uses a different codec than the servers, and checks their replies.
type crowd6 struct {
	host  *Host
	relay clients.Path6
	inbox clients.Inbox[*dhcpv6.Message]
	start time.Time

	mu       sync.Mutex
	asked    map[int]uint16 // number of exchanges, by router
	claims   map[netip.Prefix]claim6
	bindings []time.Duration // times at which routers first got both leases
	renewals []int           // number of renewals, by router
	since    map[int]time.Duration
	faults   []string
}

// exchange6 identifies an exchange. A client accepts an answer only with its own DUID (RFC 9915 §16.3,
// §16.10), because different clients can use the same transaction ID.
type exchange6 struct {
	duid string
	xid  dhcpv6.TransactionID
}

func exchangeOf(m *dhcpv6.Message) any {
	return exchange6{fmt.Sprint(m.Options.ClientID()), m.TransactionID}
}

// claim6 records that a router considers a lease valid until the given time.
type claim6 struct {
	router int
	until  time.Time
}

// renewEvery is the interval at which the routers of a crowd6 renew.
const renewEvery = 2 * time.Second

// newCrowd6 connects the relay agent of a new crowd6 to the servers' link.
func newCrowd6(t *testing.T, l *Lab) *crowd6 {
	t.Helper()
	host := addHost(t, l, "crowd", LAN, "10.67.0.20/16")
	conn, zone, err := host.ListenUDP("udp6", &net.UDPAddr{Port: dhcpv6.DefaultServerPort})
	if err != nil {
		t.Fatal(err)
	}
	c := &crowd6{
		host:  host,
		relay: clients.Path6{Conn: conn, To: clients.AllServers6(zone), Link: netip.MustParseAddr("2001:db8:67::20")},
		inbox: clients.Inbox[*dhcpv6.Message]{Parse: clients.Parse6, Exchange: exchangeOf},
		start: time.Now(), claims: map[netip.Prefix]claim6{}, since: map[int]time.Duration{}, asked: map[int]uint16{},
	}
	c.inbox.Unreadable = func(err error) { c.fault("an answer that cannot be read: %v", err) }
	return c
}

// run starts rate new routers per second until ctx is done, and returns when all routers have stopped.
func (c *crowd6) run(ctx context.Context, rate int) {
	var all sync.WaitGroup
	all.Go(func() { c.inbox.Receive(c.relay.Conn) })
	var routers sync.WaitGroup
	tick := time.NewTicker(time.Second / time.Duration(rate))
	defer tick.Stop()
	for n := 0; ctx.Err() == nil; n++ {
		c.mu.Lock()
		c.renewals = append(c.renewals, 0)
		c.mu.Unlock()
		routers.Go(func() { c.live(ctx, n) })
		select {
		case <-tick.C:
		case <-ctx.Done():
		}
	}
	routers.Wait()
	_ = c.relay.Conn.Close() // Makes Receive return.
	all.Wait()
}

// live simulates one router, which obtains its leases and renews them until ctx is done.
func (c *crowd6) live(ctx context.Context, n int) {
	offer, _ := c.ask(ctx, n, dhcpv6.MessageTypeSolicit, &dhcpv6.OptIANA{IaId: [4]byte{3: 1}}, &dhcpv6.OptIAPD{IaId: [4]byte{3: 1}})
	for ctx.Err() == nil {
		reply, sent := c.ask(ctx, n, dhcpv6.MessageTypeRequest, leased6(offer)...)
		if reply == nil {
			return
		}
		if c.told(n, reply, sent, 0) {
			offer = reply
			break
		}
		offer, _ = c.ask(ctx, n, dhcpv6.MessageTypeSolicit, leased6(offer)...)
	}
	tick := time.NewTicker(renewEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if reply, sent := c.ask(ctx, n, dhcpv6.MessageTypeRenew, leased6(offer)...); reply != nil {
			c.told(n, reply, sent, 2)
		}
	}
}

// leased6 returns the options of a reply that the client repeats in its next message: the server identifier,
// the address and the prefix.
func leased6(m *dhcpv6.Message) (out []dhcpv6.Option) {
	if m == nil {
		return nil
	}
	for _, code := range []dhcpv6.OptionCode{dhcpv6.OptionServerID, dhcpv6.OptionIANA, dhcpv6.OptionIAPD} {
		out = append(out, m.Options.Get(code)...)
	}
	return out
}

// ask sends a message from router n and retransmits it until a reply arrives, first after one second and then
// at doubling intervals (RFC 9915 §15). It returns the reply and the time of the last transmission. The reply
// is nil if ctx is done.
func (c *crowd6) ask(ctx context.Context, n int, kind dhcpv6.MessageType, options ...dhcpv6.Option,
) (reply *dhcpv6.Message, sent time.Time) {
	mac := binary.BigEndian.AppendUint32([]byte{2, 0x67}, uint32(n))
	m := &dhcpv6.Message{MessageType: kind}
	m.AddOption(dhcpv6.OptClientID(&dhcpv6.DUIDLL{HWType: iana.HWTypeEthernet, LinkLayerAddr: mac}))
	for _, o := range options {
		if kind != dhcpv6.MessageTypeSolicit || o.Code() != dhcpv6.OptionServerID {
			m.AddOption(o)
		}
	}
	c.mu.Lock()
	c.asked[n]++ // All routers use the same transaction IDs, so a server that confuses them is noticed.
	binary.BigEndian.PutUint16(m.TransactionID[1:], c.asked[n])
	c.mu.Unlock()
	began := time.Now()
	reply = c.inbox.Ask(ctx, m, func(tries int) time.Duration {
		sent = time.Now()
		m.UpdateOption(dhcpv6.OptElapsedTime(sent.Sub(began)))
		if err := c.relay.Send(uint32(n), m); err != nil {
			c.fault("router %d cannot send: %v", n, err)
		}
		return time.Second << tries
	})
	return reply, sent
}

func (c *crowd6) fault(format string, args ...any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.faults = append(c.faults, fmt.Sprintf(format, args...))
}

// first returns the first ten faults.
func (c *crowd6) first() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.faults[:min(len(c.faults), 10)])
}

// told records the leases that a REPLY grants to router n, and reports whether the router got both an address
// and a prefix. had is the number of leases that the router held before. A router that renews must get
// exactly the leases that it held.
func (c *crowd6) told(n int, m *dhcpv6.Message, sent time.Time, had int) bool {
	granted := map[netip.Prefix]time.Duration{}
	for _, ia := range clients.IAsOf(m) {
		for _, l := range ia.Leases {
			granted[l.Unit] = l.Valid
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(granted) < 2 {
		if had > 0 {
			c.faults = append(c.faults, fmt.Sprintf("router %d renews two leases, and is told of %v: %v", n, granted, m))
		}
		return false
	}
	now := time.Now()
	for p, valid := range granted {
		mine, known := c.claims[p]
		if had > 0 && (valid == 0 || !known || mine.router != n) {
			c.faults = append(c.faults, fmt.Sprintf("router %d renews, and is told to have %v for %v", n, p, valid))
		}
		for other, claim := range c.claims {
			if claim.router != n && claim.until.After(now) && other.Overlaps(p) {
				c.faults = append(c.faults, fmt.Sprintf("P1: router %d has %v, router %d has %v", claim.router, other, n, p))
			}
		}
		c.claims[p] = claim6{n, sent.Add(valid)}
	}
	if had > 0 {
		c.renewals[n]++
	} else {
		c.since[n] = time.Since(c.start)
		c.bindings = append(c.bindings, c.since[n])
	}
	return true
}

// bound returns the number of routers that have both leases.
func (c *crowd6) bound() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.bindings)
}

// started returns how many routers have started, which is also the number of the next one.
func (c *crowd6) started() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.renewals)
}

// boundFrom returns how many routers with the number first or higher have their leases.
func (c *crowd6) boundFrom(first int) (n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for router := range c.since {
		if router >= first {
			n++
		}
	}
	return n
}

// awaitBound waits until the given number of additional routers have both leases.
func (c *crowd6) awaitBound(t *testing.T, more int) {
	t.Helper()
	want := c.bound() + more
	if err := Poll(t.Context(), "new routers", time.Minute, func(context.Context) error {
		if n := c.bound(); n < want {
			return fmt.Errorf("%d of %d are bound; faults: %q", n, want, c.first())
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
}

// tellsAll is the maximum time, on a busy machine, until every node has learned of a commit.
const tellsAll = time.Second

// awaitRenewed waits until each router that had its leases at the time at has renewed them the given number
// of times. It skips routers that were bound just before that time, because only the failed nodes may know
// their leases. It returns a router that did not renew in time, or -1 if all routers renewed.
func (c *crowd6) awaitRenewed(t *testing.T, at time.Duration, times int) (behind int) {
	t.Helper()
	c.mu.Lock()
	want := map[int]int{}
	for router, since := range c.since {
		if since < at-tellsAll {
			want[router] = c.renewals[router] + times
		}
	}
	c.mu.Unlock()
	if err := Poll(t.Context(), "renewals", time.Minute, func(context.Context) error {
		c.mu.Lock()
		defer c.mu.Unlock()
		n := 0
		behind = -1
		for router, times := range want {
			if c.renewals[router] < times {
				n, behind = n+1, router
			}
		}
		if n > 0 {
			return fmt.Errorf("%d of %d routers have not renewed, as number %d", n, len(want), behind)
		}
		return nil
	}); err != nil {
		t.Error(err)
	}
	return behind
}
