package configs

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"time"

	"port67/internal/feature"
	"port67/internal/memlimit"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/dhcp/classify"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/configfile"
)

// This file turns the texts, edits or revision of a request into the next configuration.

// changeRequest has the fields that DiffConfig and ApplyConfig share.
type changeRequest interface {
	GetSource() string
	GetName() string
	GetTexts() []*adminv1.ConfigText
	GetEdits() []*adminv1.ConfigEdit
	GetDeleteParts() []string
}

// Editor makes some edits in next. It returns the result, and warnings for the preview.
type Editor func(ctx context.Context, now *State, next Next, edits []*adminv1.ConfigEdit,
) (Next, []string, error)

// checkForms refuses a request that gives its change in several forms.
func checkForms(req changeRequest) error {
	hasTexts := len(req.GetTexts())+len(req.GetDeleteParts()) > 0
	switch {
	case len(req.GetEdits()) > 0 && (hasTexts || req.GetSource() != ""):
		return api.ErrField("edits", "cannot be combined with source, texts or delete_parts")
	case hasTexts && req.GetSource() != "":
		return api.ErrField("source", "cannot be combined with texts or delete_parts: add it to texts")
	}
	return nil
}

// edited returns the current configuration after some edits, and their warnings.
func (s *Service) edited(ctx context.Context, now *State, edits []*adminv1.ConfigEdit,
) (next Next, warnings []string, err error) {
	next = now.Next()
	for len(edits) > 0 {
		ofBlocks := edits[0].GetBlock() != nil
		n := slices.IndexFunc(edits, func(e *adminv1.ConfigEdit) bool { return e.GetBlock() != nil != ofBlocks })
		if n < 0 {
			n = len(edits)
		}
		editor := s.EditSubnets
		if ofBlocks {
			editor = s.EditBlocks
		}
		var more []string
		if next, more, err = editor(ctx, now, next, edits[:n]); err != nil {
			return next, nil, err
		}
		warnings = append(warnings, more...)
		edits = edits[n:]
	}
	return next, warnings, nil
}

// digestOf returns a digest of all values that differ between two configurations.
func digestOf(old, next *config.Config) string {
	hash := sha256.New()
	config.DiffValues(old, next, func(kind config.ChangeKind, at *config.Step, before, after string) {
		fmt.Fprintf(hash, "%s %q %q %q\n", kind, at, before, after)
	})
	return hex.EncodeToString(hash.Sum(nil))
}

// comparedFor is the longest time for which the text of a diff stays parsed.
const comparedFor = time.Minute

// parsedText is the result of decodeRequest for a single text and the configuration base.
type parsedText struct {
	text   string
	base   *config.Config
	parsed Next
}

// remember keeps a parsed text for ApplyConfig.
func (s *Service) remember(p *parsedText) {
	s.compared.Store(p)
	time.AfterFunc(comparedFor, func() { s.compared.Store(nil) })
}

// decodeRequest returns the current configuration with the texts of a request, and without its deleted parts.
func decodeRequest(ctx context.Context, now *State, req changeRequest, copies int64) (Next, error) {
	var deleted []string
	for _, name := range req.GetDeleteParts() {
		part, err := now.ParsePart("delete_parts", name)
		if err != nil {
			return Next{}, err
		}
		if part == "" || slices.Contains(deleted, part) {
			return Next{}, api.ErrField("delete_parts", "%q: name each part once; the main text cannot be deleted",
				name)
		}
		deleted = append(deleted, part)
	}
	var files []configfile.File
	for i, t := range req.GetTexts() {
		name := cmp.Or(t.GetName(), fmt.Sprint("text ", i+1))
		if t.GetSource() == "" {
			return Next{}, api.ErrField("texts", "%s is empty: give the text of a configuration", name)
		}
		files = append(files, configfile.File{Name: name, Text: t.GetSource()})
	}
	if len(files)+len(deleted) == 0 {
		files = append(files, configfile.File{Name: cmp.Or(req.GetName(), "config"), Text: req.GetSource()})
	}
	return decodeFiles(ctx, now, files, deleted, AcceptAfter(now.Config), copies)
}

