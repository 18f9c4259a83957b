// Package coverage finds out which nodes receive the broadcasts of which clients, and whether their answers
// reach these clients (design/results.md). No decision about a client's address depends on it.
//
//	table.go          what this node has received
//	report.go         the same for other nodes, with the links and the faults of this moment
//	collector.go      the reports of the other nodes
//	file.go           the file of the table
//	agents.go         which sources are the same relay agent, or forward the same messages
//	segments.go       the comparison of the reports
//	results.go        what the clients show about each node
//	condition.go      whether this node should have shared addresses
//	formerrecords.go  the records that releases before 1.0.0 have stored
//
// # Who receives the messages
//
// A node notes the source of each message that a client sends to all servers. It does so before any decision,
// because a follower decides about few of these messages.
//
// A node misses a relay agent if the agent's messages reach only other nodes while this node is running. The
// duration of a fetch counts in favour of each node, so that a slow line raises no false alarm. If the node
// was not running, the result is unproven, which raises no alarm: otherwise every rolling upgrade of a quiet
// site would stop.
//
// A node without a leader may be cut off together with its room. So it counts as not running, and the
// messages that it receives do not count against other nodes. That includes the 5 s before the node notices
// the loss. A node compares the reports every 30 s, so a more recent miss can be unproven until the agent
// forwards its next client.
//
// A sender counts as a relay agent for the forecast only after a client has completed a lease through it,
// because scanners and monitoring checks often ask only one node. If a subnet has a server-identifier that no
// node has, a node that has not received its relay agents is only unproven, because a load balancer keeps an
// agent on one node until that node fails.
//
// The two routers of a VRRP pair forward the same messages, so it is enough if each reaches another node. Two
// leaves of a stretched VLAN do not, even if a virtual machine moves between them. So agents count as one
// only if they have forwarded the same exchange: the same client, transaction ID and kind of message, at the
// same time. Each record has a sample of the last week's exchanges, which keeps a pair joined while one of
// its nodes is down. Limit: a machine that moves between two retransmissions of one message joins its two
// leaves for a while.
//
// All leaves of a fabric send the same DHCPv6 link address, so a DHCPv6 agent is identified by its link
// address and its source address. A router that sends from several addresses still counts as one agent,
// because it forwards the same exchanges from each. If a message passes through several agents, the nodes see
// only the source address of the last agent. A node that knows 4,096 sources identifies further DHCPv6 agents
// only by their link address, so that its report stays small. All leaves of such a VLAN then count as one
// agent.
//
// Although a node notices that its firewall drops requests, doctor still reads the rules of nftables and
// iptables. It names the rule and the command that repairs it, also before any client has asked.
//
// To move a service address, the leader exchanges its bucket. Addresses with the same last octet share a
// bucket, so one of them stays if the bucket's owner is attached only to the others.
//
// This package is a shell.
package coverage

import (
	"hash/fnv"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"port67/server/dhcp"
	"port67/server/diag/delivery"
	"port67/storage/config"
)

const (
	// sourcesMax bounds the table. When it is full, new sources stay unjudged until old ones expire.
	sourcesMax = 32_768
	// sendersMax is the size of the table from which new DHCPv6 agents are known only by their link address.
	// A fabric has an agent for each leaf in each VLAN.
	sendersMax = 4096
	// keepFor is the time after its last message for which a source is remembered.
	keepFor = 7 * 24 * time.Hour
	// burstMillis is the time for which messages are counted together.
	burstMillis = 1000
	// noticeMax is the time within which a node notices that it has lost its leader.
	noticeMax = 5 * time.Second
)

// burst counts the messages that arrived within burstMillis from At. Times are Unix time in milliseconds.
type burst struct {
	At, Count int64
	Client    uint32 `json:",omitzero"` // the smallest hash of their clients
	Exchange  uint32 `json:",omitzero"` // the smallest hash of their exchanges
}

