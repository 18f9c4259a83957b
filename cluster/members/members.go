// Package members holds one node's view of the cluster's membership: the address of each member, the voters,
// and the members' reports about themselves. The sources are the replicated state and Raft's configuration. A
// node that has just started, or was down while the cluster changed, also uses information from other
// members.
//
// This package is a shell.
package members

import (
	"bytes"
	"fmt"
	"maps"
	"strings"
	"sync"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"port67/cluster/trust"
	peerv1 "port67/proto/peer/v1"
	"port67/storage"
)

// Sources are the inputs of a Directory. All functions must be fast, and may be called at any time.
type Sources struct {
	// Read lends a view of this node's copy of the state.
	Read func(func(storage.View))
	// Servers returns the members in Raft's configuration, or none before Raft has started.
	Servers func() []raft.Server
	// OnUnknown is called for each node that has a certificate of this cluster and is not known as a member.
	OnUnknown func(id storage.NodeID)
}

// Directory holds the members of the cluster. If its sources differ, the replicated state takes precedence,
// then information from other members, then Raft's configuration.
type Directory struct {
	self    storage.NodeID
	sources Sources

	mu sync.Mutex
	// told holds the members, including removed ones, that this node has learned from other nodes. Without
	// it, a node that was down while the cluster grew would refuse the new leader's connections, and a node
	// that has just started with an empty state would refuse all connections.
	told map[storage.NodeID]storage.Node
	// reported holds the members' reports about themselves since ForgetReports.
	reported map[storage.NodeID]storage.Node
	saved    []byte // the content that Save wrote last

	changed chan struct{} // capacity 1
}

// New returns the Directory of the node self.
func New(self storage.NodeID, s Sources) *Directory {
	return &Directory{
		self: self, sources: s, told: map[storage.NodeID]storage.Node{},
		reported: map[storage.NodeID]storage.Node{}, changed: make(chan struct{}, 1),
	}
}

// Changed returns a channel that signals when the members or their records may have changed.
func (d *Directory) Changed() <-chan struct{} { return d.changed }

// NoteChange signals Changed. It does not block.
func (d *Directory) NoteChange() {
	select {
	case d.changed <- struct{}{}:
	default:
	}
}

// Get returns a member, even if it was removed.
func (d *Directory) Get(id storage.NodeID) (node storage.Node, ok bool) {
	d.sources.Read(func(v storage.View) { node, ok = v.Node(id) })
	if ok {
		return node, true
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if node, ok = d.told[id]; ok {
		return node, true
	}
	if s, ok := d.Server(id); ok {
		return nodeOfServer(s), true
	}
	return storage.Node{}, false
}

func nodeOfServer(s raft.Server) storage.Node {
	_, addr, _ := strings.Cut(string(s.Address), "@")
	return storage.Node{ID: storage.NodeID(s.ID), PeerAddr: addr}
}

// ToldRemoved reports whether another member or the saved list has said that a member is removed.
func (d *Directory) ToldRemoved(id storage.NodeID) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.told[id].Removed
}

