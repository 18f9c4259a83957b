package console

import (
	"encoding/json"
	"net/http"
	"path"
	"regexp"
	"strings"

	"port67/proto/admin/v1/rest"
)

var (
	// pathVariable matches a variable in the path of a route.
	pathVariable = regexp.MustCompile(`\{[^}]*\}`)
	// readingPost matches the routes that change nothing, although their method is POST.
	readingPost = regexp.MustCompile(`^/v1/(explain|examine|capture|zones:check|config:diff|\w+:draft\w*)$`)
)

// webhookRoute is called by inventories, whose webhooks have bodies of their own.
const webhookRoute = "/v1/sources/{name}:sync"

// call says where a call of the API expects its fields.
type call struct {
	inURL  map[string]bool
	inBody map[string]string // the JSON type of each field
	// resource is the name of the object that is the whole body, such as reservation. It is empty if the body
	// holds the fields of the request.
	resource  string
	onlyReads bool
	isWebhook bool
}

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

// callKey identifies a call, whichever of its routes a request has matched.
func callKey(method, route string) string {
	return method + " " + pathVariable.ReplaceAllString(route, "{}")
}

// describedCalls returns the calls of the OpenAPI file by their callKey.
func describedCalls() map[string]*call {
	var d description
	_ = json.Unmarshal(rest.OpenAPI, &d) // The file is generated.
	calls := map[string]*call{}
	for route, operations := range d.Paths {
		for method, op := range operations {
			method = strings.ToUpper(method)
			calls[callKey(method, route)] = d.callOf(method, route, op)
		}
	}
	return calls
}

func (d *description) callOf(method, route string, op operation) *call {
	c := &call{
		inURL:     map[string]bool{"update_mask": method == http.MethodPatch}, // The file leaves it out.
		inBody:    map[string]string{},
		onlyReads: method == http.MethodGet || readingPost.MatchString(route),
		isWebhook: route == webhookRoute,
	}
	for _, p := range op.Parameters {
		if p.In == "query" {
			c.inURL[p.Name] = true
		}
		if p.In == "body" && p.Name != "body" {
			c.resource = p.Name
		}
		body := p.Schema
		if body.Ref != "" {
			body = d.Definitions[path.Base(body.Ref)]
		}
		for name, field := range body.Properties {
			c.inBody[name] = field.Type
		}
	}
	return c
}
