package api

import (
	"fmt"
	"slices"
	"time"

	"port67/internal/prose"
	"port67/internal/storage/alone"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// Awaited returns the names of the members that cannot confirm a change now.
func Awaited(st *ClusterStatus) (names []string) {
	for i := range st.Members {
		if m := &st.Members[i]; !m.Node.Removed && (!m.Alive || m.Halted || m.Lagging || m.Deaf && !m.Leader) {
			names = append(names, m.Node.Name)
		}
	}
	return names
}

// WaitWords describes when another device can get an address whose reservation was served without a quorum,
// with leases of up to span. It is a clause that can follow "only".
func (b Backend) WaitWords(span lease.Seconds) string {
	st, after := b.Cluster.Status(), config.FormatSeconds(span)+" and the grace period after "
	if away := Awaited(&st); len(away) > 0 {
		return after + "every node has applied the change. That waits for " + prose.List(away, "and") +
			": start the node, or switch it off and remove it"
	}
	return after + "every node has applied the change"
}

// SharedCardWarning returns a warning if the reservations now, unlike was, may separate a device from the
// host whose card it shares, and a member cannot learn that (safety.md §3, rule 7). The lists may contain
// nil.
func (b Backend) SharedCardWarning(conf *config.Compiled, was, now []*config.Reservation) []string {
	if !conf.Config.ServesAlone() {
		return nil
	}
	st := b.Cluster.Status()
	away := Awaited(&st)
	if len(away) == 0 {
		return nil
	}
	known := map[cardUser]bool{}
	for _, r := range was {
		for _, u := range cardUsers(conf, r) {
			known[u] = true
		}
	}
	for _, r := range now {
		for _, u := range cardUsers(conf, r) {
			if !known[u] {
				return []string{fmt.Sprintf("if a device with %s shares the network card of a host that is "+
					"reserved by hardware, do not start it until every node has applied the change: without a "+
					"quorum, on %s the device counts as that host, and gets its address", u.name,
					prose.List(away, "and"))}
			}
		}
	}
	return nil
}

// cardUser is an identifier that tells the clients of one network card apart. link is nil if it is unknown.
type cardUser struct {
	link *config.Link
	name string
}

// cardUsers returns such identifiers of r, unless its address shows that nothing is served without a quorum
// on its link.
func cardUsers(conf *config.Compiled, r *config.Reservation) (all []cardUser) {
	if r == nil || r.Address.Is6() || r.Prefix.IsValid() {
		return nil
	}
	var link *config.Link
	if sub, ok := conf.SubnetOf(r.Address); ok {
		link = sub.Link
	}
	servedAlone := func(s *config.CompiledSubnet) bool { return s.WithoutQuorum.Reservations }
	if link != nil && !slices.ContainsFunc(link.Subnets, servedAlone) {
		return nil
	}
	for _, name := range (&config.Reservation{ClientID: r.ClientID, DUID: r.DUID, Class: r.Class}).Names() {
		all = append(all, cardUser{link, name})
	}
	return all
}

// Served returns b for a call that reads this node's own copy. If the node serves alone after a restart, the
// result reads the state from which it serves, because the state that it has applied is old or empty.
func (b Backend) Served() Backend {
	node, ok := b.Cluster.Cluster.(interface{ Alone() *alone.Copy })
	if !ok {
		return b
	}
	if c := node.Alone(); c != nil && b.Cluster.Status().Unapplied > 0 {
		b.Cluster.Cluster = fixedState{b.Cluster.Cluster, c.View()}
	}
	return b
}

// fixedState is a cluster whose state never changes.
type fixedState struct {
	Cluster
	view storage.View
}

// Read is part of Cluster.
func (c fixedState) Read(f func(storage.View)) { f(c.view) }

// Wall is part of Cluster. Cluster time has stood still since the last entry, as far as this node knows.
func (c fixedState) Wall(i lease.Instant) time.Time {
	if i == 0 || i == lease.Never {
		return time.Time{}
	}
	return time.Now().Add(time.Duration(i-c.view.Clock()) * time.Second).Round(time.Second)
}
