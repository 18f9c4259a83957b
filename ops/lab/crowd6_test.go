//go:build lab

package lab

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv6"
	"github.com/insomniacslk/dhcp/iana"
)

// crowd6 is routers that want an address and a prefix each, behind a relay agent of its own on the servers' link.
// It speaks through another codec than the servers, and judges what they say.
type crowd6 struct {
	conn  *net.UDPConn
	all   net.UDPAddr // all servers of the link
	start time.Time

	mu       sync.Mutex
	waiting  map[exchange6]chan *dhcpv6.Message
	asked    map[int]uint16 // number of exchanges, by router
	claims   map[netip.Prefix]claim6
	bindings []time.Duration // when routers got what they need for the first time
	renewals []int           // by router
	since    map[int]time.Duration
	faults   []string
}

// exchange6 identifies an exchange. A client accepts an answer only with its own DUID (RFC 9915 §16.3, §16.10),
// because different clients can use the same transaction ID.
type exchange6 struct {
	duid string
	xid  dhcpv6.TransactionID
}

func exchangeOf(m *dhcpv6.Message) exchange6 {
	return exchange6{fmt.Sprint(m.Options.ClientID()), m.TransactionID}
}

// claim6 is what a router believes: that it has something until then.
type claim6 struct {
	router int
	until  time.Time
}

// renewEvery is how often a router of a crowd6 renews.
const renewEvery = 2 * time.Second

// newCrowd6 plugs the relay agent in.
func newCrowd6(t *testing.T, l *Lab) *crowd6 {
	t.Helper()
	host, err := l.AddHost(t.Context(), "crowd", LAN, "10.67.0.20/16")
	if err != nil {
		t.Fatal(err)
	}
	c := &crowd6{
		start: time.Now(), waiting: map[exchange6]chan *dhcpv6.Message{}, claims: map[netip.Prefix]claim6{},
		since: map[int]time.Duration{}, asked: map[int]uint16{},
	}
	if err := host.In(func() error {
		eth0, err := net.InterfaceByName("eth0")
		if err != nil {
			return err
		}
		c.all = net.UDPAddr{
			IP: dhcpv6.AllDHCPRelayAgentsAndServers, Port: dhcpv6.DefaultServerPort, Zone: strconv.Itoa(eth0.Index),
		}
		c.conn, err = net.ListenUDP("udp6", &net.UDPAddr{Port: dhcpv6.DefaultServerPort})
		return err
	}); err != nil {
		t.Fatal(err)
	}
	return c
}

// run has rate new routers a second come until ctx ends, and returns when all have fallen silent.
func (c *crowd6) run(ctx context.Context, rate int) {
	var all sync.WaitGroup
	all.Go(c.hear)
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
	_ = c.conn.Close() // Ends hear.
	all.Wait()
}

// hear gives each answer to the router that waits for it.
func (c *crowd6) hear() {
	b := make([]byte, 1<<16)
	for {
		n, err := c.conn.Read(b)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		var m *dhcpv6.Message
		if err == nil {
			var relayed dhcpv6.DHCPv6
			if relayed, err = dhcpv6.FromBytes(b[:n]); err == nil {
				m, err = relayed.GetInnerMessage()
			}
		}
		c.mu.Lock()
		if err != nil {
			c.faults = append(c.faults, fmt.Sprintf("an answer that cannot be read: %v", err))
		} else if to := c.waiting[exchangeOf(m)]; to != nil {
			select {
			case to <- m:
			default: // It has one already.
			}
		}
		c.mu.Unlock()
	}
}

// live is the life of a router: it gets what it needs, and renews it until ctx ends.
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

// leased6 returns what stands in an answer for the next message: the server, the address and the prefix.
func leased6(m *dhcpv6.Message) (out []dhcpv6.Option) {
	if m == nil {
		return nil
	}
	for _, code := range []dhcpv6.OptionCode{dhcpv6.OptionServerID, dhcpv6.OptionIANA, dhcpv6.OptionIAPD} {
		out = append(out, m.Options.Get(code)...)
	}
	return out
}

