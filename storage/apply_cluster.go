package storage

import (
	"bytes"
	"cmp"
	"fmt"
	"net/netip"
	"slices"

	"port67/internal/feature"
	"port67/storage/lease"
	"port67/storage/reservation/pinned"
)

// Node is a member of the cluster as all members know it.
type Node struct {
	ID   NodeID
	Name string
	// PeerAddr and AdminAddr are the host:port of its peer port and admin port. AdminAddr may be empty.
	PeerAddr  string
	AdminAddr string
	// Addresses are its IPv4 addresses on served links. They are server identifiers of the cluster.
	Addresses []netip.Addr
	// Addresses6 are its lasting IPv6 addresses on served links. Their only effect is that no client gets them.
	Addresses6 []netip.Addr
	// Level is the highest feature level it can read.
	Level uint32
	// Version is its software version, for display.
	Version string
	Drained bool
	Removed bool // kept permanently, so that its certificate stays refused and its identifiers stay ours
	// Was is the member that this node replaced, and Replaced the time of the replacement. Only ReplaceNode sets
	// them; they are zero for all other nodes.
	Was      NodeID
	Replaced lease.Instant
	// Room names the members that can fail together; it may be empty.
	Room string
	// Witness is set for a member that votes and stores the log, but serves no clients. It is always drained.
	Witness bool
}

// AsOf returns n without the fields that a cluster at the feature level cannot store.
func (n Node) AsOf(level uint32) Node {
	if level < feature.Rooms {
		n.Room, n.Witness = "", false
	}
	if level < feature.NodeAddresses6 {
		n.Addresses6 = nil
	}
	return n
}

// clone returns a copy of n that shares no memory with n.
func (n Node) clone() Node {
	n.Addresses = slices.Clone(n.Addresses)
	n.Addresses6 = slices.Clone(n.Addresses6)
	return n
}

// ownAddresses returns the addresses of n in both versions of IP.
func (n Node) ownAddresses() []netip.Addr { return slices.Concat(n.Addresses, n.Addresses6) }

// hasIPv6 reports whether n has the field of feature.NodeAddresses6.
func (n Node) hasIPv6() bool { return len(n.Addresses6) > 0 }

// placed reports whether n has a field of feature.Rooms.
func (n Node) placed() bool { return n.Room != "" || n.Witness }

// tokensMax is the maximum number of join tokens that exist at one time.
const tokensMax = 1024

// found applies the first command of a cluster, which sets its identity and its first member.
func (s *State) found(c Found) Result {
	switch {
	case s.founded():
		return refuse(AlreadyFounded, "the cluster already exists, with the ID "+s.identity.clusterID)
	case c.ClusterID == "" || c.Node.ID == "" || c.Node.Removed:
		return refuse(Internal, "a new cluster needs an ID and a first node that is not removed")
	}
	s.identity = identity{clusterID: c.ClusterID, caCert: bytes.Clone(c.CACert), caKey: bytes.Clone(c.CAKey)}
	s.noteIdentity()
	s.level = c.Node.Level
	return s.putNode(c.Node)
}

// putNode adds a member or updates its record. An update keeps Was and Replaced. It keeps Drained too, unless
// the member becomes a witness or stops being one.
func (s *State) putNode(n Node) Result {
	i, known := s.findNode(n.ID)
	switch {
	case n.ID == "" || n.Removed:
		return refuse(Internal, "a member needs an ID, and only RemoveNode can remove it")
	case known && s.nodes[i].Removed:
		return refuse(NoSuchNode,
			"the node was removed; empty its data folder and join again, so that it gets a new ID")
	case n.Level < s.level:
		return refuse(WrongLevel, fmt.Sprintf("the node supports only feature level %d, but the cluster is at %d",
			n.Level, s.level))
	}
	n = n.AsOf(s.level).clone()
	n.Drained, n.Was, n.Replaced = n.Drained || n.Witness, "", 0
	if known {
		n.Drained = n.Witness || s.nodes[i].Drained && !s.nodes[i].Witness
		n.Was, n.Replaced = s.nodes[i].Was, s.nodes[i].Replaced
		s.retireNode(&s.nodes[i], &n)
		s.nodes[i] = n
	} else {
		s.nodes = slices.Insert(s.nodes, i, n)
	}
	s.changedNodes()
	return Result{}
}

