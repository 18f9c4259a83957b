package configs

import (
	"context"
	"slices"

	"port67/internal/feature"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/storage"
	"port67/storage/config"
)

// This file finds the changes that a file certainly undoes
// (design/configuration.md#concurrent-edits).

// personMark follows the name of an account in the name under which the state keeps the last file of the
// account's people. The last file of its scripts has the plain name.
const personMark = "\x00person"

type interactiveKey struct{}

// withInteractive returns a context that says whether a person sends the text.
func withInteractive(ctx context.Context, interactive bool) context.Context {
	return context.WithValue(ctx, interactiveKey{}, interactive)
}

func isInteractive(ctx context.Context) bool { return ctx.Value(interactiveKey{}) == true }

// filerOf returns the name under which the state keeps the caller's last file.
func filerOf(ctx context.Context) string {
	if isInteractive(ctx) {
		return api.AuthorOf(ctx) + personMark
	}
	return api.AuthorOf(ctx)
}

// noteCurrentFile records that the caller has applied a file with the current text. It proposes nothing if
// the cluster knows that already.
func noteCurrentFile(ctx context.Context, b api.Backend, now *Part) error {
	if now.level < feature.LastFiles || now.lastFile.Author == filerOf(ctx) && now.isAtLastFile() {
		return nil
	}
	return noteFile(ctx, b, now.Name, now.Revision)
}

// noteFile records a revision as the caller's last file. The audit trail gets no record, because the
// configuration does not change.
func noteFile(ctx context.Context, b api.Backend, part string, revision uint64) error {
	ctx, cancel := context.WithTimeout(ctx, api.ChangeTime)
	defer cancel()
	note := storage.NoteFile{Part: part, Author: filerOf(ctx), Revision: revision}
	r, err := b.Cluster.Cluster.Propose(ctx, note)
	if err == nil && r.Refusal != storage.Granted {
		return api.ErrRefusal(api.SubjectConfig, r)
	}
	return err
}

// isAtLastFile reports whether the text has not changed since the caller's last file.
func (p *Part) isAtLastFile() bool {
	revisions := p.since(p.lastFile.Revision)
	return p.lastFile.Revision != 0 && !slices.ContainsFunc(revisions, func(h storage.Revision) bool {
		return h.Source != revisions[0].Source
	})
}

// since returns a revision, unless it is no longer stored, and the later revisions of the history.
func (p *Part) since(revision uint64) (out []storage.Revision) {
	if h, ok := RevisionIn(p.droppedFiles, revision); ok {
		out = append(out, h)
	}
	for _, h := range p.History {
		if h.Revision >= revision {
			out = append(out, h)
		}
	}
	return out
}

// checkAgainstLastFile refuses a file that undoes what has changed since the caller's last file.
func checkAgainstLastFile(now *Part, next *Next, name string, kept keeping) error {
	if now.lastFile.Revision == 0 || now.isAtLastFile() {
		return nil
	}
	now.pinDefaults(next.Config)
	changes := config.Diff(now.Config, next.Config, nil).Changes
	if len(changes) == 0 {
		return nil
	}
	file := now.asFile(now.lastFile.Revision)
	if theirs := undoneSinceLastFile(now, file, next.Config, changes, kept); len(theirs) > 0 {
		return errOverwrites(name, file, theirs)
	}
	return nil
}

// undoneSinceLastFile returns the changes since the caller's last file that next undoes. changes lead from
// the current configuration to next.
func undoneSinceLastFile(now *Part, file base, next *config.Config, changes []config.Change, kept keeping,
) []*adminv1.Overwritten {
	if file.config == nil {
		return nil
	}
	lost, _ := undoneByFile(now, file, next, changes)
	return sinceLastFile(now, file, kept.without(lost))
}

// sinceLastFile returns the messages for lost changes that are known to be newer than the caller's last file.
// Their authors do not matter, because people and jobs can share an account.
func sinceLastFile(now *Part, file base, lost []config.Change) []*adminv1.Overwritten {
	list := ofOthers(now, file, byNobody, lost)
	for _, o := range list {
		o.ByAnotherAccount = true
	}
	return list
}

// restoresOwnFile reports whether a rollback to a revision counts as applying a file. A rollback past the
// caller's last file is an edit, so that a job of the same account does not undo it.
func (p *Part) restoresOwnFile(author string, revision uint64) bool {
	if p.lastFile.Revision != 0 {
		return revision == p.lastFile.Revision
	}
	return slices.Contains(p.filesOf(author), revision)
}