// Evidence summarizes the messages that a node has received from one source.
type Evidence struct {
	To     netip.Addr `json:",omitzero"` // the destination of the last message
	Last   int64
	Bursts [4]burst // newest first
	// Clients holds the smallest hashes of all clients, ascending and padded with 0.
	Clients [4]uint32
	// Exchanges is the same for the exchanges within keepFor. Two sources that forward the same messages have
	// the same sightings, however many messages there are. Files of releases before 1.0.0 lack it.
	Exchanges [4]sighting `json:",omitzero"`
	// Partner keeps the source joined with another agent after the samples of that agent have moved on.
	Partner partner `json:",omitzero"`
	// NoLease is true until a client of the relay agent has completed a lease.
	NoLease bool `json:",omitzero"`
}

func (e *Evidence) note(client, exchange uint32, at int64) {
	if since := at - e.Bursts[0].At; since < 0 || since >= burstMillis {
		copy(e.Bursts[1:], e.Bursts[:])
		e.Bursts[0] = burst{At: at, Client: client, Exchange: exchange}
	}
	e.Bursts[0].Count++
	e.Bursts[0].Client = min(e.Bursts[0].Client, client)
	e.Bursts[0].Exchange = min(e.Bursts[0].Exchange, exchange)
	e.Last = at
	e.noteClient(client)
	e.noteExchange(exchange, at)
	if at-e.Partner.At > partnerFor.Milliseconds() {
		e.Partner = partner{}
	}
}

func (e *Evidence) noteClient(client uint32) {
	i := slices.IndexFunc(e.Clients[:], func(h uint32) bool { return h == 0 || h >= client })
	if i >= 0 && e.Clients[i] != client {
		copy(e.Clients[i+1:], e.Clients[i:])
		e.Clients[i] = client
	}
}

// entry is one source in the table.
type entry struct {
	delivery.Origin
	Evidence
	From      netip.Addr `json:",omitzero"` // the source address of the last message
	Interface string     // on which it arrived
	Links     []string   // as last found in the configuration
	Own       bool       // To was an address of this node
	// Urgent is true if To is a service address or may be an anycast address, so that only one node receives
	// each message.
	Urgent  bool            `json:",omitzero"`
	Results delivery.Record `json:",omitzero"`
}

// tried returns the time of the last message, even if the firewall has dropped it.
func (e *entry) tried() int64 { return max(e.Last, e.Results.Doubted) }

// Host holds the facts about this node that say whether it can still serve a source.
type Host struct {
	Config   *config.Compiled // nil: none yet
	Attached []dhcp.Ingress   // the interfaces that are served and have a carrier
	// Addresses are those on which the node receives requests, shared addresses included.
	Addresses []netip.Addr
	// Obstacle returns why the node cannot send to an address in a VRF, or "". from may be invalid.
	// gateway is true if the next hop does not answer.
	Obstacle func(from, to netip.Addr, vrf int) (why string, gateway bool)
}

// Table holds the sources from which this node has received broadcasts. It is safe for concurrent use.
type Table struct {
	config func() *config.Compiled
	sweep  func()        // makes the server call Shown
	news   chan struct{} // capacity 1; signals evidence of a fault on an urgent path

	mu      sync.Mutex
	started time.Time // since when the table can record new sources, and the node has a leader
	entries map[delivery.Origin]*entry
	// missed holds the sources of other nodes that this node has been found to miss. So the finding outlasts a
	// restart of this node, and the removal of the other. It also holds the sources that send to a shared
	// address.
	missed map[path]Source
	// forgotten holds the time at which an operator has had a relay agent forgotten. Its earlier messages do not
	// count, whichever node reports them.
	forgotten map[netip.Addr]int64
	ignored   int64 // the time of the last message whose source got no entry
	confirmed int64 // when this node has last served a client at a shared address
	received  bool  // any source has reached this node
}

// path identifies a Source.
type path struct {
	link string
	agentID
}

// saved is the content of the file of a Table.
type saved struct {
	Entries   []entry
	Missed    []Source
	Forgotten map[netip.Addr]int64 `json:",omitempty"`
}