// ask sends a message of router n until it is answered: after a second again, then each time after twice as long
// (RFC 9915 §15). It returns when the message was sent that was answered, or no answer if ctx has ended.
func (c *crowd6) ask(ctx context.Context, n int, kind dhcpv6.MessageType, options ...dhcpv6.Option,
) (*dhcpv6.Message, time.Time) {
	mac := binary.BigEndian.AppendUint32([]byte{2, 0x67}, uint32(n))
	m := &dhcpv6.Message{MessageType: kind}
	m.AddOption(dhcpv6.OptClientID(&dhcpv6.DUIDLL{HWType: iana.HWTypeEthernet, LinkLayerAddr: mac}))
	for _, o := range options {
		if kind != dhcpv6.MessageTypeSolicit || o.Code() != dhcpv6.OptionServerID {
			m.AddOption(o)
		}
	}
	answer := make(chan *dhcpv6.Message, 1)
	c.mu.Lock()
	c.asked[n]++ // All routers use the same transaction IDs, so a server that confuses them is noticed.
	binary.BigEndian.PutUint16(m.TransactionID[1:], c.asked[n])
	c.waiting[exchangeOf(m)] = answer
	c.mu.Unlock()
	defer func() {
		c.mu.Lock()
		delete(c.waiting, exchangeOf(m))
		c.mu.Unlock()
	}()
	peer := net.IP{0xfe, 0x80, 8: 0, 9: 0x67, 10: 0, 11: 0xff, 12: 0xfe, 13: mac[3], 14: mac[4], 15: mac[5]}
	began := time.Now()
	for wait := time.Second; ; wait *= 2 {
		sent := time.Now()
		m.UpdateOption(dhcpv6.OptElapsedTime(sent.Sub(began)))
		relayed, err := dhcpv6.EncapsulateRelay(m, dhcpv6.MessageTypeRelayForward, net.ParseIP("2001:db8:67::20"), peer)
		if err == nil {
			_, err = c.conn.WriteToUDP(relayed.ToBytes(), &c.all)
		}
		if err != nil {
			c.fault("router %d cannot send: %v", n, err)
		}
		again := time.NewTimer(wait)
		select {
		case reply := <-answer:
			again.Stop()
			return reply, sent
		case <-ctx.Done():
			again.Stop()
			return nil, sent
		case <-again.C:
		}
	}
}

func (c *crowd6) fault(format string, args ...any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.faults = append(c.faults, fmt.Sprintf(format, args...))
}

// first returns the first faults.
func (c *crowd6) first() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.faults[:min(len(c.faults), 10)])
}

// told notes what a REPLY grants to router n, which has had so many leases before, and says whether that is all
// that it needs. One that renews must be told of those that it had, and of no others.
func (c *crowd6) told(n int, m *dhcpv6.Message, sent time.Time, had int) bool {
	granted := map[netip.Prefix]time.Duration{}
	for _, ia := range m.Options.IANA() {
		for _, a := range ia.Options.Addresses() {
			addr, _ := netip.AddrFromSlice(a.IPv6Addr)
			granted[netip.PrefixFrom(addr, 128)] = a.ValidLifetime
		}
	}
	for _, ia := range m.Options.IAPD() {
		for _, p := range ia.Options.Prefixes() {
			addr, _ := netip.AddrFromSlice(p.Prefix.IP)
			bits, _ := p.Prefix.Mask.Size()
			granted[netip.PrefixFrom(addr, bits)] = p.ValidLifetime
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

// bound returns how many routers have what they need.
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

// awaitBound waits until so many more routers have what they need.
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

// tellsAll is how long it may take on a busy machine until every node knows what was committed.
const tellsAll = time.Second

// awaitRenewed waits until each router that had its leases at that moment has renewed them so often. What others have
// got right before it may be known to the nodes only that have failed then. It returns a router that has not renewed in
// time; -1: there is none.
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
