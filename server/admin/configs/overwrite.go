package configs

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/protoadapt"

	"port67/internal/textfile"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/configfile"
)

// attributedLen is the maximum number of bytes of earlier revisions that are parsed to find the authors of
// changes.
const attributedLen = 512 << 10

// base is the revision on which a text is based.
type base struct {
	revision uint64         // 0 if the revision is not stored
	config   *config.Config // nil if revision is 0
	unnamed  bool           // the caller named no revision, so the text may be based on a later one, too
}

// withMarks returns t for the history of p, with storage.FileMark if marked is true, and with the list of the
// blocks that belong to files.
func (p *Part) withMarks(next *Next, t *text, marked bool) string {
	marks := ""
	if marked {
		marks = storage.FileMark
	}
	if p.Name == "" && len(blockNames(next.Config)) > 0 {
		marks += strings.Join(append([]string{fileBlocksMark}, p.fileBlocksOf(next, t)...), " ") + "\n"
	}
	return marks + t.source
}

// filesOf returns the revisions of the history that the caller has applied as files, oldest first. The first
// configuration of a cluster counts for every account, because it is nobody's change.
func (p *Part) filesOf(author string) (revisions []uint64) {
	previous := ""
	for _, h := range p.History {
		isFile := strings.HasPrefix(h.Source, storage.FileMark) && h.Source != previous
		if h.Revision == 1 || h.Author == author && isFile || h.Revision == p.lastFile.Revision {
			revisions = append(revisions, h.Revision)
		}
		previous = h.Source
	}
	return revisions
}

// baseOfFile returns the revision on which the next file of the caller is based, or 0 if that is unknown.
// Releases before 0.7.0 have not marked files. So until the account has applied one, the most similar
// revision counts as in those releases, provided that the account may have stored it with such a release.
func (p *Part) baseOfFile(source, author string) uint64 {
	var texts []string
	for _, h := range p.History {
		texts = append(texts, sourceOf(&h))
	}
	if h, ok := RevisionIn(p.droppedFiles, p.lastFile.Revision); ok {
		texts = append(texts, sourceOf(&h))
	}
	nearest := configfile.Nearest(source, texts)
	if nearest < 0 {
		return 0
	}
	if p.lastFile.Revision != 0 {
		return p.lastFile.Revision
	}
	var last uint64
	if files := p.filesOf(author); len(files) > 0 {
		last = files[len(files)-1]
	}
	if h := p.History[nearest]; last <= 1 && h.Author == author && h.At < p.marksSince {
		return h.Revision
	}
	return last
}

// baseOf returns the revision on which a text is based. expected is the revision that the caller has seen, if
// any.
func baseOf(now *Part, t *text, expected *uint64, caller string) base {
	var revision uint64
	switch {
	case t.origin != nil:
		if h, ok := now.inForceAt(t.origin.Revision); ok && (t.origin.Wall == 0 || t.origin.Wall == h.Wall) {
			revision = h.Revision
		}
	case expected != nil:
		h, _ := now.inForceAt(*expected)
		revision = cmp.Or(h.Revision, *expected)
	default:
		out := now.asFile(now.baseOfFile(t.source, caller))
		out.unnamed = true
		return out
	}
	return now.remembered(revision)
}

// remembered returns a stored revision as a base. A revision whose text cannot be parsed is treated as not
// stored.
func (p *Part) remembered(revision uint64) base {
	if revision == p.Revision {
		return base{revision: revision, config: p.Config}
	}
	for _, h := range slices.Concat(p.droppedFiles, p.History) {
		if h.Revision != revision || !p.room.fits(h.Source) {
			continue
		}
		if c := p.Site().DecodeEarlier(p.Name, sourceOf(&h)); c != nil {
			p.fillMaximums(c)
			return base{revision: revision, config: c}
		}
	}
	return base{}
}

// sourceOf returns the text of a revision as its author wrote it.
func sourceOf(h *storage.Revision) string {
	source, _, _ := configfile.CutHeading(textfile.LegibleLatin1(h.Source)) // Early releases stored any bytes.
	return source
}

// overwrittenBy returns the changes since the base revision that a text's changes would undo. If the base is
// unknown, it returns every reservation, subnet, shared network and class that the text would remove.
func overwrittenBy(changes []config.Change, now *Part, from base) []config.Change {
	switch {
	case now.Config == nil || from.revision == now.Revision || len(changes) == 0:
		return nil
	case from.config != nil:
		return undone(config.Diff(from.config, now.Config, nil).Changes, changes)
	}
	objects := []config.StepKind{config.StepSubnet, config.StepSharedNetwork, config.StepClass}
	return slices.DeleteFunc(slices.Clone(changes), func(c config.Change) bool {
		return c.Kind != config.Removed || !isReservation(c.At) && !slices.Contains(objects, c.At.Kind)
	})
}

