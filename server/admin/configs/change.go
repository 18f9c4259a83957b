package configs

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"port67/internal/feature"
	"port67/internal/memlimit"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/storage/config"
)

// ApplyConfig applies texts or edits.
func (s *Service) ApplyConfig(ctx context.Context, req *adminv1.ApplyConfigRequest,
) (*adminv1.ApplyConfigResponse, error) {
	if err := checkForms(req); err != nil {
		return nil, err
	}
	if req.GetExpectedDigest() != "" && len(req.GetEdits()) == 0 {
		return nil, api.ErrField("expected_digest", "requires edits: for a text, use expected_revision")
	}
	ctx = withInteractive(ctx, req.GetInteractive())
	revision, unchanged, err := Set(ctx, s.Backend, req.ExpectedRevision, req.GetComment(),
		req.GetValidateOnly(), func(ctx context.Context, now *State) (Next, error) {
			if len(req.GetEdits()) > 0 {
				return s.applyEdits(ctx, now, req)
			}
			return s.applyTexts(ctx, now, req)
		})
	if err != nil {
		return nil, err
	}
	return &adminv1.ApplyConfigResponse{Revision: revision, Unchanged: unchanged}, nil
}

// applyEdits is the Change of a request with edits.
func (s *Service) applyEdits(ctx context.Context, now *State, req *adminv1.ApplyConfigRequest) (Next, error) {
	next, _, err := s.edited(ctx, now, req.GetEdits())
	if err != nil {
		return next, err
	}
	if err := now.reserveChange(ctx, &next, ToApply-1); err != nil {
		return next, err
	}
	now.pinDefaults(next.Config)
	if digest := req.GetExpectedDigest(); digest != "" && digest != digestOf(now.Config, next.Config) {
		return next, api.ErrState("REVISION", "config", "somebody has changed the same values since the preview: "+
			"check the change, and try again")
	}
	return next, mayWriteParts(ctx, now, &next)
}

// applyTexts is the Change of a request with texts.
func (s *Service) applyTexts(ctx context.Context, now *State, req *adminv1.ApplyConfigRequest,
) (next Next, err error) {
	if last := s.compared.Swap(nil); last != nil && last.text == req.GetSource() && last.base == now.Config {
		next = last.parsed
		err = now.reserveChange(ctx, &next, ToApply-1)
	} else {
		next, err = decodeRequest(ctx, now, req, ToApply)
	}
	if err != nil {
		return next, err
	}
	if err := checkKeaInheritance(now, &next); err != nil {
		return next, err
	}
	next, kept, err := completed(now, next)
	if err != nil {
		return next, err
	}
	if err := mayWriteParts(ctx, now, &next); err != nil || req.GetOverwrite() {
		return next, err
	}
	for i := range next.texts {
		if t := &next.texts[i]; !t.deletes() {
			if err := s.checkOverwrites(ctx, now.Part(t.part), &next, t, kept, req); err != nil {
				return next, err
			}
		}
	}
	return next, nil
}

// completed adds to decoded texts what the cluster has for them: hidden paths, and kept elements.
func completed(now *State, decoded Next) (Next, keeping, error) {
	now.fillMaximums(decoded.Config)
	next, err := withStoredPaths(now, decoded)
	if err != nil {
		return next, keeping{}, err
	}
	next, kept := withKept(now, next)
	return next, kept, nil
}

