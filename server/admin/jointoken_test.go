package admin_test

import (
	"testing"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/storage"
)

func TestJoinToken_IsListedAndRevoked(t *testing.T) {
	a := newAccountSite(t)
	for _, first := range []byte{0xab, 0xcd} {
		a.cluster.Apply(storage.AddToken{Hash: [32]byte{first}, Expires: a.cluster.Status().Clock + 600})
	}
	for _, dry := range []bool{true, false} {
		_, err := a.root.RevokeAPIToken(admintest.Deadline(t), &adminv1.RevokeAPITokenRequest{Id: "ab00", ValidateOnly: dry})
		a.must(err)
	}
	list, err := a.root.ListAPITokens(admintest.Deadline(t), &adminv1.ListAPITokensRequest{})
	a.must(err)
	if got := list.GetApiTokens(); len(got) != 1 || got[0].GetId() != "cd0000000000" || !got[0].GetJoin() {
		t.Errorf("got %v, want only the other join token", got)
	}
}
