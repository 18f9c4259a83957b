package keaapi_test

import (
	"encoding/base64"
	"net/http"
	"strings"
	"testing"

	"google.golang.org/protobuf/types/known/fieldmaskpb"

	adminv1 "port67/proto/admin/v1"
)

const password = "correct horse"

func basic(name, password string) string {
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(name+":"+password))
}

// withAccount adds an account with the password, and returns a token for it.
func (n *node) withAccount(t *testing.T, name string, role adminv1.Role, subnets ...string) (token string) {
	t.Helper()
	accounts := adminv1.NewAccessServiceClient(n.root)
	_, err := accounts.CreateAccount(t.Context(), &adminv1.CreateAccountRequest{
		Account: &adminv1.Account{Name: name, Role: role, Subnets: subnets}, Password: password,
	})
	if err != nil {
		t.Fatal(err)
	}
	made, err := accounts.CreateAPIToken(t.Context(), &adminv1.CreateAPITokenRequest{Account: name, Name: "test"})
	if err != nil {
		t.Fatal(err)
	}
	return made.GetToken()
}

const del = `{"command":"lease4-del","service":["dhcp4"],"arguments":{"ip-address":"10.67.1.5"}}`

func TestLogin(t *testing.T) {
	n := serve(t)
	n.client.CloseIdleConnections()
	n.client.Transport.(*http.Transport).TLSClientConfig.Certificates = nil
	token := n.withAccount(t, "netbox", adminv1.Role_ROLE_VIEWER)
	n.withAccount(t, "office", adminv1.Role_ROLE_EDITOR, "10.68.0.0/24")
	const list = `{"command":"list-commands"}`
	for _, c := range []struct {
		name, as, body string
		code           int
		text           string
	}{
		{"a stranger", "", list, 401, `"result":401`},
		{"a stranger who says nothing", "", "", 401, `"result":401`},
		{"a wrong password", basic("netbox", "wrong horse"), list, 401, "password"},
		{"a password", basic("netbox", password), list, 200, "config-get"},
		{"a token", "Bearer " + token, list, 200, "config-get"},
		{"a token for a password", basic("whoever", token), list, 200, "config-get"},
		{"a wrong token", basic("netbox", "p67_x"), list, 401, "token"},
		{"no JSON", basic("netbox", password), "list-commands", 400, `"result":400`},
		{"a viewer's change", basic("netbox", password), del, 200, "netbox has the role viewer"},
		{"a change elsewhere", basic("office", password), del, 200, "restricted to 10.68.0.0/24"},
	} {
		resp, text := n.post(t, "/", c.body, c.as)
		if resp.StatusCode != c.code || !strings.Contains(text, c.text) {
			t.Errorf("%s: got %s %s, want %d with %s", c.name, resp.Status, text, c.code, c.text)
		}
		if asked := resp.Header.Get("WWW-Authenticate"); (asked != "") != (c.code == 401) {
			t.Errorf("%s: asked to log in by %q", c.name, asked)
		}
	}
}

// Kea clients send the password with every request. That causes one login, which stays valid as long as the
// account.
func TestLogin_Once(t *testing.T) {
	n := serve(t)
	n.withAccount(t, "netbox", adminv1.Role_ROLE_VIEWER)
	accounts := adminv1.NewAccessServiceClient(n.root)
	for range 3 {
		if resp, text := n.post(t, "/", `{"command":"version-get"}`, basic("netbox", password)); resp.StatusCode != 200 {
			t.Fatal(resp.Status, text)
		}
	}
	tokens, err := accounts.ListAPITokens(t.Context(), &adminv1.ListAPITokensRequest{Account: "netbox", Logins: true})
	if err != nil || len(tokens.GetApiTokens()) != 2 { // The other token is from withAccount.
		t.Errorf("got %v, %v; want one login", tokens, err)
	}
	_, err = accounts.UpdateAccount(t.Context(), &adminv1.UpdateAccountRequest{
		Account:    &adminv1.Account{Name: "netbox", Disabled: true},
		UpdateMask: &fieldmaskpb.FieldMask{Paths: []string{"disabled"}},
	})
	if err != nil {
		t.Fatal(err)
	}
	if resp, text := n.post(t, "/", `{"command":"version-get"}`, basic("netbox", password)); resp.StatusCode != 401 {
		t.Errorf("disabled: got %s %s, want 401", resp.Status, text)
	}
}
