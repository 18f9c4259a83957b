package stories

import (
	"context"
	"fmt"
	"net/netip"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/insomniacslk/dhcp/dhcpv6"

	"port67/internal/wallclock"
	"port67/server/dhcp4"
	"port67/storage"
)

// use is an IPv4 address on which a client answers probes.
type use struct {
	client *client
	until  time.Duration
}

// Probe asks the devices. It ends with the last answer, or with the timeout of a silent address. All devices
// are behind routers, so no answer has a hardware address.
func (l *link) Probe(ctx context.Context, targets []dhcp4.Probe) ([]dhcp4.ProbeAnswer, error) {
	w := l.m.w
	answers := make([]dhcp4.ProbeAnswer, len(targets))
	var wait time.Duration
	for i, target := range targets {
		timeout := time.Duration(target.Millis) * time.Millisecond
		answers[i] = dhcp4.ProbeAnswer{Asked: true, By: "icmp", InUse: w.answers(target.Addr)}
		if answers[i].InUse {
			w.noteAnswer(target)
			timeout = min(timeout, 2*w.net.delay)
		}
		wait = max(wait, timeout)
	}
	wallclock.Sleep(ctx, wait)
	return answers, nil
}

// answers reports whether a squatter, a router or a running client answers a probe of a.
func (w *world) answers(a netip.Addr) bool {
	return w.isUsed(a) || w.echoes.Load() && a.Is4() && a.As4()[1] == walled
}

// isUsed reports whether a squatter or a running client answers a probe of a.
func (w *world) isUsed(a netip.Addr) bool {
	if _, ok := w.squatters.Load(a); ok {
		return true
	}
	stored, _ := w.uses.Load(a)
	u, ok := stored.(use)
	return ok && w.now() < u.until && !u.client.off.Load()
}

func (w *world) noteAnswer(target dhcp4.Probe) {
	w.log.Info("ANSWERS", "addr", target.Addr, "brief", target.Brief)
	if target.Brief {
		w.count("answered pings")
	} else if w.isUsed(target.Addr) {
		w.probed.Store(target.Addr, true)
	}
}

// answerFor lets the client answer the probes of a until a moment.
func (c *client) answerFor(a netip.Prefix, until time.Duration) {
	if a.Addr().Is4() && !c.ignoresPings {
		c.w.uses.Store(a.Addr(), use{c, until})
	}
}

// stopAnswering lets the client ignore the probes of a.
func (c *client) stopAnswering(a netip.Prefix) {
	stored, _ := c.w.uses.Load(a.Addr())
	if u, ok := stored.(use); ok && u.client == c {
		c.w.uses.CompareAndDelete(a.Addr(), u)
	}
}

// pingStep plays a step about the default ping. No such step may take an address out of service.
func (w *world) pingStep(verb string) (err error) {
	switch verb {
	case "clones":
		err = w.bootClones()
	case "new-cards":
		err = w.changeCards(racks)
	case "second-card":
		err = w.declineSecondCard()
	case "clone6":
		err = w.declineClone6()
	case "echoes":
		err = w.bootBehindEchoes()
	}
	if err != nil {
		return err
	}
	return checkAll(w.machines, w.checkQuarantines)
}

// newOriginal returns a client that answers pings, and whose identifier does not depend on its card.
func (w *world) newOriginal(link byte) *client {
	c := w.newClient(link)
	c.id = append([]byte{0, 'm'}, c.card...)
	c.ignoresPings = false
	return c
}

// newCard returns a client with the identifier of c and another card. It knows nothing of c's lease.
func (c *client) newCard() *client {
	other := c.w.newOriginal(c.link)
	other.id = c.id
	return other
}

// bootPause is the time between two boots of one identifier. A node that has just returned needs it to apply
// the earlier boot, and to finish its own copies of those messages.
const bootPause = 2 * time.Second

// boot requires an address for the client, after bootPause.
func (c *client) boot() error {
	pass(bootPause)
	c.idle(400 * time.Millisecond)
	if !c.getsACK((*client).start) {
		return fmt.Errorf("unserved: %v gets no address", c.card)
	}
	return nil
}

