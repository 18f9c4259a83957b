package cluster

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"port67/cluster/splitbrain"
	"port67/cluster/trust"
	"port67/internal/wallclock"
	peerv1 "port67/proto/peer/v1"
	"port67/storage"
)

// ErrPredecessor means that a restored cluster has found a running node of the cluster that it replaces.
var ErrPredecessor = errors.New("the old cluster is still running, and two clusters would give the same " +
	"addresses to different clients")

// seekOld returns ErrPredecessor if a member of an old cluster answers, and has not stopped permanently.
func seekOld(ctx context.Context, old []storage.OldMember) error {
	var running []string
	for _, f := range splitbrain.Seek(ctx, old, nil, false, nil) {
		if !f.Reply.GetStopped() {
			running = append(running, f.String())
		}
	}
	if len(running) > 0 {
		return fmt.Errorf("%s: %w", strings.Join(running, ", "), ErrPredecessor)
	}
	return nil
}

// loadFormer creates the part of a node that looks for old nodes, and answers the calls of a successor.
func (n *Node) loadFormer(o Options, identity *trust.NodeIdentity) {
	n.former = splitbrain.New(splitbrain.Options{
		Cluster: n.cluster, Folder: n.data.folder, Logger: n.perMinute, Now: n.Time, Via: o.dial,
		InTouch: n.InTouch, Halt: n.halt, Sought: n.sought, Unused: n.unused, Barrier: n.Barrier,
		Certificate: identity.Certificate,
		IsMember: func(id storage.NodeID) bool {
			node, known := n.members.Get(id)
			return known && !node.Removed
		},
		Verify: func(c *x509.Certificate) (trust.Identity, error) {
			return identity.Verify([]*x509.Certificate{c}, x509.ExtKeyUsageServerAuth)
		},
		Backup: func() (cluster string, index uint64, unused bool) {
			n.replica.read(func(v storage.View) { cluster, index, unused = v.Backup() })
			return cluster, index, unused
		},
		Cover: n.cover,
	})
}

// unused is View.Unused. It is also true while the recovery of a take-over has yet to begin in this node's
// state.
func (n *Node) unused() (unused bool) {
	var doubted uint64
	if claim := n.taker.Claim(); claim.GetDoubt() != "" {
		doubted = claim.GetTerm()
	}
	n.replica.read(func(v storage.View) {
		_, due := v.AfterTakeOver(doubted, 0)
		unused = due || v.Unused()
	})
	return unused
}

// LeadsUnrivalled reports whether this node leads a cluster that may change the DNS. A drill must not,
// because its leases end while their clients renew elsewhere (design/backups.md#drills).
func (n *Node) LeadsUnrivalled() bool { return n.Leads() && n.former.Unrivalled() }

// sought returns the old nodes that this node looks for, and when the last recovery began. It omits addresses
// of members, which no other node can have.
func (n *Node) sought() (old []storage.OldMember, began int64) {
	var nodes []storage.Node
	n.replica.read(func(v storage.View) {
		if old = v.OldMembers(); len(old) > 0 {
			nodes = v.Nodes()
			began, _ = v.LastRecovery()
		}
	})
	return slices.DeleteFunc(old, func(m storage.OldMember) bool {
		return m.PeerAddr == n.info.advertise() ||
			slices.ContainsFunc(nodes, func(k storage.Node) bool { return !k.Removed && k.PeerAddr == m.PeerAddr })
	}), began
}

// isSought reports whether a member was removed while it was absent after a take-over.
func (n *Node) isSought(removed storage.Node) bool {
	old, _ := n.sought()
	return slices.ContainsFunc(old, func(m storage.OldMember) bool {
		return m.Name == removed.Name && m.PeerAddr == removed.PeerAddr
	})
}

// Meet is part of peerv1.JoiningServer.
func (j *joinService) Meet(ctx context.Context, in *peerv1.MeetRequest) (*peerv1.MeetReply, error) {
	n := j.n
	reply := n.former.Meet(ctx, in)
	reply.Stopped, reply.TookOver = reply.GetStopped() || n.taker.Stopped(), n.taker.Alone()
	reply.LastIndex = n.raft.LastIndex()
	reply.Unused = n.taker.Unused()
	if n.InTouch() {
		reply.Leader = string(n.Leader())
	}
	return reply, nil
}

// restoring reports whether this node's state is in the recovery after a restore.
func (n *Node) restoring() (yes, founded bool) {
	n.replica.read(func(v storage.View) {
		_, tookOver := v.LastRecovery()
		yes, founded = !tookOver && (v.Recovery() != 0 || len(v.SlowPools()) > 0), v.ClusterID() != ""
	})
	return yes, founded
}

// refuseBesideOld returns an error if this node starts during a recovery, and the old cluster answers. A
// starting node has applied only its snapshot, so fileRecovered shows whether the recovery has ended since.
func (n *Node) refuseBesideOld(ctx context.Context) error {
	if yes, _ := n.restoring(); !yes || n.data.folder.Has(fileRecovered) {
		return nil
	}
	old, _ := n.sought()
	if err := seekOld(ctx, old); err != nil {
		return fmt.Errorf("data folder %s is restored from another cluster: %w. Stop every node of the old "+
			"cluster permanently, move its data folder aside, and start this node again. To keep the old cluster "+
			"instead, move this data folder aside", n.data.folder.Dir(), err)
	}
	return nil
}

// noteRecovered is the goroutine that records the end of the recovery after a restore.
func (n *Node) noteRecovered(ctx context.Context) error {
	for restored := false; !n.data.folder.Has(fileRecovered); {
		recovers, founded := n.restoring()
		switch restored = restored || recovers; {
		case founded && !restored:
			return nil
		case founded && !recovers:
			_ = n.data.folder.WriteFile(fileRecovered, nil) // After an error, the next round tries again.
		}
		if !wallclock.Sleep(ctx, wallclock.Until(time.Second)) {
			return ctx.Err()
		}
	}
	return nil
}
