package console_test

import (
	"net/http"
	"strings"
	"testing"
)

// The API accepts the requests of the reservation forms: create, change the description, delete, and undo.
func TestReservationForms(t *testing.T) {
	n := serve(t)
	ada := n.client(t, "ada")
	const path = "/v1/reservations/10.67.200.1?subnet=10.67.0.0%2F16"
	const words = `"name":"Printer 3","note":"By the lift","labels":{"rack":"b12"}`
	for _, c := range []struct{ name, method, path, body, text string }{
		{
			"a new one", "POST", "/v1/reservations", `{"address":"10.67.200.1","prefix":"",` +
				`"hostname":"printer-3","hardware":["02:67:00:00:02:01"],"client_id":[],` + words + `}`, `"rack":"b12"`,
		},
		{"other labels", "PATCH", path, `{"prefix":"","labels":{"room":"2.07"}}`, `"labels":{"room":"2.07"}`},
		{"no labels", "PATCH", path, `{"note":"","labels":{}}`, `"labels":{}`},
		{"what is left", "GET", "/v1/reservations?search=10.67.200.1", "", `"name":"Printer 3"`},
		{"its end", "DELETE", path, "", ""},
		{
			"the way back", "POST", "/v1/reservations", `{"subnet":"10.67.0.0/16","address":"10.67.200.1",` +
				`"hardware":["02:67:00:00:02:01"],"client_id":[],"circuit_id":[],"one_device":false,` + words + `}`,
			`"note":"By the lift"`,
		},
	} {
		code, text := n.ask(t, ada, c.method, c.path, c.body)
		if text = strings.ReplaceAll(text, " ", ""); code != http.StatusOK ||
			!strings.Contains(text, strings.ReplaceAll(c.text, " ", "")) {
			t.Errorf("%s: got %d %s, want %s", c.name, code, text, c.text)
		}
	}
}

// An option code with leading zeros, as Windows writes it, is decimal in the text and in the forms' requests.
func TestOptionCodeWithZeros(t *testing.T) {
	n := serve(t)
	ada := n.client(t, "ada")
	for _, c := range []struct{ path, body, want string }{
		{"/v1/config:apply", `{"source":"subnets:\n  - prefix: 10.67.0.0/16\n    options: {042: [10.67.0.9]}\n"}`, "revision"},
		{"/v1/subnets:draft", `{"prefix":"10.67.0.0/16","update_mask":"","options":{"042":"10.67.0.8"}}`, "{042: 10.67.0.8}"},
		{
			"/v1/reservations", `{"address":"10.67.0.7","hardware":["02:67:00:00:02:01"],` +
				`"options":[{"name":"042","value":"10.67.0.8"}]}`, "ntp-servers",
		},
	} {
		if code, text := n.ask(t, ada, "POST", c.path, c.body); code != http.StatusOK || !strings.Contains(text, c.want) {
			t.Errorf("%s: got %d %s, want %s", c.path, code, text, c.want)
		}
	}
}