// keepRenewing requires an ACK for each client. The clients then renew a few more times, during later steps.
func keepRenewing(clients ...*client) error {
	for _, c := range clients {
		if err := c.requireACK((*client).renew); err != nil {
			return err
		}
		go func() {
			for range 3 {
				pass(c.remaining() / 2)
				c.rebind()
			}
		}()
	}
	return nil
}

// bootClones boots three machines with one identifier in turn. The judge objects if two get one address.
func (w *world) bootClones() error {
	original := w.newOriginal(racks)
	clones := []*client{original, original.newCard(), original.newCard()}
	for _, c := range clones {
		if err := c.boot(); err != nil {
			return err
		}
	}
	return keepRenewing(clones...)
}

// changeCards restarts one machine three times with a new card. A fifth card would count as a sign of clones,
// and raise an alarm.
func (w *world) changeCards(link byte) error {
	c := w.newOriginal(link)
	if err := c.boot(); err != nil {
		return err
	}
	first := c.address()
	for range 3 {
		c.leaveAll()
		c = c.newCard()
		if err := c.boot(); err != nil {
			return err
		}
		if c.address() != first {
			return fmt.Errorf("lost: a machine had %v, and gets %v with its new card %v", first, c.address(), c.card)
		}
	}
	return keepRenewing(c)
}

// declineSecondCard boots a machine that ignores pings, and then its second card. That card gets the address
// of the first, finds it in use by ARP, and declines it. Afterwards both cards must have an address.
func (w *world) declineSecondCard() error {
	first := w.newOriginal(racks)
	first.ignoresPings = true
	if err := first.boot(); err != nil {
		return err
	}
	pass(bootPause)
	second := first.newCard()
	ack := second.selectOffer()
	if ack == nil || ack.MessageType() != dhcpv4.MessageTypeAck || givenIn(ack).Addr() != first.address() {
		return fmt.Errorf("lost: the card %v does not get %v, which is silent", second.card, first.address())
	}
	decline := second.message(dhcpv4.MessageTypeDecline,
		dhcpv4.WithOption(dhcpv4.OptRequestedIPAddress(ack.YourIPAddr)),
		dhcpv4.WithOption(dhcpv4.OptServerIdentifier(ack.ServerIdentifier())))
	second.send4(second.relay(decline), netip.Addr{}, decline)
	pass(time.Second)
	if err := second.boot(); err != nil {
		return err
	}
	return keepRenewing(first, second)
}

// declineClone6 is declineSecondCard for a DHCPv6 host and its clone, which have one DUID.
func (w *world) declineClone6() error {
	original, clone := w.newClient(racks), w.newClient(racks)
	for _, c := range []*client{original, clone} {
		c.six = true
		c.id = original.card
	}
	if err := original.boot(); err != nil {
		return err
	}
	pass(bootPause)
	clone.serverID = original.serverID
	reply := clone.ask6(dhcpv6.MessageTypeRequest, nil)
	if reply == nil || lifetimes(reply)[*original.last.Load()] == 0 {
		return fmt.Errorf("lost: the card %v does not get %v, which its DUID has", clone.card, original.address())
	}
	clone.ask6(dhcpv6.MessageTypeDecline, lifetimes(reply))
	if err := clone.boot(); err != nil {
		return err
	}
	for _, c := range []*client{original, clone} {
		if err := c.requireACK((*client).renew6); err != nil {
			return err
		}
	}
	return nil
}

// bootBehindEchoes boots a newcomer and a machine with changing cards while their router answers every ping.
func (w *world) bootBehindEchoes() error {
	w.echoes.Store(true)
	defer w.echoes.Store(false)
	w.newcomer(walled, false)
	return w.changeCards(walled)
}

// checkQuarantines fails if an address is out of service, unless a device has answered a probe other than a
// brief ping. The only DECLINEs of a story are those of second cards and clones.
func (w *world) checkQuarantines(_ context.Context, p *process) (err error) {
	p.Cluster().Read(func(v storage.View) {
		for l := range v.Declined(netip.Addr{}) {
			if _, ok := w.probed.Load(l.Addr); !ok {
				err = fmt.Errorf("lost: %v is out of service, but no device has answered more than a brief ping", l.Addr)
			}
		}
	})
	return err
}
