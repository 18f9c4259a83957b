package manual

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/fstest"
)

func TestHandler(t *testing.T) {
	for _, c := range []struct{ source, want string }{
		{"# A & B", "<title>A &amp; B · Port67 manual</title>"},
		{"## The place (`one_device`)", `<h2 id="the-place-one_device">`},
		{"## Größe\n## Größe", `<a href="#größe">Größe</a><a href="#größe-1">`},
		{"[b](../b.md#c)", `<a href="../b.md#c">b</a>`},
		{"[CEL](https://example.org/x)", `<a href="https://example.org/x">CEL</a>`},
		{"see [the `x` role](../../ops/x).", "see the <code>x</code> role (in the source: ops/x)."},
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
		"a.md":            {Data: []byte("# Keys\nA [relay](x.md) <agent>.\n```\n# Relay agent\n```\n")},
		"c.md":            {Data: []byte("# Table\n| key | value |\n| --- | ---:|\n| `a|b` | on |\n")},
		"operations/b.md": {Data: []byte("# Links\n## Relay agents\nEach has an address.\n## Other\nA relay.\n")},
	}}
	for query, want := range map[string]string{
		"RELAY+agent": `<li><a href="/manual/operations/b.md#relay-agents">Links: Relay agents</a><p><b></b>Each has an ` +
			`address.</p><li><a href="/manual/a.md#keys">Keys</a><p>A <b>relay</b> &lt;agent&gt;. # Relay agent</p></ol>`,
		"value":         "<p>key · <b>value</b> · a|b · on</p>",
		"%22%3E%3Cb%FF": `value="&#34;&gt;&lt;b`,
		"":              "No section contains",
	} {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, Path+"search?q="+query, nil))
		if !strings.Contains(w.Body.String(), want) {
			t.Errorf("%s: got\n%s\nwant %s", query, w.Body, want)
		}
	}
}
