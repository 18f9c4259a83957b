package admin

import (
	"bytes"
	"cmp"
	"context"
	"net/netip"
	"strconv"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	adminv1 "port67/proto/admin/v1"
	"port67/server/classify"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/configfile"
	"port67/storage/lease"
)

const (
	// editTries is the maximum number of attempts at an edit that conflicts with concurrent changes.
	editTries = 5
	// strandedMax is the maximum number of stranded leases that a diff lists.
	strandedMax = 1000
	// commentLenMax is the maximum length of a revision's comment.
	commentLenMax = 1000
)

// configs implements ConfigService.
type configs struct {
	adminv1.UnimplementedConfigServiceServer
	backend
	explainer Explainer // may be nil
	// rehearsing is a semaphore that allows one rehearsal at a time.
	rehearsing chan struct{}
	// compared is the text of the latest diff. It is usually applied next, and a large text is slow to parse.
	compared atomic.Pointer[parsedText]
}

// comparedFor is the longest time for which the text of a diff stays parsed.
const comparedFor = time.Minute

type parsedText struct {
	text   string
	parsed newConfig
}

// remember keeps a parsed text for ApplyConfig.
func (s *configs) remember(text string, parsed newConfig) {
	s.compared.Store(&parsedText{text, parsed})
	time.AfterFunc(comparedFor, func() { s.compared.Store(nil) })
}

// newConfig is a configuration about to be proposed.
type newConfig struct {
	config *config.Config
	source string
	origin *configfile.Origin // the base revision named in the text; nil if it names none
}

// setConfig replaces the current configuration with the result of f, and returns the new revision. f must not
// modify its argument.
//
// expected, if not nil, must be the current revision. If it is nil, an edit that loses a race is repeated on
// the new configuration. validateOnly stops before proposing and returns the current revision. If both the
// configuration and its text are the same as the current ones, nothing is proposed and unchanged is true.
func (b backend) setConfig(ctx context.Context, expected *uint64, comment string, validateOnly bool,
	f func(*configState) (newConfig, error),
) (revision uint64, unchanged bool, err error) {
	if err := checkComment(comment); err != nil {
		return 0, false, err
	}
	for try := 1; ; try++ {
		now, err := b.revisionNow(ctx, false)
		if err != nil {
			return 0, false, err
		}
		if expected != nil && *expected != now.revision {
			return 0, false, errRevision(*expected, now.revision)
		}
		next, err := f(&now)
		if err == nil {
			err = mayChangeReceivers(ctx, now.config, next.config)
		}
		if err != nil {
			return 0, false, err
		}
		now.pinDefaults(next.config)
		if next.source == now.source || validateOnly {
			if same, err := equalConfig(now.config, next.config); same || err != nil || validateOnly {
				return now.revision, same, err
			}
		}
		r, err := b.propose(ctx, "config", storage.SetConfig{
			Expected: now.revision, Config: next.config, Source: next.source,
			Author: authorOf(ctx), Comment: comment, Wall: time.Now().Unix(),
		})
		if err == nil {
			return r.Revision, false, nil
		}
		if r.Refusal != storage.WrongRevision || expected != nil || try == editTries {
			return 0, false, err
		}
	}
}

// checkComment refuses a comment that is too long.
func checkComment(comment string) error {
	if len(comment) > commentLenMax {
		return errField("comment", "%d bytes long, but the maximum is %d", len(comment), commentLenMax)
	}
	return nil
}

// configState is the current configuration with its history.
type configState struct {
	config   *config.Config // nil until the first configuration is applied
	compiled *config.Compiled
	revision uint64
	source   string             // as its author wrote it
	history  []storage.Revision // the stored revisions, with the current one last
	now      lease.Instant
	level    uint32
}

// pinDefaults gives a new configuration the defaults of this release, if the cluster's feature level has
// other defaults.
func (p *configState) pinDefaults(next *config.Config) {
	if p.level < config.DefaultsLevel {
		next.PinDefaults()
	}
}

// revisionNow returns the current configuration.
func (b backend) revisionNow(ctx context.Context, stale bool) (configState, error) {
	var p configState
	err := b.read(ctx, stale, func(v storage.View) {
		p.revision, p.compiled, p.now, p.level = v.Revision(), v.Config(), v.Clock(), v.Level()
		if p.compiled != nil {
			p.config = p.compiled.Config
		}
		p.history = v.History()
	})
	if h, ok := revisionIn(p.history, p.revision); ok {
		p.source = sourceOf(&h)
	}
	p.now = b.estimateClock(p.now)
	return p, err
}

// revisionIn finds a revision in history.
func revisionIn(history []storage.Revision, revision uint64) (storage.Revision, bool) {
	for _, h := range history {
		if h.Revision == revision {
			return h, true
		}
	}
	return storage.Revision{}, false
}