// checkOverwrites refuses a text that would undo the changes of others.
func (s *Service) checkOverwrites(ctx context.Context, now *Part, next *Next, t *text, kept keeping,
	req *adminv1.ApplyConfigRequest,
) error {
	name := t.given.Name
	if req.GetSource() != "" { // The diff may have had another name.
		name = cmp.Or(req.GetName(), "config")
	}
	if !req.GetProtect() && t.origin == nil {
		if req.ExpectedRevision != nil { // The caller has seen the changes since its last file.
			return nil
		}
		return checkAgainstLastFile(now, next, name, kept)
	}
	from := baseOf(now, t, req.ExpectedRevision, api.AuthorOf(ctx))
	var theirs []*adminv1.Overwritten
	if now.Config != nil && (from.revision != now.Revision || len(kept.lost) > 0) {
		now.pinDefaults(next.Config)
		changes := config.Diff(now.Config, next.Config, nil).Changes
		theirs = overwrittenByApply(now, from, next.Config, changes, kept)
	}
	if t.isFile {
		theirs = append(s.plan(now.State, next).overwritten(next), theirs...)
	}
	if len(theirs) > 0 {
		return errOverwrites(name, from, theirs)
	}
	return nil
}

// RollbackConfig applies an earlier revision of one text again.
func (s *Service) RollbackConfig(ctx context.Context, req *adminv1.RollbackConfigRequest,
) (*adminv1.RollbackConfigResponse, error) {
	before, err := Current(ctx, s.Backend, false)
	if err != nil {
		return nil, err
	}
	part := config.PartNamed(req.GetPart())
	filer := before.Part(part).lastFile.Author
	ctx = withInteractive(ctx, strings.HasSuffix(filer, personMark)) // The file keeps its owner.
	comment := cmp.Or(req.GetComment(), fmt.Sprint("rollback to revision ", req.GetRevision()))
	revision, unchanged, err := Set(ctx, s.Backend, req.ExpectedRevision, comment, req.GetValidateOnly(),
		func(ctx context.Context, now *State) (Next, error) {
			name, next, err := earlier(ctx, now, req.GetPart(), req.GetRevision(), ToApply)
			if err != nil {
				return next, err
			}
			t := &next.texts[0]
			t.isFile = !t.deletes() && before.Part(part).restoresOwnFile(api.AuthorOf(ctx), next.restores)
			protects := req.GetProtect() && !req.GetOverwrite() && req.ExpectedRevision == nil
			if err := mayWriteParts(ctx, now, &next); err != nil || !protects {
				return next, err
			}
			from := base{revision: next.restores, config: next.Config}
			now.pinDefaults(next.Config)
			changes := config.Diff(now.Config, next.Config, nil).Changes
			if lost := othersSince(changes, now.Part(part), from, api.AuthorOf(ctx)); len(lost) > 0 {
				return next, errOverwrites(name, from, lost)
			}
			return next, nil
		})
	if err != nil {
		return nil, err
	}
	return &adminv1.RollbackConfigResponse{Revision: revision, Unchanged: unchanged}, nil
}

// DiffConfig returns the changes that texts, edits or a rollback would make.
func (s *Service) DiffConfig(ctx context.Context, req *adminv1.DiffConfigRequest,
) (*adminv1.DiffConfigResponse, error) {
	if err := checkForms(req); err != nil {
		return nil, err
	}
	ctx = withInteractive(ctx, req.GetInteractive())
	now, err := Current(ctx, s.Backend, req.GetStale())
	if err != nil {
		return nil, err
	}
	s.compared.Store(nil) // Its memory is needed now.
	parsing, release := memlimit.Step(ctx)
	defer release()
	resp := &adminv1.DiffConfigResponse{}
	var parsed Next
	isEdit := len(req.GetEdits()) > 0 && req.GetRollbackRevision() == 0
	switch {
	case req.GetRollbackRevision() != 0:
		_, parsed, err = earlier(parsing, &now, req.GetRollbackPart(), req.GetRollbackRevision(), ToCompare)
	case isEdit:
		parsed, resp.Warnings, err = s.edited(parsing, &now, req.GetEdits())
	default:
		parsed, err = decodeRequest(parsing, &now, req, ToCompare)
	}
	next := parsed
	var kept keeping
	if err == nil && !isEdit {
		next, kept, err = completed(&now, parsed)
	}
	if err != nil {
		return nil, err
	}
	now.pinDefaults(next.Config)
	changes := config.Diff(now.Config, next.Config, nil).Changes
	p := s.describe(ctx, &now, &next, changes, req, resp, release)
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	switch {
	case next.restores != 0:
		resp.BaseRevision = req.GetRollbackRevision()
		from := base{revision: next.restores, config: next.Config}
		resp.Overwritten = othersSince(changes, now.Part(next.texts[0].part), from, api.AuthorOf(ctx))
	case isEdit:
		resp.BaseRevision = resp.GetRevision()
		resp.Digest = digestOf(now.Config, next.Config)
	default:
		resp.Warnings = append(resp.Warnings, kept.warnings()...)
		addOverwritten(ctx, &now, &next, changes, kept, req, resp)
		resp.Overwritten = append(resp.Overwritten, p.overwritten(&next)...)
		// Below that level, pinDefaults may have changed the configuration.
		if now.level >= feature.DefaultAsMax && req.GetSource() != "" {
			s.remember(&parsedText{text: req.GetSource(), base: now.Config, parsed: parsed})
		}
	}
	return resp, now.room.shortage
}

