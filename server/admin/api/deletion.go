package api

import (
	"context"
	"errors"
	"strings"

	"port67/storage"
	"port67/storage/access"
	"port67/storage/force"
	"port67/storage/lease"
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
				"; the old device stays off until its booking ends)"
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
		AsCall(err).Text += d.withoutRemedy(l.Addr, missing.Names)
	}
	return err
}
