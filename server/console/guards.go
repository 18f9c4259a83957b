package console

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"port67/proto/admin/v1/rest"
)

// guardName matches the URL parameters that can only prevent a change, in both spellings of protobuf's JSON.
// The group is the name without the path of its message.
var guardName = regexp.MustCompile(
	`^(?:\w+\.)?(expected(?:_[a-z]+|[A-Z][a-z]+)|record(?:_r|R)evision|validate(?:_o|O)nly|plan|protect)$`)

// pathVariable matches a variable in the path of a route.
var pathVariable = regexp.MustCompile(`\{[^}]*\}`)

// description is the part of the OpenAPI file that says where each call expects its fields.
type description struct {
	Paths       map[string]map[string]operation `json:"paths"`
	Definitions map[string]bodySchema           `json:"definitions"`
}

type operation struct {
	Parameters []struct {
		Name   string     `json:"name"`
		In     string     `json:"in"`
		Schema bodySchema `json:"schema"`
	} `json:"parameters"`
}

type bodySchema struct {
	Ref        string `json:"$ref"`
	Properties map[string]struct {
		Type string `json:"type"`
	} `json:"properties"`
}

// guardPlace says where a call expects a guard. The zero value means that the call has no such guard.
type guardPlace struct {
	inURL    bool
	bodyType string // the JSON type, if the guard is a field of the body
}

// placeOf returns the place of the guard name in the call with this method and route.
func (d *description) placeOf(method, route, name string) (place guardPlace) {
	route = pathVariable.ReplaceAllString(route, "{}")
	for known, operations := range d.Paths {
		if pathVariable.ReplaceAllString(known, "{}") != route {
			continue
		}
		for _, p := range operations[strings.ToLower(method)].Parameters {
			body := p.Schema
			if body.Ref != "" {
				body = d.Definitions[path.Base(body.Ref)]
			}
			if field, ok := body.Properties[name]; ok {
				place.bodyType = field.Type
			}
			if p.In == "query" && p.Name == name {
				place.inURL = true
			}
		}
	}
	return place
}

// withGuards moves the guards in the URL of a change to the place where the call expects them. The
// gateway would ignore them, and make the change.
func withGuards(refuse refuseFunc) runtime.Middleware {
	described := sync.OnceValue(func() (d *description) {
		_ = json.Unmarshal(rest.OpenAPI, &d) // The file is generated.
		return d
	})
	return func(next runtime.HandlerFunc) runtime.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request, variables map[string]string) {
			if r.Method == http.MethodDelete {
				r = withBodyGuardsInURL(r)
			}
			for _, key := range slices.Sorted(maps.Keys(r.URL.Query())) {
				if r.Method == http.MethodGet || !guardName.MatchString(key) {
					continue
				}
				r = r.Clone(r.Context())
				if err := moveGuard(described(), r, key); err != nil {
					refuse(w, r, status.Errorf(codes.InvalidArgument, "%s: %v", key, err))
					return
				}
			}
			next(w, r, variables)
		}
	}
}

// withBodyGuardsInURL returns r with the guards of its JSON body in the URL, because the gateway ignores the
// body of a deletion.
func withBodyGuardsInURL(r *http.Request) *http.Request {
	var given map[string]json.RawMessage
	if json.NewDecoder(r.Body).Decode(&given) != nil {
		return r
	}
	r = r.Clone(r.Context())
	query := r.URL.Query()
	for key, raw := range given {
		value := strings.Trim(string(raw), `"`)
		if guardName.MatchString(key) && value != "null" && !slices.Contains(query[key], value) {
			query.Add(key, value)
		}
	}
	r.URL.RawQuery = query.Encode()
	return r
}

// moveGuard moves the URL parameter key of r to its place.
func moveGuard(d *description, r *http.Request, key string) error {
	name := protoName(guardName.FindStringSubmatch(key)[1])
	route, _ := runtime.HTTPPattern(r.Context())
	query := r.URL.Query()
	values := query[key]
	switch place := d.placeOf(r.Method, route.String(), name); {
	case place.inURL:
		query.Del(key)
		query[name] = append(query[name], values...)
		r.URL.RawQuery = query.Encode()
		return nil
	case place.bodyType == "": // The gateway ignores it, like any other unknown parameter.
		return nil
	case len(values) > 1:
		return errors.New("given twice in the URL: remove one")
	default:
		return addToBody(r, name, values[0], place.bodyType)
	}
}

// protoName returns the name that a field has in the .proto files: record_revision for recordRevision.
func protoName(name string) string {
	if i := strings.IndexFunc(name, func(c rune) bool { return 'A' <= c && c <= 'Z' }); i >= 0 {
		return name[:i] + "_" + strings.ToLower(name[i:])
	}
	return name
}

// addToBody sets a field in the JSON body of r. The body may already have the field with the same value.
func addToBody(r *http.Request, name, text, jsonType string) error {
	var value any = text
	if jsonType == "boolean" {
		on, err := strconv.ParseBool(text)
		if err != nil {
			return fmt.Errorf("%q is not a boolean: use true or false", text)
		}
		value = on
	}
	var given map[string]json.RawMessage
	if err := json.NewDecoder(r.Body).Decode(&given); err != nil && !errors.Is(err, io.EOF) {
		return fmt.Errorf("the body is not a JSON object: %w", err)
	}
	fields := map[string]any{name: value}
	for key, own := range given {
		if protoName(key) != name {
			fields[key] = own
		} else if strings.Trim(string(own), `"`) != fmt.Sprint(value) {
			return fmt.Errorf("the URL says %q, but the body says %.40s: remove one", text, own)
		}
	}
	body, err := json.Marshal(fields)
	r.Body = io.NopCloser(bytes.NewReader(body))
	return err
}