// decodeFiles parses texts that replace their parts. All problems, including those that check finds, are
// returned in one error. It first reserves the memory for some copies of the result.
func decodeFiles(ctx context.Context, now *State, files []configfile.File, deleted []string,
	check configfile.Check, copies int64,
) (next Next, err error) {
	for i := range files {
		if files[i].Text, err = reserveFile(ctx, &files[i], copies); err != nil {
			return next, err
		}
	}
	c, problems := now.Site().Decode(files, deleted, check)
	if len(problems) > 0 {
		return next, api.ErrProblems(problems)
	}
	next.Config = c
	for _, f := range files {
		if slices.Contains(deleted, f.Part) {
			return next, api.ErrField("delete_parts", "%s is the text of part %s: leave out one of them",
				f.Name, f.Part)
		}
		if f.HasPartKey && f.Part == "" && now.level < feature.Parts { // Earlier releases read the text too.
			return next, api.ErrState("STATE", "config", f.Name+": the key part needs a finalized upgrade: "+
				"remove the key, or run dhcpctl cluster upgrade finalize")
		}
		source, origin, said := configfile.CutHeading(f.Text)
		t := text{part: f.Part, source: source, given: f, isFile: !said}
		if said {
			t.origin = &origin
		}
		next.texts = append(next.texts, t)
	}
	for _, part := range deleted {
		next.texts = append(next.texts, text{part: part})
	}
	return next, now.ReserveOthers(ctx, &next, copies)
}

// reserveFile reserves the memory to decode a file, and returns its text without the traces of editors.
func reserveFile(ctx context.Context, f *configfile.File, copies int64) (string, error) {
	if f.Text == "" {
		return "", api.ErrField("source", "empty: give the text of a configuration")
	}
	if err := memlimit.Reserve(ctx, "the text", 2*int64(len(f.Text))); err != nil { // Text makes two copies.
		return "", err
	}
	text, problems := configfile.Text(f.Name, []byte(f.Text))
	if len(problems) > 0 {
		return "", api.ErrProblems(problems)
	}
	return text, ReserveText(ctx, text, copies)
}

// earlier returns the current configuration with the text that a part had at a revision. named is the part as
// the request names it. If this release does not accept the text, earlier returns the problems.
func earlier(ctx context.Context, now *State, named string, revision uint64, copies int64,
) (name string, next Next, err error) {
	part := now.Part(config.PartNamed(named))
	if named == "" {
		if err := part.checkRollbackOfMain(revision); err != nil {
			return "", next, err
		}
	}
	old, ok := part.inForceAt(revision)
	switch {
	case part.Name != "" && part.Revision == 0:
		return "", next, errNoPart("part", named)
	case revision < now.stored(part.Name).Created:
		return "", next, api.ErrState("STATE", "config", fmt.Sprintf("part %s did not exist at revision %d: to "+
			"remove the part, run dhcpctl config delete --part %[1]s", part.Name, revision))
	case !ok:
		return "", next, errNoRevision(revision)
	}
	name = "revision " + strconv.FormatUint(revision, 10)
	files, deleted := versionOf(part.Name, name, &old)
	next, err = decodeFiles(ctx, now, files, deleted, classify.Check, copies)
	if err != nil {
		return name, next, err
	}
	next.texts[0].isFile = false
	next.restores = old.Revision
	return name, next, nil
}

// versionOf returns the arguments with which Site.Decode restores a revision of a part.
func versionOf(part, name string, h *storage.Revision) (files []configfile.File, deleted []string) {
	if part != "" && h.Source == "" {
		return nil, []string{part}
	}
	return []configfile.File{{Name: name, Text: sourceOf(h)}}, nil
}

// checkRollbackOfMain refuses a rollback without a part if the caller can only have meant a named part:
// because the revision belongs to that part, or because nothing else has changed since.
func (p *Part) checkRollbackOfMain(revision uint64) error {
	old, isOwn := RevisionIn(p.History, revision)
	isCurrent := isOwn && sourceOf(&old) == p.Source("")
	var meant *storage.Part
	for i := range p.parts[1:] {
		other := &p.parts[i+1]
		_, has := RevisionIn(other.History(), revision)
		since := other.Current().Revision
		if has && !isOwn || isCurrent && since > revision && (meant == nil || since > meant.Current().Revision) {
			meant = other
		}
	}
	if meant == nil {
		return nil
	}
	why := fmt.Sprintf("revision %d belongs to part %s", revision, meant.Name)
	remedy := fmt.Sprintf("dhcpctl config rollback %d --part %s", revision, meant.Name)
	if isCurrent {
		why = fmt.Sprintf("the main text has not changed since revision %d, but part %s has", revision, meant.Name)
	}
	if meant.Created > revision {
		remedy = "dhcpctl config delete --part " + meant.Name
	}
	return api.ErrState("STATE", "config", why+": to restore that part, run "+remedy)
}
