package admin

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"port67/proto/admin/v1/rest"
	"port67/server/admin/authz"
	"port67/storage/access"
)

var update = flag.Bool("update", false, "regenerate docs/api.md")

// schema is a message of openapi.json, or one of its fields.
type schema struct {
	Ref         string `json:"$ref"`
	Type        string
	Description string
	Items       *schema
	Properties  map[string]schema
}

// String returns the type of a field.
func (s schema) String() string {
	switch name := strings.TrimPrefix(s.Ref, "#/definitions/"); {
	case name != "":
		return "`" + name + "`"
	case s.Items != nil:
		return "list of " + s.Items.String()
	case s.Properties["result"].Ref != "":
		return "a stream of " + s.Properties["result"].String()
	case len(s.Properties) > 0:
		return "these fields: " + strings.Join(slices.Sorted(maps.Keys(s.Properties)), ", ")
	}
	return s.Type
}

// calls are the operations of openapi.json by path and method.
type calls map[string]map[string]struct {
	ID         string `json:"operationId"`
	Summary    string
	Parameters []struct {
		schema
		Name   string
		Schema schema
	}
	Responses map[string]struct{ Schema schema }
}

// TestDocument_IsTheTruth checks that docs/api.md matches the API's calls and their required roles.
func TestDocument_IsTheTruth(t *testing.T) {
	var api struct {
		Tags  []struct{ Name, Description string }
		Paths calls
	}
	if err := json.Unmarshal(rest.OpenAPI, &api); err != nil {
		t.Fatal(err)
	}
	var b strings.Builder
	b.WriteString("# The admin API\n\n" +
		"This page lists every HTTP and gRPC call with the lowest role that may make it.\n" +
		"Each node describes the fields of the messages at `/openapi.json`.\n" +
		"To get started, see [programs.md](operations/programs.md).\n" +
		"Go programs use the package `port67/client`, with " +
		"`replace port67 => git.example.org/port67.git v1.2.3` in go.mod.\n" +
		"This page is generated from `proto/admin/v1` and `server/admin/authz`.\n")
	for _, service := range api.Tags {
		fmt.Fprintf(&b, "\n## %s\n\n%s\n", service.Name, service.Description)
		api.Paths.write(&b, service.Name)
	}
	const path = "../../docs/api.md"
	if *update {
		if err := os.WriteFile(path, []byte(b.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(path); err != nil || string(got) != b.String() {
		t.Errorf("%s is not up to date (%v): run go test ./server/admin -run Document -update", path, err)
	}
}

// A generated client sends its token only to operations that require the token in openapi.json.
func TestDocument_RequiresTheTokenAsTheServerDoes(t *testing.T) {
	type security []map[string][]string
	var api struct {
		Security security
		Paths    map[string]map[string]struct {
			ID       string `json:"operationId"`
			Security *security
		}
	}
	if err := json.Unmarshal(rest.OpenAPI, &api); err != nil {
		t.Fatal(err)
	}
	for _, methods := range api.Paths {
		for _, call := range methods {
			need, _ := authz.NeedOf("/port67.admin.v1." + strings.Replace(call.ID, "_", "/", 1))
			want := security{{"token": {}}}
			if need.Role == access.Nobody {
				want = security{}
			}
			if got := *cmp.Or(call.Security, &api.Security); !reflect.DeepEqual(got, want) {
				t.Errorf("%s requires %v, want %v: change rest/openapi.yaml and run make proto", call.ID, got, want)
			}
		}
	}
}

// write writes the documentation of a service's calls.
func (c calls) write(b *strings.Builder, service string) {
	for _, path := range slices.Sorted(maps.Keys(c)) {
		for _, method := range slices.Sorted(maps.Keys(c[path])) {
			call := c[path][method]
			name, ours := strings.CutPrefix(call.ID, service+"_")
			if !ours {
				continue
			}
			need, _ := authz.NeedOf("/port67.admin.v1." + service + "/" + name)
			who := need.Role.String()
			if need.Role == access.Nobody {
				who = "anybody"
			}
			fmt.Fprintf(b, "\n### %s\n\n`%s %s` (%s)\n\n", name, strings.ToUpper(method), path, who)
			if call.Summary != "" {
				fmt.Fprintf(b, "%s\n\n", call.Summary)
			}
			for _, p := range call.Parameters {
				p.Ref, p.Properties = cmp.Or(p.Ref, p.Schema.Ref), p.Schema.Properties
				writeField(b, p.Name, p.schema)
			}
			fmt.Fprintf(b, "- returns %v\n", call.Responses["200"].Schema)
		}
	}
}

func writeField(b *strings.Builder, name string, s schema) {
	fmt.Fprintf(b, "- `%s`: %v", name, s)
	if s.Description != "" {
		b.WriteString(". " + strings.ReplaceAll(s.Description, "\n", "\n  "))
	}
	b.WriteByte('\n')
}
