package console_test

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"port67/proto/admin/v1/rest"
	"port67/server/console"
)

// intendedExceptions lists the mistakes that a call may accept without an effect. A pattern matches a finding
// such as "POST /v1/config:apply: comment empty in the body". It is read-only.
var intendedExceptions = []struct{ pattern, reason string }{
	{`^(GET \S+|POST /v1/(explain|examine|capture|\w+:(diff|draft\w*|check))): \S+ empty in`,
		"forms and dashboards send empty filters, and these calls change nothing"},
	{`^(GET \S+|POST /v1/(explain|examine|capture|\w+:(diff|draft\w*|check))): validate_only unknown in`,
		"a script may add the same guards to every call, and these calls change nothing"},
	{`: (comment|reason) empty in`, "an empty remark is no remark"},
	{`^POST /v1/reservations: \S+ empty in the body`, "the API returns reservations with their empty fields"},
	{`^POST /v1/sources/\{name\}:sync: .* the body`, "the webhook of an inventory sends a body of its own"},
}

// The places of an input, as the OpenAPI file names them.
const (
	inPath  = "path"
	inQuery = "query"
	inBody  = "body"
)

// schema is a parameter or a schema of the OpenAPI file.
type schema struct {
	Name, In, Type, Format string
	Ref                    string `json:"$ref"`
	Enum                   []string
	Schema, Items          *schema
	Properties             map[string]*schema
}

type apiFile struct {
	Paths       map[string]map[string]struct{ Parameters []*schema }
	Definitions map[string]*schema
}

func (f *apiFile) resolve(s *schema) *schema {
	if s.Ref != "" {
		return f.Definitions[path.Base(s.Ref)]
	}
	return s
}

// value returns one of two different values of s, for n = 1 or 2. The first is never the default.
func (f *apiFile) value(s *schema, n int) any {
	switch s = f.resolve(s); {
	case s.Type == "array":
		return []any{f.value(s.Items, n)}
	case s.Type == "object" && s.Properties == nil:
		return map[string]any{"key": fmt.Sprint(n)}
	case s.Type == "object":
		return map[string]any{}
	case s.Type == "boolean":
		return n == 1
	case s.Type == "integer":
		return n
	case len(s.Enum) > 0:
		return s.Enum[n]
	case strings.HasSuffix(s.Format, "int64"):
		return fmt.Sprint(n)
	case s.Format == "date-time":
		return fmt.Sprintf("2026-01-0%dT00:00:00Z", n)
	case s.Format == "byte":
		return fmt.Sprintf("AAA%d", n)
	}
	return fmt.Sprintf("%ds", n) // The file does not tell durations and field masks from other strings.
}

// input is a field of a request in one place.
type input struct {
	name, place  string
	value, other any
}

// example returns a request that has every input of a call.
func (f *apiFile) example(parameters []*schema) (all []input) {
	add := func(name, place string, s *schema) {
		in := input{name, place, f.value(s, 1), f.value(s, 2)}
		switch {
		case name == "update_mask":
			in.value = "name"
			in.other = "note"
		case name == "prefix" && place == inPath:
			in.value = "10.67.0.0/16"
			in.other = "2001:db8:67::/64"
		}
		all = append(all, in)
	}
	for _, p := range parameters {
		if p.In != inBody {
			add(p.Name, p.In, p)
			continue
		}
		fields := f.resolve(p.Schema).Properties
		for _, name := range slices.Sorted(maps.Keys(fields)) {
			add(name, inBody, fields[name])
		}
	}
	return all
}

// gateway is the REST handler in front of an API that only notes what it is asked.
type gateway struct {
	handler http.Handler
	asked   proto.Message
}

var errNoted = status.Error(codes.Aborted, "noted")

// notingStream notes the request of a streaming call.
type notingStream struct {
	grpc.ClientStream
	gateway *gateway
}

func (s notingStream) SendMsg(m any) error {
	s.gateway.asked = m.(proto.Message)
	return errNoted
}