// equalConfig reports whether two configurations are equivalent. nil means no configuration.
func equalConfig(a, b *config.Config) (bool, error) {
	if a == nil || b == nil {
		return a == b, nil
	}
	x, err := a.Marshal()
	if err != nil {
		return false, err
	}
	y, err := b.Marshal()
	return bytes.Equal(x, y), err
}

// decodeSource parses a configuration text. All problems, including those that check finds, are returned in
// one error.
func decodeSource(name, source string, check configfile.Check) (newConfig, error) {
	if source == "" {
		return newConfig{}, errField("source", "empty: give the text of a configuration")
	}
	name = cmp.Or(name, "config")
	text, problems := configfile.Text(name, []byte(source))
	if len(problems) > 0 {
		return newConfig{}, errProblems(problems)
	}
	c, problems := configfile.Decode(name, []byte(text), check)
	if len(problems) > 0 {
		return newConfig{}, errProblems(problems)
	}
	next := newConfig{config: c}
	var origin configfile.Origin
	var said bool
	if next.source, origin, said = configfile.CutHeading(text); said {
		next.origin = &origin
	}
	return next, nil
}

// GetConfig returns one revision of the configuration.
func (s *configs) GetConfig(ctx context.Context, req *adminv1.GetConfigRequest,
) (*adminv1.GetConfigResponse, error) {
	var found storage.Revision
	var ok bool
	revision := req.GetRevision()
	err := s.read(ctx, req.GetStale(), func(v storage.View) {
		if revision == 0 {
			revision = v.Revision()
		}
		found, ok = revisionIn(v.History(), revision)
	})
	switch {
	case err != nil:
		return nil, err
	case revision == 0:
		return nil, errNotFound("config", "0", "no configuration yet: apply one")
	case !ok:
		return nil, errNoRevision(revision)
	}
	r := revisionOf(&found)
	of := configfile.Origin{Revision: found.Revision, Wall: found.Wall}
	r.Source = configfile.WithHeading(sourceOf(&found), of, found.Author)
	return &adminv1.GetConfigResponse{Revision: r}, nil
}

// errNoRevision returns the error for a revision that is not stored.
func errNoRevision(revision uint64) error {
	return errNotFound("revision", strconv.FormatUint(revision, 10),
		"no longer kept: see the list of revisions")
}

// revisionOf converts a revision for the API, without its text.
func revisionOf(h *storage.Revision) *adminv1.Revision {
	return &adminv1.Revision{
		Revision: h.Revision, Author: h.Author, Comment: h.Comment,
		CreateTime: timestamppb.New(time.Unix(h.Wall, 0)),
	}
}

// ListRevisions returns the stored revisions, newest first, without their text.
func (s *configs) ListRevisions(ctx context.Context, req *adminv1.ListRevisionsRequest,
) (*adminv1.ListRevisionsResponse, error) {
	var all []*adminv1.Revision
	var history []storage.Revision
	err := s.read(ctx, req.GetStale(), func(v storage.View) {
		history = v.History()
		for i := len(history) - 1; i >= 0; i-- {
			all = append(all, revisionOf(&history[i]))
		}
	})
	if err != nil {
		return nil, err
	}
	page, next, err := pageOf(all, req.GetPageToken(), req.GetPageSize(), func(r *adminv1.Revision) string {
		return strconv.FormatUint(r.GetRevision(), 10)
	})
	if err != nil {
		return nil, err
	}
	if req.GetChanges() {
		describeChanges(page, history)
	}
	return &adminv1.ListRevisionsResponse{Revisions: page, NextPageToken: next}, nil
}

// ApplyConfig applies a configuration text.
func (s *configs) ApplyConfig(ctx context.Context, req *adminv1.ApplyConfigRequest,
) (*adminv1.ApplyConfigResponse, error) {
	var next newConfig
	var err error
	if last := s.compared.Swap(nil); last != nil && last.text == req.GetSource() {
		next = last.parsed
	} else if next, err = decodeSource(req.GetName(), req.GetSource(), classify.Accept); err != nil {
		return nil, err
	}
	revision, unchanged, err := s.setConfig(ctx, req.ExpectedRevision, req.GetComment(), req.GetValidateOnly(),
		func(now *configState) (newConfig, error) {
			if req.GetOverwrite() || !req.GetProtect() && next.origin == nil {
				return next, nil
			}
			from := baseOf(now, &next, req.ExpectedRevision)
			if now.config == nil || from.revision == now.revision {
				return next, nil
			}
			now.pinDefaults(next.config)
			changes := config.Diff(now.config, next.config, nil).Changes
			if theirs := overwrittenByApply(now, from, changes, authorOf(ctx)); len(theirs) > 0 {
				return next, errOverwrites(cmp.Or(req.GetName(), "config"), from, theirs)
			}
			return next, nil
		})
	if err != nil {
		return nil, err
	}
	return &adminv1.ApplyConfigResponse{Revision: revision, Unchanged: unchanged}, nil
}

