package reservations

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/admin/configs"
	"port67/storage"
	"port67/storage/access"
	"port67/storage/configfile"
	"port67/storage/reservation"
)

// recordGuard holds the fields of a request that were designed for reservations in the configuration file
// (see the package comment).
type recordGuard struct {
	expected     *uint64 // the revision of the configuration that the caller has seen; nil if it names none
	comment      string
	validateOnly bool
}

// changeGuarded changes or deletes the record old, and returns the revision of the configuration afterwards.
// If the caller expects a revision, a change since that revision is refused. Both a refusal for this reason
// and a success write a new revision, so that the revision number covers the last change of the record.
func (s *Service) changeGuarded(ctx context.Context, old *reservation.Record,
	change storage.ReservationChange, g recordGuard,
) (*adminv1.Reservation, uint64, error) {
	seen := change.Expected
	now, err := s.checkGuard(ctx, old, seen, g)
	if err != nil {
		return nil, 0, err
	}
	change.Expected = cmp.Or(seen, old.Revision)
	r, err := s.changeRecord(ctx, change, g.comment, g.validateOnly)
	if err != nil || !g.applies(seen) || g.validateOnly {
		return r, now.Revision, err
	}
	return r, s.repeatRevision(ctx, now, cmp.Or(g.comment, "reservation for "+displayName(old))), nil
}

// applies reports whether the expected revision guards a record. seen is the record revision in the request,
// which is the more exact guard.
func (g recordGuard) applies(seen uint64) bool { return g.expected != nil && seen == 0 }

// checkRecordRevision refuses a request that has seen another record revision than the current one. A
// reservation in the configuration file has none, so it has replaced any record that the caller has seen.
func checkRecordRevision(seen, current uint64) error {
	if seen == 0 || seen == current {
		return nil
	}
	return api.ErrField("record_revision",
		"the reservation has been changed in the meantime: check it and try again")
}

// checkGuard returns the current configuration, or the reason why the caller cannot change the record old.
func (s *Service) checkGuard(ctx context.Context, old *reservation.Record, seen uint64, g recordGuard,
) (*configs.State, error) {
	if err := configs.CheckComment(g.comment); err != nil {
		return nil, err
	}
	now, err := configs.Current(ctx, s.Backend, false)
	if err == nil {
		err = api.Allowed(ctx, placeOf(old))
	}
	switch {
	case err != nil:
		return nil, err
	case g.expected != nil && !now.Part("").IsAt(*g.expected):
		return nil, api.ErrRevision(*g.expected, now.Revision)
	}
	name := "reservation for " + displayName(old)
	if g.applies(seen) && s.changedSince(&now, old) {
		if !g.validateOnly {
			s.repeatRevision(ctx, &now, name+" was changed by "+old.Changed.By)
		}
		return nil, api.ErrState("REVISION", name, fmt.Sprintf("revision %d expected, but the reservation was "+
			"changed since, by %s: check the reservation, and try again with the current revision",
			now.Revision, old.Changed.By))
	}
	return &now, nil
}

// changedSince reports whether a record was changed after the main text was written. Its creation is not a
// change. Times have whole seconds, so the order within one second is taken from the audit trail.
func (s *Service) changedSince(now *configs.State, r *reservation.Record) bool {
	written := now.Part("").Current()
	at, changed := r.Changed.At, r.Changed != r.Created
	if at < written.At || at > written.At && changed {
		return at > written.At
	}
	var trail access.Trail
	s.Cluster.Read(func(v storage.View) { trail = v.Trail() })
	for _, a := range slices.Backward(trail.Records()) {
		if a.At < at || a.Outcome == storage.Granted.String() && a.Subject == api.SubjectConfig {
			break
		}
		method, ok := strings.CutPrefix(a.Method, "ReservationService/")
		ok = ok || method == "DeviceService/ReserveDevices"
		several := method == "ChangeReservations" || method == "ImportReservations" || method == a.Method
		if ok && a.At == at && a.Author == r.Changed.By && a.Outcome == storage.Granted.String() &&
			(method == "UpdateReservation" || several && changed) {
			return true
		}
	}
	return false
}

// commentTries is the maximum number of attempts of commentRevision, which can lose against other changes.
const commentTries = 5

// commentRevision writes the revision for an addition with a comment, and returns its number, or 0 after a
// failure (design/configuration.md#record-or-file).
func (s *Service) commentRevision(ctx context.Context, seen *configs.State, comment string) uint64 {
	if seen.ReserveAll(ctx, configs.ToApply) != nil {
		return 0
	}
	for range commentTries {
		now, err := s.configInForce(ctx)
		if err != nil {
			return 0
		}
		if revision := s.repeatRevision(ctx, &now, comment); revision != 0 {
			return revision
		}
	}
	return 0
}

// repeatRevision writes the current main text as a new revision, and returns its number, or 0 after a
// failure. A failure is harmless, because the next guarded change is then refused and writes the revision.
func (s *Service) repeatRevision(ctx context.Context, now *configs.State, comment string) uint64 {
	r, err := s.Propose(ctx, api.SubjectConfig, storage.SetConfig{
		Expected: now.Revision, Config: now.Config, Source: now.Part("").Current().Source,
		Author: api.AuthorOf(ctx), Comment: comment, Wall: time.Now().Unix(),
	})
	if err != nil {
		return 0
	}
	return r.Revision
}

// commentedLen is the maximum length in bytes of an audit subject before its comment. The audit trail
// truncates long texts, and the comment is stored nowhere else.
const commentedLen = 120

// withComment appends the caller's comment to the subject of an audit record, which viewers may read.
func withComment(subject, comment string) string {
	if comment == "" {
		return subject
	}
	return humanize.Abbreviate(subject, commentedLen) + " (" + configfile.HideURLsInProse(comment) + ")"
}
