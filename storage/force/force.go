// Package force has the procedures that break bookings: a forced deletion, an advance of cluster time, and
// the end of a reservation that is served without a quorum. A node answers within a booking from its own copy
// of the state, even without a quorum. So these procedures need every member, not only a majority
// (design/cluster.md#breaking-a-booking).
//
// This package is a spine.
package force

import (
	"context"
	"slices"
	"strings"

	"port67/storage"
	"port67/storage/lease"
)

// Cluster is the cluster as the node that runs a procedure sees it.
type Cluster interface {
	Read(f func(storage.View))
	// Barrier returns when this node has applied everything that was committed before the call.
	Barrier(ctx context.Context) error
	Propose(ctx context.Context, c storage.Command) (storage.Result, error)
	// Silent returns the names of the members that have not been in contact for a while. It sends nothing, so
	// it misses a member that has just been cut off.
	Silent() []string
	// Confirmed asks the members whether they have applied every entry that this node has applied. It waits for
	// a limited time, and returns the members that have, including this node.
	Confirmed(ctx context.Context) []storage.NodeID
}

// MissingError means that some members have not confirmed a step of a procedure.
type MissingError struct {
	Names []string
	// Done is the command that was committed before, or nil if nothing has changed.
	Done storage.Command
}

// Error names the members.
func (e *MissingError) Error() string { return "not responding: " + strings.Join(e.Names, ", ") }

// CheckDelete returns the error with which Delete would be refused before it changes anything.
func CheckDelete(c Cluster, cmd storage.DeleteLease) error {
	if _, booked := find(c, cmd); booked {
		return CheckAlive(c)
	}
	return nil
}

// CheckAlive returns a MissingError if a member is known to be silent.
func CheckAlive(c Cluster) error {
	if silent := c.Silent(); len(silent) > 0 {
		return &MissingError{Names: silent}
	}
	return nil
}

// Delete commits cmd as soon as no member can repeat the lease's promise any more. The caller has passed a
// Barrier. Nodes answer on their own only for bound leases, so Delete releases the lease, waits until every
// member has applied the release, and then deletes the lease unless it has changed again.
//
// A release lowers no booking, so the procedure may stop after any step, and may be repeated. The result is
// that of the last command.
func Delete(ctx context.Context, c Cluster, cmd storage.DeleteLease) (storage.Result, error) {
	if !cmd.Force {
		return c.Propose(ctx, cmd)
	}
	l, booked := find(c, cmd)
	if !booked {
		return deleteUnchanged(ctx, c, cmd, &l)
	}
	if err := CheckAlive(c); err != nil {
		return storage.Result{}, err
	}
	var done storage.Command
	if l.Status == lease.Bound {
		done = storage.ReleaseLease{Addr: cmd.Addr, Bits: cmd.Bits, Author: cmd.Author, Client: cmd.Client}
		r, err := commit(ctx, c, done)
		if err != nil || r.Refusal != storage.Granted {
			return r, err
		}
		l = r.Lease
	}
	if names := unconfirmed(ctx, c); len(names) > 0 {
		return storage.Result{}, &MissingError{names, done}
	}
	return deleteUnchanged(ctx, c, cmd, &l)
}

// ReleaseBound releases the bound leases among seen, and waits until this node has applied the releases. It
// returns the leases for DeleteUnbound, without those whose release was refused.
func ReleaseBound(ctx context.Context, c Cluster, seen []lease.Lease, author string) ([]lease.Lease, error) {
	var unbound []lease.Lease
	for _, l := range seen {
		if l.Status != lease.Bound {
			unbound = append(unbound, l)
			continue
		}
		r, err := c.Propose(ctx, storage.ReleaseLease{Addr: l.Addr, Bits: l.Bits, Author: author, Client: l.Client})
		if err != nil {
			return nil, err
		}
		if r.Refusal == storage.Granted {
			unbound = append(unbound, r.Lease)
		}
	}
	return unbound, c.Barrier(ctx)
}

// DeleteUnbound is Delete for many leases that are not bound, as the caller has read them after a Barrier.
// One confirmation of the members covers all of them. It skips leases that have changed since, and returns
// the others.
func DeleteUnbound(ctx context.Context, c Cluster, seen []lease.Lease, author string) ([]lease.Lease, error) {
	if err := CheckAlive(c); err != nil {
		return nil, err
	}
	if names := unconfirmed(ctx, c); len(names) > 0 {
		return nil, &MissingError{Names: names}
	}
	var deleted []lease.Lease
	for i := range seen {
		l := &seen[i]
		if l.Status == lease.Bound {
			continue
		}
		cmd := storage.DeleteLease{Addr: l.Addr, Bits: l.Bits, Force: true, Author: author}
		r, err := deleteUnchanged(ctx, c, cmd, l)
		if err != nil {
			return deleted, err
		}
		if r.Refusal == storage.Granted {
			deleted = append(deleted, *l)
		}
	}
	return deleted, nil
}

