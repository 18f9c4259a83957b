package node

import (
	"iter"
	"net/netip"
	"slices"
	"time"

	"port67/server/dns/dnsserver"
	"port67/server/dns/zones"
	"port67/storage"
	"port67/storage/config"
)

// namesPerSecond limits the average rate of names in zone transfers, so that a large zone that changes all
// the time is not transferred continuously.
const namesPerSecond = 20_000

// newNames creates the listener that answers DNS queries for client names.
func (n *Node) newNames() *dnsserver.Listener {
	return dnsserver.New(dnsserver.Options{
		Answer: func(message []byte, from netip.Addr) []byte { return n.answerName(message, from, true) },
		Answers: func(message []byte, from netip.Addr) (iter.Seq[[]byte], bool) {
			if n.asksForZone(message, from) {
				return func(yield func([]byte) bool) { n.transfer(message, from, yield) }, true
			}
			return func(yield func([]byte) bool) {
				if reply := n.answerName(message, from, false); reply != nil {
					yield(reply)
				}
			}, false
		},
		Transferred: n.counts.Transferred,
		Outdated:    n.answerMayBeOutdated,
		Dropped:     n.counts.Asked,
		Wanted:      n.hasNames, Log: n.log,
		Opened: func(err error) { n.closed.Note("DNS names", err) },
		Addresses: func() []netip.Addr {
			if n.host.NoDNSPort {
				return nil
			}
			return slices.Concat(n.listener.Addresses(), n.listener.Addresses6(), n.listener.Routed())
		},
	})
}

// answerMayBeOutdated reports whether other nodes may have a newer answer to a query. Inner reverse names do
// not depend on leases, and a resolver asks for up to ten of them in one lookup, so delays would add up.
func (n *Node) answerMayBeOutdated(message []byte) bool {
	return !n.cluster.InTouch() && !zones.AsksForInnerName(message)
}

// asksForZone reports whether a message is answered with a zone transfer.
func (n *Node) asksForZone(message []byte, from netip.Addr) (whole bool) {
	n.cluster.Read(func(v storage.View) { _, whole = zones.TransferOf(v, message, from) })
	return whole
}

// transfer sends the current contents of a zone. It works on a frozen copy of the leases, so it blocks no
// updates.
func (n *Node) transfer(message []byte, from netip.Addr, send func([]byte) bool) {
	var t *zones.Transfer
	var ok bool
	state := n.cluster.Freeze(func(v storage.View) { t, ok = zones.TransferOf(v, message, from) })
	if ok {
		t.Messages(state.Leases)(send)
		n.counts.Asked("NOERROR")
	}
}

// newNotifier creates the notifier that sends NOTIFY messages to secondary servers while this node is the
// leader.
func (n *Node) newNotifier() *dnsserver.Notifier {
	var known notices
	return dnsserver.NewNotifier(func() []dnsserver.Notice {
		if !n.cluster.LeadsUnrivalled() {
			known = notices{}
			return nil
		}
		n.cluster.Read(known.update)
		return known.all
	})
}

// notices holds the NOTIFY messages for the secondary servers that the configuration lists by single address.
type notices struct {
	all    []dnsserver.Notice
	byZone map[string]int // index in all

	// The state for which the messages were composed.
	config   *config.Compiled
	recovers bool
	serial   uint64
}

// update composes the messages of the zones that have changed.
func (n *notices) update(v storage.View) {
	recovers := v.Recovery() != 0
	if v.Config() != n.config || recovers != n.recovers {
		*n = notices{byZone: map[string]int{}, config: v.Config(), recovers: recovers}
	}
	last := n.serial
	n.serial = v.LastSerial()
	if n.serial == last {
		return
	}
	var to []netip.AddrPort
	for _, p := range n.config.Config.DDNS.Transfer {
		if p.IsSingleIP() {
			to = append(to, netip.AddrPortFrom(p.Addr(), 53))
		}
	}
	if len(to) == 0 {
		return
	}
	pause := time.Duration(v.LeaseCount()/namesPerSecond) * time.Second
	for _, z := range zones.NoticesAfter(v, last) {
		notice := dnsserver.Notice{Zone: z.Zone, Serial: z.Serial, Message: z.Message, To: to, Pause: pause}
		if i, ok := n.byZone[z.Zone]; ok {
			n.all[i] = notice
		} else {
			n.byZone[z.Zone] = len(n.all)
			n.all = append(n.all, notice)
		}
	}
}

// hasNames reports whether the nodes answer DNS queries for any domain of client names.
func (n *Node) hasNames() (has bool) {
	n.cluster.Read(func(v storage.View) { has = v.Config() != nil && len(v.Config().AnsweredDomains()) > 0 })
	return has
}

// answerName answers a DNS query.
func (n *Node) answerName(message []byte, from netip.Addr, udp bool) (reply []byte) {
	n.cluster.Read(func(v storage.View) { reply = zones.Answer(v, message, from, udp) })
	n.counts.Asked(zones.Code(reply))
	return reply
}
