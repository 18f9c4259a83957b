package syncguard

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"port67/ops/importer"
)

// Loss is an element that was not imported, or a host that shares its address with another host.
type Loss struct {
	*importer.Entry
	// kind identifies the loss across runs and releases, so it contains no line and no wording of ours. It is
	// empty if the loss leaves a host out, because such hosts are judged one by one.
	kind string
}

const (
	// sharedKind is the kind of loss of two hosts that were merged, and surplusKind that of surplus words.
	sharedKind  = "shared address"
	surplusKind = "surplus words"
	// subjectMark stands between the keyword of a kind and the file, folder or name that has failed.
	subjectMark = " of "
)

// recordLosses finds the losses of a report, and writes their kinds into the next state. Accepted keywords
// stay accepted.
func (r *Run) recordLosses(report *importer.Report, failed []string) {
	r.Losses = nil
	r.After.Accepted = make(map[string]int)
	for kind := range r.Before.Accepted {
		if !strings.Contains(kind, subjectMark) {
			r.After.Accepted[kind] = 0
		}
	}
	ofHosts := make(map[*importer.Entry]bool)
	for i := range r.leftOut {
		for _, e := range r.leftOut[i].reasons {
			ofHosts[e] = true
		}
	}
	for i := range report.Entries {
		loss := Loss{Entry: &report.Entries[i]}
		switch {
		case ofHosts[loss.Entry]:
		case loss.Verdict == importer.Omitted:
			loss.kind = kindOf(loss.Entry, failed)
		case strings.HasPrefix(loss.Why, importer.MarkSharedAddress):
			loss.kind = sharedKind
		default:
			continue
		}
		if loss.kind != "" {
			r.After.Accepted[loss.kind]++
		}
		r.Losses = append(r.Losses, loss)
	}
}

var indexes = regexp.MustCompile(`\[\d+\]`)

// kindOf returns the keyword of an omitted element, and the longest of the failed names that its reason
// mentions.
func kindOf(e *importer.Entry, failed []string) string {
	element, hasSurplus := strings.CutSuffix(e.Element, ": "+importer.MarkSurplus)
	blocks := strings.Split(indexes.ReplaceAllString(element, ""), ": ")
	kind, rest, _ := strings.Cut(blocks[len(blocks)-1], " ")
	if slices.Contains([]string{"option", "allow", "deny", "ignore"}, kind) {
		kind += " " + rest
	}
	if hasSurplus {
		return kind + subjectMark + surplusKind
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

// refusals returns one refusal for each kind that has a loss for which is reports true.
func (r *Run) refusals(is func(Loss) bool) (out []Refusal) {
	reported := make(map[string]bool)
	for _, loss := range slices.Backward(r.Losses) { // Generators usually add hosts at the end.
		if loss.kind != "" && !reported[loss.kind] && is(loss) {
			reported[loss.kind] = true
			out = append(out, loss.refusal(r.After.Accepted[loss.kind]))
		}
	}
	slices.Reverse(out)
	return out
}

// Warnings describes the kinds that have become more frequent, and the hosts that are newly left out and need
// no person. Neither refuses a run, because generators repeat statements for each host, and write hosts that
// the old server does not serve either.
func (r *Run) Warnings() []Refusal {
	out := r.refusals(r.isMoreFrequent)
	for _, h := range r.newlyLeftOut() {
		warning := h.asLeftOut()
		if r.After.LeftOut[h.key()] == harmless {
			out = append(out, warning)
		} else if r.acceptsByCount() {
			warning.Text += " (it counts as accepted, because release 1.1.0 has stored only the number of " +
				"such hosts)"
			out = append(out, warning)
		}
	}
	return out
}

func (r *Run) isMoreFrequent(l Loss) bool {
	return r.After.Accepted[l.kind] > r.Before.Accepted[l.kind]
}

// isNew reports whether nobody has accepted a loss.
func (r *Run) isNew(l Loss) bool {
	_, known := r.Before.Accepted[l.kind]
	return !known || l.kind == sharedKind && r.isMoreFrequent(l)
}

// mayCostSetting reports whether a loss may be the reason why a setting is removed.
func (r *Run) mayCostSetting(l Loss) bool {
	return r.isMoreFrequent(l) && l.Concern == importer.ForClients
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
		r.Text = l.Element + ": " + importer.MarkSharedAddress + ", so both would count as one client"
	}
	if count > 1 {
		r.Text += fmt.Sprintf(" (the last of %d, which --dry-run lists)", count)
	}
	return r
}