func newGateway(t *testing.T) *gateway {
	t.Helper()
	g := new(gateway)
	conn, err := grpc.NewClient("passthrough:///unused", grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithUnaryInterceptor(func(_ context.Context, _ string, req, _ any, _ *grpc.ClientConn,
			_ grpc.UnaryInvoker, _ ...grpc.CallOption,
		) error {
			return notingStream{gateway: g}.SendMsg(req)
		}),
		grpc.WithStreamInterceptor(func(context.Context, *grpc.StreamDesc, *grpc.ClientConn, string, grpc.Streamer,
			...grpc.CallOption,
		) (grpc.ClientStream, error) {
			return notingStream{gateway: g}, nil
		}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	if g.handler, err = console.New(conn); err != nil {
		t.Fatal(err)
	}
	return g
}

// send sends a request as curl -d does, and returns what the API was asked, or nil after a refusal.
func (g *gateway) send(method, target, body string) proto.Message {
	r := httptest.NewRequestWithContext(context.Background(), method, target, strings.NewReader(body))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	g.asked = nil
	g.handler.ServeHTTP(httptest.NewRecorder(), r)
	return g.asked
}

// spell returns the URL and the body of a request.
func spell(route string, inputs []input) (target, body string) {
	var query, fields []string
	for _, in := range inputs {
		text := strings.Trim(fmt.Sprint(in.value), "[]")
		switch in.place {
		case inPath:
			route = strings.Replace(route, "{"+in.name+"}", url.PathEscape(text), 1)
		case inQuery:
			query = append(query, in.name+"="+url.QueryEscape(text))
		default:
			value, _ := json.Marshal(in.value) // The values are plain.
			fields = append(fields, fmt.Sprintf("%q:%s", in.name, value))
		}
	}
	if len(fields) > 0 {
		body = "{" + strings.Join(fields, ",") + "}"
	}
	return route + "?" + strings.Join(query, "&"), body
}

// walker makes mistakes in the example of one call.
type walker struct {
	*gateway
	method, route string
	example       []input
	findings      []string
}

func (w *walker) effect(inputs []input) proto.Message {
	target, body := spell(w.route, inputs)
	return w.send(w.method, target, body)
}

// demand notes a finding if a request is accepted, and has the same effect as one of the others.
func (w *walker) demand(finding string, got proto.Message, others ...proto.Message) {
	if got != nil && slices.ContainsFunc(others, func(m proto.Message) bool { return proto.Equal(m, got) }) {
		w.findings = append(w.findings, fmt.Sprintf("%s %s: %s", w.method, w.route, finding))
	}
}

// vary makes the mistakes in one input.
func (w *walker) vary(i int) {
	in := w.example[i]
	instead := func(inputs ...input) proto.Message {
		return w.effect(slices.Concat(w.example[:i], inputs, w.example[i+1:]))
	}
	as := func(name, place string, value any) input { return input{name: name, place: place, value: value} }
	whole, without := instead(in), instead()
	empty := instead(as(in.name, in.place, ""))
	if in.place == inPath {
		w.demand(in.name+" empty in the path", empty, empty)
	} else {
		w.demand(in.name+" empty in the "+in.place, empty, without)
		w.demand(in.name+" ignored in the "+in.place, whole, without)
	}
	for _, place := range []string{inQuery, inBody} {
		if slices.ContainsFunc(w.example, func(o input) bool { return o.name == in.name && o.place == place }) &&
			place != in.place {
			continue // The name has a meaning of its own there.
		}
		other := as(in.name, place, in.other)
		w.demand(in.name+" repeated in the "+place, instead(in, other), whole, instead(other))
		if in.place == inPath {
			continue
		}
		w.demand(in.name+" misspelt in the "+place, instead(as(in.name+"x", place, in.value)), without)
		if place != in.place {
			moved := instead(as(in.name, place, in.value))
			if !proto.Equal(moved, whole) {
				w.demand(in.name+" misplaced in the "+place, moved, moved)
			}
			w.demand(in.name+" empty in the "+place, instead(as(in.name, place, "")), without)
		}
	}
}

// add makes the mistakes that belong to no input.
func (w *walker) add() {
	whole := w.effect(w.example)
	for _, name := range []string{"dry_run", "validate_only"} {
		if slices.ContainsFunc(w.example, func(in input) bool { return in.name == name }) {
			continue
		}
		for _, place := range []string{inQuery, inBody} {
			more := append(slices.Clone(w.example), input{name: name, place: place, value: true})
			w.demand(name+" unknown in the "+place, w.effect(more), whole)
		}
	}
	target, body := spell(w.route, w.example)
	w.demand("text after the body", w.send(w.method, target, body+`&{"force":true}`), whole)
	w.demand("a semicolon in the query", w.send(w.method, target+"&a=1;b=2", body), whole)
	if w.method == http.MethodGet {
		w.demand("POST instead of GET", w.send(http.MethodPost, target, body), whole)
	}
}

// Every input of every call in the OpenAPI file reaches the API or is refused, also if it is empty, repeated,
// misspelt or misplaced.
func TestREST_EveryInputCounts(t *testing.T) {
	var file apiFile
	if err := json.Unmarshal(rest.OpenAPI, &file); err != nil {
		t.Fatal(err)
	}
	g := newGateway(t)
	var findings []string
	for route, calls := range file.Paths {
		for method, call := range calls {
			w := walker{gateway: g, method: strings.ToUpper(method), route: route}
			w.example = file.example(call.Parameters)
			if w.effect(w.example) == nil {
				t.Errorf("%s %s: the example %v is refused", method, route, w.example)
				continue
			}
			for i := range w.example {
				w.vary(i)
			}
			w.add()
			findings = append(findings, w.findings...)
		}
	}
	for _, e := range intendedExceptions {
		before := len(findings)
		findings = slices.DeleteFunc(findings, regexp.MustCompile(e.pattern).MatchString)
		if len(findings) == before {
			t.Errorf("no call needs the exception that %s", e.reason)
		}
	}
	slices.Sort(findings)
	for _, finding := range findings {
		t.Errorf("%s: got no effect, want a refusal or an effect", finding)
	}
}

// An inventory's webhook sends what it likes, and a guard in that body still counts.
func TestREST_WebhookOfAnInventory(t *testing.T) {
	g := newGateway(t)
	const target = "/v1/sources/netbox:sync"
	for body, query := range map[string]string{
		`{"event":"updated","name":"sw1","data":{"id":7}}`: "",
		`payload=changed`: "",
		`[1,2]`:           "",
		`{"event":"updated","validate_only":true}`: "?validate_only=true",
	} {
		want := g.send("POST", target+query, "")
		if got := g.send("POST", target, body); got == nil || !proto.Equal(got, want) {
			t.Errorf("body %s: got %v, want %v", body, got, want)
		}
	}
}
