// Package storage is what the cluster remembers, and the only ways in which it may change: a state machine
// that every node feeds with the same log.
//
// The way of a REQUEST: it comes as the command Bind; Apply hands it to bind, which finds out who the client
// is (linkClient), what the client may have and who has it now (candidate), judges whether it gets the
// address (judge), and books it for the client and for nobody else (grant). What came of it is a Result; the
// reply is made from that.
//
//	state.go               what is remembered, and by which addresses clients know the cluster
//	command.go joint.go    what can change it, and what comes of that; several commands of one message
//	apply.go               Apply: one entry of the log, command by command
//	bind.go                whether a client gets the address that it names
//	identity.go entitle.go who a client is, and which leases are its own; to what it is entitled
//	choose.go              which address suits a client
//	booking.go quota.go    for how long an address is promised, and how many may be held
//	bootp.go ia.go         what is otherwise for clients that speak BOOTP, and for those of IPv6
//	apply_lease.go         offers, releases, and what operators do to leases
//	apply_decline.go       addresses that somebody else uses
//	apply_config.go        a configuration comes into force
//	apply_reservation.go   reservations beside the configuration
//	apply_receiver.go      who is told what happens, and how far
//	apply_cluster.go       nodes, buckets, tokens, levels
//	recovery.go            how a cluster begins that is restored from a backup, until it knows all clients
//	restored.go waits.go   which leases of the backup are certain; how long each pool stays closed
//	view.go                what those see who decide or show; how a search for an address went
//	uncommitted.go         bookings in the last entries of a surviving node's log
//	snapshot.go encode.go  the state as octets
//	digest.go              whether two nodes have the same state, and whether it can be true
//
// This package is pure.
package storage

import (
	"cmp"
	"net/netip"
	"slices"

	"port67/storage/access"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/receiver"
	"port67/storage/reservation"
	"port67/storage/zone"
)

// State is everything the cluster remembers. Apply changes it, and nothing else does; whoever applies or
// freezes has it alone, reading is safe beside reading.
type State struct {
	clock     lease.Instant
	index     uint64
	anomalies uint64 // commands that could not be
	dated     dated  // the wall time of a recent entry, for a restore (level 4)

	leases   *lease.Table
	declines []declined // of the last day, oldest first

	// What follows changes seldom; whatever changes it calls settled.changed.
	identity identity
	level    uint32
	revision uint64
	config   *config.Compiled      // nil before the first one
	text     []byte                // config as snapshots keep it
	history  []Revision            // oldest first
	buckets  [lease.Buckets]NodeID // whoever changes them calls noteOwners
	epoch    uint64
	nodes    []Node   // by ID; whoever changes them calls noteNodes
	tokens   []Token  // by Hash
	formers  []former // server identifiers of the past, oldest first
	// recovery is until when clients may hold addresses that this cluster does not know of; 0 if it was never
	// restored from a backup.
	recovery lease.Instant
	// waits has the addresses for which the recovery ends earlier (level 4). It is never changed in place.
	waits waits
	// doubt is until when such clients may have leases that are longer than any that was known: addresses are
	// probed before somebody new gets them (level 3).
	doubt lease.Instant
	// slowPools are where it takes longer than recovery until nobody uses an address that this cluster does
	// not know of (level 3).
	slowPools []SlowPool
	// reassigned are the addresses, and the first ones of prefixes, whose reservations are younger than the
	// backup, in order, until the recovery is over (level 3).
	reassigned []netip.Addr

	// own says which living member has an address as its own. It follows from nodes.
	own map[netip.Addr]NodeID
	// ownership follows from nodes and buckets.
	ownership ownership
	// known6 follows from identity; whoever changes that calls noteIdentity.
	known6 known6

	// serials are those of the zones for which the nodes answer (level 3).
	serials zone.Serials

	// reservations are those that stand beside the configuration (level 3).
	reservations *reservation.Book

	// access changes with every login, so it has a digest of its own.
	access       access.Book
	accessDigest cache
	// zones has what stands in the zones of DNS servers. Whoever changes what is no record calls
	// zonesDigest.changed.
	zones       *zone.Table
	zonesDigest cache
	// receivers are told what happens (level 3). Whoever changes them calls receiversDigest.changed.
	receivers       receiver.Table
	receiversDigest cache
	// trail is in the digest by its last hash, which stands for all of it.
	trail access.Trail

	settled       cache
	digestHistory digestHistory

	// trace is told how addresses are looked for; nil but in a copy made by View.Traced.
	trace *Trace
}