// find returns the lease that cmd names, and whether a node may still repeat its booking. That includes a
// revocable lease: a node renews it, although its client may have got a shorter booking after the deletion.
func find(c Cluster, cmd storage.DeleteLease) (l lease.Lease, booked bool) {
	c.Read(func(v storage.View) {
		var ok bool
		l, ok = v.Lease(cmd.Addr)
		booked = ok && cmd.Force && l.Reusable > v.Clock()
	})
	return l, booked
}

// deleteUnchanged commits cmd on the condition that the lease is still seen. If the feature level is too low
// for that condition, this node checks it just before the proposal.
func deleteUnchanged(ctx context.Context, c Cluster, cmd storage.DeleteLease, seen *lease.Lease,
) (storage.Result, error) {
	var level uint32
	c.Read(func(v storage.View) { level = v.Level() })
	if cmd.Seen = storage.StageOf(seen); storage.MinLevel(cmd) <= level {
		return c.Propose(ctx, cmd)
	}
	if err := c.Barrier(ctx); err != nil {
		return storage.Result{}, err
	}
	if l, _ := find(c, cmd); l.Addr.IsValid() {
		if r, ok := cmd.Check(&l); !ok {
			return r, nil
		}
	}
	cmd.Seen = storage.Stage{}
	return c.Propose(ctx, cmd)
}

// Advance commits cmd if every member has just confirmed that it follows the log, and then waits until every
// member has applied cmd. The caller has passed a Barrier. An advance cannot be undone, so if a member is cut
// off in between, the MissingError has Done set, and the operator must switch that member off.
func Advance(ctx context.Context, c Cluster, cmd storage.AdvanceTime) (storage.Result, error) {
	if err := CheckAlive(c); err != nil {
		return storage.Result{}, err
	}
	if behind := unconfirmed(ctx, c); len(behind) > 0 {
		return storage.Result{}, &MissingError{Names: behind}
	}
	r, err := commit(ctx, c, cmd)
	if err != nil || r.Refusal != storage.Granted {
		return r, err
	}
	if names := unconfirmed(ctx, c); len(names) > 0 {
		return r, &MissingError{names, cmd}
	}
	return r, nil
}

// EndWaits commits that every member has applied the changes for which addresses wait, if that is so. The
// leader repeats it. A member that joins meanwhile serves alone only from a log that has these changes.
func EndWaits(ctx context.Context, c Cluster) error {
	var cmd storage.EndWaits
	c.Read(func(v storage.View) { cmd.Through = v.Waits().Open() })
	if cmd.Through == 0 {
		return nil
	}
	missing := len(c.Silent()) > 0 || len(unconfirmed(ctx, c)) > 0
	if missing {
		return nil
	}
	_, err := c.Propose(ctx, cmd)
	return err
}

// Advances reports whether e may advance cluster time.
func Advances(e storage.Entry) bool {
	return slices.ContainsFunc(e.Commands, func(c storage.Command) bool {
		_, ok := storage.Bare(c).(storage.AdvanceTime)
		return ok
	})
}

// commit proposes cmd, and waits until this node has applied it.
func commit(ctx context.Context, c Cluster, cmd storage.Command) (storage.Result, error) {
	r, err := c.Propose(ctx, cmd)
	if err == nil && r.Refusal == storage.Granted && !r.Here && c.Barrier(ctx) != nil {
		return r, storage.ErrUnknown // The error of Barrier would mean that nothing has happened.
	}
	return r, err
}

// asksMax is the number of times that the members are asked for a confirmation.
const asksMax = 3

// unconfirmed returns the names of the members that do not confirm in time that they have applied every entry
// that this node has applied. A node that starts or joins later does not answer on its own until it has
// applied these entries (clustertime.ClusterClock.Upper).
func unconfirmed(ctx context.Context, c Cluster) (names []string) {
	var missing []storage.Node
	c.Read(func(v storage.View) { missing = slices.Clone(v.Nodes()) })
	for ask := 0; ask < asksMax && len(missing) > 0; ask++ {
		confirmed := c.Confirmed(ctx)
		missing = slices.DeleteFunc(missing, func(n storage.Node) bool {
			return n.Removed || slices.Contains(confirmed, n.ID)
		})
	}
	for i := range missing {
		names = append(names, missing[i].Name)
	}
	return names
}
