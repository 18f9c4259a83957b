package configs

import (
	"bytes"
	"cmp"
	"context"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"port67/internal/feature"
	"port67/internal/memlimit"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/dhcp/classify"
	"port67/storage"
	"port67/storage/access"
	"port67/storage/config"
	"port67/storage/configfile"
	"port67/storage/lease"
)

const (
	// editTries is the maximum number of attempts at an edit that conflicts with concurrent changes.
	editTries = 5
	// commentLenMax is the maximum length of a revision's comment.
	commentLenMax = 1000
)

// Service implements ConfigService.
type Service struct {
	adminv1.UnimplementedConfigServiceServer
	api.Backend
	Snapshots api.Snapshots
	Explainer api.Explainer
	// Rehearsing is a semaphore that allows one rehearsal at a time.
	Rehearsing chan struct{}
	// compared is the text of the latest diff. It is usually applied next, and a large text is slow to parse.
	compared atomic.Pointer[parsedText]
}

// comparedFor is the longest time for which the text of a diff stays parsed.
const comparedFor = time.Minute

type parsedText struct {
	text   string
	parsed Next
}

// remember keeps a parsed text for ApplyConfig.
func (s *Service) remember(text string, parsed Next) {
	s.compared.Store(&parsedText{text, parsed})
	time.AfterFunc(comparedFor, func() { s.compared.Store(nil) })
}

// Next is a configuration about to be proposed.
type Next struct {
	Config *config.Config
	Source string
	origin *configfile.Origin // the base revision named in the text; nil if it names none
	isFile bool               // the text becomes the caller's last file

	restores   uint64   // the revision of a rollback, otherwise 0
	keptBlocks []string // the classes that withKept has inserted
}

// Set replaces the current configuration with the result of f, and returns the new revision. f must not
// modify its argument.
//
// expected, if not nil, must be the current revision. If it is nil, an edit that loses a race is repeated on
// the new configuration. validateOnly only checks the change, and returns the current revision. If both the
// configuration and its text are the same as the current ones, no revision is made and unchanged is true.
func Set(ctx context.Context, b api.Backend, expected *uint64, comment string, validateOnly bool,
	f func(*State) (Next, error),
) (revision uint64, unchanged bool, err error) {
	if err := CheckComment(comment); err != nil {
		return 0, false, err
	}
	for try := 1; ; try++ {
		now, err := Current(ctx, b, false)
		if err != nil {
			return 0, false, err
		}
		if expected != nil && *expected != now.Revision {
			return 0, false, api.ErrRevision(*expected, now.Revision)
		}
		next, err := f(&now)
		err = cmp.Or(now.room.shortage, err)
		if err == nil {
			err = mayChangeServers(ctx, now.Config, next.Config)
		}
		if err != nil {
			return 0, false, err
		}
		now.pinDefaults(next.Config)
		fileBlocks := now.fileBlocksOf(&next)
		sameText := next.Source == now.Source && slices.Equal(fileBlocks, now.fileBlocks())
		if sameText || validateOnly {
			unchanged, err = equalConfig(now.Config, next.Config)
			if err == nil && unchanged && next.isFile && !validateOnly {
				err = noteCurrentFile(ctx, b, &now)
			}
			if err != nil || unchanged && sameText {
				return now.Revision, unchanged, err
			}
		}
		// The mark would make the file of a person the last file of the account's scripts.
		byPerson := next.isFile && isInteractive(ctx) && now.level >= feature.LastFiles
		r, err := submit(ctx, b, &now, &next, storage.SetConfig{
			Expected: now.Revision, Config: next.Config, Source: next.stored(next.isFile && !byPerson, fileBlocks),
			Author: api.AuthorOf(ctx), Comment: comment, Wall: time.Now().Unix(),
		}, validateOnly)
		if err == nil && validateOnly {
			return now.Revision, unchanged, nil
		}
		if err == nil {
			if byPerson {
				_ = noteFile(ctx, b, r.Revision) // After a failure, the next file is compared with an older one.
			}
			return r.Revision, false, nil
		}
		if r.Refusal != storage.WrongRevision || expected != nil || try == editTries {
			return 0, false, err
		}
	}
}

// CheckComment refuses a comment that is too long.
func CheckComment(comment string) error {
	if len(comment) > commentLenMax {
		return api.ErrField("comment", "%d bytes long, but the maximum is %d", len(comment), commentLenMax)
	}
	return nil
}

