package manual

import (
	"cmp"
	"fmt"
	"html"
	"io/fs"
	"regexp"
	"slices"
	"strings"
)

const (
	resultsMax = 30
	// wordsMax bounds the work of a search, which needs no login.
	wordsMax = 8
	// excerptLen is the number of characters that a result shows on each side of the first match.
	excerptLen = 100
)

// section is the text below a heading.
type section struct {
	page, title     string // the path and the first heading of its page
	heading, anchor string
	text            string
	score           int
}

// markup matches the targets of links, comments, and the characters of Markdown's syntax.
var markup = regexp.MustCompile("\\]\\([^)]*\\)|<!--.*?-->|<br>|[`*\\[]")

// cellBorders matches what stands between the cells of a table, after white space is reduced to blanks.
var cellBorders = regexp.MustCompile(`(?:^| )\|(?: ?(?::?---:?)? ?\|)*(?: |$)`)

// sectionsOf splits a page at its headings.
func sectionsOf(name, source string) (all []section) {
	anchors, inCode := map[string]int{}, false
	var text strings.Builder
	end := func() {
		if len(all) > 0 {
			all[len(all)-1].text = text.String()
		}
		text.Reset()
	}
	for line := range strings.Lines(source) {
		if inCode = inCode != strings.HasPrefix(line, "```"); inCode || !strings.HasPrefix(line, "#") {
			text.WriteString(line)
			continue
		}
		end()
		heading := strings.TrimSpace(markup.ReplaceAllString(strings.TrimLeft(line, "#"), ""))
		all = append(all, section{page: name, heading: heading, anchor: anchorOf(heading, anchors)})
		all[len(all)-1].title = all[0].heading
	}
	end()
	return all
}

// rate sets the score of a section, which is 0 unless it has all words. Headings count most, and the
// operator's guide comes before the references.
func (s *section) rate(words []string) {
	title, heading, text := strings.ToLower(s.title), strings.ToLower(s.heading), strings.ToLower(s.text)
	for _, w := range words {
		n := 20*strings.Count(heading, w) + 5*strings.Count(title, w) + min(5, strings.Count(text, w))
		if n == 0 {
			s.score = 0
			return
		}
		s.score += n
	}
	if strings.HasPrefix(s.page, "operations/") {
		s.score *= 2
	}
}

// excerpt returns the text around the first occurrence of a word, as HTML.
func (s *section) excerpt(word string) string {
	text := strings.Join(strings.Fields(markup.ReplaceAllString(s.text, "")), " ")
	text = strings.Trim(cellBorders.ReplaceAllString(text, " · "), " ·")
	at := regexp.MustCompile("(?i)" + regexp.QuoteMeta(word)).FindStringIndex(text)
	if at == nil {
		at = []int{0, 0}
	}
	before, after := []rune(text[:at[0]]), []rune(text[at[1]:])
	if len(before) > excerptLen {
		before = append([]rune("…"), before[len(before)-excerptLen:]...)
	}
	if len(after) > excerptLen {
		after = append(after[:excerptLen], '…')
	}
	return html.EscapeString(string(before)) + "<b>" + html.EscapeString(text[at[0]:at[1]]) + "</b>" +
		html.EscapeString(string(after))
}

// results returns the sections that contain all words of a query, the best first, as HTML.
func (h Handler) results(query string) string {
	words := strings.Fields(strings.ToLower(strings.ToValidUTF8(query, " ")))
	words = words[:min(len(words), wordsMax)]
	var found []section
	_ = fs.WalkDir(h.Pages, ".", func(name string, _ fs.DirEntry, _ error) error { // The function never fails.
		source, _ := fs.ReadFile(h.Pages, name) // A folder has no sections.
		for _, s := range sectionsOf(name, string(source)) {
			if s.rate(words); s.score > 0 {
				found = append(found, s)
			}
		}
		return nil
	})
	if len(found) == 0 {
		return "<h1>Search</h1><p>No section contains all of these words. Try fewer or shorter words.</p>"
	}
	slices.SortStableFunc(found, func(a, b section) int { return cmp.Compare(b.score, a.score) })
	var out strings.Builder
	for _, s := range found[:min(len(found), resultsMax)] {
		title := strings.Join(slices.Compact([]string{s.title, s.heading}), ": ")
		fmt.Fprintf(&out, `<li><a href="%s%s#%s">%s</a><p>%s</p>`, Path, s.page, s.anchor, html.EscapeString(title),
			s.excerpt(words[0]))
	}
	return `<h1>Search</h1><ol class="found">` + out.String() + "</ol>"
}