// describe adds the changes, their warnings and their effects on clients to resp. parsed releases the memory
// that was reserved for parsing.
func (s *Service) describe(ctx context.Context, now *State, next *Next, changes []config.Change,
	req *adminv1.DiffConfigRequest, resp *adminv1.DiffConfigResponse, parsed func(),
) *planned {
	resp.Revision = next.revisionIn(now)
	resp.Parts, resp.OtherParts = next.partsIn(now)
	for _, c := range changes {
		resp.Changes = append(resp.Changes, &adminv1.Change{Kind: string(c.Kind), Path: c.Path, Text: c.Text})
	}
	p := s.plan(now, next)
	resp.Warnings = slices.Concat(resp.Warnings, p.warnings(), s.warningsOf(now, next, p))
	resp.Conflicts = p.conflicts()
	if req.GetChangesOnly() || len(changes) == 0 {
		return p
	}
	resp.Warnings = slices.Concat(s.noQuorumWarnings(p), s.blockWarnings(p), s.placeWarnings(ctx, p),
		s.recoveryWarnings(p.next), s.generatedNameWarnings(ctx, now, p), resp.Warnings)
	parsed() // The parsed text now counts with its real size, which leaves more for the forecast.
	s.forecast(ctx, now, p, resp)
	if !req.GetRehearse() {
		resp.Warnings = append(gapsOf(resp.Rehearsal), resp.Warnings...)
		resp.Rehearsal = nil
	}
	return p
}

// partsIn returns the names of the parts that n writes, and of all others. Both are empty without named
// parts.
func (n *Next) partsIn(now *State) (written, others []string) {
	if len(n.Config.Parts) == 0 && !now.hasParts() {
		return nil, nil
	}
	for i := range n.texts {
		written = append(written, config.NameOfPart(n.texts[i].part))
	}
	if n.text("") == nil {
		others = append(others, config.MainPart)
	}
	for i := range n.Config.Parts {
		if name := n.Config.Parts[i].Name; n.text(name) == nil {
			others = append(others, name)
		}
	}
	return written, others
}

// addOverwritten adds to resp the changes of others that the texts of next would undo, and the base of the
// first text that undoes any.
func addOverwritten(ctx context.Context, now *State, next *Next, changes []config.Change, kept keeping,
	req *adminv1.DiffConfigRequest, resp *adminv1.DiffConfigResponse,
) {
	listed := map[string]bool{}
	for i := range next.texts {
		t := &next.texts[i]
		if t.deletes() {
			continue
		}
		part := now.Part(t.part)
		from := baseOf(part, t, req.ExpectedRevision, api.AuthorOf(ctx))
		if len(resp.GetOverwritten()) == 0 {
			resp.BaseRevision = from.revision
		}
		for _, o := range overwrittenByApply(part, from, next.Config, changes, kept) {
			if !listed[o.GetPath()] {
				listed[o.GetPath()] = true
				resp.Overwritten = append(resp.Overwritten, o)
			}
		}
	}
}
