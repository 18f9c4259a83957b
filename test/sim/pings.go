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
// (design/pools.md#the-default-ping, design/clients.md#clones).

// pings holds what a world knows about the probes of its nodes.
type pings struct {
	// echoes means that the routers of the relay agents answer every brief ping. They answer no other probe,
	// because a node believes those answers, and may then leave clients without an address.
	echoes   bool
	probes   uint64       // the number of calls of Probe
	answered []netip.Addr // the addresses that have answered a probe other than a brief ping
}

// Probe implements server.Prober. A device that uses the address answers, if the probe reaches it. Each call
// has its own random numbers, so that a probe changes no other draw.
func (n *node) Probe(_ context.Context, targets []dhcp4.Probe) ([]server.ProbeAnswer, error) {
	c := n.c
	c.probes++
	chance := rand.New(rand.NewPCG(c.w.seed, chanceOfProbes+c.probes))
	var millis uint32
	for _, t := range targets {
		millis = max(millis, t.Millis)
	}
	n.pauseIfPlanned()
	c.w.sleep(time.Duration(1+chance.Uint32N(millis)) * time.Millisecond)
	out := make([]server.ProbeAnswer, len(targets))
	for i, t := range targets {
		out[i] = c.answerTo(t, chance)
		if out[i].InUse && !t.Brief && !slices.Contains(c.answered, t.Addr) {
			c.answered = append(c.answered, t.Addr)
		}
	}
	return out, nil
}

func (c *cluster) answerTo(t dhcp4.Probe, chance *rand.Rand) server.ProbeAnswer {
	answer := server.ProbeAnswer{Asked: true, By: "icmp"}
	behindRouter := func(s *site) bool { return s.giaddr.IsValid() && s.prefix.Contains(t.Addr) }
	if c.echoes && t.Brief && slices.ContainsFunc(c.sites, behindRouter) {
		answer.InUse = true
		return answer
	}
	answer.InUse = c.squatted(t.Addr)
	if answer.InUse && chance.IntN(2) == 0 {
		answer.Hardware = "\x02\x67\xff\x00\x00\x01"
	}
	for _, d := range c.devices {
		if d.uses(t.Addr) && chance.IntN(4) != 0 {
			answer.InUse = true
			answer.Hardware = d.shown()
		}
	}
	return answer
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

// answeredProbe checks that an address is taken out of service only after a probe that is not a brief ping.
func (j *judge) answeredProbe(index int, a netip.Addr) {
	if !slices.Contains(j.c.answered, a) {
		j.broken("P7: entry %d takes %v out of service, which has answered at most a brief ping", index, a)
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
