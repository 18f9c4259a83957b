// Package storagetest provides a replicated state without a cluster, for tests of code that reads the state
// and proposes commands.
//
// This package is test machinery.
package storagetest

import (
	"fmt"
	"net/netip"
	"time"

	"port67/storage"
	"port67/storage/lease"
)

// NoQuorum is a replicated state that applies commands immediately, one per entry.
type NoQuorum struct {
	State *storage.State
	Index uint64        // of the last entry
	At    lease.Instant // cluster time of the next entry
}

// New returns an empty state.
func New() *NoQuorum { return &NoQuorum{State: storage.New(), At: lease.Genesis} }

// Member returns a node of this release with one address. Its name equals its ID.
func Member(id, addr string) storage.Node {
	return storage.Node{
		ID: storage.NodeID(id), Name: id, Addresses: []netip.Addr{netip.MustParseAddr(addr)}, Level: storage.Level,
	}
}

// Apply applies a command.
func (a *NoQuorum) Apply(c storage.Command) storage.Result {
	a.Index++
	return a.State.Apply(a.Index, storage.Entry{At: a.At, Commands: []storage.Command{c}})[0]
}

// Must applies commands, and returns an error at the first refusal.
func (a *NoQuorum) Must(all ...storage.Command) error {
	for _, c := range all {
		if r := a.Apply(c); r.Refusal != storage.Granted {
			return fmt.Errorf("%T is refused: %d %s", c, r.Refusal, r.Detail)
		}
	}
	return nil
}

// Found creates a cluster of these nodes.
func (a *NoQuorum) Found(id string, first storage.Node, more ...storage.Node) error {
	err := a.Must(storage.Found{ClusterID: id, Node: first})
	for _, n := range more {
		if err == nil {
			err = a.Must(storage.PutNode{Node: n})
		}
	}
	return err
}

// Own assigns each bucket to the node that owner returns.
func (a *NoQuorum) Own(owner func(bucket int) storage.NodeID) error {
	_, epoch := storage.ViewOf(a.State).BucketOwner(0)
	b := storage.SetBuckets{Epoch: epoch + 1}
	for i := range b.Owners {
		b.Owners[i] = owner(i)
	}
	return a.Must(b)
}

// Pass advances cluster time. The state sees the new time with the next entry.
func (a *NoQuorum) Pass(d time.Duration) { a.At = a.At.Add(lease.Seconds(d / time.Second)) }

// Read calls f with a view of the state. It implements the Reader of package server.
func (a *NoQuorum) Read(f func(storage.View)) { f(storage.ViewOf(a.State)) }