// NewTable returns an empty Table. current returns the active configuration, or nil.
func NewTable(current func() *config.Compiled, now time.Time) *Table {
	return &Table{
		config: current, news: make(chan struct{}, 1), started: now, entries: map[delivery.Origin]*entry{},
		missed: map[path]Source{}, forgotten: map[netip.Addr]int64{},
		sweep: func() {},
	}
}

// clientOf returns the hash of a message's client, which is never 0.
func clientOf(g *dhcp.PacketSummary) uint32 {
	hash := fnv.New32a()
	_, _ = hash.Write(g.Client) // It never fails.
	return hash.Sum32() | 1
}

// Asked records a message that has reached this node.
func (t *Table) Asked(in dhcp.Ingress, g dhcp.PacketSummary, at time.Time) {
	k, ok := delivery.OriginOf(&in, &g)
	if !ok {
		return
	}
	client := clientOf(&g)
	exchange := exchangeOf(&g)
	t.mu.Lock()
	defer t.mu.Unlock()
	e := t.enter(k, &in, at)
	if e == nil {
		t.ignored = at.UnixMilli()
		return
	}
	t.received = true
	e.note(client, exchange, at.UnixMilli())
	e.Results.Asked()
}

// entryOf returns the entry of k, or else that of its link address, or nil. t.mu is held.
func (t *Table) entryOf(k delivery.Origin) *entry {
	if e := t.entries[k]; e != nil || !k.Sender.IsValid() {
		return e
	}
	k.Sender = netip.Addr{}
	return t.entries[k]
}

// enter returns the entry of k, with the addresses of a message. It returns nil for a relay agent without a
// subnet, because forged agents would fill the table. t.mu is held.
func (t *Table) enter(k delivery.Origin, in *dhcp.Ingress, at time.Time) *entry {
	e := t.entryOf(k)
	if e == nil {
		if len(t.entries) >= sendersMax {
			k.Sender = netip.Addr{}
		}
		c := t.config()
		if c == nil { // The node has not applied its log yet, so it must not seem to miss this message.
			t.started = at
		}
		e = &entry{Origin: k, From: in.Src.Addr(), Evidence: Evidence{NoLease: k.Relay.IsValid()}}
		if e.Links = e.links(c, in); len(e.Links) == 0 || len(t.entries) >= sourcesMax {
			return nil
		}
		t.entries[k] = e
	}
	if e.To != in.Dst || at.UnixMilli()-e.Bursts[0].At >= burstMillis {
		e.Own = slices.Contains(in.Loopback, in.Dst) || has(in.Prefixes, in.Dst) || has(in.Prefixes6, in.Dst)
		e.Urgent = t.urgent(in)
	}
	e.To, e.From, e.Interface = in.Dst, in.Src.Addr(), in.Interface
	return e
}

// Relayed returns the addresses of this node to which relay agents have sent, by receiving interface.
func (t *Table) Relayed(now time.Time) map[string][]netip.Addr {
	out := map[string][]netip.Addr{}
	for _, e := range t.list(time.Time{}, now) {
		if e.Relay.IsValid() && e.To.IsGlobalUnicast() && !slices.Contains(out[e.Interface], e.To) {
			out[e.Interface] = append(out[e.Interface], e.To)
		}
	}
	return out
}

// noteNoLeader records that this node has no leader. The network may be split, so the messages of this time
// show neither that this node misses a source, nor that other nodes do.
func (t *Table) noteNoLeader(now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.started = now
	from := now.Add(-noticeMax).UnixMilli()
	for _, e := range t.entries {
		for i := range e.Bursts {
			if e.Bursts[i].At >= from {
				e.Bursts[i].Count = 0
			}
		}
	}
}

func (t *Table) since() time.Time {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.started
}

func has(own []netip.Prefix, a netip.Addr) bool {
	return slices.ContainsFunc(own, func(p netip.Prefix) bool { return p.Addr() == a })
}

