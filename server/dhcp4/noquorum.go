package dhcp4

import (
	"net/netip"
	"slices"

	"port67/server/dhcp/outcome"
	"port67/storage/lease"
	"port67/storage/option/opt4"
)

// withoutQuorum decides about a DISCOVER or a REQUEST from NodeFacts.NoQuorumCopy. A reserved device gets its
// address, and every other message gets no answer, not even a NAK (design/alone.md).
func (c *chooser) withoutQuorum(reply MessageType, minSecs lease.Seconds) Decision {
	client := c.client()
	l, ok := c.self.NoQuorumCopy.Grant(&client, c.Path.Link, c.query.asked())
	switch {
	case !ok && c.self.NoQuorumCopy.IsNew(&client, c.Path.Link):
		return noAnswer(outcome.NewIdentity)
	case !ok, reply == ACK && (l.Addr != c.named || c.choseAnother()), c.needsLabels(l.Addr),
		reply == OfferMsg && c.premature(minSecs) && c.self.Trace == nil: // explain shows the second DISCOVER.
		return noAnswer(outcome.OutOfTouch)
	case c.waits():
		return Decision{}
	}
	if instead, settings := c.without(l.Addr); instead != 0 && reply == OfferMsg { // V4-105
		return Decision{Reply: OfferMsg, Answer: Answer{Instead: instead, settings: settings}}
	}
	d := Decision{Reply: reply, Answer: Answer{Booked: true, WithoutQuorum: true}}
	d.Answer.Result.Lease, d.Answer.Result.AckedTime = l, l.AckedTime
	return d
}

// needsLabels reports whether the client's labels, which may be outdated, keep it from address a, or choose
// what it boots. Their absence can order an installation as well as their presence.
func (c *chooser) needsLabels(a netip.Addr) bool {
	with, without := Decision{Sender: c.Sender}, Decision{Sender: c.Sender}
	with.unlabelled, with.trace, without.trace = false, nil, nil
	r, _ := with.reservation(c.place.link)
	if r == nil || len(r.Labels) == 0 {
		return false
	}
	with.Classes = c.Config.AppendLabels(slices.Clone(c.Classes), r)
	return c.Config.Denies(with.Classes) || !r.Subnet.Open(with.Classes) ||
		c.query.Firmware() && with.bootFile(a) != without.bootFile(a)
}

// bootFile returns the server and the file from which the client boots at address a.
func (d *Decision) bootFile(a netip.Addr) [3]string {
	g, _ := d.grant(a, 0)
	option, _ := g.Option(opt4.BootFile)
	return [3]string{g.NextServer.String(), g.BootFile, string(option)}
}
