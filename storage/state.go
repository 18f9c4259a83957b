// Package storage holds the replicated state of the cluster and the commands that change it. It is a state
// machine to which every node applies the same Raft log.
//
// A REQUEST arrives as the command Bind. Apply passes it to bind, which identifies the client (linkClient),
// collects the client's entitlement and the current holder of the address (candidate), decides whether the
// client gets the address (judge), and books the address for that client alone (grant). The reply is built
// from the Result.
//
//	state.go                the state, and the cluster's server identifiers
//	command.go batch.go     commands and their results; several commands for one message
//	errors.go               the errors of proposing a command
//	kinds.go                one row for each kind of command
//	level.go                the feature level that each command needs
//	apply.go                Apply: one log entry, command by command
//	bind.go judge.go        whether a client gets the address that it requests
//	identity.go entitle.go  a client's identity and leases; the addresses that it is entitled to
//	choose.go               the choice of an address for a client
//	move.go                 the next address of a client that must leave its address
//	edges.go                addresses that end in .0 or .255, which are chosen last
//	booking.go quota.go     the length of a booking; limits on the number of leases
//	terms.go machines.go    firm and revocable leases; proof that two machines use one address
//	cards.go                one client on several network cards
//	olddevice.go            the lease of a device whose reserved address has passed to another device
//	pinned.go               reservations that are served without a quorum; the waits after them
//	pinnedclients.go        the identities that get such a reservation
//	effect.go               what a planned change would do to pinned addresses
//	handoveradvice.go       whether a lease would pass to another identity, for advice
//	splitcard.go            why a card of such a reservation keeps its usual client identifier
//	provisional.go          leases that may still turn out to belong to firmware
//	shared.go               the addresses that two machines use now
//	bootp.go ia.go          special rules for BOOTP clients and DHCPv6 clients
//	names.go                the names of clients that move, send none, or have a reserved name
//	apply_lease.go          offers, releases, and operators' lease commands
//	apply_import.go         leases that another server has granted
//	apply_decline.go        addresses that were found in use
//	apply_config.go         activation of a configuration
//	trail.go                the old and new values of audit records
//	dryrun.go               the refusal that an operator's command would get
//	apply_reservation.go    reservations that are stored outside the configuration
//	apply_source.go         inventories that own reservations
//	apply_sync.go           the result of the last run of dhcpctl sync
//	apply_receiver.go       event receivers and their progress
//	apply_cluster.go        nodes, buckets, tokens, levels
//	drain.go                drained nodes, and the causes
//	ticket.go               the ticket of an arbiter, and the last automatic take-over
//	apply_authority.go      the replacement of the certificate authority
//	recovery.go             the recovery after a restore from a backup
//	restored.go waits.go    which leases of the backup are certain; how long each pool stays closed
//	forecast.go             how long a restore or a change would close the pools
//	waittext.go             the waits of a recovery, described for operators
//	restoreevidence.go      what a restore has read besides the restored state
//	caution.go              the numbers, credentials and labels of a restored cluster
//	parts.go                the history of each text of the configuration
//	lastfiles.go            the last file of each account
//	recoveryend.go          the end of a recovery, and of its precautions
//	predecessor.go          what a cluster keeps of the nodes that it has continued without
//	dates.go                what follows wall time: the calendar, join tokens, serial numbers
//	view.go                 read-only access to the state; traces of address searches
//	uncommitted.go          bookings in the last entries of a surviving node's log
//	replaced.go             the configurations of the last minute before a take-over
//	snapshot.go             the format of a snapshot
//	sections.go             the table of its sections; accesssections.go: accounts and the audit trail
//	coder.go encode.go      the fields of a section, in both directions
//	fork.go                 a private state that shares its data with a frozen one
//	digest.go               comparison of states between nodes; consistency checks
//	formerrules.go          the longer rules of lower feature levels
//	formerwaits.go          the waits of clusters below feature level 10
//	formerstate.go          the conversion of the state when the feature level rises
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
	"port67/storage/reservation/pinned"
	"port67/storage/zone"
)

