package admin_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/fieldmaskpb"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/server/admin/authz"
	"port67/storage"
	"port67/storage/access"
	"port67/storage/lease"
)

const administrator = adminv1.Role_ROLE_ADMINISTRATOR

// link returns the secret of a link to account that maker creates.
func (a *accountSite) link(maker credential, account string) string {
	a.t.Helper()
	req := &adminv1.CreateLoginLinkRequest{Account: account}
	made, err := adminv1.NewAccessServiceClient(maker.conn).CreateLoginLink(maker.ctx(), req)
	a.must(err)
	_, secret, _ := strings.Cut(made.GetUrl(), "/link/")
	return secret
}

func (a *accountSite) follow(link string) (*adminv1.LoginResponse, error) {
	return adminv1.NewAccessServiceClient(a.connect()).Login(admintest.Deadline(a.t), &adminv1.LoginRequest{Link: link})
}

// linked returns the login from a link to account that maker creates.
func (a *accountSite) linked(maker credential, account string) credential {
	a.t.Helper()
	resp, err := a.follow(a.link(maker, account))
	a.must(err)
	return a.bearer("link of "+maker.name+" to "+resp.GetAccount().GetName(), resp.GetToken(), administrator)
}

// session returns a login of account with the given name, as single sign-on and release 1.0.0 store it.
func (a *accountSite) session(person, account string) credential {
	secret, hash := authz.NewToken()
	a.cluster.Apply(storage.AddAPIToken{Token: access.Token{
		Hash: hash, Account: account, Name: person, Role: access.Administrator, Session: true,
		Expires: a.cluster.Status().Clock + lease.Instant(time.Hour.Seconds()),
	}})
	return a.bearer(person+" as "+account, secret, administrator)
}

func (a *accountSite) update(to *adminv1.Account) {
	a.t.Helper()
	mask := &fieldmaskpb.FieldMask{Paths: []string{"role", "subnets", "disabled"}}
	_, err := a.root.UpdateAccount(admintest.Deadline(a.t), &adminv1.UpdateAccountRequest{Account: to, UpdateMask: mask})
	a.must(err)
}

func (c credential) me() (*adminv1.WhoAmIResponse, error) {
	return adminv1.NewAccessServiceClient(c.conn).WhoAmI(c.ctx(), &adminv1.WhoAmIRequest{})
}

// A login from a link has the present rights of the link's maker, however the maker has authenticated.
func TestLoginLink_HasTheRightsOfItsMaker(t *testing.T) {
	a := newAccountSite(t)
	admintest.AddProgramAccount(t, a.root, "bob", administrator)
	token := a.token("token", administrator)
	all := []credential{
		a.linked(token, ""), a.linked(token, "bob"), a.linked(a.linked(token, "bob"), ""),
		a.linked(a.firstCertificate(), ""), a.linked(a.session("eve@example.org", "ada"), "bob"),
		a.session("ada", "console"),
	}
	for _, account := range []*adminv1.Account{
		{Name: "ada", Role: administrator},
		{Name: "ada", Role: adminv1.Role_ROLE_VIEWER},
		{Name: "ada", Role: administrator, Subnets: []string{"10.67.0.0/16", "2001:db8::/48"}},
		{Name: "ada", Role: administrator, Disabled: true},
	} {
		a.update(account)
		for _, c := range all {
			c.wantRights(t, account)
		}
	}
}

func TestLoginLink_SubnetsOfBothAccounts(t *testing.T) {
	a := newAccountSite(t)
	admintest.AddProgramAccount(t, a.root, "bob", administrator)
	login := a.linked(a.token("token", administrator), "bob")
	a.update(&adminv1.Account{Name: "bob", Role: administrator, Subnets: []string{"10.67.0.0/16", "2001:db8:1::/64"}})
	a.update(&adminv1.Account{Name: "ada", Role: administrator, Subnets: []string{"10.67.1.0/24", "2001:db8::/32"}})
	if me, err := login.me(); !slices.Equal(me.GetSubnets(), []string{"10.67.1.0/24", "2001:db8:1::/64"}) {
		t.Errorf("got %v, %v, want the subnets that both accounts have", me, err)
	}
	a.update(&adminv1.Account{Name: "ada", Role: administrator, Subnets: []string{"10.68.0.0/24"}})
	if me, err := login.me(); me.GetRole() != adminv1.Role_ROLE_VIEWER {
		t.Errorf("without a common subnet: got %v, %v, want a viewer", me, err)
	}
}

