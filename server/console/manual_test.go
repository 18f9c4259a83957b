package console_test

import (
	"html"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"port67/docs"
	"port67/server/dhcp/outcome"
)

// Every link of the console or of an alarm to the manual, and every link within the manual, leads to a page
// that the node serves without a login, and to a heading of that page.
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
	alarms, _ := filepath.Glob("../admin/alarms/*.go")
	alarms = slices.DeleteFunc(alarms, func(name string) bool { return strings.HasSuffix(name, "_test.go") })
	for _, script := range append(scripts, alarms...) {
		text, err := os.ReadFile(script)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range regexp.MustCompile(`"([\w/-]+\.md)#?([^"]*)"`).FindAllStringSubmatch(string(text), -1) {
			follow(script, &url.URL{Path: "/manual/" + m[1], Fragment: m[2]})
		}
	}
	for _, o := range outcome.All() { // The page Explain links to the outcome.
		follow("static/explain.js", &url.URL{Path: "/manual/outcomes.md", Fragment: o.String()})
	}
	if len(fetched) < 10 {
		t.Errorf("the console links to %d pages, want at least 10", len(fetched))
	}
	inFolders, _ := fs.Glob(docs.Manual, "*/*.md")
	others, _ := fs.Glob(docs.Manual, "*.md")
	for _, name := range append(inFolders, others...) {
		at := &url.URL{Path: "/manual/" + name}
		text := follow("docs.go", at)
		for _, m := range regexp.MustCompile(` href="([^"]*)"`).FindAllStringSubmatch(text, -1) {
			if to, err := at.Parse(html.UnescapeString(m[1])); err != nil {
				t.Errorf("%s: %v", name, err)
			} else if !to.IsAbs() {
				follow(name, to)
			}
		}
		lacking := regexp.MustCompile(`in the source: docs/[^)]*`).FindString(text)
		if lacking != "" {
			t.Errorf("%s links to a file that is only %s: correct the link, or docs/docs.go", name, lacking)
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

// The search finds the page for a job, a symptom or a name. The test asks for pages instead of sections, and
// accepts any of the first three, so that sentences can move. The rules of the order have their own tests.
func TestManual_SearchFindsThePage(t *testing.T) {
	n := serve(t)
	anybody := n.client(t, "")
	result := regexp.MustCompile(`<li><a href="/manual/([^"#]+)`)
	for query, want := range map[string]string{
		"add node":                 "operations/install.md",
		"back up":                  "operations/backup.md",
		"change lease time":        "operations/leases.md",
		"who had an ip":            "operations/history.md",
		"how do I upgrade":         "operations/upgrade.md",
		"how to migrate from kea?": "operations/migrate-kea.md",
		"install first lease":      "operations/install.md",
		"make pool bigger":         "operations/changes.md",
		"several teams":            "operations/parts.md",
		"pool is full":             "operations/leases.md",
		"Port67SlowDisk":           "alarms.md",
		"prometh":                  "operations/monitoring.md",
		"add a vlan":               "operations/changes.md",
		"set dns server option":    "operations/changes.md",
		"exclude addresses":        "operations/changes.md",
		"static ip for a printer":  "operations/reservations.md",
		"block a mac address":      "operations/classes.md",
		"forgot password":          "operations/access.md",
		"where are the logs":       "operations/monitoring.md",
		"replace a dead node":      "operations/install.md",
		"reboot a node":            "operations/upgrade.md",
		"undo a change":            "operations/configuration.md",
		"duplicate ip":             "operations/conflicts.md",
		"rogue dhcp server":        "operations/conflicts.md",
		"restore a backup":         "operations/backup.md",
		"ip helper-address":        "operations/relays.md",
	} {
		_, body := n.ask(t, anybody, http.MethodGet, "/manual/search?q="+url.QueryEscape(query), "")
		var pages []string
		for _, m := range result.FindAllStringSubmatch(body, -1) {
			if len(pages) < 3 && !slices.Contains(pages, m[1]) {
				pages = append(pages, m[1])
			}
		}
		if !slices.Contains(pages, want) {
			t.Errorf("%q: the first pages are %v, want %s among them", query, pages, want)
		}
	}
}
