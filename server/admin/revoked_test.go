package admin_test

import (
	"errors"
	"io"
	"slices"
	"testing"
	"time"

	"filippo.io/age"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	"port67/internal/feature"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/storage"
)

// The logins from the links of a token end with the token, through any number of links. Before the token is
// stored with them, the logins from the account's other tokens may end too.
func TestRevokeAPIToken_EndsItsLogins(t *testing.T) {
	for _, level := range []uint32{feature.Makers - 1, feature.Makers} {
		a := accountSiteOf(t, admintest.SampleAt(t, level))
		admintest.AddProgramAccount(t, a.root, "bob", administrator)
		other := a.token("desk", administrator)
		stay := []credential{other, a.login(), a.linked(other, ""), a.session("root via socket", "console")}
		a.cluster.Advance(time.Minute)
		made, err := a.root.CreateAPIToken(admintest.Deadline(t), &adminv1.CreateAPITokenRequest{Account: "ada"})
		a.must(err)
		stolen := a.bearer("laptop", made.GetToken(), administrator)
		end := []credential{a.linked(stolen, ""), a.linked(a.linked(stolen, "bob"), "ada")}
		if level >= feature.Makers {
			stay = append(stay, a.linked(other, "bob"))
		}
		_, err = a.root.RevokeAPIToken(admintest.Deadline(t), &adminv1.RevokeAPITokenRequest{Id: made.GetApiToken().GetId()})
		a.must(err)
		for _, c := range end {
			if me, err := c.me(); status.Code(err) != codes.Unauthenticated {
				t.Errorf("level %d: %s gets %v, %v, want a refusal", level, c.name, me, err)
			}
		}
		for _, c := range stay {
			if _, err := c.me(); err != nil {
				t.Errorf("level %d: %s gets %v, want it to stay", level, c.name, err)
			}
		}
	}
}

func TestLoginLink_ExpiresWithItsToken(t *testing.T) {
	a := accountSiteOf(t, admintest.SampleAt(t, feature.Makers-1))
	req := &adminv1.CreateAPITokenRequest{Account: "ada", ValidFor: durationpb.New(time.Hour)}
	made, err := a.root.CreateAPIToken(admintest.Deadline(t), req)
	a.must(err)
	login := a.linked(a.bearer("short", made.GetToken(), administrator), "")
	a.cluster.Advance(2 * time.Hour)
	_, err = login.me()
	admintest.WantCode(t, err, codes.Unauthenticated)
}

func TestCreateToken_EndsWithItsMaker(t *testing.T) {
	for name, end := range map[string]func(*accountSite){
		"disabled": func(a *accountSite) { a.update(&adminv1.Account{Name: "ada", Role: administrator, Disabled: true}) },
		"demoted":  func(a *accountSite) { a.update(&adminv1.Account{Name: "ada", Role: adminv1.Role_ROLE_EDITOR}) },
		"restricted": func(a *accountSite) {
			a.update(&adminv1.Account{Name: "ada", Role: administrator, Subnets: []string{"2001:db8::/48"}})
		},
		"deleted": func(a *accountSite) {
			_, err := a.root.DeleteAccount(admintest.Deadline(t), &adminv1.DeleteAccountRequest{Name: "ada"})
			a.must(err)
		},
	} {
		a := newAccountSite(t)
		admintest.AddProgramAccount(t, a.root, "bob", administrator)
		token := a.token("token", administrator)
		for _, c := range []credential{token, a.linked(token, "bob"), a.session("ada", "bob")} {
			_, err := adminv1.NewClusterServiceClient(c.conn).CreateToken(c.ctx(), &adminv1.CreateTokenRequest{})
			a.must(err)
		}
		var left []storage.Token
		a.update(&adminv1.Account{Name: "ada", Role: administrator})
		a.cluster.Read(func(v storage.View) { left = v.Tokens() })
		if len(left) != 3 {
			t.Errorf("after a change that keeps the rights: got %d join tokens, want 3", len(left))
		}
		end(a)
		a.cluster.Read(func(v storage.View) { left = v.Tokens() })
		if len(left) != 1 || !slices.Equal(left[0].Makers, []string{"bob"}) {
			t.Errorf("%s: got %v, want only the join token of bob", name, left)
		}
	}
}

func TestDeleteAccount_KeepsTheAccountOfTheFirstCertificate(t *testing.T) {
	a := newAccountSite(t)
	pair := a.authority.Named(t, "port67://"+admintest.ClusterID+"/admin/first")
	admintest.AddProgramAccount(t, a.root, "first", adminv1.Role_ROLE_VIEWER)
	for _, dry := range []bool{true, false} {
		_, err := a.root.DeleteAccount(admintest.Deadline(t), &adminv1.DeleteAccountRequest{Name: "first", ValidateOnly: dry})
		admintest.WantCode(t, err, codes.FailedPrecondition)
	}
	if me, err := a.certified("first", pair, codes.PermissionDenied).me(); me.GetRole() != adminv1.Role_ROLE_VIEWER {
		t.Errorf("got %v, %v, want a viewer", me, err)
	}
}

func TestCreateBackup_WithoutAQuorumOnlyOnTheSocket(t *testing.T) {
	a := newAccountSite(t)
	key, err := age.GenerateX25519Identity()
	a.must(err)
	backUp := func(c credential, after ...*adminv1.BackupEnd) error {
		req := &adminv1.CreateBackupRequest{Recipients: []string{key.Recipient().String()}, Stale: true, After: after}
		stream, err := adminv1.NewBackupServiceClient(c.conn).CreateBackup(c.ctx(), req)
		for err == nil {
			_, err = stream.Recv()
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		return err
	}
	remote := a.token("token", administrator)
	local := credential{conn: admintest.Connect(t, a.cluster), ctx: t.Context}
	a.must(backUp(remote))
	a.cluster.Lose(storage.ErrNoLeader)
	admintest.WantCode(t, backUp(remote), codes.Unavailable)
	admintest.WantCode(t, backUp(remote, &adminv1.BackupEnd{Index: 1}), codes.Unavailable)
	a.must(backUp(local))
}