// earlier parses a stored revision again. If this release does not accept the text, it returns the problems.
func earlier(now *configState, revision uint64) (name string, next newConfig, err error) {
	old, ok := revisionIn(now.history, revision)
	if !ok {
		return "", next, errNoRevision(revision)
	}
	name = "revision " + strconv.FormatUint(revision, 10)
	next, err = decodeSource(name, sourceOf(&old), classify.Check)
	return name, next, err
}

// RollbackConfig applies an earlier revision again.
func (s *configs) RollbackConfig(ctx context.Context, req *adminv1.RollbackConfigRequest,
) (*adminv1.RollbackConfigResponse, error) {
	now, err := s.revisionNow(ctx, false)
	if err != nil {
		return nil, err
	}
	name, next, err := earlier(&now, req.GetRevision())
	if err != nil {
		return nil, err
	}
	comment := cmp.Or(req.GetComment(), "rollback to "+name)
	revision, unchanged, err := s.setConfig(ctx, req.ExpectedRevision, comment, req.GetValidateOnly(),
		func(now *configState) (newConfig, error) {
			if !req.GetProtect() || req.GetOverwrite() || req.ExpectedRevision != nil {
				return next, nil
			}
			from := base{revision: req.GetRevision(), config: next.config}
			now.pinDefaults(next.config)
			changes := config.Diff(now.config, next.config, nil).Changes
			if lost := othersSince(changes, now, from, authorOf(ctx)); len(lost) > 0 {
				return next, errOverwrites(name, from, lost)
			}
			return next, nil
		})
	if err != nil {
		return nil, err
	}
	return &adminv1.RollbackConfigResponse{Revision: revision, Unchanged: unchanged}, nil
}

// DiffConfig returns the changes that a configuration text or a rollback would make.
func (s *configs) DiffConfig(ctx context.Context, req *adminv1.DiffConfigRequest,
) (*adminv1.DiffConfigResponse, error) {
	now, err := s.revisionNow(ctx, req.GetStale())
	if err != nil {
		return nil, err
	}
	var next newConfig
	if r := req.GetRollbackRevision(); r != 0 {
		_, next, err = earlier(&now, r)
	} else {
		next, err = decodeSource(req.GetName(), req.GetSource(), classify.Accept)
	}
	if err != nil {
		return nil, err
	}
	now.pinDefaults(next.config)
	changes := config.Diff(now.config, next.config, func(yield func(lease.Lease) bool) {
		for l := range s.walk(ctx, netip.Prefix{}, netip.Addr{}) {
			if l.Booked > now.now && !yield(l) {
				return
			}
		}
	})
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	resp := diffOf(s.backend, now, changes)
	resp.Warnings = s.warningsOf(now.config, next.config, req)
	if req.GetRehearse() && len(changes.Changes) > 0 {
		resp.Rehearsal = s.rehearse(ctx, next.config)
	}
	if r := req.GetRollbackRevision(); r != 0 {
		resp.BaseRevision = r
		resp.Overwritten = othersSince(changes.Changes, &now, base{revision: r, config: next.config}, authorOf(ctx))
		return resp, nil
	}
	from := baseOf(&now, &next, req.ExpectedRevision)
	resp.BaseRevision = from.revision
	resp.Overwritten = overwrittenByApply(&now, from, changes.Changes, authorOf(ctx))
	if now.level >= config.DefaultsLevel { // Otherwise pinDefaults has changed it.
		s.remember(req.GetSource(), next)
	}
	return resp, nil
}

// diffOf converts a diff for the API.
func diffOf(b backend, now configState, c config.Changes) *adminv1.DiffConfigResponse {
	resp := &adminv1.DiffConfigResponse{Revision: now.revision, StrandedCount: uint64(len(c.Stranded))}
	for _, ch := range c.Changes {
		resp.Changes = append(resp.Changes, &adminv1.Change{
			Kind: string(ch.Kind), Path: ch.Path, Text: ch.Text,
		})
	}
	for i := range c.Stranded {
		if i == strandedMax {
			break
		}
		s := &c.Stranded[i]
		resp.Stranded = append(resp.Stranded, &adminv1.StrandedLease{
			Lease: b.leaseOf(&s.Lease, now.compiled, now.now), Reason: s.Reason,
		})
	}
	return resp
}
