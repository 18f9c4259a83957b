package syncguard

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"port67/storage/importer"
)

// Loss is an element that was not imported, or a host that shares its address with another host.
type Loss struct {
	*importer.Entry
	// kind identifies the loss across runs and releases, so it contains no line and no wording of ours.
	kind string
}

const (
	// sharedReason begins the importers' reason for merging two hosts, and sharedKind is the kind of that loss.
	sharedReason = "another reservation has the same address"
	sharedKind   = "shared address"
	// subjectMark stands between the keyword of a kind and the file, folder or name that has failed.
	subjectMark = " of "
	// surplusWords ends the name of an element that has too many words.
	surplusWords = "surplus words"
)

// Losses returns the losses of a report, and records them in s. failed holds the files, folders and names
// that could not be read or resolved. before is the state whose accepted keywords stay accepted.
func (s *State) Losses(report *importer.Report, failed []string, before *State) (out []Loss) {
	s.Accepted = make(map[string]int)
	for kind := range before.Accepted {
		if !strings.Contains(kind, subjectMark) {
			s.Accepted[kind] = 0
		}
	}
	for _, k := range []importer.Kind{importer.Subnet, importer.Range, importer.Reservation} {
		came, of := report.Came(k)
		s.Lost += of - came
	}
	for i := range report.Entries {
		loss := Loss{Entry: &report.Entries[i]}
		switch {
		case loss.Verdict == importer.Omitted:
			loss.kind = kindOf(loss.Entry, failed)
		case strings.HasPrefix(loss.Why, sharedReason):
			loss.kind = sharedKind
			s.Lost++
		default:
			continue
		}
		s.Accepted[loss.kind]++
		out = append(out, loss)
	}
	return out
}

var indexes = regexp.MustCompile(`\[\d+\]`)

// kindOf returns the keyword of an omitted element, and the longest of the failed names that its reason
// mentions.
func kindOf(e *importer.Entry, failed []string) string {
	element, hasSurplus := strings.CutSuffix(e.Element, ": "+surplusWords)
	blocks := strings.Split(indexes.ReplaceAllString(element, ""), ": ")
	kind, rest, _ := strings.Cut(blocks[len(blocks)-1], " ")
	if slices.Contains([]string{"option", "allow", "deny", "ignore"}, kind) {
		kind += " " + rest
	}
	if hasSurplus {
		return kind + subjectMark + surplusWords
	}
	subject := ""
	for _, name := range failed {
		if len(name) > len(subject) && strings.Contains(e.Why, name) {
			subject = name
		}
	}
	if subject != "" {
		kind += subjectMark + subject
	}
	return kind
}

// newLosses returns one refusal for each kind that nobody has accepted. An accepted kind excuses further
// statements, because generators repeat them for each host, unless the run also loses a further host or
// range, the address of a host, or a setting that hosts share.
func (r *Run) newLosses(losesSetting bool) (out []Refusal) {
	reported := make(map[string]bool)
	for _, loss := range slices.Backward(r.Losses) { // Generators usually add hosts at the end.
		accepted, known := r.Before.Accepted[loss.kind]
		count := r.After.Accepted[loss.kind]
		harms := losesSetting || r.After.Lost > r.Before.Lost || strings.HasPrefix(loss.kind, "fixed-")
		losesMore := harms && count > accepted && loss.Concern == importer.ForClients
		if known && !losesMore || reported[loss.kind] {
			continue
		}
		reported[loss.kind] = true
		out = append(out, loss.refusal(count))
	}
	slices.Reverse(out)
	return out
}

// refusal returns the refusal for a loss, whose kind occurs count times.
func (l Loss) refusal(count int) Refusal {
	r := Refusal{
		Guard:  Omission,
		File:   l.File,
		Line:   l.Line,
		Text:   l.Element + ": not imported: " + l.Why,
		Remedy: "correct the file, " + orAccept,
	}
	if l.Todo != "" {
		r.Remedy = l.Todo + ", " + orAccept
	}
	if l.kind == sharedKind {
		r.Guard = SharedAddress
		r.Text = l.Element + ": " + sharedReason + ", so both would count as one client"
	}
	if count > 1 {
		r.Text += fmt.Sprintf(" (the last of %d, which --dry-run lists)", count)
	}
	return r
}