// State is the current configuration with its history.
type State struct {
	Config   *config.Config // nil until the first configuration is applied
	Compiled *config.Compiled
	Revision uint64
	Source   string             // as its author wrote it
	History  []storage.Revision // the stored revisions, with the current one last
	Now      lease.Instant
	level    uint32
	room     *historyRoom
	// marksSince is the instant from which every file has its mark. It is the start of feature level 7.
	marksSince lease.Instant
	// lastFile is the last file of the caller. Its Revision is 0 if the cluster remembers none.
	lastFile     storage.LastFile
	droppedFiles []storage.Revision // the last files of accounts that History no longer has
}

// Level returns the feature level of the cluster.
func (p *State) Level() uint32 { return p.level }

// pinDefaults gives a new configuration the defaults of this release, if the cluster's feature level has
// other defaults. The gate would accept the configuration without them, and clients would get other routes.
func (p *State) pinDefaults(next *config.Config) {
	if p.level < feature.Defaults {
		next.PinDefaults()
	}
	p.fillMaximums(next)
}

// fillMaximums gives a decoded text the lease.max that it needs at the cluster's feature level.
func (p *State) fillMaximums(c *config.Config) {
	if p.level < feature.DefaultAsMax {
		c.FillMaximums()
	}
}

// Current returns the current configuration.
func Current(ctx context.Context, b api.Backend, stale bool) (State, error) {
	p := State{room: &historyRoom{ctx: ctx}}
	err := b.Read(ctx, stale, func(v storage.View) {
		p.Revision, p.Compiled, p.Now, p.level = v.Revision(), v.Config(), v.Clock(), v.Level()
		if p.Compiled != nil {
			p.Config = p.Compiled.Config
		}
		p.History = v.History()
		p.lastFile = lastFileOf(ctx, v)
		p.droppedFiles = v.DroppedFiles()
		p.marksSince = v.Calendar().Began()
	})
	if h, ok := RevisionIn(p.History, p.Revision); ok {
		p.Source = sourceOf(&h)
	}
	p.Now = b.EstimateClock(p.Now)
	return p, err
}

