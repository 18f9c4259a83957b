package console_test

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
)

// A change with the current record revision succeeds, and the same change fails afterwards, wherever the
// request has the revision.
func TestREST_RecordRevision(t *testing.T) {
	n := serve(t)
	if err := n.cluster.AddIPv6(); err != nil {
		t.Fatal(err)
	}
	ada := n.client(t, "ada")
	for _, address := range []string{"10.67.200.1", "2001:db8:67::200"} {
		path := "/v1/reservations/" + address
		_, text := n.ask(t, ada, "POST", "/v1/reservations",
			`{"address":"`+address+`","hardware":["02:67:00:00:02:01"]}`)
		var stale string
		for _, c := range []struct{ query, body string }{
			{"", `{"note":"a","record_revision":"REV"}`},
			{"", `{"note":"b","recordRevision":REV}`},
			{"?record_revision=REV", `{"note":"c"}`},
			{"?reservation.recordRevision=REV", `{"note":"d"}`},
			{"?record_revision=REV&update_mask=note", `{"note":"e","record_revision":REV}`},
		} {
			stale = revisionIn(t, text)
			with := strings.NewReplacer("REV", stale).Replace
			var code int
			if code, text = n.ask(t, ada, "PATCH", path+with(c.query), with(c.body)); code != http.StatusOK {
				t.Fatalf("%s, %v with the current revision: got %d %s", address, c, code, text)
			}
			if _, text := n.ask(t, ada, "PATCH", path+with(c.query), with(c.body)); !strings.Contains(text, "meantime") {
				t.Errorf("%s, %v with an old revision: got %s, want a refusal", address, c, text)
			}
		}
		for method, query := range map[string]string{"PATCH": "?old_device_gone=true&", "DELETE": "?"} {
			_, text := n.ask(t, ada, method, path+query+"record_revision="+stale, "")
			if !strings.Contains(text, "meantime") {
				t.Errorf("%s %s without fields, with an old revision: got %s, want a refusal", method, address, text)
			}
		}
		if code, text := n.ask(t, ada, "DELETE", path+"?record_revision="+revisionIn(t, text), ""); code != http.StatusOK {
			t.Errorf("deletion of %s with the current revision: got %d %s", address, code, text)
		}
	}
}

func revisionIn(t *testing.T, answer string) string {
	t.Helper()
	var parsed struct {
		Reservation struct {
			Revision string `json:"record_revision"`
		}
	}
	if err := json.Unmarshal([]byte(answer), &parsed); err != nil || parsed.Reservation.Revision == "" {
		t.Fatalf("no record revision in %s: %v", answer, err)
	}
	return parsed.Reservation.Revision
}

// A call ignores none of its guards in a URL. None of these requests may change anything.
func TestREST_GuardsInTheURL(t *testing.T) {
	n := serve(t)
	if err := n.cluster.AddIPv6(); err != nil {
		t.Fatal(err)
	}
	ada := n.client(t, "ada")
	n.ask(t, ada, "POST", "/v1/accounts", `{"account":{"name":"bob","role":"ROLE_VIEWER"}}`)
	const inFile = "/v1/reservations/10.67.0.100"
	const source = `{"source":"subnets: [{prefix: 10.67.0.0/16}]"}`
	_, before := n.ask(t, ada, "GET", "/v1/audit", "")
	for _, c := range []struct{ method, path, body, want string }{
		{"POST", "/v1/config:apply?expected_revision=7", source, "revision 7 expected"},
		{"POST", "/v1/config:apply?validateOnly=true", source, `"revision":`},
		{"POST", "/v1/config:apply?validate_only=perhaps", source, "use true or false"},
		{"POST", "/v1/config:apply?validate_only=true", "[]", "not a JSON object"},
		{"POST", "/v1/config:rollback?expected_revision=7", `{"revision":1,"expected_revision":1}`, "remove one"},
		{"POST", "/v1/config:rollback?expected_revision=7&expected_revision=1", `{"revision":1}`, "given twice"},
		{"POST", "/v1/leases/2001:db8:67::5:release?expected_client=hw:1:02:67:00:00:09:09", "", "PreconditionFailure"},
		{"PATCH", inFile + "?record_revision=7", `{"hostname":"door"}`, "meantime"},
		{"DELETE", inFile + "?record_revision=7", "", "meantime"},
		{"DELETE", inFile, `{"record_revision":"7"}`, "meantime"},
		{"DELETE", inFile, `{"validateOnly":true}`, `"revision":`},
		// A script may add the same parameters to every call, including calls that change nothing.
		{"POST", "/v1/config:diff?validate_only=true", source, `"changes":`},
		{"DELETE", "/v1/accounts/bob?validate_only=true&expected_revision=7", "", "no such field"},
		{"DELETE", "/v1/accounts/bob", `{"name":"ada"}`, `the path says \"bob\", but the body says \"ada\"`},
		{"POST", "/v1/leases:clearDeclined", `{"address":""}`, "address: empty"},
		{"POST", "/v1/leases:clearDeclined", "null", "not a JSON object"},
	} {
		if _, text := n.ask(t, ada, c.method, c.path, c.body); !strings.Contains(text, c.want) {
			t.Errorf("%s %s: got %s, want %s", c.method, c.path, text, c.want)
		}
	}
	if _, after := n.ask(t, ada, "GET", "/v1/audit", ""); after != before {
		t.Errorf("the audit trail has grown from %s to %s", before, after)
	}
}

// The second copy of a change is not answered with a refusal, which would hide that the first copy succeeded.
func TestREST_ResentChange(t *testing.T) {
	n := serve(t)
	ada := n.client(t, "ada")
	const body = `{"address":"10.67.200.1","hardware":["02:67:00:00:02:01"]}`
	for _, c := range []struct{ mark, want string }{{"a", "created_by"}, {"a", "outcome unknown"}, {"b", "already"}} {
		if _, text := n.ask(t, ada, "POST", "/v1/reservations", body, "Port67-Change", c.mark); !strings.Contains(text, c.want) {
			t.Errorf("mark %s: got %s, want %s", c.mark, text, c.want)
		}
	}
}