// removeNode removes a member. Its record is kept permanently, so that its certificate stays refused and its
// server identifiers remain the cluster's.
func (s *State) removeNode(id NodeID) Result {
	i, known := s.findNode(id)
	if !known {
		return refuse(NoSuchNode, "no member has the ID "+string(id))
	}
	living := 0
	for _, n := range s.nodes {
		if !n.Removed {
			living++
		}
	}
	if !s.nodes[i].Removed && living == 1 {
		return refuse(Internal, "the last member cannot be removed")
	}
	s.nodes[i].Removed, s.nodes[i].Drained = true, false
	s.changedNodes()
	return Result{}
}

// ReplaceWait is the minimum time between two replacements of a node with the same name. If a node loses its
// state twice, another replacement will not fix the cause.
const ReplaceWait lease.Seconds = 3600

// replaceNode removes a member and adds a new one for the same host. Repeating the command has no effect.
func (s *State) replaceNode(c ReplaceNode) Result {
	old, known := s.findNode(c.Old)
	if !known {
		return refuse(NoSuchNode, "no member has the ID "+string(c.Old))
	}
	if i, ok := s.findNode(c.Node.ID); ok {
		if s.nodes[i].Was == c.Old && !s.nodes[i].Removed {
			return Result{}
		}
		return refuse(Internal, "the ID of the new member is already in use")
	}
	if s.nodes[old].Removed {
		return refuse(NoSuchNode, "the node was removed; join again with a token")
	}
	for _, n := range s.nodes {
		if !c.Outdone && n.Name == c.Node.Name && n.Was != "" && s.clock < n.Replaced.Add(ReplaceWait) {
			return refuse(TooSoon, fmt.Sprintf("node %s was replaced %d s ago, and can be replaced only once in %d s",
				n.Name, s.clock-n.Replaced, ReplaceWait))
		}
	}
	if r := s.putNode(c.Node); r.Refusal != Granted {
		return r
	}
	i, _ := s.findNode(c.Node.ID)
	s.nodes[i].Drained, s.nodes[i].Was, s.nodes[i].Replaced = s.nodes[i].Witness, c.Old, s.clock
	old, _ = s.findNode(c.Old)
	s.nodes[old].Removed, s.nodes[old].Drained = true, false
	s.changedNodes()
	return Result{}
}

// setBuckets assigns clients and free addresses to nodes.
func (s *State) setBuckets(c SetBuckets) Result {
	if c.Epoch != s.epoch+1 {
		return refuse(WrongEpoch, fmt.Sprintf("the bucket table is at epoch %d", s.epoch))
	}
	for _, owner := range c.Owners {
		if owner == "" {
			continue
		}
		if i, known := s.findNode(owner); !known || s.nodes[i].Removed {
			return refuse(NoSuchNode, "no member has the ID "+string(owner))
		}
	}
	s.buckets, s.epoch = c.Owners, c.Epoch
	s.noteOwners()
	return Result{}
}

func (s *State) findToken(hash [32]byte) (int, bool) {
	return slices.BinarySearchFunc(s.tokens, hash, func(t Token, h [32]byte) int {
		return bytes.Compare(t.Hash[:], h[:])
	})
}

// addToken adds a join token, which admits one new node until it expires. Repeating the command has no
// effect.
func (s *State) addToken(c AddToken) Result {
	i, known := s.findToken(c.Hash)
	switch {
	case known && s.tokens[i].Expires == c.Expires && s.tokens[i].UsedBy == "":
		return Result{}
	case known:
		return refuse(BadToken, "the token already exists")
	case c.Expires <= s.clock || c.Expires == lease.Never:
		return refuse(BadToken, "the token has already expired, or has no expiry time")
	case slices.ContainsFunc(c.Makers, s.lacksRights):
		return refuse(BadToken, "the account that creates the token has lost its rights")
	case len(s.tokens) >= tokensMax:
		return refuse(BadToken, "too many tokens are valid; wait until some expire")
	}
	t := Token{Hash: c.Hash, Expires: c.Expires, Makers: slices.Clone(c.Makers)}
	s.tokens = slices.Insert(s.tokens, i, t)
	s.settled.changed()
	return Result{}
}

