package configs

import (
	"bytes"
	"cmp"
	"context"
	"reflect"
	"slices"
	"time"

	"port67/internal/feature"
	"port67/internal/memlimit"
	"port67/server/admin/api"
	"port67/storage"
	"port67/storage/access"
	"port67/storage/config"
	"port67/storage/configfile"
)

// commentLenMax is the maximum length of a revision's comment.
const commentLenMax = 1000

// Next is a configuration about to be proposed. It is a value: its methods change no memory that it shares.
type Next struct {
	Config   *config.Config
	texts    []text // that it writes or deletes
	restores uint64 // the revision of a rollback, otherwise 0
}

// text is a new version of one text.
type text struct {
	part   string
	source string // empty if the named part is deleted
	// given is the text as the caller has sent it, for the positions of warnings. It is zero for an edit.
	given      configfile.File
	origin     *configfile.Origin // the base revision named in the text; nil if it names none
	isFile     bool               // the text becomes the caller's last file
	keptBlocks []string           // the classes that withKept has inserted
}

func (t *text) deletes() bool { return t.part != "" && t.source == "" }

// Next returns the current configuration as the start of an edit.
func (p *State) Next() Next { return Next{Config: p.Config} }

// text returns the new version of a text, or nil if n does not write it.
func (n *Next) text(part string) *text {
	if i := slices.IndexFunc(n.texts, func(t text) bool { return t.part == part }); i >= 0 {
		return &n.texts[i]
	}
	return nil
}

// Source returns the text that a part has in n.
func (n *Next) Source(now *State, part string) string {
	if t := n.text(part); t != nil {
		return t.source
	}
	return now.Source(part)
}

// With returns n with a new text of a part, which gives the configuration c.
func (n Next) With(c *config.Config, part, source string) Next {
	n.Config = c
	n.texts = slices.Clone(n.texts)
	if n.text(part) == nil {
		n.texts = append(n.texts, text{part: part})
	}
	n.text(part).source = source
	return n
}

// Site returns n in the form in which texts can be replaced.
func (n *Next) Site(now *State) configfile.Site {
	return configfile.Site{Config: n.Config, Stored: func(part string) string {
		return configfile.Heading(now.Revision) + n.Source(now, part) // The lines count as in config show.
	}}
}

// revisionIn returns the revision that n replaces, which is the last one of its parts. For new parts, it is
// the last revision of the cluster.
func (n *Next) revisionIn(now *State) (last uint64) {
	for i := range n.texts {
		last = max(last, now.stored(n.texts[i].part).Current().Revision)
	}
	return cmp.Or(last, now.Revision)
}

// Change computes the next configuration from the current one, which it must not modify.
type Change func(context.Context, *State) (Next, error)

// Set replaces the current configuration with the result of f, and returns the new revision. A node runs one
// Set at a time. If another node changes the configuration first, Set repeats f until ctx ends.
//
// If expected is not nil, the parts that f writes must not have changed since that revision. validateOnly
// only checks the change, and returns the current revision. If both the configuration and its texts are the
// same as the current ones, no revision is made and unchanged is true.
func Set(ctx context.Context, b api.Backend, expected *uint64, comment string, validateOnly bool, f Change,
) (revision uint64, unchanged bool, err error) {
	if err := CheckComment(comment); err != nil {
		return 0, false, err
	}
	if b.Configuring != nil && !validateOnly {
		select {
		case b.Configuring <- struct{}{}:
			defer func() { <-b.Configuring }()
		case <-ctx.Done():
			return 0, false, ctx.Err()
		}
	}
	s := setter{Backend: b, expected: expected, comment: comment, validateOnly: validateOnly}
	for {
		r, unchanged, err := s.try(ctx, f)
		if err == nil {
			return r.Revision, unchanged, nil
		}
		if r.Refusal != storage.WrongRevision || ctx.Err() != nil {
			return 0, false, err
		}
	}
}

// setter holds the arguments of Set.
type setter struct {
	api.Backend
	expected     *uint64
	comment      string
	validateOnly bool
}