// ownership is who does what: the buckets of each node that has any, and the members that have some and none,
// by ID.
type ownership struct {
	owned         map[NodeID]lease.BucketSet
	serving, idle []NodeID
}

// identity is who the cluster is, and the authority that vouches for its nodes.
type identity struct {
	clusterID string
	caCert    []byte
	caKey     []byte
	// uuid is by what clients of IPv6 know the cluster, if it was restored from a backup: that of the cluster
	// that it was. Empty: it follows from caKey.
	uuid []byte
}

// known6 is what every message of DHCPv6 needs of the identity.
type known6 struct {
	duid   []byte   // View.ServerDUID
	spread [32]byte // the secret from which follows where a client's search for an address begins
}

// noteIdentity notes that the identity changed.
func (s *State) noteIdentity() {
	u := s.identity.uuid
	if len(u) == 0 {
		secret := ViewOf(s).Secret("server DUID")
		u = secret[:16]
		u[6], u[8] = u[6]&0x0f|0x80, u[8]&0x3f|0x80 // version 8, made as we like (RFC 9562 §5.8)
	}
	s.known6 = known6{append([]byte{0, 4}, u...), ViewOf(s).Secret("addresses")}
}

// Token admits one new node. A spent one stays until it expires, so that its node may ask twice.
type Token struct {
	Hash    [32]byte
	Expires lease.Instant
	UsedBy  NodeID // empty: not spent
}

// declined is one DHCPDECLINE that was honoured.
type declined struct {
	at   lease.Instant
	addr netip.Addr
	key  lease.Key
}

// New returns the state of a cluster that has not been founded.
func New() *State {
	return &State{
		clock: lease.Genesis, leases: lease.NewTable(), access: access.NewBook(nil, nil), zones: zone.NewTable(),
		reservations: reservation.NewBook(),
	}
}

func (s *State) founded() bool { return s.identity.clusterID != "" }

// node returns one member.
func (s *State) node(id NodeID) (Node, bool) {
	i, ok := s.findNode(id)
	if !ok {
		return Node{}, false
	}
	n := s.nodes[i]
	n.Addresses = slices.Clone(n.Addresses)
	return n, true
}

func (s *State) findNode(id NodeID) (int, bool) {
	return slices.BinarySearchFunc(s.nodes, id, func(n Node, id NodeID) int { return cmp.Compare(n.ID, id) })
}

func (s *State) nodeList() []Node {
	out := slices.Clone(s.nodes)
	for i := range out {
		out[i].Addresses = slices.Clone(out[i].Addresses)
	}
	return out
}

// noteOwners notes that the members changed, or who owns which bucket.
func (s *State) noteOwners() {
	d := ownership{owned: make(map[NodeID]lease.BucketSet)}
	for b, owner := range s.buckets {
		if owner != "" {
			set := d.owned[owner]
			set.Add(uint8(b))
			d.owned[owner] = set
		}
	}
	for i := range s.nodes {
		n := &s.nodes[i]
		_, owns := d.owned[n.ID]
		switch {
		case n.Removed:
		case owns:
			d.serving = append(d.serving, n.ID)
		default:
			d.idle = append(d.idle, n.ID)
		}
	}
	s.ownership = d
	s.settled.changed()
}

// changedNodes is noteNodes for who changes them: their names are in every zone.
func (s *State) changedNodes() {
	s.noteNodes()
	s.serials.ChangedAll()
}

// noteNodes notes that the members changed.
func (s *State) noteNodes() {
	s.own = make(map[netip.Addr]NodeID)
	for i := range s.nodes {
		n := &s.nodes[i]
		if n.Removed {
			continue
		}
		for _, a := range n.Addresses {
			if _, taken := s.own[a]; !taken {
				s.own[a] = n.ID
			}
		}
	}
	s.noteOwners()
}

// isOwn says whether a is a living member's own address: no client can have it, whatever pools and
// reservations say.
func (s *State) isOwn(a netip.Addr) bool { _, ok := s.own[a]; return ok }

