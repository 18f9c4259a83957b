package admin_test

import (
	"strings"
	"testing"

	"google.golang.org/grpc/codes"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
)

func TestRestore_CredentialsWait(t *testing.T) {
	a := newAccountSite(t)
	admintest.AddAccount(t, a.root, "bob", administrator)
	admintest.AddAccount(t, a.root, "eve", adminv1.Role_ROLE_EDITOR)
	old, job, login := a.token("old", administrator), a.token("sync", adminv1.Role_ROLE_EDITOR), a.login()
	a.cluster.Restore()
	fresh := a.token("fresh", administrator)
	want := func(c credential, code codes.Code) {
		t.Helper()
		_, err := c.me()
		admintest.WantCode(t, err, code)
	}
	wantLogin := func(name string, code codes.Code) {
		t.Helper()
		_, err := a.root.Login(admintest.Deadline(t), &adminv1.LoginRequest{Name: name, Password: admintest.Password})
		admintest.WantCode(t, err, code)
	}
	want(old, codes.Unauthenticated)
	want(login, codes.Unauthenticated)
	want(job, codes.Unauthenticated)
	want(fresh, codes.OK)
	wantLogin("bob", codes.Unauthenticated)
	wantLogin("eve", codes.Unauthenticated)
	_, err := a.root.SetPassword(admintest.Deadline(t), &adminv1.SetPasswordRequest{Name: "bob", Password: admintest.Password})
	a.must(err)
	wantLogin("bob", codes.OK)

	req := &adminv1.ConfirmRestoreRequest{Credentials: true}
	_, err = adminv1.NewClusterServiceClient(fresh.conn).ConfirmRestore(fresh.ctx(), req)
	admintest.WantCode(t, err, codes.PermissionDenied)
	wantLogin("ada", codes.Unauthenticated)

	resp, err := adminv1.NewClusterServiceClient(admintest.Connect(t, a.cluster)).ConfirmRestore(admintest.Deadline(t), req)
	a.must(err)
	got := strings.Join(resp.GetCredentials(), "\n")
	if !strings.HasPrefix(got, "ada (administrator): password, token ") || !strings.Contains(got, "sync") {
		t.Errorf("got %q, want the password and the old tokens of ada", got)
	}
	want(old, codes.OK)
	want(job, codes.OK)
	wantLogin("eve", codes.OK)
	want(login, codes.Unauthenticated)
	wantLogin("ada", codes.OK)
}