// useToken spends a token for a node. The same node may spend it again, in case the answer was lost.
func (s *State) useToken(c UseToken) Result {
	i, known := s.findToken(c.Hash)
	switch {
	case !known:
		return refuse(BadToken, "the token is unknown, or has expired")
	case s.tokens[i].UsedBy != "" && s.tokens[i].UsedBy != c.Node.ID:
		return refuse(BadToken, "the token has already been used")
	}
	if r := s.putNode(c.Node); r.Refusal != Granted {
		return r
	}
	s.tokens[i].UsedBy = c.Node.ID
	s.settled.changed()
	return Result{}
}

// lacksRights reports whether the named account exists, and may not create join tokens.
func (s *State) lacksRights(name string) bool {
	a, there := s.access.Account(name)
	return there && !a.Administers()
}

// endTokensOf removes the unspent join tokens that an account has created.
func (s *State) endTokensOf(maker string) {
	s.endTokens(func(t Token) bool { return t.UsedBy == "" && slices.Contains(t.Makers, maker) })
}

func (s *State) pruneTokens() {
	s.endTokens(func(t Token) bool { return t.Expires <= s.clock })
}

// endTokens removes the join tokens for which the function returns true.
func (s *State) endTokens(which func(Token) bool) {
	n := len(s.tokens)
	s.tokens = slices.DeleteFunc(s.tokens, which)
	if len(s.tokens) != n {
		s.settled.changed()
	}
}

// changeAccess changes the accounts and tokens of the admin API.
func (s *State) changeAccess(c Command) Result {
	why, refusal := "", Granted
	switch c := c.(type) {
	case PutAccount:
		why, refusal = s.access.Put(c.Expected, c.Account), BadAccount
		if why == "" && !c.Account.Administers() {
			s.endTokensOf(c.Account.Name)
		}
	case DeleteAccount:
		s.access.Delete(c.Name)
		s.endTokensOf(c.Name)
	case AddAPIToken:
		why, refusal = s.access.Add(s.clock, c.Token), BadToken
	case RevokeAPIToken:
		s.access.Revoke(c.Hash)
		if !s.before(feature.Withdrawals) {
			s.endTokens(func(t Token) bool { return t.Hash == c.Hash })
		}
	}
	if why != "" {
		return refuse(refusal, why)
	}
	s.accessDigest.changed()
	return Result{}
}

// setLevel raises the feature level, at most to the level that every member can read. The level never falls,
// because the log may already contain entries that a lower level cannot read. Repeating the command has no
// effect.
func (s *State) setLevel(level uint32) Result {
	switch {
	case level == 0:
		return refuse(WrongLevel, "the lowest feature level is 1")
	case level < s.level:
		return refuse(WrongLevel, fmt.Sprintf("the cluster is at feature level %d, which cannot be lowered",
			s.level))
	}
	for _, n := range s.nodes {
		if !n.Removed && n.Level < level {
			return refuse(WrongLevel, fmt.Sprintf("node %s supports only feature level %d",
				cmp.Or(n.Name, string(n.ID)), n.Level))
		}
	}
	var pinnedBefore []pinned.Wait
	if s.reaches(feature.Together, level) && s.reservations.Any() {
		// Records from before a change of prefixes apply again, with their names.
		pinnedBefore = s.allPinned()
		s.serials.ChangedAll()
	}
	if s.reaches(feature.NameClaims, level) || s.reaches(feature.RoutedNames, level) {
		s.serials.ChangedAll() // A name may resolve to other cards of its host.
	}
	s.raiseLevel(level)
	s.recompile()
	s.unpin(pinnedBefore)
	s.settled.changed()
	return Result{}
}
