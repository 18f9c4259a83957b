package mesh

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"port67/cluster/health"
	"port67/cluster/policy/leadership"
	"port67/internal/humanize"
	peerv1 "port67/proto/peer/v1"
	"port67/storage"
	"port67/storage/membership"
)

// faults returns why this node's calls to members keep failing.
func (m *Mesh) faults(now time.Time) map[string]peerv1.CallFault {
	out := map[string]peerv1.CallFault{}
	for id, p := range m.peers {
		recent := now.Sub(p.Called) < 3*lasting
		large := p.largeLost >= largeTries && recent
		small := !p.FailingSince.IsZero() && now.Sub(p.FailingSince) > lasting
		switch {
		case (large || small) && recent && erratic(p.roundTrips), large && now.Sub(p.stumbled) < 3*lasting:
			out[string(id)] = peerv1.CallFault_CALL_FAULT_LOSS
		case large:
			out[string(id)] = peerv1.CallFault_CALL_FAULT_LARGE_PACKETS
		case small:
			out[string(id)] = m.o.Dialer.fault(id)
		}
	}
	return out
}

// measurements returns the current measurements of this node, and of the members that it is in contact with.
// A member that has just returned is left out, because the calls to it may not have been retried yet.
func (m *Mesh) measurements(now time.Time) map[storage.NodeID]*peerv1.Vitals {
	all := map[storage.NodeID]*peerv1.Vitals{m.o.Self: m.own}
	for id, p := range m.peers {
		if p.Settled(now) {
			all[id] = p.vitals
		}
	}
	return all
}

// Settled reports whether a member, or this node, has been running and in contact for some seconds.
func (m *Mesh) Settled(id storage.NodeID) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	_, is := m.measurements(now)[id]
	return is && now.Sub(m.started) > lasting
}

// runs reports whether a member is in contact with any of the nodes that all has the measurements of.
func runs(all map[storage.NodeID]*peerv1.Vitals, id storage.NodeID) bool {
	for other, v := range all {
		if other == id || slices.Contains(v.GetRunning(), string(id)) {
			return true
		}
	}
	return false
}

// Apart returns for each member the running members that it cannot call, or that cannot call it.
func (m *Mesh) Apart() map[storage.NodeID][]storage.NodeID {
	m.mu.Lock()
	defer m.mu.Unlock()
	all, out := m.measurements(time.Now()), map[storage.NodeID][]storage.NodeID{}
	for from, v := range all {
		for _, n := range m.local.Nodes {
			to := n.ID
			_, fails := v.GetFaults()[string(to)]
			if _, measured := all[to]; !measured && slices.Contains(v.GetRunning(), string(to)) {
				fails = !slices.Contains(v.GetReaches(), string(to)) // Its own faults are not known here.
			}
			if fails && runs(all, to) && !slices.Contains(out[from], to) {
				out[from], out[to] = append(out[from], to), append(out[to], from)
			}
		}
	}
	return out
}

// LeaderOfOthers returns the leader that another member follows, if this node has none.
func (m *Mesh) LeaderOfOthers() storage.NodeID {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := m.measurements(time.Now())
	for _, v := range all {
		id := storage.NodeID(v.GetLeader())
		if m.local.Leader == "" && id != "" && id != m.o.Self && !v.GetDoubts() && runs(all, id) {
			return id
		}
	}
	return ""
}

// Causes returns the partial failures that this node knows, sorted by node. A node that is simply down is no
// partial failure.
func (m *Mesh) Causes() (out []membership.Cause) {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := m.measurements(time.Now())
	nodes := slices.SortedFunc(slices.Values(m.local.Nodes), func(a, b storage.Node) int {
		return strings.Compare(a.Name, b.Name)
	})
	for _, n := range nodes {
		to, callers := m.member(n.ID), map[peerv1.CallFault][]string{}
		for _, from := range nodes {
			if fault, fails := all[from.ID].GetFaults()[string(to.ID)]; fails {
				callers[fault] = append(callers[fault], m.member(from.ID).Name)
			}
		}
		if !runs(all, to.ID) {
			delete(callers, peerv1.CallFault_CALL_FAULT_LOSS)
		}
		if !runs(all, to.ID) || m.hasResumed(to.ID) {
			delete(callers, peerv1.CallFault_CALL_FAULT_UNREACHABLE)
			delete(callers, peerv1.CallFault_CALL_FAULT_UNSPECIFIED)
		}
		for _, fault := range slices.Sorted(maps.Keys(callers)) {
			out = append(out, causeOf(fault, callers[fault], to))
		}
		if c := m.diskOf(to, all); c.Disk {
			out = append(out, c)
		}
		if p := m.peers[to.ID]; p != nil && p.distance.value() > max(nearMax, m.o.RoundTrip*3/2) {
			far := p.distance.value().Round(10 * time.Millisecond)
			out = append(out, membership.Cause{
				Node: to.Name, Far: true,
				Text: fmt.Sprintf("a round trip from %s to %s takes %v, which is too long for the timeouts, so a lost "+
					"packet can cause an election", m.member(m.o.Self).Name, to.Name, far),
				Remedy: fmt.Sprintf("set peer.round-trip: %v in the node file of every node, and restart the nodes "+
					"one at a time", far),
			})
		}
	}
	return out
}

