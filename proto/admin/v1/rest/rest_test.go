package rest_test

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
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

// A registered route makes a gRPC call, which fails with 503 here because there is no server.
func TestRegister_EveryRouteIsServed(t *testing.T) {
	conn, err := grpc.NewClient("passthrough:///nobody", grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(context.Context, string) (net.Conn, error) { return nil, errors.New("nobody") }))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	mux := runtime.NewServeMux()
	if err := rest.Register(t.Context(), mux, conn); err != nil {
		t.Fatal(err)
	}
	for name, route := range routes(t) {
		method, path, _ := strings.Cut(route, " ")
		path = strings.NewReplacer("{prefix}", "10.67.0.0/16", "{number}", "7", "{", "", "}", "").Replace(path)
		w := httptest.NewRecorder()
		mux.ServeHTTP(w, httptest.NewRequest(method, path, strings.NewReader("{}")))
		if w.Code != http.StatusServiceUnavailable {
			t.Errorf("%s: %s %s: %d, want 503 of a call that reaches nobody: is its service registered?",
				name, method, path, w.Code)
		}
	}
}
