package rest_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http/httptest"
	"net/url"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	adminv1 "port67/proto/admin/v1"
	"port67/proto/admin/v1/rest"
)

// routes returns the routes in openapi.json as METHOD PATH, keyed by the name of the call.
func routes(t *testing.T) map[string]string {
	t.Helper()
	var doc struct {
		Paths map[string]map[string]struct {
			OperationID string `json:"operationId"`
		}
	}
	if err := json.Unmarshal(rest.OpenAPI, &doc); err != nil {
		t.Fatal(err)
	}
	found := make(map[string]string)
	for path, methods := range doc.Paths {
		for method, operation := range methods {
			found[operation.OperationID] = strings.ToUpper(method) + " " + path
		}
	}
	return found
}

func TestRoutes_EveryCallHasOne(t *testing.T) {
	found := routes(t)
	api := adminv1.File_admin_v1_lease_proto.Package()
	protoregistry.GlobalFiles.RangeFilesByPackage(api, func(f protoreflect.FileDescriptor) bool {
		for i := range f.Services().Len() {
			service := f.Services().Get(i)
			for j := range service.Methods().Len() {
				name := string(service.Name()) + "_" + string(service.Methods().Get(j).Name())
				if found[name] == "" {
					t.Errorf("%s has no route: add one to routes.yaml and run make proto", name)
				}
			}
		}
		return true
	})
}

// gateway returns a function that sends a request to the routes. The function returns the resulting gRPC call
// as an operation ID, which is empty if no route matches, and the request message unless the call is a stream.
func gateway(t *testing.T) func(method, path string) (string, any) {
	t.Helper()
	var called string
	var request any
	stop := errors.New("the test has no server")
	conn, err := grpc.NewClient("passthrough:///nobody", grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithUnaryInterceptor(func(_ context.Context, method string, req, _ any, _ *grpc.ClientConn,
			_ grpc.UnaryInvoker, _ ...grpc.CallOption,
		) error {
			called = method
			request = req
			return stop
		}),
		grpc.WithStreamInterceptor(func(_ context.Context, _ *grpc.StreamDesc, _ *grpc.ClientConn, method string,
			_ grpc.Streamer, _ ...grpc.CallOption,
		) (grpc.ClientStream, error) {
			called = method
			return nil, stop
		}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	mux := runtime.NewServeMux()
	if err := rest.Register(t.Context(), mux, conn); err != nil {
		t.Fatal(err)
	}
	return func(method, path string) (string, any) {
		called = ""
		request = nil
		mux.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(method, path, strings.NewReader("{}")))
		return strings.ReplaceAll(strings.TrimPrefix(called, "/port67.admin.v1."), "/", "_"), request
	}
}

// parameter matches a parameter in a path of openapi.json.
var parameter = regexp.MustCompile(`\{.*?\}`)

func TestRegister_EveryRouteIsServed(t *testing.T) {
	send := gateway(t)
	for id, route := range routes(t) {
		method, path, _ := strings.Cut(parameter.ReplaceAllString(route, "7"), " ")
		if got, _ := send(method, path); got != id {
			t.Errorf("%s %s calls %q, want %s: is its service registered?", method, path, got, id)
		}
	}
}

func TestRegister_ReleasedRoutesAreServed(t *testing.T) {
	released, err := os.ReadFile("testdata/released.txt")
	if err != nil {
		t.Fatal(err)
	}
	send := gateway(t)
	described := routes(t)
	for line := range strings.Lines(string(released)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		var id, method, path string
		if _, err := fmt.Sscan(line, &id, &method, &path); err != nil {
			t.Fatalf("%q: %v", line, err)
		}
		if got, _ := send(method, path); got != id {
			t.Errorf("%s %s calls %q, want %s", method, path, got, id)
		}
		if described[id] == "" {
			t.Errorf("openapi.json has no operation %s", id)
		}
	}
}

// People write a value into the path as it is, and generated clients escape its colons and slashes.
func TestRegister_ValuesInPaths(t *testing.T) {
	units := []string{"10.67.1.5", "2001:db8:67::5", "2001:db8:67::", "2001:db8:1000:ab00::/56"}
	prefixes := []string{"10.67.0.0/16", "2001:db8:67::/64"}
	keys := append([]string{"02:67:00:00:00:01", "circuit-id:ge-0/0/1"}, units...)
	send := gateway(t)
	described := routes(t)
	for id, values := range map[string][]string{
		"LeaseService_GetLease":                units,
		"LeaseService_DeleteLease":             units,
		"LeaseService_ReleaseLease":            units,
		"LeaseService_QuarantineLease":         units,
		"SubnetService_GetSubnet":              prefixes,
		"SubnetService_GetSubnetUsage":         prefixes,
		"ReservationService_UpdateReservation": keys,
		"ReservationService_DeleteReservation": keys,
	} {
		method, template, _ := strings.Cut(described[id], " ")
		for _, value := range values {
			for _, written := range []string{value, url.QueryEscape(value)} {
				path := parameter.ReplaceAllString(template, written)
				got, request := send(method, path)
				if got != id || !strings.Contains(fmt.Sprint(request), strconv.Quote(value)) {
					t.Errorf("%s %s calls %q with %v, want %s with %s", method, path, got, request, id, value)
				}
			}
		}
	}
}

// OpenAPI forbids paths that differ only in the names of parameters. The validator of make openapi overlooks
// names with a dot.
func TestOpenAPI_PathsDiffer(t *testing.T) {
	seen := make(map[string]string)
	for _, route := range routes(t) {
		_, path, _ := strings.Cut(route, " ")
		shape := parameter.ReplaceAllString(path, "{}")
		if other := seen[shape]; other != "" && other != path {
			t.Errorf("%s equals %s: give the parameters one name in openapi.yaml", path, other)
		}
		seen[shape] = path
	}
}