// Links and their logins do not return with the account, even if a node of release 1.0.0 has ended it.
func TestLoginLink_EndsWithItsMaker(t *testing.T) {
	a := newAccountSite(t)
	admintest.AddProgramAccount(t, a.root, "bob", administrator)
	enable := func() { a.update(&adminv1.Account{Name: "ada", Role: administrator}) }
	create := func() { admintest.AddProgramAccount(t, a.root, "ada", administrator) }
	others := []credential{a.session("ada", "bob"), a.session("root via socket", "bob")}
	others = append(others, a.linked(others[0], ""))
	for _, c := range []struct {
		name         string
		end, restore func()
	}{
		{"deleted", func() {
			_, err := a.root.DeleteAccount(admintest.Deadline(t), &adminv1.DeleteAccountRequest{Name: "ada"})
			a.must(err)
		}, create},
		{"deleted by an old node", func() { a.cluster.Apply(storage.DeleteAccount{Name: "ada"}) }, create},
		{"disabled by an old node", func() {
			a.cluster.Apply(storage.PutAccount{
				Expected: 1, Account: access.Account{Name: "ada", Role: access.Administrator, Disabled: true},
			})
		}, enable},
		{"disabled", func() { a.update(&adminv1.Account{Name: "ada", Role: administrator, Disabled: true}) }, enable},
	} {
		token := a.token("token", administrator)
		login := a.linked(token, "")
		links := []string{a.link(token, ""), a.link(token, "bob")}
		for i, step := range []func(){c.end, c.restore} {
			step()
			if me, err := login.me(); status.Code(err) != codes.Unauthenticated {
				t.Errorf("%s, step %d: the login gets %v, %v", c.name, i, me, err)
			}
			if _, err := a.follow(links[i]); status.Code(err) != codes.Unauthenticated {
				t.Errorf("%s, step %d: the link gets %v", c.name, i, err)
			}
			for _, other := range others {
				if me, err := other.me(); me.GetRole() != administrator {
					t.Errorf("%s, step %d: %s does not depend on the account, but gets %v, %v", c.name, i, other.name, me, err)
				}
			}
		}
	}
}

// The first administrator's certificate has no account until one is added to disable it.
func TestLoginLink_OfTheFirstCertificate(t *testing.T) {
	a := newAccountSite(t)
	pair := a.authority.Named(t, "port67://"+admintest.ClusterID+"/admin/first")
	login := a.linked(a.certified("first", pair, codes.PermissionDenied), "ada")
	admintest.AddProgramAccount(t, a.root, "first", administrator)
	if me, err := login.me(); me.GetName() != "first as ada" {
		t.Errorf("got %v, %v, want first as ada", me, err)
	}
	a.update(&adminv1.Account{Name: "first", Role: administrator, Disabled: true})
	_, err := login.me()
	admintest.WantCode(t, err, codes.Unauthenticated)
}

func TestListAudit_FindsTheLoginsOfAUser(t *testing.T) {
	a := newAccountSite(t)
	login := a.linked(a.token("token", administrator), "")
	req := &adminv1.CreateAPITokenRequest{Account: "console"}
	_, err := adminv1.NewAccessServiceClient(login.conn).CreateAPIToken(login.ctx(), req)
	a.must(err)
	for user, want := range map[string]int{"ada": 1, "ada as console": 1, "console": 1, "ad": 0, "as": 0} {
		list, err := a.root.ListAudit(admintest.Deadline(t), &adminv1.ListAuditRequest{Author: user, Search: "token of console"})
		if len(list.GetRecords()) != want {
			t.Errorf("user %q: got %v, %v, want %d records", user, list, err, want)
		}
	}
}
