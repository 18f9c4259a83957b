// Package manual serves Markdown pages as HTML, so that the console's links to the manual work without
// Internet access, and always lead to the text of the node's own release.
//
// A page is rendered with goldmark on request, so that no generated HTML can get out of date. The program
// embeds all pages in docs, because the pages link to each other. The pages for developers add 1 % to the
// program. The node also serves the example configuration, which the program contains anyway. The release
// notes are not served, because an upgrade needs the notes of a newer release than the node's.
//
// The search of the manual reads the pages for each query, so it keeps no index in memory. It ignores words
// such as "how" and "the", and compares the stems of the other words. Sections with more of the words come
// first, and BM25F orders sections with equally many. It prefers rare words, phrases, headings, the first
// cell of a table row, and the description of a page in the guide's list of pages. No list maps queries to
// pages, so to make a page easier to find, put the word into a heading or into that description.
//
// This package is a shell.
package manual

import (
	"bytes"
	"fmt"
	"html"
	"io/fs"
	"net/http"
	"strings"
)

// Path is the prefix of the URLs. It is followed by the path of a page, such as operations/leases.md, so the
// relative links of the pages need no change.
const Path = "/manual/"

// index is the first page.
const index = Path + "operations/README.md"

const (
	// exampleSource is the path of the example configuration, relative to the pages.
	exampleSource = "../storage/configfile/reference.yaml"
	// exampleName is the name of the page that shows the example.
	exampleName = "reference.yaml"
)

// frame surrounds each page. Its arguments are the title, the URL of the first page, the release, the links
// to the sections, the text, and the words that were searched for.
const frame = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>%s · Port67 manual</title>
<link rel="icon" href="/icon.svg">
<link rel="stylesheet" href="/style.css">
<link rel="stylesheet" href="/manual.css">
<a class="skip" href="#main">Skip to content</a>
<header>
<a class="brand" href="%[2]s"><img src="/icon.svg" alt="" width="18" height="18"> Port67 %[3]s manual</a>
<form action="/manual/search" role="search">
<input type="search" name="q" value="%[6]s" aria-label="Search the manual" placeholder="Search the manual">
</form>
<a href="%[2]s">All pages</a> <a href="/">Console</a>
</header>
<main id="main" tabindex="-1"><nav aria-label="On this page">%[4]s</nav><article>%[5]s</article></main>
</html>
`

// Handler serves the pages below Path.
type Handler struct {
	Pages   fs.FS
	Example string // the example configuration, in YAML
	Release string
}

// source returns the Markdown text of a page.
func (h Handler) source(name string) ([]byte, error) {
	if name == exampleName {
		return []byte("# Example configuration\n```yaml\n" + h.Example + "```\n"), nil
	}
	return fs.ReadFile(h.Pages, name)
}

// ServeHTTP renders the requested page. For a page that does not exist, it shows a link to the first page.
func (h Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	name := strings.TrimPrefix(r.URL.Path, Path)
	if name == "" {
		http.Redirect(w, r, index, http.StatusFound)
		return
	}
	const policy = "Content-Security-Policy" // The search is a form without a script.
	strict := w.Header().Get(policy)
	w.Header().Set(policy, strings.Replace(strict, "form-action 'none'", "form-action 'self'", 1))
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	if words := r.FormValue("q"); name == "search" {
		fmt.Fprintf(w, frame, "Search", index, html.EscapeString(h.Release), "", h.results(words),
			html.EscapeString(words))
		return
	}
	status := http.StatusOK
	source, err := h.source(name)
	if err != nil {
		status, source = http.StatusNotFound, []byte("# No such page\n\nSee the [list of pages]("+index+").")
	}
	p := page{all: h.Pages, name: name, source: source}
	var text bytes.Buffer
	if err := p.render(&text); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.WriteHeader(status)
	fmt.Fprintf(w, frame, html.EscapeString(p.title), index, html.EscapeString(h.Release), &p.sections,
		&text, "")
}
