package admin

import (
	"testing"

	"google.golang.org/grpc/credentials/insecure"

	"port67/server/admin/authz"
)

// Every method of the server is listed in authz.NeedOf.
func TestMethods_EachHasItsRole(t *testing.T) {
	s, err := NewServer(Options{})
	if err != nil {
		t.Fatal(err)
	}
	for service, info := range s.newGRPC(t.Context(), insecure.NewCredentials()).GetServiceInfo() {
		for _, m := range info.Methods {
			method := "/" + service + "/" + m.Name
			if _, ok := authz.NeedOf(method); !ok {
				t.Errorf("%s: say in gate.NeedOf which role it needs", method)
			}
		}
	}
}
