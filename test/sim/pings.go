package sim

import (
	"context"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"port67/internal/feature"
	"port67/server"
	"port67/server/dhcp4"
	"port67/storage"
	"port67/storage/lease"
)

// This file plays the devices that answer probes, and the clones that find their address in use
// (design/pools.md#whose-answer-it-is, design/clients.md#clones).

// pings holds what a world knows about the probes of its nodes.
type pings struct {
	// echoes means that the routers of the relay agents answer every ping. They lose one of losesOneIn, if that
	// is not 0.
	echoes     bool
	losesOneIn int
	// proxyARP means that a router on the LAN answers every ARP request, and forwards the pings.
	proxyARP bool
	// limitsARP means that some brief pings on the LAN exceed the limit on ARP requests.
	limitsARP bool
	// squattersDoze means that the squatters miss half of the probes.
	squattersDoze bool

	probes   uint64       // the number of calls of Probe
	answered []netip.Addr // the addresses for which a device has answered a probe other than a brief ping
	// seen holds when a node's process has last seen the card of a squatter.
	seen map[sighting]time.Duration
}

type sighting struct {
	by   *server.Server
	addr netip.Addr
}

// The cards of the squatters and of the router on the LAN.
const (
	squatterCard = "\x02\x67\xff\x00\x00\x01"
	routerCard   = "\x02\x67\xff\x00\x00\x02"
)

// drawPings draws what answers the probes.
func (c *cluster) drawPings() {
	w := c.w
	c.echoes = w.oneIn(4)
	c.losesOneIn = []int{0, 0, 20}[w.chance.IntN(3)]
	c.proxyARP = w.oneIn(4)
	c.limitsARP = w.oneIn(4)
	c.seen = map[sighting]time.Duration{}
	if w.oneIn(8) {
		c.squatters = max(c.squatters, w.chance.IntN(1+min(c.o.Pool/2, 40)))
	}
}

// Probe implements server.Prober. A device that uses the address answers, if the probe reaches it. Each call
// has its own random numbers, so that a probe changes no other draw.
func (n *node) Probe(_ context.Context, targets []dhcp4.Probe) ([]dhcp4.ProbeAnswer, error) {
	c := n.c
	c.probes++
	chance := rand.New(rand.NewPCG(c.w.seed, chanceOfProbes+c.probes))
	var millis uint32
	for _, t := range targets {
		millis = max(millis, t.Millis)
	}
	n.pauseIfPlanned()
	c.w.sleep(time.Duration(1+chance.Uint32N(millis)) * time.Millisecond)
	out := make([]dhcp4.ProbeAnswer, len(targets))
	for i, t := range targets {
		out[i] = c.answerTo(t, chance)
		if out[i].InUse && out[i].Hardware == squatterCard && t.To == "" {
			c.seen[sighting{n.server, t.Addr}] = c.w.now
		}
	}
	return out, nil
}

func (c *cluster) answerTo(t dhcp4.Probe, chance *rand.Rand) dhcp4.ProbeAnswer {
	card, isUsed := c.userOf(t.Addr, chance)
	onLAN := slices.ContainsFunc(c.sites, func(s *site) bool {
		return !s.giaddr.IsValid() && (s.prefix.Contains(t.Addr) || s.annex().Contains(t.Addr))
	})
	if onLAN && t.Brief && (t.To == "" || t.ARP) && c.limitsARP && chance.IntN(4) == 0 {
		return dhcp4.ProbeAnswer{Limited: true}
	}
	if onLAN && c.proxyARP {
		card = routerCard
	}
	answer := dhcp4.ProbeAnswer{Asked: onLAN || t.ICMP}
	reaches := t.To == "" || t.To == card
	switch {
	case !onLAN:
		answer.InUse = t.ICMP && (isUsed || c.echoes) && (c.losesOneIn == 0 || chance.IntN(c.losesOneIn) != 0)
		answer.By = dhcp4.ByICMP
	case reaches && isUsed && t.ICMP:
		answer = dhcp4.ProbeAnswer{Asked: true, InUse: true, Hardware: card, By: dhcp4.ByICMP}
	case reaches && (isUsed || c.proxyARP) && t.ARP:
		answer = dhcp4.ProbeAnswer{Asked: true, InUse: true, Hardware: card, By: dhcp4.ByARP}
	}
	misleads := !onLAN && c.losesOneIn != 0 // Lost pings can make a router look like a device.
	if answer.InUse && (isUsed || misleads) && !t.Brief && !slices.Contains(c.answered, t.Addr) {
		c.answered = append(c.answered, t.Addr)
	}
	return answer
}

