package main

import (
	"iter"
	"net/netip"
	"time"

	"port67/cluster/feed"
	"port67/server"
	"port67/server/answering"
	"port67/server/listen/dns"
	"port67/server/names/zones"
	"port67/storage"
)

// asked is the server as bulk leasequery sees it: a node that must not serve clients must not tell of them
// either.
type asked struct {
	*server.Server
	agreement agreement
}

// AnswersLeaseQueries says whether this node may be asked, and by anybody.
func (a asked) AnswersLeaseQueries() bool {
	return a.agreement.Serving() && a.Server.AnswersLeaseQueries()
}

// explainer is the server and its interfaces as the admin API sees them.
type explainer struct {
	*server.Server
	listener  clientListener
	agreement agreement
}

// Served returns how messages come in by the interfaces.
func (e explainer) Served() []answering.Ingress { return e.listener.Served() }

// Trouble says why this node answers nobody; empty if it does.
func (e explainer) Trouble() string {
	if e.agreement.Serving() {
		return ""
	}
	if why := e.agreement.trouble(); why != "" {
		return why
	}
	return "it is not in touch with the cluster"
}

// changes is what the agreement knows of the changes of leases, as active leasequery sees it.
type changes struct {
	*feed.Feed
	agreement
}

// namesPerSecond is how many names are transferred in a second at most, as a rule: a large zone that always
// changes is not always transferred.
const namesPerSecond = 20_000

// newNames makes the port at which the DNS asks for the names of clients.
func (n *node) newNames() *dns.Listener {
	return dns.New(dns.Options{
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
		Wanted:      n.hasNames, Addresses: n.listener.Addresses, Log: n.log,
	})
}

// asksForZone says whether a message gets a whole zone.
func (n *node) asksForZone(message []byte, from netip.Addr) (whole bool) {
	n.agreement.Read(func(v storage.View) { _, whole = zones.TransferOf(v, message, from) })
	return whole
}

// transfer sends a zone as it is now. Nobody waits for that: the leases are frozen.
func (n *node) transfer(message []byte, from netip.Addr, send func([]byte) bool) {
	var t *zones.Transfer
	var ok bool
	state := n.agreement.Freeze(func(v storage.View) { t, ok = zones.TransferOf(v, message, from) })
	if ok {
		t.Messages(state.Leases)(send)
		n.counts.Asked("NOERROR")
	}
}

// newNotifier makes what tells secondary servers of changed zones, while this node leads.
func (n *node) newNotifier() *dns.Notifier {
	var serial uint64
	var recovers bool
	var known []dns.Notice
	return dns.NewNotifier(func() []dns.Notice {
		if !n.agreement.Leads() {
			return nil
		}
		n.agreement.Read(func(v storage.View) {
			if v.LastSerial() != serial || (v.Recovery() != 0) != recovers {
				serial, recovers, known = v.LastSerial(), v.Recovery() != 0, notices(v)
			}
		})
		return known
	})
}

// notices returns what secondary servers are to be told: those that the configuration names by address.
func notices(v storage.View) (out []dns.Notice) {
	var to []netip.AddrPort
	for _, p := range v.Config().Config.DDNS.Transfer {
		if p.IsSingleIP() {
			to = append(to, netip.AddrPortFrom(p.Addr(), 53))
		}
	}
	if len(to) == 0 {
		return nil
	}
	pause := time.Duration(v.LeaseCount()/namesPerSecond) * time.Second
	for _, z := range zones.Notices(v) {
		out = append(out, dns.Notice{Zone: z.Zone, Serial: z.Serial, Message: z.Message, To: to, Pause: pause})
	}
	return out
}

// hasNames says whether clients have names that the nodes answer for.
func (n *node) hasNames() (has bool) {
	n.agreement.Read(func(v storage.View) { has = v.Config() != nil && len(v.Config().AnsweredDomains()) > 0 })
	return has
}

// answerName answers a question to the DNS.
func (n *node) answerName(message []byte, from netip.Addr, udp bool) (reply []byte) {
	n.agreement.Read(func(v storage.View) { reply = zones.Answer(v, message, from, udp) })
	n.counts.Asked(zones.Code(reply))
	return reply
}
