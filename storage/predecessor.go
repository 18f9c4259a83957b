package storage

import (
	"encoding/binary"
	"net/netip"
	"slices"

	"port67/storage/config"
	"port67/storage/lease"
)

// predecessor holds what a restored cluster knows of the old cluster, until the recovery ends (level 5). Its
// slices are never changed in place.
type predecessor struct {
	// unjudged is the feature level of the backup until the cluster first serves, and 0 afterwards.
	unjudged uint32
	members  []OldMember
	// bookings are the firm bookings that the old cluster made after the restored moment, and that certainly
	// outlasted it. They are sorted by address, and are not leases of this cluster.
	bookings []lease.Lease
}

// OldMember is a member of a cluster from which this cluster was restored.
type OldMember struct {
	ClusterID string
	CACert    string // of that cluster's authority, DER
	Name      string
	PeerAddr  string
}

// OldMembers returns the members of the clusters from which this cluster was restored, as long as the
// recovery lasts.
func (v View) OldMembers() []OldMember {
	if !v.s.awaitsOldClients() {
		return nil
	}
	return slices.Clone(v.s.predecessor.members)
}

// addMembers adds the members of s.
func (p *predecessor) addMembers(s *State) {
	for _, n := range s.nodes {
		m := OldMember{s.identity.clusterID, string(s.identity.caCert), n.Name, n.PeerAddr}
		if !n.Removed && !slices.Contains(p.members, m) {
			p.members = append(slices.Clip(p.members), m)
		}
	}
}

// FirstCommand returns the command that a new leader commits before any other. wall is the wall time in
// seconds since 1970. The first leader of a restored cluster passes it on, so that the log judges the age of
// the backup.
func (v View) FirstCommand(wall int64) Command {
	if v.s.predecessor.unjudged != 0 {
		return v.Checkpoint(wall)
	}
	return Tick{}
}

// notePredecessor is called with the wall time of each checkpoint. The first call judges the backup, and the
// first call after the recovery forgets the old cluster.
func (s *State) notePredecessor(wall int64) {
	switch p := &s.predecessor; {
	case p.unjudged != 0:
		s.judgeBackup(wall)
	case len(p.members) > 0 && !s.awaitsOldClients():
		*p = predecessor{}
		s.settled.changed()
	}
}

// wentToAnother reports whether the old cluster booked address a of sub for another client after the restored
// moment, and for so long that this client cannot have got the address since.
func (c *linkClient) wentToAnother(sub *config.CompiledSubnet, a netip.Addr) bool {
	all := c.s.predecessor.bookings
	i, found := slices.BinarySearchFunc(all, a, func(l lease.Lease, a netip.Addr) int {
		return l.Addr.Compare(a)
	})
	return found && !c.holds(sub, &all[i])
}

// append appends p for snapshots and digests; nothing if p is empty, as below level 5.
func (p *predecessor) append(b []byte) []byte {
	if p.unjudged == 0 && len(p.members) == 0 {
		return b
	}
	b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(p.unjudged)), uint64(len(p.members)))
	for _, m := range p.members {
		b = appendText(appendText(appendText(appendText(b, m.ClusterID), m.CACert), m.Name), m.PeerAddr)
	}
	b = binary.AppendUvarint(b, uint64(len(p.bookings)))
	for i := range p.bookings {
		b = appendText(b, p.bookings[i].Append(nil))
	}
	return b
}

func parsePredecessor(p *parser) (out predecessor) {
	out.unjudged = p.uint32()
	for range p.count() {
		out.members = append(out.members, OldMember{p.text(), p.text(), p.text(), p.text()})
	}
	for range p.count() {
		l, err := lease.ParseLease(p.text())
		if err != nil {
			p.fail(err)
		}
		out.bookings = append(out.bookings, l)
	}
	return out
}