// whyNotOpen says for people why an address that is reserved to nobody else is not the client's to have.
func (s *State) whyNotOpen(a netip.Addr) string {
	id, ok := s.own[a]
	if !ok {
		return "in no pool that is open to the client"
	}
	name := string(id)
	if n, known := s.node(id); known && n.Name != "" {
		name = n.Name
	}
	return "the own address of node " + name + ": exclude it from the pools"
}

// ownerOfAddress prefers a living member: a removed one's address may have been given to its successor.
func (s *State) ownerOfAddress(a netip.Addr) (NodeID, bool) {
	if id, ok := s.own[a]; ok {
		return id, true
	}
	var past NodeID
	for i := range s.nodes {
		if slices.Contains(s.nodes[i].Addresses, a) {
			past = s.nodes[i].ID
		}
	}
	return past, past != ""
}

// What is remembered of former server identifiers: for longer than all but the longest leases, after which no
// client names them any more, and so many of them.
const (
	formerKept lease.Seconds = 30 * 86400
	formerMax                = 1024
)

// former is an address that was a server identifier of the cluster: a living node has moved, or a service
// address was taken out of the configuration. Clients that were served under it still name it (HA-001).
type former struct {
	addr  netip.Addr
	until lease.Instant // when it is forgotten: it may be another server's by then
}

// retire notes that these addresses are no server identifiers any more.
func (s *State) retire(gone []netip.Addr) {
	if len(gone) == 0 {
		return
	}
	gone = gone[max(0, len(gone)-formerMax):]
	kept := make([]former, 0, len(s.formers)+len(gone))
	for _, f := range s.formers {
		if !slices.Contains(gone, f.addr) {
			kept = append(kept, f)
		}
	}
	for _, a := range gone {
		kept = append(kept, former{a, s.clock.Add(formerKept)})
	}
	s.formers = kept[max(0, len(kept)-formerMax):]
	s.settled.changed()
}

// retireNode notes the addresses that a node had and has no more.
func (s *State) retireNode(before, now *Node) {
	var gone []netip.Addr
	for _, a := range before.Addresses {
		if !slices.Contains(now.Addresses, a) {
			gone = append(gone, a)
		}
	}
	s.retire(gone)
}

// retireService notes the service addresses of the configuration in force that updated does not have.
func (s *State) retireService(updated *config.Compiled) {
	if s.config == nil {
		return
	}
	var gone []netip.Addr
	for i := range s.config.Config.Subnets {
		a := s.config.Config.Subnets[i].ServiceAddress
		if _, stays := updated.ServiceAddress(a); a.IsValid() && !stays {
			gone = append(gone, a)
		}
	}
	s.retire(gone)
}

// pruneFormers forgets what was kept for long enough.
func (s *State) pruneFormers() {
	n := 0
	for n < len(s.formers) && s.formers[n].until <= s.clock {
		n++
	}
	if n > 0 {
		s.formers = slices.Clone(s.formers[n:])
		s.settled.changed()
	}
}

func (s *State) isFormer(a netip.Addr) bool {
	return slices.ContainsFunc(s.formers, func(f former) bool { return f.addr == a })
}

// ServiceHolder returns the node whose turn it is to have a service address, none if no node can. It follows
// the buckets, so that it moves away from a node that is silent or drained with them, by the log: the owner
// of the address's bucket, or the next node that serves and has an address of its own in the subnet.
func (v View) ServiceHolder(a netip.Addr) (NodeID, bool) {
	if v.s.config == nil {
		return "", false
	}
	subnet, ok := v.s.config.ServiceAddress(a)
	if !ok {
		return "", false
	}
	serving := v.s.ownership.serving
	first := max(0, slices.Index(serving, v.s.buckets[lease.AddrBucket(a)]))
	for i := range serving {
		id := serving[(first+i)%len(serving)]
		if n, known := v.s.node(id); known && slices.ContainsFunc(n.Addresses, subnet.Prefix.Contains) {
			return id, true
		}
	}
	return "", false
}

// ServiceAddressesOf returns the service addresses that are a node's turn to have, ascending.
func (v View) ServiceAddressesOf(id NodeID) (mine []netip.Addr) {
	if v.s.config == nil {
		return nil
	}
	for _, subnet := range v.s.config.Subnets() {
		if holder, ok := v.ServiceHolder(subnet.ServiceAddress); ok && holder == id {
			mine = append(mine, subnet.ServiceAddress)
		}
	}
	slices.SortFunc(mine, netip.Addr.Compare)
	return mine
}
