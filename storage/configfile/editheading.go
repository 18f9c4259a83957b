package configfile

import (
	"strconv"
	"strings"
	"time"
	"unicode"
)

// Origin is the revision that a text's heading names as its base.
type Origin struct {
	Revision uint64
	Wall     int64 // the time of that revision, in seconds since 1970; 0 if the heading has none
}

const (
	headingBegins = "# Revision "
	headingGoesOn = " of the configuration"
	headingTime   = ", written "
)

// Heading returns the first line of a text that is based on a revision of this cluster.
func Heading(revision uint64) string {
	return headingBegins + strconv.FormatUint(revision, 10) + headingGoesOn + "\n"
}

// WithHeading returns the text of a revision with a first line that identifies the revision. The time
// distinguishes it from the revision with the same number in another cluster.
func WithHeading(text string, of Origin, author string) string {
	text, _, _ = CutHeading(text)
	line := headingBegins + strconv.FormatUint(of.Revision, 10) + headingGoesOn + headingTime +
		time.Unix(of.Wall, 0).UTC().Format(time.RFC3339)
	if author != "" {
		line += " by " + strings.Map(func(r rune) rune {
			if !unicode.IsPrint(r) {
				return '?'
			}
			return r
		}, author)
	}
	return line + "\n" + text
}

// CutHeading removes the lines written by WithHeading from anywhere in a text, because people write above the
// heading and concatenate texts. It returns the Origin of the first heading.
func CutHeading(text string) (rest string, of Origin, found bool) {
	for at := 0; at < len(text); {
		i := strings.Index(text[at:], headingBegins)
		if i < 0 {
			break
		}
		at += i
		end := lineEnd(text, at)
		said, ok := parseHeading(strings.TrimSpace(text[at:end]))
		if !ok || at != lineBegin(text, at) {
			at = end
			continue
		}
		if !found {
			of, found = said, true
		}
		text = text[:at] + text[end:]
	}
	return text, of, found
}

func parseHeading(line string) (Origin, bool) {
	rest, ok := strings.CutPrefix(line, headingBegins)
	number, more, goesOn := strings.Cut(rest, headingGoesOn)
	revision, err := strconv.ParseUint(number, 10, 64)
	if !ok || !goesOn || err != nil {
		return Origin{}, false
	}
	of := Origin{Revision: revision}
	if word, ok := strings.CutPrefix(more, headingTime); ok {
		word, _, _ = strings.Cut(word, " ")
		if at, err := time.Parse(time.RFC3339, word); err == nil {
			of.Wall = at.Unix()
		}
	}
	return of, true
}

// SyncedBegins is the start of the texts that dhcpctl sync writes.
const SyncedBegins = "# Made by dhcpctl sync "

// ImportedBegins is the start of texts that were converted from another server's configuration. Such a text
// can only be based on a revision from the same import.
const ImportedBegins = "# Made by dhcpctl import "

// Nearest returns the index of the earlier text on which text is most likely based: the one that differs in
// the fewest lines, and the last one in a tie. It returns -1 if text has nothing in common with any of them.
func Nearest(text string, earlier []string) int {
	nearest, least := -1, 0
	for i, e := range earlier {
		if strings.HasPrefix(text, ImportedBegins) && text[:lineEnd(text, 0)] != e[:lineEnd(e, 0)] {
			continue
		}
		if lines, related := difference(text, e); related && (nearest < 0 || lines <= least) {
			nearest, least = i, lines
		}
	}
	return nearest
}

// difference counts the lines that are in only one of two texts. The texts are related if they share a line
// with a value.
func difference(a, b string) (lines int, related bool) {
	for a != "" && b != "" { // Most revisions differ in a few lines in the middle.
		i, j := lineEnd(a, 0), lineEnd(b, 0)
		if a[:i] != b[:j] {
			break
		}
		related = related || hasValue(a[:i])
		a, b = a[i:], b[j:]
	}
	count := make(map[string]int)
	for line := range strings.Lines(a) {
		count[strings.TrimRight(line, "\r\n")]++
		lines++
	}
	for line := range strings.Lines(b) {
		line = strings.TrimRight(line, "\r\n")
		if count[line] == 0 {
			lines++
			continue
		}
		count[line]--
		lines--
		related = related || hasValue(line)
	}
	return lines, related
}

// hasValue reports whether a line has a value. Comments and keys that only open a block have none.
func hasValue(line string) bool {
	line = strings.TrimSpace(line)
	return line != "" && line[0] != '#' && !strings.HasSuffix(line, ":")
}
