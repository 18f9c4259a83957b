package api

import (
	"cmp"
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"time"

	"port67/internal/feature"
	"port67/internal/humanize"
	"port67/server/admin/auditvalues"
	"port67/storage"
	"port67/storage/access"
	"port67/storage/config"
)

// SubjectConfig is the audit subject of every change that creates a revision. It is stored, so it never
// changes.
const SubjectConfig = "config"

// AuditedCluster writes an audit record for every command. A change of several commands, or of none,
// must use Act.
type AuditedCluster struct{ Cluster }

// audited wraps c with the caller's identity and with the old and new values, for the audit trail.
func (r AuditedCluster) audited(ctx context.Context, subject string, c storage.Command) storage.Command {
	caller := CallerOf(ctx)
	switch c := c.(type) {
	case storage.Audited, storage.TakeLease: // ImportLeases writes one record for all its leases.
		return c
	case storage.AddAPIToken:
		if c.Token.Session { // A login changes nothing, and must not let a user flood the audit trail.
			return c
		}
	case storage.RevokeAPIToken:
		if caller.Token != nil && caller.Token.Session && caller.Token.Hash == c.Hash {
			return c
		}
	}
	record := storage.Audited{Command: c, Origin: caller.Origin(subject)}
	if r.Level() >= feature.AuditDiffs {
		record.Diff = auditvalues.Of(r.Read, c)
	}
	return record
}

// Origin returns the origin of a change that c makes now.
func (c Caller) Origin(subject string) access.Origin {
	source := "socket"
	if c.Source.IsValid() {
		source = c.Source.String()
	}
	return access.Origin{
		Author: c.Name, Role: c.Role, Source: source, Method: c.Method, Subject: subject, Wall: time.Now().Unix(),
	}
}

// Propose implements Cluster.
func (r AuditedCluster) Propose(ctx context.Context, c storage.Command) (storage.Result, error) {
	c = r.audited(ctx, "", c)
	result, err := r.Cluster.Propose(ctx, c)
	if _, is := c.(storage.Audited); is && err == nil {
		NeedsNoRecord(ctx)
	}
	return result, err
}

// Act writes the audit records before and after f, an action that needs several commands, or none. Below
// feature.Conclusions, without a quorum, or if the result is unknown, only the first record is written.
// f does not run unless that record is committed within ChangeTime.
func (r AuditedCluster) Act(ctx context.Context, subject string, f func() error) error {
	record, _ := r.audited(ctx, subject, storage.Tick{}).(storage.Audited)
	beginning, cancel := context.WithTimeout(ctx, ChangeTime)
	defer cancel()
	if _, err := r.Propose(beginning, record); err != nil {
		return err
	}
	err := f()
	record.Command = storage.Conclude{Failed: err != nil}
	if r.Level() >= feature.AuditDiffs {
		record.Diff = takeNotedDiff(ctx)
	}
	if _, beyond := storage.Beyond(record, r.Level()); !beyond && !errors.Is(err, storage.ErrUnknown) {
		ending, cancel := context.WithTimeout(context.WithoutCancel(ctx), BarrierTime)
		defer cancel()
		_, _ = r.Cluster.Propose(ending, record) // The caller needs the result of f.
	}
	return err
}

// Level returns the cluster's feature level.
func (r AuditedCluster) Level() (level uint32) {
	r.Read(func(v storage.View) { level = v.Level() })
	return level
}

// Caller is the identity behind a call.
type Caller struct {
	// Name identifies the caller in the audit trail.
	Name string
	Role access.Role
	// Account is the name of the caller's account. It is empty for a caller without an account.
	Account string
	Subnets []netip.Prefix // subnets in which the caller may make changes; empty: all
	Parts   []string       // the parts of the configuration that a caller with Subnets may write
	Source  netip.Addr     // zero: this machine
	Way     string
	Token   *access.Token // nil if the caller has no token
	Method  string        // the called method, without its package
}

// CallerKey is the context key for the caller.
type CallerKey struct{}

// CallerOf returns the authenticated caller of a request.
func CallerOf(ctx context.Context) Caller {
	c, _ := ctx.Value(CallerKey{}).(Caller)
	return c
}

// AuthorOf returns the caller's name for the audit trail.
func AuthorOf(ctx context.Context) string { return CallerOf(ctx).Name }

// EditsConfig reports whether the caller may apply a configuration.
func EditsConfig(ctx context.Context) bool {
	c := CallerOf(ctx)
	return c.Role >= access.Editor && len(c.Subnets) == 0
}

// MayWritePart returns an error unless the caller may write a part of the configuration.
func MayWritePart(ctx context.Context, part string) error {
	c := CallerOf(ctx)
	if EditsConfig(ctx) || c.Role >= access.Editor && slices.Contains(c.Parts, part) {
		return nil
	}
	return ErrDenied("the account %s may not write part %s: its parts are %s", c.Name, config.NameOfPart(part),
		cmp.Or(strings.Join(c.Parts, ", "), "none"))
}

// Allowed refuses a change outside the subnets of the caller's account. The zero Prefix means all subnets.
func Allowed(ctx context.Context, place netip.Prefix) error {
	c := CallerOf(ctx)
	for _, p := range c.Subnets {
		if place.IsValid() && p.Bits() <= place.Bits() && p.Contains(place.Addr()) {
			return nil
		}
	}
	if len(c.Subnets) == 0 {
		return nil
	}
	what := "that affects all subnets"
	if place.IsValid() {
		what = "in " + place.String()
	}
	return ErrDenied("%s may not change anything %s: its account is restricted to %s", c.Name, what,
		humanize.Commas(c.Subnets, netip.Prefix.String))
}

// Host returns the prefix that contains only a.
func Host(a netip.Addr) netip.Prefix { return netip.PrefixFrom(a, a.BitLen()) }
