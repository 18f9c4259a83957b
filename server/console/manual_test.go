package console_test

import (
	"html"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"port67/docs"
)

// Every link of the console to the manual, and every link within the manual, leads to a page that the node
// serves without a login, and to a heading of that page.
func TestManual_LinksLeadSomewhere(t *testing.T) {
	n := serve(t)
	anybody, fetched := n.client(t, ""), map[string]string{}
	follow := func(from string, to *url.URL) string {
		if _, ok := fetched[to.Path]; !ok {
			status, body := n.ask(t, anybody, http.MethodGet, to.Path, "")
			if fetched[to.Path] = body; status != http.StatusOK {
				t.Errorf("%s links to %s: got status %d, want 200", from, to, status)
			}
		}
		if to.Fragment != "" && !strings.Contains(fetched[to.Path], ` id="`+to.Fragment+`"`) {
			t.Errorf("%s links to %s: the page has no such heading", from, to)
		}
		return fetched[to.Path]
	}
	scripts, _ := filepath.Glob("static/*.js") // The pattern is valid.
	for _, script := range scripts {
		text, err := os.ReadFile(script)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range regexp.MustCompile(`"([\w/-]+\.md)#?([^"]*)"`).FindAllStringSubmatch(string(text), -1) {
			follow(script, &url.URL{Path: "/manual/" + m[1], Fragment: m[2]})
		}
	}
	if len(fetched) < 10 {
		t.Errorf("the console links to %d pages, want at least 10", len(fetched))
	}
	guide, _ := fs.Glob(docs.Manual, "operations/*.md")
	others, _ := fs.Glob(docs.Manual, "*.md")
	for _, name := range append(guide, others...) {
		at := &url.URL{Path: "/manual/" + name}
		text := follow("docs.go", at)
		for _, m := range regexp.MustCompile(` href="([^"]*)"`).FindAllStringSubmatch(text, -1) {
			if to, err := at.Parse(html.UnescapeString(m[1])); err != nil {
				t.Errorf("%s: %v", name, err)
			} else if !to.IsAbs() {
				follow(name, to)
			}
		}
		lacking := regexp.MustCompile(`in the source: docs/[\w-]+\.md`).FindString(text)
		if lacking != "" && strings.HasPrefix(name, "operations/") {
			t.Errorf("%s links to a page that is only %s: add the page to docs/docs.go", name, lacking)
		}
		if strings.Contains(text, " style=\"") || strings.Contains(text, "raw HTML omitted") {
			t.Errorf("%s has an inline style or a block of HTML, which the node cannot show", name)
		}
	}
	for path, want := range map[string]int{"/manual/": 200, "/manual/none.md": 404, "/manual/operations": 404} {
		if got, body := n.ask(t, anybody, http.MethodGet, path, ""); got != want || !strings.Contains(body, "All pages") {
			t.Errorf("%s: got %d, %.200q; want %d with a link to all pages", path, got, body, want)
		}
	}
}