// All returns the members that are not removed, this node included if it is known.
func (d *Directory) All() []storage.Node {
	var known []storage.Node
	d.sources.Read(func(v storage.View) { known = v.Nodes() })
	seen := make(map[storage.NodeID]bool, len(known))
	var out []storage.Node
	for _, n := range known {
		seen[n.ID] = true
		if !n.Removed {
			out = append(out, n)
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for id, n := range d.told {
		if !seen[id] && !n.Removed {
			out = append(out, n)
		}
		seen[id] = true
	}
	for _, s := range d.sources.Servers() {
		if !seen[storage.NodeID(s.ID)] {
			out = append(out, nodeOfServer(s))
		}
	}
	return out
}

// Others returns All without this node.
func (d *Directory) Others() []storage.Node {
	var out []storage.Node
	for _, n := range d.All() {
		if n.ID != d.self {
			out = append(out, n)
		}
	}
	return out
}

// Name returns a member's name, or its ID if the name is not known.
func (d *Directory) Name(id storage.NodeID) string {
	if node, ok := d.Get(id); ok && node.Name != "" {
		return node.Name
	}
	return string(id)
}

// Voters returns the voters in Raft's configuration.
func (d *Directory) Voters() map[storage.NodeID]bool {
	out := map[storage.NodeID]bool{}
	for _, s := range d.sources.Servers() {
		if s.Suffrage == raft.Voter {
			out[storage.NodeID(s.ID)] = true
		}
	}
	return out
}

// Server returns a member's entry in Raft's configuration, false if it has none and so does not get the log.
func (d *Directory) Server(id storage.NodeID) (raft.Server, bool) {
	for _, s := range d.sources.Servers() {
		if storage.NodeID(s.ID) == id {
			return s, true
		}
	}
	return raft.Server{}, false
}

// Learn records the members that another member knows, and reports whether anything changed.
func (d *Directory) Learn(members []*peerv1.Member) (changed bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, m := range members {
		n := FromProto(m)
		old, ok := d.told[n.ID]
		if old.Removed { // A removal is permanent, but a member that has just started has yet to apply it.
			continue
		}
		changed = changed || !ok || old.PeerAddr != n.PeerAddr || old.Removed != n.Removed
		d.told[n.ID] = n
	}
	return changed
}

// Report records a member's report about itself.
func (d *Directory) Report(n storage.Node) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.reported[n.ID] = n
}

// Reports returns what members have reported about themselves since ForgetReports.
func (d *Directory) Reports() map[storage.NodeID]storage.Node {
	d.mu.Lock()
	defer d.mu.Unlock()
	return maps.Clone(d.reported)
}

// ForgetReports drops all reports. A node calls it when it becomes leader, because its reports may be older
// than the records that another leader has committed since.
func (d *Directory) ForgetReports() {
	d.mu.Lock()
	defer d.mu.Unlock()
	clear(d.reported)
}

// Admit returns an error if a node with a genuine certificate must not use a protocol of the peer port. A
// removed node may still make calls, so that it learns of its removal, but it may not use Raft.
func (d *Directory) Admit(id trust.Identity, proto string) error {
	node, ok := d.Get(storage.NodeID(id.Name))
	switch {
	case ok && !node.Removed:
		return nil
	case ok && proto == trust.ProtoPeer:
		return nil
	case ok:
		return fmt.Errorf("%s: removed from the cluster", id)
	}
	d.sources.OnUnknown(storage.NodeID(id.Name))
	return fmt.Errorf("%s: not a member", id)
}

// Addr returns the peer address of a member, false if it is not known.
func (d *Directory) Addr(id storage.NodeID) (string, bool) {
	node, ok := d.Get(id)
	return node.PeerAddr, ok && node.PeerAddr != ""
}

// ServerAddr is part of raft.ServerAddressProvider. It returns a node's current address, not the address with
// which it joined.
func (d *Directory) ServerAddr(id raft.ServerID) (raft.ServerAddress, error) {
	addr, ok := d.Addr(storage.NodeID(id))
	if !ok {
		return "", fmt.Errorf("node %s: address unknown", id)
	}
	return RaftAddr(storage.NodeID(id), addr), nil
}

// RaftAddr returns an address in the form of Raft's configuration, ID@HOST:PORT. The ID ensures that a call
// reaches the intended node, and not another node that has taken over its address.
func RaftAddr(id storage.NodeID, addr string) raft.ServerAddress {
	return raft.ServerAddress(string(id) + "@" + addr)
}

// Save passes the replicated members to write if they have changed since the last call. A node whose log is
// damaged has no other knowledge of its cluster.
func (d *Directory) Save(write func(content []byte) error) error {
	var now peerv1.JoinReply
	d.sources.Read(func(v storage.View) { now.Members = ListToProto(v.Nodes()) })
	b, err := proto.MarshalOptions{Deterministic: true}.Marshal(&now)
	d.mu.Lock()
	same := bytes.Equal(b, d.saved)
	d.mu.Unlock()
	if err != nil || same {
		return err
	}
	text, err := protojson.Marshal(&now)
	if err == nil {
		err = write(text)
	}
	if err == nil {
		d.mu.Lock()
		d.saved = b
		d.mu.Unlock()
	}
	return err
}

// Load reads the members that Save has written, or that a node received when it joined.
func (d *Directory) Load(content []byte) error {
	var saved peerv1.JoinReply
	if err := protojson.Unmarshal(content, &saved); err != nil {
		return err
	}
	d.Learn(saved.GetMembers())
	return nil
}