// userOf returns the card of a device that uses a, and is awake.
func (c *cluster) userOf(a netip.Addr, chance *rand.Rand) (card string, found bool) {
	if c.squatted(a) && (!c.squattersDoze || chance.IntN(2) == 0) {
		return squatterCard, true
	}
	for _, d := range c.devices {
		if d.uses(a) && chance.IntN(4) != 0 {
			return string(d.hw), true
		}
	}
	return "", false
}

// uses reports whether the device is running with address a.
func (d *device) uses(a netip.Addr) bool {
	return d.addr == a && (d.phase == bound || d.phase == renewing || d.phase == rebinding)
}

// findsClone reports whether the device checks a before using it, and finds its clone there (RFC 5227).
func (d *device) findsClone(a netip.Addr) bool {
	if !d.cloned || d.bootp || d.uses(a) || d.xid[3]%2 == 0 {
		return false
	}
	return slices.ContainsFunc(d.c.devices, func(o *device) bool { return o.isLike(d) && o.uses(a) })
}

// quarantineOrEnd returns a command that ends quarantines. Sometimes the operator takes a bound address out
// of service instead, whichever cards have had it.
func (c *cluster) quarantineOrEnd(v storage.View) storage.Command {
	if v.Level() < feature.Cards || v.Clock()%3 != 0 {
		return c.endQuarantine(v)
	}
	for l := range v.Leases(netip.Addr{}) {
		if l.Status == lease.Bound && c.w.oneIn(2) {
			return storage.Decline{Addr: l.Addr, Key: l.Client, HType: l.HType, CHAddr: l.CHAddr, ByOperator: true}
		}
	}
	return nil
}

// passedOver checks that a node does not offer a, which is neither reserved nor booked, soon after it has
// seen the card of a squatter there (U).
func (j *judge) passedOver(n *node, a netip.Addr) {
	at, seen := j.c.seen[sighting{n.server, a}]
	age := j.c.w.now - at
	if seen && age > time.Second && age < 50*time.Second && at > n.clocks.odd && n.pausedFor == 0 {
		j.broken("U: %s offers %v, for which a squatter has answered %v ago", n.id, a, age)
	}
}

// answeredProbe checks that an address is taken out of service only after a device has answered a probe that
// is not a brief ping.
func (j *judge) answeredProbe(index int, a netip.Addr) {
	if !slices.Contains(j.c.answered, a) {
		j.broken("P7: entry %d takes %v out of service, for which no device has answered more than a brief "+
			"ping", index, a)
	}
}

// leftToOtherCard checks that a DECLINE leaves a lease in service if another card has had its booking. old is
// the lease before the entry.
func (j *judge) leftToOtherCard(index int, c *storage.Decline, old *lease.Lease, r *storage.Result) {
	v, earlier := j.view(), j.before[c.Addr]
	if len(r.Left) > 0 {
		return
	}
	running := old.Status == lease.Bound && old.Booked > v.Clock()
	if running && v.Level() >= feature.Cards && !c.ByOperator && earlier != "" && c.CHAddr == old.CHAddr {
		j.broken("P7: entry %d has %v declined, although another card has had its booking", index, c.Addr)
	}
}