func isReservation(s *config.Step) bool {
	return s.Kind == config.StepReservation || s.Kind == config.StepGlobalReservation
}

// overwrittenMessages returns one message for each change of c.
func overwrittenMessages(c *config.Config, changes []config.Change) []*adminv1.Overwritten {
	words := wordsOfReservations(c, changes)
	list := make([]*adminv1.Overwritten, 0, len(changes))
	for _, c := range changes {
		o := &adminv1.Overwritten{Kind: string(c.Kind), Path: c.Path, Text: c.Text}
		if c.Kind == config.Removed && words[c.Path] != "" {
			o.Text += ", " + words[c.Path]
		}
		list = append(list, o)
	}
	return list
}

// undone returns the effect of ours on theirs: the paths that both change, and their changes inside an object
// that ours removes.
func undone(theirs, ours []config.Change) []config.Change {
	changed := make(map[string]bool, len(theirs))
	parts := make(map[string][]config.Change)
	for _, c := range theirs {
		changed[c.Path] = true
		for outer := range c.At.Outer.Outwards() {
			path := outer.String()
			parts[path] = append(parts[path], c)
		}
	}
	var out []config.Change
	for _, c := range ours {
		within := changed[c.Path]
		for outer := range c.At.Outer.Outwards() {
			within = within || changed[outer.String()]
		}
		if within {
			out = append(out, c)
			continue
		}
		for _, p := range parts[c.Path] {
			if p.Kind != config.Removed {
				p.Kind, p.Text = config.Removed, "removed with "+c.Path
				out = append(out, p)
			}
		}
	}
	return out
}

// wordsOfReservations returns the address and host name of each reservation, by path. The result is empty if
// changes affect no reservation.
func wordsOfReservations(c *config.Config, changes []config.Change) map[string]string {
	out := make(map[string]string)
	if !slices.ContainsFunc(changes, func(c config.Change) bool { return isReservation(c.At) }) {
		return out
	}
	for _, l := range (Scope{}).Lists(c) {
		at := config.Step{Kind: config.StepGlobalReservation}
		if !l.Scope.Global {
			at.Kind, at.Outer = config.StepReservation, &config.Step{Kind: config.StepSubnet, Name: l.Scope.String()}
		}
		for i := range *l.List {
			r := &(*l.List)[i]
			var words []string
			if r.Address.IsValid() {
				words = append(words, r.Address.String())
			}
			if r.Hostname != "" {
				words = append(words, r.Hostname)
			}
			if names := r.Names(); len(names) > 0 {
				at.Name = names[0]
				out[at.String()] = strings.Join(words, " ")
			}
		}
	}
	return out
}

// ownRevisionFunc reports whether a revision counts as the caller's own work.
type ownRevisionFunc func(h *storage.Revision) bool

// byNobody counts no revision as the caller's own.
func byNobody(*storage.Revision) bool { return false }

// byAuthor counts the revisions of one account as the caller's own.
func byAuthor(author string) ownRevisionFunc {
	return func(h *storage.Revision) bool { return h.Author == author }
}

// attributed attributes each lost change to the newest revision after from that changed it and is not the
// caller's own. mine marks those that only the caller's own revisions changed. If there is too much text to
// parse, or a text cannot be parsed, it attributes what it can, and mine is nil.
func attributed(now *Part, from base, own ownRevisionFunc, lost []config.Change,
) (list []*adminv1.Overwritten, mine []bool) {
	list = overwrittenMessages(now.Config, lost)
	mine = make([]bool, len(lost))
	open, left, after := len(list), attributedLen, now.Config
	for i, h := range slices.Backward(now.History) {
		if open == 0 || h.Revision <= from.revision {
			break
		}
		before := from
		if h.Revision != from.revision+1 && (i == 0 || now.History[i-1].Revision != from.revision) {
			if i == 0 {
				return list, nil
			}
			earlier := now.History[i-1]
			if left -= len(earlier.Source); left < 0 {
				return list, nil
			}
			if before = now.remembered(earlier.Revision); before.config == nil {
				return list, nil
			}
		}
		changes := config.Diff(before.config, after, nil).Changes
		after = before.config
		is := own(&h)
		for k, o := range list {
			if o.Revision != 0 && (!mine[k] || is) || !touches(changes, lost[k].At) {
				continue
			}
			o.Revision, o.Author, mine[k] = h.Revision, h.Author, is
			if !is {
				open--
			}
		}
	}
	return list, mine
}

// ofOthers is attributed, without the changes that are known to be the caller's own.
func ofOthers(now *Part, from base, own ownRevisionFunc, lost []config.Change,
) []*adminv1.Overwritten {
	list, mine := attributed(now, from, own, lost)
	out := make([]*adminv1.Overwritten, 0, len(list))
	for k, o := range list {
		if mine == nil || !mine[k] {
			out = append(out, o)
		}
	}
	return out
}

