package stories

import (
	"errors"
	"fmt"
	"math"
	"net"
	"net/netip"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/insomniacslk/dhcp/dhcpv6"

	"port67/test/oracle"
)

// switchOnClients starts the devices of the office or, in a story without an office, those of the crowded link.
func (w *world) switchOnClients() {
	if w.empty {
		return
	}
	if w.rivals {
		w.switchOnRivals()
		return
	}
	if w.office == nil {
		for range 13 {
			go w.sendVisitors(crowded, false, netip.Addr{})
		}
		for range 2 {
			go w.newClient(calm).live(math.MaxInt)
		}
		return
	}
	for _, c := range w.office.done.residents {
		c.switchOn()
	}
	for i := range 9 {
		go w.sendVisitors(officeLink, i >= 6, netip.Addr{})
	}
	go w.office.administer()
}

// sendVisitors lets one visitor follow another. Each uses its last lease until that lease ends.
func (w *world) sendVisitors(link byte, six bool, side netip.Addr) {
	for {
		c := w.newClient(link)
		c.six = six
		c.side = side
		c.live([]int{0, 0, 1, 2, 6, 12}[c.chance.IntN(6)])
		if !six && c.chance.IntN(3) == 0 {
			// A second DHCP client on the device gets a short lease, of which the first client knows nothing.
			c.selectOffer(dhcpv4.WithOption(dhcpv4.OptIPAddressLeaseTime(10 * time.Second)))
		}
		pass(c.remaining())
	}
}

// live gets a lease, and acts again in each round, at about half of the lease. Some replies are lost, and the
// relay agent sometimes reaches only one node, which may be cut off.
func (c *client) live(rounds int) {
	for rounds > 0 || !c.bound() {
		pass(min(c.remaining()*time.Duration(2+c.chance.IntN(4))/8, c.longestPause()))
		c.idle(time.Second)
		c.endIfOff()
		if c.bound() {
			rounds--
		}
		lossy := !c.w.lossless.Load()
		c.missesReply = lossy && c.chance.IntN(8) == 0
		if c.missesReply {
			c.w.log.Info("MISSES the last reply of its next exchange", "client", c.card.String())
		}
		c.only = c.side
		if lossy && !c.side.IsValid() && c.chance.IntN(3) == 0 {
			c.only = c.w.machines[c.chance.IntN(3)].address
		}
		if c.six {
			c.act6()
		} else {
			c.act4()
		}
		if c.sentAway {
			c.startAgain()
		}
	}
}

// longestPause keeps the clients on the calm link talking, although their leases may outlast the story.
func (c *client) longestPause() time.Duration {
	if c.link == calm {
		return 4 * time.Second
	}
	return time.Minute
}

func (c *client) act4() {
	switch n := c.chance.IntN(12); {
	case n == 0 && c.bound():
		c.release()
	case n <= 2 && c.address().IsValid():
		c.reboot()
	case n == 3 || !c.bound():
		c.discover()
	case n <= 8:
		c.renew()
	default:
		c.rebind()
	}
}

func (c *client) act6() {
	switch n := c.chance.IntN(12); {
	case n == 0 || !c.bound():
		c.solicit()
	case n == 1:
		c.release6()
	case n <= 3 && c.address().IsValid():
		c.confirm()
	case n <= 8:
		c.renew6()
	default:
		c.rebind6()
	}
}

// servedWithin is the time in which a healthy majority serves a client (safety.md L1).
const servedWithin = 10 * time.Second

// getsACK repeats ask, and reports whether the client gets an ACK in time.
func (c *client) getsACK(ask func(*client)) bool {
	before, limit := c.grants, c.w.now()+servedWithin
	for c.grants == before && c.w.now() <= limit {
		ask(c)
	}
	return c.w.now() <= limit
}

// newcomer switches on a client that must get an address.
func (w *world) newcomer(link byte, six bool) *client {
	c := w.newClient(link)
	c.six = six
	if !c.getsACK((*client).start) {
		w.tell(func(j *oracle.Judge) { j.Unserved(w.now(), c.card.String()) })
	}
	return c
}

// bootServer restarts the one device whose card a story knows. The device must get an address.
func (w *world) bootServer(only netip.Addr) error {
	if w.server == nil {
		w.server = w.newClient(calm)
		w.server.card = net.HardwareAddr{0, 0x67, 0, calm, 0, 0}
		w.clients.Store(w.server.card.String(), w.server)
	}
	w.server.only = only
	if !w.server.getsACK((*client).discover) {
		return errors.New("unserved: the server gets no address")
	}
	return nil
}

// addSquatter switches on a device whose address was set by hand.
func (w *world) addSquatter(address string) error {
	a, err := netip.ParseAddr(address)
	if err != nil {
		return err
	}
	w.squatters.Store(a, true)
	w.tell(func(j *oracle.Judge) { j.Granted(w.now(), "a squatter", netip.PrefixFrom(a, 32), math.MaxInt64) })
	return nil
}

// expectSilence fails if the node answers a tenant. A request for options needs neither a lease nor a quorum.
func (m *machine) expectSilence() error {
	four, six := m.w.tenant, m.w.tenant6
	four.only = m.address
	six.only = m.address
	defer func() {
		four.only = netip.Addr{}
		six.only = netip.Addr{}
	}()
	if four.broadcast(dhcpv4.MessageTypeInform, dhcpv4.WithClientIP(four.address().AsSlice())) != nil {
		return errors.New("the node answers a DHCPv4 client")
	}
	if six.ask6(dhcpv6.MessageTypeInformationRequest, nil) != nil {
		return errors.New("the node answers a DHCPv6 client")
	}
	return nil
}

// keepAsking returns when the client has an address.
func (c *client) keepAsking() {
	for !c.bound() {
		c.idle(time.Second)
		c.discover()
	}
}

// welcomeTenants switches on a tenant for each protocol.
func (w *world) welcomeTenants(link byte) {
	w.tenant = w.newcomer(link, false)
	w.tenant6 = w.newcomer(link, true)
}

// requireExtension requires an ACK that extends all leases of a tenant.
func (c *client) requireExtension(ask func(*client)) error {
	end := c.w.now() + c.remaining()
	if !c.getsACK(ask) || c.w.now()+c.remaining() <= end+replyWait {
		return fmt.Errorf("lost: the leases of %v are not extended beyond %v", c.card, end)
	}
	return nil
}

// requireACK requires an ACK if the lease of a tenant still runs, so that silence is a failure too.
func (c *client) requireACK(ask func(*client)) error {
	if c.remaining() <= servedWithin+2*replyWait {
		return nil
	}
	c.w.count("required ACKs")
	if !c.getsACK(ask) {
		return fmt.Errorf("silence: %v gets no answer for its address %v", c.card, c.address())
	}
	return nil
}

// awaitReuse waits until some address has changed hands, because a world without that proves little.
func (w *world) awaitReuse() error {
	limit := patience
	if w.office != nil {
		limit += 5 * w.office.lease
	}
	reused := w.happens(limit, func() bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		return w.judge.Reuses > 0
	})
	if !reused {
		return errors.New("no address changes hands")
	}
	return nil
}

// happens reports whether a condition becomes true within limit.
func (w *world) happens(limit time.Duration, condition func() bool) bool {
	for end := w.now() + limit; !condition(); pass(250 * time.Millisecond) {
		if w.now() > end {
			return false
		}
	}
	return true
}
