package admin_test

import (
	"testing"

	"port67/server/admin"
	"port67/server/admin/admintest"
	"port67/server/admin/authz"
)

// Every method of the server is listed in authz.NeedOf.
func TestMethods_EachHasItsRole(t *testing.T) {
	s, err := admintest.NewServer(admin.Options{Cluster: admintest.New(t)})
	if err != nil {
		t.Fatal(err)
	}
	for service, info := range admin.GRPCOf(t.Context(), s).GetServiceInfo() {
		for _, m := range info.Methods {
			method := "/" + service + "/" + m.Name
			if _, ok := authz.NeedOf(method); !ok {
				t.Errorf("%s: say in gate.NeedOf which role it needs", method)
			}
		}
	}
}