// State is the replicated state of the cluster. Only Apply changes it. Concurrent reads are safe, but
// applying or freezing needs exclusive access.
type State struct {
	clock     lease.Instant
	index     uint64
	anomalies uint64      // number of commands refused as Internal
	dated     clockAnchor // the wall time of a recent entry, for a restore (level 4)

	leases   *lease.Table
	declines []declineRecord // declines of the last day (hour below level 3), oldest first

	// The following fields seldom change. Code that changes them must call settled.changed.
	identity identity
	level    uint32
	revision uint64
	config   *config.Compiled      // nil until the first configuration is set
	text     []byte                // config as it is stored in snapshots
	replaced []replacedConfig      // oldest first; never changed in place (level 11)
	buckets  [lease.Buckets]NodeID // call noteOwners after a change
	epoch    uint64
	nodes    []Node             // sorted by ID; call noteNodes after a change
	tokens   []Token            // sorted by Hash
	formers  []formerIdentifier // former server identifiers, oldest first
	// calendar holds the dates of past instants (level 7).
	calendar *lease.Calendar
	recovery recovery
	// arbitration holds the ticket for an automatic take-over (level 11).
	arbitration arbitration
	// main is the main text. parts has the named parts by name, and is never changed in place (level 12).
	main  Part
	parts []Part

	// own maps each address of a current member to that member. It is derived from nodes.
	own map[netip.Addr]NodeID
	// ownership is derived from nodes and buckets.
	ownership ownership
	// known6 is derived from identity. Call noteIdentity after changing identity.
	known6 identityCache6

	// serials are the serial numbers of the zones that the nodes serve (level 3).
	serials zone.Serials

	// reservations are the reservations that are stored outside the configuration (level 3).
	reservations *reservation.Book

	// access changes with every login, so it has its own digest.
	access       access.Book
	accessDigest cache
	// zones holds the records that are in the zones of DNS servers. Code that changes anything but a record
	// must call zonesDigest.changed.
	zones       *zone.Table
	zonesDigest cache
	// receivers are the event receivers (level 3). Call receiversDigest.changed after a change.
	receivers       receiver.Table
	receiversDigest cache
	// sources are in the order of the configuration, and never changed in place (level 5). Call
	// sourcesDigest.changed after a change.
	sources       []SourceState
	sourcesDigest cache
	// ended holds the addresses whose reservation was served without a quorum (level 6). Call setEnded.
	ended       pinned.Waits
	endedDigest cache
	// regrants is the result of View.Regrants. It is in no digest and no snapshot.
	regrants uint64
	// trail enters the digest through its last hash, which covers all of its records.
	trail access.Trail

	settled       cache
	digestHistory digestHistory

	// trace records address searches. It is nil except in a copy made by View.Traced.
	trace *Trace

	drainCauses map[NodeID]DrainCause // of the nodes; never modified
}

// ownership holds the buckets of each node that owns any, and the members with and without buckets, sorted by
// ID.
type ownership struct {
	owned         map[NodeID]lease.BucketSet
	serving, idle []NodeID
}

// identity holds the cluster's ID and the certificate authority for its nodes.
type identity struct {
	clusterID string
	caCert    []byte
	caKey     []byte
	// uuid identifies the cluster to DHCPv6 clients after a restore or a replacement of the authority: it is
	// the UUID from before. If it is empty, the UUID is derived from caKey.
	uuid   []byte
	second secondAuthority // level 5
}

// identityCache6 caches the values derived from the identity that every DHCPv6 message needs.
type identityCache6 struct {
	duid   []byte   // View.ServerDUID
	spread [32]byte // the secret that determines where the search for a client's address begins
}

// noteIdentity recomputes known6 after the identity has changed.
func (s *State) noteIdentity() {
	u := s.identity.uuid
	if len(u) == 0 {
		secret := ViewOf(s).Secret("server DUID")
		u = secret[:16]
		u[6], u[8] = u[6]&0x0f|0x80, u[8]&0x3f|0x80 // version 8, custom format (RFC 9562 §5.8)
	}
	s.known6 = identityCache6{append([]byte{0, 4}, u...), ViewOf(s).Secret("addresses")}
}

// Token admits one new node. A spent token is kept until it expires, so that its node can repeat the request.
type Token struct {
	Hash    [32]byte
	Expires lease.Instant
	UsedBy  NodeID // empty: not spent
	// Makers names the accounts whose rights have created the token. The token ends when one of them is deleted
	// or loses these rights. The slice is never changed.
	Makers []string
}

// declineRecord is one DHCPDECLINE that was honoured.
type declineRecord struct {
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
	return s.nodes[i].clone(), true
}

func (s *State) findNode(id NodeID) (int, bool) {
	return slices.BinarySearchFunc(s.nodes, id, func(n Node, id NodeID) int { return cmp.Compare(n.ID, id) })
}

func (s *State) nodeList() []Node {
	out := slices.Clone(s.nodes)
	for i := range out {
		out[i] = out[i].clone()
	}
	return out
}

// noteOwners recomputes ownership after the members or the bucket owners have changed.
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
		case n.Removed, n.Witness:
		case owns:
			d.serving = append(d.serving, n.ID)
		default:
			d.idle = append(d.idle, n.ID)
		}
	}
	s.ownership = d
	s.settled.changed()
}

