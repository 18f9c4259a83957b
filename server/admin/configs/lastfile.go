package configs

import (
	"cmp"
	"context"
	"slices"

	"port67/internal/feature"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/storage"
	"port67/storage/config"
)

// This file finds the changes by other accounts that a file certainly undoes
// (design/configuration.md#concurrent-edits).

// noteFile records that the caller has applied a file with the current text. It proposes nothing if the
// cluster knows that already. The audit trail gets no record, because the configuration does not change.
func noteFile(ctx context.Context, b api.Backend, now *State) error {
	if now.level < feature.LastFiles || now.isAtLastFile() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, api.ChangeTime)
	defer cancel()
	r, err := b.Cluster.Cluster.Propose(ctx, storage.NoteFile{Author: api.AuthorOf(ctx), Revision: now.Revision})
	if err == nil && r.Refusal != storage.Granted {
		return api.ErrRefusal(api.SubjectConfig, r)
	}
	return err
}

// isAtLastFile reports whether the text has not changed since the caller's last file.
func (p *State) isAtLastFile() bool {
	revisions := p.since(p.lastFile.Revision)
	return p.lastFile.Revision != 0 && !slices.ContainsFunc(revisions, func(h storage.Revision) bool {
		return h.Source != revisions[0].Source
	})
}

// since returns a revision, unless it is no longer stored, and the later revisions of the history.
func (p *State) since(revision uint64) (out []storage.Revision) {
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

// checkAgainstLastFile refuses a file that undoes what other accounts have changed since the caller's last
// file. A caller that expects the current revision has seen these changes.
func checkAgainstLastFile(now *State, next *Next, kept keeping, req *adminv1.ApplyConfigRequest) error {
	if req.ExpectedRevision != nil || now.lastFile.Revision == 0 || now.isAtLastFile() {
		return nil
	}
	now.pinDefaults(next.Config)
	changes := config.Diff(now.Config, next.Config, nil).Changes
	if len(changes) == 0 {
		return nil
	}
	file := now.asFile(now.lastFile.Revision)
	if theirs := undoneOfOthers(now, file, next.Config, changes, kept); len(theirs) > 0 {
		return errOverwrites(cmp.Or(req.GetName(), "config"), file, theirs)
	}
	return nil
}

// undoneOfOthers returns the changes that other accounts have made since the caller's last file, and that
// next undoes. changes lead from the current configuration to next.
func undoneOfOthers(now *State, file base, next *config.Config, changes []config.Change, kept keeping,
) []*adminv1.Overwritten {
	if file.config == nil {
		return nil
	}
	lost, _ := undoneByFile(now, file, next, changes)
	return ofOtherAccounts(now, file, kept.without(lost))
}

// withoutOwnEdits returns those of the lost changes that the stored revisions prove to be by other accounts.
// The history need not have the revision of a change if the caller has made no edit since its last file.
func withoutOwnEdits(now *State, file base, lost []config.Change) (certain []config.Change) {
	if len(lost) == 0 || now.lastFile.Edited == 0 {
		return lost
	}
	for _, s := range spansOfOthers(now) {
		before := file
		if s.after != file.revision {
			before = now.remembered(s.after)
		}
		after := now.remembered(s.last)
		if before.config == nil || after.config == nil {
			continue
		}
		theirs := config.Diff(before.config, after.config, nil).Changes
		var open []config.Change
		for _, c := range lost {
			if touches(theirs, c.At) {
				certain = append(certain, c)
			} else {
				open = append(open, c)
			}
		}
		lost = open
		if len(lost) == 0 {
			break
		}
	}
	return certain
}

// span is a series of revisions: those that follow the revision after, up to the revision last.
type span struct{ after, last uint64 }

// spansOfOthers returns the series of revisions since the caller's last file in which only other accounts
// have changed the text. If the history has dropped an edit of the caller, the first series begins after the
// oldest revision of the history.
func spansOfOthers(now *State) (out []span) {
	revisions := now.since(now.lastFile.Revision)
	if _, stored := RevisionIn(now.History, now.lastFile.Edited); !stored {
		revisions = now.History
	}
	for i := 1; i < len(revisions); i++ {
		h := &revisions[i]
		previous := &revisions[i-1]
		continues := len(out) > 0 && out[len(out)-1].last == previous.Revision
		isRepeat := h.Source == previous.Source
		byOthers := h.Author != now.lastFile.Author
		switch {
		case continues && (byOthers || isRepeat):
			out[len(out)-1].last = h.Revision
		case byOthers && !isRepeat:
			out = append(out, span{after: previous.Revision, last: h.Revision})
		}
	}
	return out
}

// ofOtherAccounts returns the messages for the lost changes that other accounts are known to have made since
// the caller's last file.
func ofOtherAccounts(now *State, file base, lost []config.Change) []*adminv1.Overwritten {
	lost = withoutOwnEdits(now, file, lost)
	if len(lost) == 0 {
		return nil
	}
	list, _ := attributed(now, file, byAuthor(now.lastFile.Author), lost)
	for _, o := range list {
		o.ByAnotherAccount = true
		if o.GetAuthor() == now.lastFile.Author { // The history has only the caller's later change.
			o.Revision = 0
			o.Author = ""
		}
	}
	return list
}