// RevisionIn finds a revision in history.
func RevisionIn(history []storage.Revision, revision uint64) (storage.Revision, bool) {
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
// one error. It first reserves the memory for some copies of the result.
func decodeSource(ctx context.Context, name, source string, check configfile.Check, copies int64,
) (Next, error) {
	if source == "" {
		return Next{}, api.ErrField("source", "empty: give the text of a configuration")
	}
	name = cmp.Or(name, "config")
	if err := memlimit.Reserve(ctx, "the text", 2*int64(len(source))); err != nil { // Text makes two copies.
		return Next{}, err
	}
	text, problems := configfile.Text(name, []byte(source))
	if len(problems) > 0 {
		return Next{}, api.ErrProblems(problems)
	}
	if err := ReserveText(ctx, text, copies); err != nil {
		return Next{}, err
	}
	c, problems := configfile.Decode(name, []byte(text), check)
	if len(problems) > 0 {
		return Next{}, api.ErrProblems(problems)
	}
	next := Next{Config: c}
	var origin configfile.Origin
	var said bool
	if next.Source, origin, said = configfile.CutHeading(text); said {
		next.origin = &origin
	}
	next.isFile = !said
	return next, nil
}

// GetConfig returns one revision of the configuration.
func (s *Service) GetConfig(ctx context.Context, req *adminv1.GetConfigRequest,
) (*adminv1.GetConfigResponse, error) {
	var found storage.Revision
	var ok bool
	revision := req.GetRevision()
	err := s.Read(ctx, req.GetStale(), func(v storage.View) {
		revision = cmp.Or(revision, v.Revision())
		found, ok = RevisionIn(append(v.History(), v.DroppedFiles()...), revision)
	})
	switch {
	case err != nil:
		return nil, err
	case revision == 0:
		return nil, api.ErrNotFound("config", "0", "no configuration yet: apply one")
	case !ok:
		return nil, errNoRevision(revision)
	}
	if err := memlimit.Reserve(ctx, "the text", int64(len(found.Source))*responseCopies); err != nil {
		return nil, err
	}
	r := revisionOf(ctx, &found)
	of := configfile.Origin{Revision: found.Revision, Wall: found.Wall}
	text, err := TextFor(ctx, sourceOf(&found))
	if err != nil {
		return nil, err
	}
	r.Source = configfile.WithHeading(text, of, found.Author)
	return &adminv1.GetConfigResponse{Revision: r}, nil
}

// errNoRevision returns the error for a revision that is not stored.
func errNoRevision(revision uint64) error {
	return api.ErrNotFound("revision", strconv.FormatUint(revision, 10),
		"no longer kept: see the list of revisions")
}

// revisionOf converts a revision for the caller, without its text.
func revisionOf(ctx context.Context, h *storage.Revision) *adminv1.Revision {
	return &adminv1.Revision{
		Revision: h.Revision, Author: h.Author, Comment: CommentFor(ctx, h.Comment),
		CreateTime: timestamppb.New(time.Unix(h.Wall, 0)),
	}
}

// ListRevisions returns the stored revisions, newest first, without their text.
func (s *Service) ListRevisions(ctx context.Context, req *adminv1.ListRevisionsRequest,
) (*adminv1.ListRevisionsResponse, error) {
	var all []*adminv1.Revision
	var history []storage.Revision
	err := s.Read(ctx, req.GetStale(), func(v storage.View) {
		history = v.History()
		for i := len(history) - 1; i >= 0; i-- {
			all = append(all, revisionOf(ctx, &history[i]))
		}
	})
	if err != nil {
		return nil, err
	}
	page, next, err := api.PageOf(all, req.GetPageToken(), req.GetPageSize(), func(r *adminv1.Revision) string {
		return strconv.FormatUint(r.GetRevision(), 10)
	})
	if err != nil {
		return nil, err
	}
	if req.GetChanges() {
		if err := reserveHistory(ctx, history); err != nil {
			return nil, err
		}
		DescribeChanges(page, history)
	}
	return &adminv1.ListRevisionsResponse{Revisions: page, NextPageToken: next}, nil
}

// ApplyConfig applies a configuration text.
func (s *Service) ApplyConfig(ctx context.Context, req *adminv1.ApplyConfigRequest,
) (*adminv1.ApplyConfigResponse, error) {
	ctx = withInteractive(ctx, req.GetInteractive())
	var next Next
	var err error
	if last := s.compared.Swap(nil); last != nil && last.text == req.GetSource() {
		next, err = last.parsed, ReserveText(ctx, last.text, ToApply-1)
	} else {
		next, err = decodeSource(ctx, req.GetName(), req.GetSource(), AcceptAfter(s.activeConfig()), ToApply)
	}
	if err != nil {
		return nil, err
	}
	revision, unchanged, err := Set(ctx, s.Backend, req.ExpectedRevision, req.GetComment(),
		req.GetValidateOnly(),
		func(now *State) (Next, error) {
			if err := checkKeaInheritance(now, &next); err != nil {
				return next, err
			}
			now.fillMaximums(next.Config)
			next, err := withStoredPaths(now, next)
			if err != nil {
				return next, err
			}
			next, kept := withKept(now, next)
			if req.GetOverwrite() {
				return next, nil
			}
			if !req.GetProtect() && next.origin == nil {
				return next, checkAgainstLastFile(now, &next, kept, req)
			}
			from := baseOf(now, &next, req.ExpectedRevision, api.AuthorOf(ctx))
			var theirs []*adminv1.Overwritten
			if now.Config != nil && (from.revision != now.Revision || len(kept.lost) > 0) {
				now.pinDefaults(next.Config)
				changes := config.Diff(now.Config, next.Config, nil).Changes
				theirs = overwrittenByApply(now, from, next.Config, changes, kept)
			}
			if next.isFile {
				theirs = append(s.plan(now, &next).overwritten(&next), theirs...)
			}
			if len(theirs) > 0 {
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
func earlier(ctx context.Context, now *State, revision uint64, copies int64,
) (name string, next Next, err error) {
	old, ok := RevisionIn(now.History, revision)
	if !ok {
		return "", next, errNoRevision(revision)
	}
	name = "revision " + strconv.FormatUint(revision, 10)
	next, err = decodeSource(ctx, name, sourceOf(&old), classify.Check, copies)
	next.isFile = false
	next.restores = revision
	return name, next, err
}

// RollbackConfig applies an earlier revision again.
func (s *Service) RollbackConfig(ctx context.Context, req *adminv1.RollbackConfigRequest,
) (*adminv1.RollbackConfigResponse, error) {
	now, err := Current(ctx, s.Backend, false)
	if err != nil {
		return nil, err
	}
	name, next, err := earlier(ctx, &now, req.GetRevision(), ToApply)
	if err != nil {
		return nil, err
	}
	next.isFile = now.restoresOwnFile(api.AuthorOf(ctx), req.GetRevision())
	ctx = withInteractive(ctx, strings.HasSuffix(now.lastFile.Author, personMark)) // The file keeps its owner.
	comment := cmp.Or(req.GetComment(), "rollback to "+name)
	revision, unchanged, err := Set(ctx, s.Backend, req.ExpectedRevision, comment, req.GetValidateOnly(),
		func(now *State) (Next, error) {
			if !req.GetProtect() || req.GetOverwrite() || req.ExpectedRevision != nil {
				return next, nil
			}
			from := base{revision: req.GetRevision(), config: next.Config}
			now.pinDefaults(next.Config)
			changes := config.Diff(now.Config, next.Config, nil).Changes
			if lost := othersSince(changes, now, from, api.AuthorOf(ctx)); len(lost) > 0 {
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
func (s *Service) DiffConfig(ctx context.Context, req *adminv1.DiffConfigRequest,
) (*adminv1.DiffConfigResponse, error) {
	ctx = withInteractive(ctx, req.GetInteractive())
	now, err := Current(ctx, s.Backend, req.GetStale())
	if err != nil {
		return nil, err
	}
	s.compared.Store(nil) // Its memory is needed now.
	parsing, release := memlimit.Step(ctx)
	defer release()
	var next Next
	if r := req.GetRollbackRevision(); r != 0 {
		_, next, err = earlier(parsing, &now, r, ToCompare)
	} else {
		next, err = decodeSource(parsing, req.GetName(), req.GetSource(), AcceptAfter(now.Config), ToCompare)
	}
	if err != nil {
		return nil, err
	}
	parsed := next
	now.fillMaximums(next.Config)
	if next, err = withStoredPaths(&now, parsed); err != nil {
		return nil, err
	}
	next, kept := withKept(&now, next)
	now.pinDefaults(next.Config)
	changes := config.Diff(now.Config, next.Config, nil)
	resp := &adminv1.DiffConfigResponse{Revision: now.Revision}
	for _, c := range changes.Changes {
		resp.Changes = append(resp.Changes, &adminv1.Change{Kind: string(c.Kind), Path: c.Path, Text: c.Text})
	}
	p := s.plan(&now, &next)
	resp.Warnings = append(p.warnings(), s.warningsOf(now.Config, p, req)...)
	resp.Conflicts = p.conflicts()
	if !req.GetChangesOnly() && len(changes.Changes) > 0 {
		resp.Warnings = slices.Concat(s.noQuorumWarnings(p), s.blockWarnings(p), s.placeWarnings(ctx, p),
			s.recoveryWarnings(p.next), resp.Warnings)
		release() // The parsed text now counts with its real size, which leaves more for the forecast.
		s.forecast(ctx, &now, p, resp)
		if !req.GetRehearse() {
			resp.Warnings = append(gapsOf(resp.Rehearsal), resp.Warnings...)
			resp.Rehearsal = nil
		}
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if r := req.GetRollbackRevision(); r != 0 {
		resp.BaseRevision = r
		resp.Overwritten = othersSince(changes.Changes, &now, base{revision: r, config: next.Config},
			api.AuthorOf(ctx))
		return resp, now.room.shortage
	}
	resp.Warnings = append(resp.Warnings, kept.warnings()...)
	from := baseOf(&now, &next, req.ExpectedRevision, api.AuthorOf(ctx))
	resp.BaseRevision = from.revision
	resp.Overwritten = overwrittenByApply(&now, from, next.Config, changes.Changes, kept)
	resp.Overwritten = append(resp.Overwritten, p.overwritten(&next)...)
	if now.level >= feature.DefaultAsMax { // Otherwise pinDefaults may have changed it.
		s.remember(req.GetSource(), parsed)
	}
	return resp, now.room.shortage
}

// mayChangeServers allows only administrators to change the receivers and the sources, because the nodes
// connect to them from inside the network.
func mayChangeServers(ctx context.Context, now, next *config.Config) error {
	const remedy = ": leave them unchanged, or ask an administrator"
	now = cmp.Or(now, &config.Config{})
	switch {
	case api.CallerOf(ctx).Role >= access.Administrator:
	case len(now.Receivers)+len(next.Receivers) > 0 && !reflect.DeepEqual(now.Receivers, next.Receivers):
		return api.ErrDenied("event-receivers: only an administrator may change the receivers" + remedy)
	case len(now.Sources)+len(next.Sources) > 0 && !reflect.DeepEqual(now.Sources, next.Sources):
		return api.ErrDenied("reservation-sources: only an administrator may change the sources" + remedy)
	}
	return nil
}
