package manual

import (
	"fmt"
	"html"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
)

const (
	resultsMax = 30
	// excerptLen is the number of characters that a result shows on each side of the first match.
	excerptLen = 100
)

// section is the text below a heading.
type section struct {
	page, title     string // the path and the first heading of its page
	heading, anchor string
	text            string
	summary         string  // the page's row in the list of pages; only in the first section
	weight          float64 // the factor of its page in the score
}

// markup matches the targets of links, comments, and the characters of Markdown's syntax.
var markup = regexp.MustCompile("\\]\\([^)]*\\)|<!--.*?-->|<br>|```\\w*|[`*\\[]")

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

// pageLink matches a link to a page, up to the end of its path.
var pageLink = regexp.MustCompile(`\]\(([^)#]+\.md)`)

// summaries returns the rows of the tables on the first page, by the pages to which the rows link.
func (h Handler) summaries() map[string]string {
	name := strings.TrimPrefix(index, Path)
	source, _ := fs.ReadFile(h.Pages, name) // Without that page, no page has a summary.
	rows := map[string]string{}
	for line := range strings.Lines(string(source)) {
		if !strings.HasPrefix(line, "|") {
			continue
		}
		for _, link := range pageLink.FindAllStringSubmatch(line, -1) {
			rows[path.Join(path.Dir(name), link[1])] += markup.ReplaceAllString(line, "")
		}
	}
	return rows
}

// sections returns the sections of all pages. The operator's guide weighs most. The pages that the first page
// does not list, such as the design pages, weigh least.
func (h Handler) sections() (all []section) {
	summaries := h.summaries()
	_ = fs.WalkDir(h.Pages, ".", func(name string, _ fs.DirEntry, _ error) error { // The function never fails.
		source, _ := fs.ReadFile(h.Pages, name) // A folder has no sections.
		weight := 0.5
		if strings.HasPrefix(name, "operations/") && Path+name != index {
			weight = 1
		} else if summaries[name] != "" {
			weight = 0.75
		}
		for i, s := range sectionsOf(name, string(source)) {
			s.weight = weight
			if i == 0 {
				s.summary = summaries[name]
			}
			all = append(all, s)
		}
		return nil
	})
	return all
}

// firstPlace returns the place of the first of the words that a text has, and prefers whole words.
func firstPlace(text string, words []word) span {
	var whole, inside []span
	for _, w := range words {
		whole = append(whole, w.whole(text)...)
		inside = append(inside, occurrences(text, w.typed)...)
	}
	return slices.Concat(whole, inside, []span{{}})[0]
}

// excerpt returns the text around one of the words, as HTML.
func (s *section) excerpt(words []word) string {
	text := strings.Join(strings.Fields(markup.ReplaceAllString(s.text, "")), " ")
	text = strings.Trim(cellBorders.ReplaceAllString(text, " · "), " ·")
	at := firstPlace(lower(text), words)
	before := []rune(text[:at.from])
	if len(before) > excerptLen {
		before = append([]rune("…"), before[len(before)-excerptLen:]...)
	}
	after := []rune(text[at.to:])
	if len(after) > excerptLen {
		after = append(after[:excerptLen], '…')
	}
	return html.EscapeString(string(before)) + "<b>" + html.EscapeString(text[at.from:at.to]) + "</b>" +
		html.EscapeString(string(after))
}

// results returns the sections that answer a query, the best first, as HTML.
func (h Handler) results(query string) string {
	words := wordsOf(query)
	found := rank(h.sections(), words)
	if len(found) == 0 {
		return "<h1>Search</h1><p>No section contains any of these words. Try other or shorter words.</p>"
	}
	var out strings.Builder
	out.WriteString("<h1>Search</h1>")
	if found[0].missing > 0 {
		out.WriteString("<p>No section contains all of these words. These sections contain some of them.</p>")
	}
	out.WriteString(`<ol class="found">`)
	for _, m := range found[:min(len(found), resultsMax)] {
		title := strings.Join(slices.Compact([]string{m.title, m.heading}), ": ")
		fmt.Fprintf(&out, `<li><a href="%s%s#%s">%s</a><p>%s</p>`, Path, m.page, m.anchor, html.EscapeString(title),
			m.excerpt(words))
	}
	return out.String() + "</ol>"
}
