// Package console serves HTTP on a node's admin port: the admin API as REST under /v1, its description in
// openapi.json, the web console, which is a client of that API, and the manual.
//
// # Inputs of REST calls
//
// The gateway drops URL parameters that a route does not have, the body of a GET or DELETE, and all
// parameters if the whole request is the body. A call would then do something else than it was told, and
// report success. So the node first moves each field to the place where the OpenAPI file has it, and refuses
// every other input. Refusing a field in the wrong place would be as safe. But the fields that guard a call
// work both in the URL and in the body, and one rule for all fields is easier to learn than two.
//
// The API cannot tell an empty text from a missing field, and a missing field often means all or this node.
// So a change refuses the empty text. A call that changes nothing accepts it, because forms and dashboards
// send empty filters.
//
// # The OpenAPI file
//
// The OpenAPI file has one path for each call. The gateway has further routes for values with a slash, such
// as prefixes, but OpenAPI forbids paths that differ only in the names of their parameters. Generated clients
// write the slash as %2F, which the gateway decodes before it chooses a route. "make openapi" validates the
// file with go-swagger, and calls a node from a client that go-swagger generates.
//
// # Messages of other nodes
//
// A user who authenticates with a certificate sees only the DHCP messages of the node that serves the
// console.
//
// This package is a shell.
package console

import (
	"embed"
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http"

	"google.golang.org/grpc"

	"port67/docs"
	"port67/internal/buildinfo"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/reservationapi"
	"port67/server/console/manual"
	"port67/storage/configfile"
)

//go:embed static
var static embed.FS

// policy is the Content-Security-Policy. It allows requests only to this node, and forbids inline scripts and
// framing.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; " +
	"connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

// New returns the handler. It calls api with the context of the HTTP request, which identifies the caller.
func New(api *grpc.ClientConn) (http.Handler, error) {
	rest, err := newREST(api)
	if err != nil {
		return nil, err
	}
	pages, err := fs.Sub(static, "static")
	if err != nil {
		return nil, err
	}
	s := session{adminv1.NewAccessServiceClient(api)}
	mux := http.NewServeMux()
	mux.Handle("/v1/", rest)
	mux.HandleFunc("GET /openapi.json", openAPI)
	mux.HandleFunc("GET /dhcp.schema.json", configSchema)
	mux.HandleFunc("GET /reservationfields.js", reservationFields)
	mux.HandleFunc("GET /session", s.describe)
	mux.HandleFunc("POST /session", s.begin)
	mux.HandleFunc("DELETE /session", s.end)
	mux.Handle("GET "+manual.Path, manual.Handler{
		Pages:   docs.Manual,
		Example: configfile.Reference(),
		Release: buildinfo.Release,
	})
	mux.Handle("/", http.FileServerFS(pages))
	return guarded(mux), nil
}

// configSchema serves the JSON Schema of the configuration file.
func configSchema(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	_, _ = w.Write(configfile.Schema()) // An error means that the caller has disconnected.
}

// reservationFields serves the fields of a reservation as a JavaScript module.
func reservationFields(w http.ResponseWriter, _ *http.Request) {
	list, _ := json.Marshal(reservationapi.Columns()) // Strings and booleans cannot fail.
	w.Header().Set("Content-Type", "text/javascript; charset=utf-8")
	fmt.Fprintf(w, "export const columns = %s;\n", list)
}

// guarded adds the security headers to every response. It also disables caching, because the pages change
// with each release.
func guarded(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", policy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cache-Control", "no-store")
		next.ServeHTTP(w, r)
	})
}
