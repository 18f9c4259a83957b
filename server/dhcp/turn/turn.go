// Package turn decides when this node answers a message that other nodes may have received, too
// (design/answering.md). Read Of first, and then the stories in testdata.
//
// A wrong verdict costs a late or a second answer. It cannot affect an address, because only the log assigns
// addresses.
//
// This package is pure.
package turn

import (
	"time"

	"port67/server/dhcp"
	"port67/storage"
	"port67/storage/lease"
)

const (
	// Step is the wait for each node that should answer before this one (safety.md §3).
	Step = 250 * time.Millisecond
	// Last is the age of a message at which a node answers that lets all other nodes answer first. They answer
	// sooner, even if the first of them is silent.
	Last = 2 * Step
)

// Facts holds what a node knows about a message of either protocol.
type Facts struct {
	dhcp.Turn
	View     storage.View
	Exchange dhcp.Exchange
	Path     dhcp.Path
	Bucket   uint8
	Named    storage.NodeID // the node whose own address the client names as its server; empty: none
	Trying   lease.Seconds  // for how long the client says that it has been trying
	Renews   lease.Seconds  // the lease time of the DHCPv4 lease that the client renews; 0: none

	Private     bool // no other node can have received the message
	Probed      bool // addresses are probed before they are offered
	Waited      bool // this node has already waited for its turn
	NoBootFiles bool // the client is boot firmware, and this node cannot deliver its boot files
	NoQuorum    bool // this node knows no leader, and would answer without the log
}

// Verdict is a node's turn for a message. It is zero if the node has dropped the message before.
type Verdict struct {
	Why Reason
	// First is the node that answers first. Chosen is true if the client has named it, and Leads if it is first
	// because it leads. First is empty for a private message.
	First         storage.NodeID
	Chosen, Leads bool
	// Replaces is the leader, if it would be first but does not answer on this path.
	Replaces storage.NodeID
	// Ahead lists, in order, the nodes for which this node waits. An answer of one of them ends the exchange.
	Ahead []storage.NodeID
}

// Waits reports whether the node waits, and decides again if no other node has answered by then.
func (v *Verdict) Waits() bool { return len(v.Ahead) > 0 || v.Why == NoBootFiles }

// Of returns this node's turn. Every node that receives the message computes the same order (RFC 3074,
// HA-002).
func Of(f *Facts) Verdict {
	v := f.place(true)
	if v.First != "" && !v.Chosen && !v.Leads && !f.Probed && f.Peers.Silent(f.Path, f.Leader) {
		v.Replaces = f.Leader
	}
	if v.Why == Behind {
		v.Ahead = dhcp.Ahead(f.View, f.Node, v.First, f.Bucket, f.Path, f.Peers)
		if len(v.Ahead) == 0 {
			v.Why = OthersSilent
		}
	}
	switch {
	case f.NoBootFiles && !f.Waited:
		v.Why = NoBootFiles // Firmware loads its files from the node that has answered.
	case len(v.Ahead) == 0 && f.Yields():
		v.Why = NoQuorum
	}
	return v
}

// Awaited returns the other node that should answer, or the empty ID. It is Of for a node that has read only
// the header, and whose caller recognizes the retransmissions that Unanswered reports. It allocates nothing.
func Awaited(f *Facts) storage.NodeID {
	if v := f.place(false); v.Why == Behind {
		return v.First
	}
	return ""
}

// place returns the verdict that follows from the first node alone.
func (f *Facts) place(remembers bool) (v Verdict) {
	if f.Private {
		return Verdict{Why: Private}
	}
	switch v = f.First(); {
	case v.First == f.Node:
		v.Why = IsFirst
	case f.Waited:
		v.Why = Waited
	case f.repeats(remembers) && !f.Peers.Busy(v.First):
		v.Why = Repeated // While the first node is busy, more answers would only add to the load.
	default:
		v.Why = Behind
	}
	return v
}

// First returns a Verdict without a reason that names the first node. That is the node which the client has
// chosen, if it still serves, or else the leader. If addresses are probed, the owner of the client's bucket
// replaces the leader, because each node probes its own share in advance.
func (f *Facts) First() (v Verdict) {
	if f.Named != "" && (f.Named == f.Node || f.View.BucketsOf(f.Named) != lease.BucketSet{}) {
		return Verdict{First: f.Named, Chosen: true}
	}
	leader := f.Leader
	if f.Probed {
		leader = ""
	}
	v.First, v.Leads = dhcp.Responder(f.View, leader, f.Handover, f.Bucket, f.Path, f.Peers)
	return v
}

// Yields reports whether this node must let all nodes with a quorum answer first. Its own answer would be
// faster than a commit, and may have outdated settings. A client that has turned to it alone does not wait.
func (f *Facts) Yields() bool {
	return f.NoQuorum && !f.Private && (f.Named == "" || f.Named != f.Node)
}