// try is one attempt of Set.
func (s *setter) try(ctx context.Context, f Change) (r storage.Result, unchanged bool, err error) {
	ctx, release := memlimit.Step(ctx)
	defer release()
	now, err := Current(ctx, s.Backend, false)
	if err != nil {
		return r, false, err
	}
	next, err := s.compute(ctx, &now, f)
	if err != nil {
		return r, false, err
	}
	r.Revision = next.revisionIn(&now)
	var changed, same []text
	for _, t := range next.texts {
		if now.Part(t.part).has(&next, &t) {
			same = append(same, t)
		} else {
			changed = append(changed, t)
		}
	}
	if len(changed) == 0 || s.validateOnly {
		if unchanged, err = equalConfig(now.Config, next.Config); err != nil {
			return r, false, err
		}
	}
	if unchanged && len(changed) == 0 {
		return r, true, s.noteSameFiles(ctx, &now, same)
	}
	if len(changed) == 0 { // The texts have another meaning at this feature level.
		changed = same
		same = nil
	}
	// The mark would make the file of a person the last file of the account's scripts.
	byPerson := isInteractive(ctx) && now.level >= feature.LastFiles
	command := s.command(ctx, &now, &next, changed, byPerson)
	made, err := submit(ctx, s.Backend, &now, &next, command, s.validateOnly)
	if err != nil {
		return made, false, err
	}
	if s.validateOnly {
		return r, unchanged, nil
	}
	for _, t := range changed {
		if t.isFile && byPerson {
			_ = noteFile(ctx, s.Backend, t.part, made.Revision) // After a failure, an older file is the base.
		}
	}
	_ = s.noteSameFiles(ctx, &now, same) // Likewise.
	return made, false, nil
}

// compute calls f, and checks that the caller may make the change.
func (s *setter) compute(ctx context.Context, now *State, f Change) (Next, error) {
	next, err := f(ctx, now)
	err = cmp.Or(now.room.shortage, err)
	hasParts := now.hasParts() || err == nil && next.Config != nil && len(next.Config.Parts) > 0
	if e := s.expected; e != nil && (*e > now.Revision || *e < now.Revision && !hasParts) {
		return Next{}, api.ErrRevision(*e, now.Revision)
	}
	for i := range next.texts { // An outdated revision may have caused err.
		if part := now.Part(next.texts[i].part); s.expected != nil && !part.IsAt(*s.expected) {
			return next, api.ErrRevision(*s.expected, part.Revision)
		}
	}
	if err != nil {
		return next, err
	}
	if err := mayChangeServers(ctx, now.Config, next.Config); err != nil {
		return next, err
	}
	if now.Config == nil && next.text("") == nil {
		next = next.With(next.Config, "", configfile.EmptyMain)
	}
	now.pinDefaults(next.Config)
	return next, nil
}

// has reports whether t is the current text of p.
func (p *Part) has(next *Next, t *text) bool {
	return t.source == p.Source(p.Name) && slices.Equal(p.fileBlocksOf(next, t), p.fileBlocks())
}

// command returns the command that stores next with the changed texts.
func (s *setter) command(ctx context.Context, now *State, next *Next, changed []text, byPerson bool,
) storage.SetConfig {
	c := storage.SetConfig{
		Expected:  now.Revision,
		Config:    next.Config,
		Author:    api.AuthorOf(ctx),
		Comment:   s.comment,
		Wall:      time.Now().Unix(),
		KeepsMain: true,
	}
	for _, t := range changed {
		source := now.Part(t.part).withMarks(next, &t, t.isFile && !byPerson)
		if t.part == "" {
			c.Source = source
			c.KeepsMain = false
		} else if !t.deletes() {
			c.Parts = append(c.Parts, storage.PartText{Part: t.part, Source: source})
		}
	}
	return c
}

// noteSameFiles records the files that equal the current texts of their parts as the caller's last files.
func (s *setter) noteSameFiles(ctx context.Context, now *State, same []text) error {
	for _, t := range same {
		if !t.isFile || s.validateOnly {
			continue
		}
		if err := noteCurrentFile(ctx, s.Backend, now.Part(t.part)); err != nil {
			return err
		}
	}
	return nil
}

// CheckComment refuses a comment that is too long.
func CheckComment(comment string) error {
	if len(comment) > commentLenMax {
		return api.ErrField("comment", "%d bytes long, but the maximum is %d", len(comment), commentLenMax)
	}
	return nil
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