// list forgets the expired entries, and returns copies of those with a message after a time.
func (t *Table) list(after, now time.Time) (out []entry) {
	t.sweep()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.remove(func(e *entry) bool { return now.Sub(time.UnixMilli(e.tried())) > keepFor })
	for _, e := range t.entries {
		e.Results.FollowClock(now.UnixMilli())
		if e.tried() >= after.UnixMilli() {
			out = append(out, *e)
		}
	}
	return out
}

// remove removes entries. t.mu is held.
func (t *Table) remove(doomed func(*entry) bool) {
	maps.DeleteFunc(t.entries, func(_ delivery.Origin, e *entry) bool { return doomed(e) })
}

// forget removes what is known about a relay agent up to a time, if its address is valid.
func (t *Table) forget(relay netip.Addr, until int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if relay.IsValid() && until > t.forgotten[relay] {
		t.forgotten[relay] = until
		t.remove(func(e *entry) bool { return agentOf(&e.Origin).has(relay) && e.tried() <= until })
		maps.DeleteFunc(t.missed, func(p path, s Source) bool { return p.has(relay) && s.tried() <= until })
	}
}

// forgottenAgents returns a copy of forgotten, without the agents that all nodes have forgotten anyway.
func (t *Table) forgottenAgents(now time.Time) map[netip.Addr]int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.forgotten, func(_ netip.Addr, at int64) bool {
		return now.Sub(time.UnixMilli(at)) > keepFor
	})
	return maps.Clone(t.forgotten)
}

// learn records which segments this node, the member self, misses and receives.
func (t *Table) learn(segments []*Segment, self int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, g := range segments {
		misses := !(g.Hear | g.Unproven).Has(self) && g.Faults[self] == ""
		for _, s := range g.sources {
			p := path{s.Link, s.agent()}
			newer := s.member != self && !s.Missed && s.tried() > p.forgottenAt(t.forgotten) &&
				s.tried() > t.missed[p].Last && len(t.missed) < sourcesMax
			copied := Source{Link: s.Link, Relay: s.Relay, Sender: s.Sender, Evidence: s.Evidence, Missed: true}
			switch copied.Last = s.tried(); {
			case newer && !misses && (s.To == g.Shared || g.balanced) && s.Back.IsValid():
				copied.Back = s.Back
				t.missed[p] = copied
			case g.Hear.Has(self) && (!t.missed[p].Back.IsValid() || !g.Shared.IsValid()):
				delete(t.missed, p)
			case newer && misses:
				t.missed[p] = copied
			}
		}
	}
	t.learnLeases(segments)
	t.learnPartners(segments)
}

// learnLeases records the relay agents through which other nodes have completed a lease, so that the finding
// outlasts these nodes. t.mu is held.
func (t *Table) learnLeases(segments []*Segment) {
	established := map[agentID]bool{}
	for _, g := range segments {
		for _, s := range g.sources {
			established[s.agent()] = established[s.agent()] || g.Established
		}
	}
	for _, e := range t.entries {
		e.NoLease = e.NoLease && !established[agentOf(&e.Origin)]
	}
	for p, s := range t.missed {
		s.NoLease = s.NoLease && !established[p.agentID]
		t.missed[p] = s
	}
}

// misses forgets the expired sources in missed, and returns the others.
func (t *Table) misses(now time.Time) []Source {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.missed, func(_ path, s Source) bool { return now.Sub(time.UnixMilli(s.Last)) > keepFor })
	return slices.Collect(maps.Values(t.missed))
}

// restore adds the content of the file. It is called before the first message arrives.
func (t *Table) restore(old *saved) {
	old.addSenders()
	t.mu.Lock()
	defer t.mu.Unlock()
	for i := range old.Entries {
		old.Entries[i].Results.Restore()
		t.received = t.received || old.Entries[i].Last != 0
		t.entries[old.Entries[i].Origin] = &old.Entries[i]
	}
	maps.Copy(t.forgotten, old.Forgotten)
	for _, s := range old.Missed {
		t.missed[path{s.Link, s.agent()}] = s
	}
}
