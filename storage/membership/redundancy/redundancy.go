// Package redundancy forecasts what clients notice if nodes fail. The status, the checks, the metrics and the
// commands that stop or remove a node all use it.
//
// This package is pure.
package redundancy

import (
	"math/bits"
	"slices"
	"strings"

	"port67/storage"
	"port67/storage/membership"
	"port67/storage/membership/condition"
)

// Set is a set of members, by their index in Site.Members.
type Set uint64

// Only returns the set of the member i.
func Only(i int) Set { return 1 << i }

// Has reports whether the member i is in s.
func (s Set) Has(i int) bool { return s&Only(i) != 0 }

// Len returns the number of members in s.
func (s Set) Len() int { return bits.OnesCount64(uint64(s)) }

// Site holds the members of a cluster, and the calls that work between them.
type Site struct {
	// Members are those that are not removed, sorted by name.
	Members []membership.Member
	// Answering holds the members that can give a client an address now.
	Answering Set

	voters  Set
	up      Set   // the members that run and acknowledge entries
	regular Set   // the members that are not witnesses
	reach   []Set // for each member, those that it exchanges calls with if they are up, and itself
}

// SiteOf returns the Site of a status.
func SiteOf(all []membership.Member) *Site {
	s := &Site{Members: slices.DeleteFunc(slices.Clone(all), func(m membership.Member) bool {
		return m.Node.Removed
	})}
	slices.SortStableFunc(s.Members, func(a, b membership.Member) int {
		return strings.Compare(a.Node.Name, b.Node.Name)
	})
	s.voters = s.Where(func(m *membership.Member) bool { return m.Voter })
	leader := slices.IndexFunc(s.Members, func(m membership.Member) bool { return m.Leader })
	// A member that is apart from this leader can follow another.
	s.up = s.Where(func(m *membership.Member) bool {
		return m.Alive && !m.Deaf || leader >= 0 && slices.Contains(m.Apart, s.Members[leader].Node.ID)
	})
	s.regular = s.Where(func(m *membership.Member) bool { return !m.Node.Witness })
	s.Answering = s.up & s.regular & s.Where(func(m *membership.Member) bool {
		return m.Condition().Answers() && !m.Condition().Has(condition.Lagging)
	})
	for i := range s.Members {
		apart := s.Members[i].Apart
		s.reach = append(s.reach, s.Where(func(m *membership.Member) bool {
			return !slices.Contains(apart, m.Node.ID)
		}))
	}
	return s
}

// Where returns the members for which is returns true.
func (s *Site) Where(is func(*membership.Member) bool) (set Set) {
	for i := range s.Members {
		if is(&s.Members[i]) {
			set |= Only(i)
		}
	}
	return set
}

// Names returns the names of the members in set.
func (s *Site) Names(set Set) (names []string) {
	for i := range s.Members {
		if set.Has(i) {
			names = append(names, s.Members[i].Node.Name)
		}
	}
	return names
}

// Rooms returns the names of the rooms, sorted.
func (s *Site) Rooms() (rooms []string) {
	for i := range s.Members {
		if room := s.Members[i].Node.Room; room != "" {
			rooms = append(rooms, room)
		}
	}
	slices.Sort(rooms)
	return slices.Compact(rooms)
}

// In returns the members in a room.
func (s *Site) In(room string) Set {
	return s.Where(func(m *membership.Member) bool { return m.Node.Room == room })
}

// Votes returns the number of voters in set, and the number of all voters.
func (s *Site) Votes(set Set) (in, all int) { return (set & s.voters).Len(), s.voters.Len() }

// leads reports whether the member i can lead if only the members in left are up.
func (s *Site) leads(i int, left Set) bool {
	return (left & s.voters).Has(i) && (s.reach[i]&left&s.voters).Len() > s.voters.Len()/2
}

// HasQuorum reports whether some voter reaches a majority after the members in lost have failed.
func (s *Site) HasQuorum(lost Set) bool {
	for i := range s.Members {
		if s.leads(i, s.up&^lost) {
			return true
		}
	}
	return false
}

// FullDisks returns the voters whose nearly full disks stop new leases after the members in lost have failed.
// It is empty if a majority has room, and follows policy.Cluster.MostDisksLow.
func (s *Site) FullDisks(lost Set) Set {
	left := s.up & s.voters &^ lost & s.Where(func(m *membership.Member) bool { return m.Condition().Stores() })
	full := left & s.Where(func(m *membership.Member) bool { return m.DiskLow })
	if (left &^ full).Len() > s.voters.Len()/2 {
		return 0
	}
	return full
}

// Tolerance returns the largest number of voters that can fail without loss of the quorum, whichever they
// are.
func (s *Site) Tolerance() int {
	n := 0
	for s.bears(0, 0, n+1) {
		n++
	}
	return n
}

// bears reports whether there is a quorum without lost and any more voters from the index from on.
func (s *Site) bears(lost Set, from, more int) bool {
	if !s.HasQuorum(lost) {
		return false
	}
	for i := from; more > 0 && i < len(s.Members); i++ {
		if (s.up & s.voters).Has(i) && !s.bears(lost|Only(i), i+1, more-1) {
			return false
		}
	}
	return true
}

// Serving returns the members that give addresses after those in lost have failed, once for each voter with
// which the leadership may come to rest. A leader hands over only to a voter that it reaches, and that
// reaches more members. Without a quorum, Serving returns the members that would serve if there were one.
func (s *Site) Serving(lost Set) (sets []Set) {
	left := s.up &^ lost
	reached := func(i int) int { return (s.reach[i] & left & s.regular).Len() }
	for i := range s.Members {
		rests := s.leads(i, left)
		for k := range s.Members {
			fit := s.Members[k].Condition().MayLead() && s.leads(k, left)
			rests = rests && (!s.reach[i].Has(k) || !fit || reached(k) <= reached(i))
		}
		if set := s.reach[i] & left & s.Answering; rests && !slices.Contains(sets, set) {
			sets = append(sets, set)
		}
	}
	if len(sets) == 0 {
		return []Set{s.Answering &^ lost}
	}
	return sets
}

// Served reports whether clients whose messages reach the members in hear get addresses, whichever of the
// sets from Serving applies.
func Served(serving []Set, hear Set) bool {
	return !slices.ContainsFunc(serving, func(s Set) bool { return s&hear == 0 })
}

// Index returns the index of a member, or -1.
func (s *Site) Index(id storage.NodeID) int {
	return slices.IndexFunc(s.Members, func(m membership.Member) bool { return m.Node.ID == id })
}