// overwrittenByApply returns the changes since from that next, which makes these changes, would undo. Those
// that are known to be newer than the caller's last file come first.
func overwrittenByApply(now *Part, from base, next *config.Config, changes []config.Change, kept keeping,
) []*adminv1.Overwritten {
	var lost, doubtful []config.Change
	if from.unnamed {
		lost, doubtful = undoneByFile(now, from, next, changes)
	} else {
		lost = overwrittenBy(changes, now, from)
	}
	var list []*adminv1.Overwritten
	switch {
	case !from.unnamed || now.lastFile.Revision == 0:
	case from.revision == now.lastFile.Revision:
		list = sinceLastFile(now, from, kept.without(slices.Clone(lost)))
	default: // The text resembles no revision.
		list = undoneSinceLastFile(now, now.asFile(now.lastFile.Revision), next, changes, kept)
	}
	listed := make(map[string]bool, len(list))
	for _, o := range list {
		listed[o.GetPath()] = true
	}
	lost = kept.without(slices.Concat(lost, doubtful, kept.lost))
	lost = slices.DeleteFunc(lost, func(c config.Change) bool { return listed[c.Path] })
	return append(list, ofOthers(now, from, byNobody, lost)...)
}

// undoneByFile returns the changes that remove what was added or changed since from, that restore what from
// or a later revision had, or that remove an element that a list has gained since. Each of these revisions
// may be the base of next. If there is too much text to parse, doubtful has every change of something that
// has changed since the last parsed revision.
func undoneByFile(now *Part, from base, next *config.Config, changes []config.Change,
) (lost, doubtful []config.Change) {
	lost = overwrittenBy(changes, now, from)
	lost = slices.DeleteFunc(lost, func(c config.Change) bool { return c.Kind != config.Removed })
	left := attributedLen
	for _, h := range now.since(from.revision) {
		if h.Revision == now.Revision || len(changes) == 0 {
			continue
		}
		earlier := from
		if h.Revision != from.revision || len(blockNames(next)) > 0 { // from lacks the blocks of commands.
			earlier = now.remembered(h.Revision)
		}
		conflicts := overwrittenBy(changes, now, earlier)
		if len(conflicts) > 0 && earlier.config != nil {
			own := config.Diff(earlier.config, next, nil).Changes
			dropped := config.DroppedElements(earlier.config, now.Config, next)
			for _, c := range conflicts {
				if !touches(own, c.At) || dropped[c.Path] {
					lost = append(lost, c)
				}
			}
		}
		left -= len(h.Source)
		if left < 0 {
			return lost, conflicts
		}
	}
	return lost, nil
}

// othersSince returns the changes by users other than mine, the caller, that a rollback to from would undo.
// The caller's own changes are omitted, because undoing them is the purpose of a rollback.
func othersSince(changes []config.Change, now *Part, from base, mine string) []*adminv1.Overwritten {
	if !slices.ContainsFunc(now.History, func(h storage.Revision) bool {
		return h.Revision > from.revision && h.Author != mine
	}) {
		return nil
	}
	return ofOthers(now, from, byAuthor(mine), overwrittenBy(changes, now, from))
}

// touches reports whether changes affect an element, an element that contains it, or a part of it.
func touches(changes []config.Change, at *config.Step) bool {
	return slices.ContainsFunc(changes, func(c config.Change) bool { return c.At.Within(at) || at.Within(c.At) })
}

// errOverwrites returns the error for a text that would undo other users' changes. Its details list them all.
func errOverwrites(name string, from base, list []*adminv1.Overwritten) error {
	why := "not based on a stored revision, so it would undo"
	remedy := "merge these changes into the text"
	switch {
	case list[0].GetOutsideFile():
		why = "it would disable reservations"
		remedy = "correct the text, delete these reservations"
	case from.revision != 0:
		why = fmt.Sprintf("based on revision %d, so it would undo later changes by others", from.revision)
	}
	failed := &errdetails.PreconditionFailure{}
	for _, o := range list {
		failed.Violations = append(failed.Violations, &errdetails.PreconditionFailure_Violation{
			Type: "OVERWRITE", Subject: o.GetPath(), Description: describeOverwritten(o),
		})
	}
	return &api.CallError{
		Code: codes.FailedPrecondition, Details: []protoadapt.MessageV1{failed},
		Text: fmt.Sprintf("%s: %s: %s%s: %s, or set overwrite (dhcpctl: --yes)",
			name, why, describeOverwritten(list[0]), describeRest(len(list)), remedy),
	}
}

// describeOverwritten describes a change that would be undone, with its author.
func describeOverwritten(o *adminv1.Overwritten) string {
	text := o.GetPath() + ": " + o.GetText()
	if o.GetRevision() != 0 {
		author := cmp.Or(o.GetAuthor(), "an unknown author")
		text += fmt.Sprintf(" (undoes revision %d by %s)", o.GetRevision(), author)
	}
	return text
}
