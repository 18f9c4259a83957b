package console_test

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"
)

// The header Port67-Missing changes only the status of a GET for a missing object.
func TestREST_Missing(t *testing.T) {
	n := serve(t)
	ada := n.client(t, "ada")
	ask := func(client *http.Client, method, path string, header http.Header) (*http.Response, string) {
		t.Helper()
		r, err := http.NewRequestWithContext(t.Context(), method, n.url+path, strings.NewReader(""))
		if err != nil {
			t.Fatal(err)
		}
		r.Header = header
		resp, err := client.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		if err != nil {
			t.Fatal(err)
		}
		if got := resp.Header.Get("Cache-Control"); got != "no-store" {
			t.Errorf("%s %s: got Cache-Control %q, want no-store", method, path, got)
		}
		return resp, string(body)
	}
	_, before := n.ask(t, ada, "GET", "/v1/audit", "")
	for _, c := range []struct {
		name          string
		client        *http.Client
		method, path  string
		plain, marked int // the status without and with the header
	}{
		{"a missing lease", ada, "GET", "/v1/leases/10.67.9.9", 404, 200},
		{"a missing subnet", ada, "GET", "/v1/subnets/10.99.0.0/24?stale=true", 404, 200},
		{"a missing revision", ada, "GET", "/v1/config?revision=77", 404, 200},
		{"an existing object", ada, "GET", "/v1/config", 200, 200},
		{"a wrong address", ada, "GET", "/v1/leases/10.67.9.999", 400, 400},
		{"a wrong path", ada, "GET", "/v1/nothing", 404, 404},
		{"a change", ada, "DELETE", "/v1/leases/10.67.9.9", 404, 404},
		{"no login", n.client(t, ""), "GET", "/v1/leases/10.67.9.9", 401, 401},
	} {
		plain, want := ask(c.client, c.method, c.path, http.Header{})
		marked, got := ask(c.client, c.method, c.path, http.Header{"Port67-Missing": {"quiet"}})
		if plain.StatusCode != c.plain || marked.StatusCode != c.marked {
			t.Errorf("%s: got %d without the header and %d with it, want %d and %d",
				c.name, plain.StatusCode, marked.StatusCode, c.plain, c.marked)
		}
		var body struct {
			Code    int   `json:"code"`
			Details []any `json:"details"`
		}
		err := json.Unmarshal([]byte(got), &body)
		if c.marked != c.plain && (err != nil || body.Code != 5 || body.Details == nil) {
			t.Errorf("%s: got %s, want the code 5 and a list of details", c.name, got)
		}
		if got != want {
			t.Errorf("%s with the header: got %s, want %s", c.name, got, want)
		}
	}
	if _, after := n.ask(t, ada, "GET", "/v1/audit", ""); after != before {
		t.Errorf("the audit trail has grown from %s to %s", before, after)
	}
}
