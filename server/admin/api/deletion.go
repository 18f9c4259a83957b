package api

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"

	"port67/storage"
	"port67/storage/access"
	"port67/storage/force"
	"port67/storage/lease"
	"port67/storage/membership"
)

// Deletion is the cluster for forced deletions. It audits each command under its lease.
type Deletion struct {
	EveryMember
	without []string
}

// DeletionWithout returns a Deletion that does not need the named members, if the caller may name members.
func (b Backend) DeletionWithout(ctx context.Context, names []string) (Deletion, error) {
	if c := CallerOf(ctx); len(names) > 0 && c.Role < access.Administrator {
		return Deletion{}, ErrDenied("%s may not free an address without a node: that needs the role %v", c.Name,
			access.Administrator)
	}
	return Deletion{EveryMember{Backend: b}, names}, nil
}

// Members returns the members that must confirm the deletion of l, if the caller may delete it.
func (d Deletion) Members(ctx context.Context, l *lease.Lease) (force.Cluster, error) {
	if err := Allowed(ctx, d.PlaceOf(UnitOf(l))); err != nil {
		return nil, err
	}
	members, err := force.Without(d, l.Addr, d.without)
	if err != nil {
		return nil, ErrState("STATE", UnitOf(l).String(), err.Error())
	}
	return members, nil
}

// Propose implements force.Cluster.
func (d Deletion) Propose(ctx context.Context, c storage.Command) (storage.Result, error) {
	one := d.EveryMember
	switch c := c.(type) {
	case storage.ReleaseLease:
		one.Subject = "lease " + lease.FormatUnit(c.Addr, c.Bits)
	case storage.DeleteLease:
		one.Subject = "lease " + lease.FormatUnit(c.Addr, c.Bits)
		if len(d.without) > 0 {
			one.Subject += " (without node " + strings.Join(d.without, ", ") +
				"; the old device stays off until its booking and grace period end)"
		}
	}
	if caller := CallerOf(ctx); strings.HasPrefix(caller.Method, "ReservationService/") {
		caller.Method = "LeaseService/DeleteLease"
		ctx = context.WithValue(ctx, CallerKey{}, caller)
	}
	return one.Propose(ctx, c)
}

// OutcomeOf converts the result of a procedure for l to an error.
func (d Deletion) OutcomeOf(l *lease.Lease, r storage.Result, cause error) error {
	unit := UnitOf(l).String()
	err := EveryMember{d.Backend, "lease " + unit}.Outcome(r, cause, "may still give "+unit+" to its old client")
	if missing := new(force.MissingError); errors.As(cause, &missing) {
		AsCall(err).Text += d.withoutRemedy(l.Addr, "dhcpctl lease delete "+unit+" --force", missing.Names)
	}
	return err
}

// silentRemedy is the advice for a change that needs a member that does not respond.
const silentRemedy = "start or reconnect that node, and repeat the command; if the node is lost, switch it " +
	"off first and then remove it, because a removed node that is cut off keeps answering clients"

// EveryMember implements force.Cluster for a change of subject.
type EveryMember struct {
	Backend
	Subject string
}

// Read implements force.Cluster.
func (m EveryMember) Read(f func(storage.View)) { m.Cluster.Read(f) }

// Propose implements force.Cluster. A refusal is returned as an error. A release is audited as a release,
// because it stays in force if the deletion after it fails.
func (m EveryMember) Propose(ctx context.Context, c storage.Command) (storage.Result, error) {
	if _, releases := c.(storage.ReleaseLease); releases {
		caller := CallerOf(ctx)
		caller.Method = "LeaseService/ReleaseLease"
		ctx = context.WithValue(ctx, CallerKey{}, caller)
	}
	return m.Backend.Propose(ctx, m.Subject, c)
}

// Silent implements force.Cluster.
func (m EveryMember) Silent() []string { return silentMembers(m.Cluster.Status()) }

// Confirmed implements force.Cluster. A member has a digest for an entry only after it has applied the
// entry, and every release answers this question.
func (m EveryMember) Confirmed(ctx context.Context) []storage.NodeID {
	_, digests, _ := m.Cluster.Compare(ctx)
	return slices.Sorted(maps.Keys(digests))
}

// Outcome converts the result of a procedure to an error. otherwise describes what a member would do if it
// missed the change.
func (m EveryMember) Outcome(r storage.Result, err error, otherwise string) error {
	var missing *force.MissingError
	if !errors.As(err, &missing) {
		if err == nil && r.Refusal != storage.Granted {
			return ErrRefusal(m.Subject, r)
		}
		return err
	}
	switch missing.Done.(type) {
	case storage.AdvanceTime:
		return ErrReason(codes.DeadlineExceeded, reasonUnknown, "cluster time was advanced, so do not repeat the "+
			"command; but node "+strings.Join(missing.Names, ", ")+" has not confirmed the change, and "+otherwise+
			": reconnect the node or switch it off now")
	case storage.ReleaseLease:
		otherwise += ", so the lease was released but not deleted"
	}
	return errSilent(missing.Names, otherwise)
}

// silentMembers returns the names of the members that are not alive.
func silentMembers(status membership.Status) (names []string) {
	for i := range status.Members {
		if m := &status.Members[i]; !m.Node.Removed && !m.Alive {
			names = append(names, m.Node.Name)
		}
	}
	return names
}

// RequireAllAlive returns an error if any member is not alive. It guards changes that every member must
// receive. otherwise describes what a member would do if it missed the change.
func RequireAllAlive(status membership.Status, otherwise string) error {
	if names := silentMembers(status); len(names) > 0 {
		return errSilent(names, otherwise)
	}
	return nil
}

// errSilent returns the error for the first of the members that do not respond.
func errSilent(names []string, otherwise string) error {
	name := names[0]
	return ErrState("STATE", name, "node "+name+": not responding, and "+otherwise+"; "+silentRemedy)
}
