package manual

import (
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"

	"port67/docs"
)

func TestHandler(t *testing.T) {
	for _, c := range []struct{ source, want string }{
		{"# A & B", "<title>A &amp; B · Port67 manual</title>"},
		{"## The place (`one_device`)", `<h2 id="the-place-one_device">`},
		{"## Größe\n## Größe", `<a href="#größe">Größe</a><a href="#größe-1">`},
		{"[b](../b.md#c)", `<a href="../b.md#c">b</a>`},
		{"[CEL](https://example.org/x)", `<a href="https://example.org/x">CEL</a>`},
		{"see [the `x` role](../../ops/x).", "see the <code>x</code> role (in the source: ops/x)."},
		{"[all](../../storage/configfile/reference.yaml)", `<a href="/manual/reference.yaml">all</a>`},
		{"| a |\n| --: |\n| b<br>c |", `<td align="right">b<br>c</td>`},
		{"<!-- a -->\nb<!-- c -->", "<article><p>b</p>"},
		{"type <name> here", "type &lt;name&gt; here"},
	} {
		h := Handler{Pages: fstest.MapFS{"guide/a.md": {Data: []byte(c.source)}, "b.md": {}}}
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, Path+"guide/a.md", nil))
		if w.Code != http.StatusOK || !strings.Contains(w.Body.String(), c.want) {
			t.Errorf("%q: got %d,\n%s\nwant %s", c.source, w.Code, w.Body, c.want)
		}
	}
}

func TestHandler_Search(t *testing.T) {
	h := Handler{Pages: fstest.MapFS{
		"a.md":            {Data: []byte("# Keys\nA [relay](x.md) <agent>.\n```sh\n# Relay agent\n```\n")},
		"c.md":            {Data: []byte("# Table\n| key | value |\n| --- | ---:|\n| `a|b` | on |\n")},
		"operations/b.md": {Data: []byte("# Links\n## Relay agents\nEach has an address.\n## Other\nA relay.\n")},
	}}
	for query, want := range map[string]string{
		"RELAY+agent": `<li><a href="/manual/operations/b.md#relay-agents">Links: Relay agents</a><p><b></b>Each has an ` +
			`address.</p><li><a href="/manual/a.md#keys">Keys</a><p>A <b>relay</b> &lt;agent&gt;. # Relay agent</p>`,
		"value":         "<p>key · <b>value</b> · a|b · on</p>",
		"value+nowhere": "No section contains all of these words. These sections contain some",
		"%22%3E%3Cb%FF": `value="&#34;&gt;&lt;b`,
		"":              "No section contains any",
	} {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, Path+"search?q="+query, nil))
		if !strings.Contains(w.Body.String(), want) {
			t.Errorf("%s: got\n%s\nwant %s", query, w.Body, want)
		}
	}
}

// Each case has the pages a, b and c. If their ratings were equal, they would be found in that order.
func TestHandler_SearchOrder(t *testing.T) {
	for _, c := range []struct{ rule, query, a, b, c, want string }{
		{"whole words before parts", "add", "# Address\naddress", "# B\nadd", "# C\nnone", "b a"},
		{"the end of a word is a part", "pxe", "# iPXE", "# B\nPXE", "# C", "b a"},
		{"a half-typed word", "lease ti", "# Lease", "# B\nlease time", "# C", "b a"},
		{"other forms are whole", "policies", "# Policiesx", "# B\npolicy", "# C\npolice", "b c a"},
		{"verbs and nouns", "migrate", "# A\nmigration", "# B\nmigrating", "# C\nmigrant", "a b"},
		{"nouns in -ment", "replacement", "# A", "# B\nreplaced", "# C", "b"},
		{"the typed form first", "stop", "# A\nstopped", "# B\nstop it", "# C", "b a"},
		{"numbers", "option 6", "# Option 66", "# Option 60", "# C\noption 6", "c a b"},
		{"flags", "--to", "# --token", "# B\n`--to`", "# To", "b a"},
		{"questions", "How do I drain?", "# How do I", "# B\ndrain", "# C", "b"},
		{"only fillers", "how", "# A", "# B\nhow", "# C", "b"},
		{"the manual's term", "IP", "# Script", "# B\naddresses", "# C", "b a"},
		{"phrases", "add pool", "# A\npool, to add", "# B\nadd the pool", "# C", "b a"},
		{"more words first", "red fox", "# Fox", "# B\nfox, and red", "# C", "b a"},
		{"rare words", "red fox", "# A\nred", "# B\nred", "# C\nfox", "c a b"},
		{"headings", "fox", "# A\nfox", "# Fox", "# C", "b a"},
		{"the first cell", "fox", "# A\n| key | fox |", "# B\n| fox | key |", "# C", "b a"},
		{"letters whose length changes", "fox", "# A\nȺȺȺȺȺ İ fox", "# B", "# C", "a"},
	} {
		h := Handler{Pages: fstest.MapFS{
			"a.md": {Data: []byte(c.a)},
			"b.md": {Data: []byte(c.b)},
			"c.md": {Data: []byte(c.c)},
		}}
		if got := pagesFound(h, c.query); got != c.want {
			t.Errorf("%s: %q finds %q, want %q", c.rule, c.query, got, c.want)
		}
	}
}

func TestHandler_SearchUsesTheListOfPages(t *testing.T) {
	h := Handler{Pages: fstest.MapFS{
		"operations/README.md": {Data: []byte("# All\n| [B](../b.md) | keys |\n| [C](c.md) | static leases |\n")},
		"a.md":                 {Data: []byte("# Fox")},
		"b.md":                 {Data: []byte("# Fox")},
		"operations/c.md":      {Data: []byte("# Fox")},
	}}
	for query, want := range map[string]string{"fox": "c b a", "static": "c README"} {
		if got := pagesFound(h, query); got != want {
			t.Errorf("%q finds %q, want %q", query, got, want)
		}
	}
}

// The search splits a page without goldmark, so its anchors could differ from those of the rendered page.
func TestHandler_ResultsLeadToHeadings(t *testing.T) {
	h := Handler{Pages: docs.Manual}
	rendered := map[string]string{}
	for _, s := range h.sections() {
		if rendered[s.page] == "" {
			w := httptest.NewRecorder()
			h.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, Path+s.page, nil))
			rendered[s.page] = w.Body.String()
		}
		if !strings.Contains(rendered[s.page], ` id="`+s.anchor+`"`) {
			t.Errorf("a result would link to %s#%s, but the page has no such heading", s.page, s.anchor)
		}
	}
}

// pagesFound returns the names of the pages in the results of a search.
func pagesFound(h Handler, query string) string {
	var names []string
	for _, m := range regexp.MustCompile(`(\w+)\.md#`).FindAllStringSubmatch(h.results(query), -1) {
		names = append(names, m[1])
	}
	return strings.Join(names, " ")
}