// hasResumed reports whether a member has been back for so short a time that failed calls to it prove
// nothing. The other members first have to connect again, and then to tell this node.
func (m *Mesh) hasResumed(id storage.NodeID) bool {
	p := m.peers[id]
	return p != nil && time.Since(p.Resumed) < lasting+leadership.Fresh
}

// diskOf describes the disk of a node if it is slow, or was hanging when the node fell silent.
func (m *Mesh) diskOf(n storage.Node, all map[storage.NodeID]*peerv1.Vitals) membership.Cause {
	c := membership.Cause{Node: n.Name}
	if sync := micros(all[n.ID].GetSyncMicros()); sync > m.o.Slow {
		c.Text = fmt.Sprintf("the disk of %s takes %d ms for a sync", n.Name,
			sync.Round(10*time.Millisecond).Milliseconds())
		c.Remedy = "stop other programs that write to that disk, or move the data folder to a faster one"
	} else if p := m.peers[n.ID]; p != nil && micros(p.vitals.GetSyncMicros()) > lasting {
		c.Text = fmt.Sprintf("the disk of %s was hanging when that node stopped responding", n.Name)
		c.Remedy = "check that disk, for instance with dmesg: the process cannot end or restart while it hangs"
	}
	c.Disk = c.Text != ""
	return c
}

// nearMax is the longest round trip that needs no setting.
const nearMax = 45 * time.Millisecond

// causeOf describes why callers cannot call a node.
func causeOf(fault peerv1.CallFault, callers []string, to storage.Node) membership.Cause {
	who := humanize.List(callers, "and")
	host, port, _ := net.SplitHostPort(to.PeerAddr)
	c := membership.Cause{Node: to.Name}
	switch fault {
	case peerv1.CallFault_CALL_FAULT_NAME:
		c.Text = fmt.Sprintf("%s does not resolve on %s", host, who)
		c.Remedy = "check the resolvers there, or set peer.advertise of " + to.Name + " to an IP address"
	case peerv1.CallFault_CALL_FAULT_LARGE_PACKETS:
		c.Text = fmt.Sprintf("large packets from %s to %s are lost", who, to.Name)
		c.Remedy = "check the MTU of the interfaces and of the path between these nodes"
	case peerv1.CallFault_CALL_FAULT_LOSS:
		c.Text = fmt.Sprintf("many calls from %s to %s are slow or fail", who, to.Name)
		c.Remedy = "check these nodes and the path between them for packet loss and overload"
	case peerv1.CallFault_CALL_FAULT_SILENT:
		c.Text = fmt.Sprintf("%s accepts connections from %s on port %s, but does not answer", to.Name, who, port)
		c.Remedy = "restart port67d on " + to.Name + ", which may be stopped or out of file descriptors; if " +
			"that does not help, check the MTU of the path from " + to.Name
	case peerv1.CallFault_CALL_FAULT_DESCRIPTORS:
		c.Text = fmt.Sprintf("%s cannot call %s, because no file descriptor is left", who, to.Name)
		c.Remedy = "raise LimitNOFILE, and restart port67d on " + who
	default:
		c.Text = fmt.Sprintf("%s cannot call %s on port %s", who, to.Name, port)
		c.Remedy = fmt.Sprintf("let the routes and the firewalls on both sides pass TCP from %s to %s, and check "+
			"peer.listen and peer.advertise of %s", who, to.PeerAddr, to.Name)
		if net.ParseIP(host) == nil {
			c.Remedy += ", and that " + host + " resolves to its present address"
		}
	}
	return c
}

// erratic reports whether at least two round trips exceed the shortest by the time of a retransmission.
func erratic(s health.Samples) bool {
	slices.Sort(s[:])
	return s[0] > 0 && s[len(s)-2]-s[0] >= retransmitAfter
}

// floor is the shortest of the recent measurements of a duration. Load only lengthens a round trip, so its
// floor is the distance.
type floor struct {
	least, before time.Duration // in this period and in the previous one; 0: none
	since         time.Time
}

const floorPeriod = 15 * time.Second

func (f *floor) add(d time.Duration, now time.Time) {
	if now.Sub(f.since) > floorPeriod {
		f.least, f.before, f.since = d, f.least, now
	}
	f.least = min(f.least, d)
}

// value returns 0 until a whole period has been measured.
func (f *floor) value() time.Duration { return min(f.least, f.before) }