// changedNodes calls noteNodes and raises the serial numbers of all zones, because every zone contains the
// names of the nodes.
func (s *State) changedNodes() {
	s.noteNodes()
	s.serials.ChangedAll()
}

// noteNodes recomputes own and ownership after the members have changed.
func (s *State) noteNodes() {
	s.own = make(map[netip.Addr]NodeID)
	for i := range s.nodes {
		n := &s.nodes[i]
		if n.Removed {
			continue
		}
		for _, a := range n.ownAddresses() {
			if _, taken := s.own[a]; !taken {
				s.own[a] = n.ID
			}
		}
	}
	s.noteOwners()
}

// isOwn reports whether a is the address of a current member. No client can get such an address, regardless
// of pools and reservations.
func (s *State) isOwn(a netip.Addr) bool { _, ok := s.own[a]; return ok }

// coversOwn reports whether a begins a prefix of a pool, and that prefix contains an address of a member.
// The search for a free prefix skips it. A router that has or names the prefix still gets it, because the
// member may be behind that router.
func (s *State) coversOwn(a netip.Addr) bool {
	if !a.Is6() || s.config == nil {
		return false
	}
	sub, ok := s.config.SubnetOf(a)
	if !ok || !sub.Delegates {
		return false
	}
	pool, ok := sub.PoolOf(a)
	if !ok {
		return false
	}
	prefix := netip.PrefixFrom(a, int(pool.Length))
	return slices.ContainsFunc(s.nodes, func(n Node) bool {
		return !n.Removed && slices.ContainsFunc(n.Addresses6, prefix.Contains)
	})
}

// whyNotOpen returns a readable reason why a client cannot get a, which is not reserved for another client.
func (s *State) whyNotOpen(a netip.Addr) string {
	id, ok := s.own[a]
	if !ok {
		return "not in a pool that is open to the client"
	}
	name := string(id)
	if n, known := s.node(id); known && n.Name != "" {
		name = n.Name
	}
	return "the address of node " + name + ": exclude it from the pools"
}

// ownerOfAddress returns the member that has or had the IPv4 address a. It prefers a current member, because
// the address of a removed member may have been given to its successor.
func (s *State) ownerOfAddress(a netip.Addr) (NodeID, bool) {
	if id, ok := s.own[a]; ok && a.Is4() {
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

// formerKept is the time for which a former server identifier is remembered. It exceeds all but the longest
// leases, so clients no longer use the identifier afterwards. formerMax is the maximum number remembered.
const (
	formerKept lease.Seconds = 30 * 86400
	formerMax                = 1024
)

// formerIdentifier is an address that used to be a server identifier of the cluster: a member has changed its
// address, or a service address was removed from the configuration. Clients that were served under the
// address still use it as server identifier (HA-001).
type formerIdentifier struct {
	addr  netip.Addr
	until lease.Instant // when it is forgotten, because another server may have it by then
}

// retire records the addresses in gone as former server identifiers.
func (s *State) retire(gone []netip.Addr) {
	if len(gone) == 0 {
		return
	}
	gone = gone[max(0, len(gone)-formerMax):]
	kept := make([]formerIdentifier, 0, len(s.formers)+len(gone))
	for _, f := range s.formers {
		if !slices.Contains(gone, f.addr) {
			kept = append(kept, f)
		}
	}
	for _, a := range gone {
		kept = append(kept, formerIdentifier{a, s.clock.Add(formerKept)})
	}
	s.formers = kept[max(0, len(kept)-formerMax):]
	s.settled.changed()
}

// retireNode retires the addresses that a node no longer has.
func (s *State) retireNode(before, now *Node) {
	var gone []netip.Addr
	for _, a := range before.Addresses {
		if !slices.Contains(now.Addresses, a) {
			gone = append(gone, a)
		}
	}
	s.retire(gone)
}

// retireService retires the service addresses of the current configuration that are missing from updated.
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

// pruneFormers removes the former server identifiers that have expired.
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
	return slices.ContainsFunc(s.formers, func(f formerIdentifier) bool { return f.addr == a })
}

// ServiceHolder returns the node that should hold service address a, or false if no node can. It is the owner
// of the address's bucket, or the next serving node that has an address in the subnet. The service address
// therefore leaves a silent or drained node together with the buckets, through the log.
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
		at, known := v.s.findNode(id)
		if known && slices.ContainsFunc(v.s.nodes[at].Addresses, subnet.Prefix.Contains) {
			return id, true
		}
	}
	return "", false
}

// ServiceAddressesOf returns the service addresses that a node should hold, in ascending order.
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
