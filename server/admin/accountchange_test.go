package admin_test

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"net"
	"slices"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/fieldmaskpb"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin"
	"port67/server/admin/admintest"
	"port67/storage"
)

// accountSite is a cluster whose account ada is an administrator.
type accountSite struct {
	t         *testing.T
	cluster   *admintest.Cluster
	root      adminv1.AccessServiceClient
	authority *admintest.Authority
	addr      string
}

func newAccountSite(t *testing.T) *accountSite { return accountSiteOf(t, admintest.Sample(t)) }

func accountSiteOf(t *testing.T, c *admintest.Cluster) *accountSite {
	a := &accountSite{
		t:         t,
		cluster:   c,
		root:      adminv1.NewAccessServiceClient(admintest.Connect(t, c)),
		authority: admintest.NewAuthority(t),
	}
	roots := a.authority.Pool()
	c.Read(func(v storage.View) {
		der, _ := v.CA()
		cert, err := x509.ParseCertificate(der)
		a.must(err)
		roots.AddCert(cert)
	})
	node := a.authority.Named(t, "")
	identity := func() (tls.Certificate, *x509.CertPool, error) { return node, roots, nil }
	a.addr = admintest.Serve(t, admin.Options{Cluster: c, Listen: "127.0.0.1:0", Identity: identity}).Addr().String()
	admintest.AddAccount(t, a.root, "ada", adminv1.Role_ROLE_ADMINISTRATOR)
	return a
}

func (a *accountSite) must(err error) {
	a.t.Helper()
	if err != nil {
		a.t.Fatal(err)
	}
}

// connect returns a connection to the admin port, with at most one client certificate.
func (a *accountSite) connect(own ...tls.Certificate) *grpc.ClientConn {
	secured := credentials.NewTLS(&tls.Config{Certificates: own, InsecureSkipVerify: true})
	return admintest.Dial(a.t, grpc.WithTransportCredentials(secured),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", a.addr)
		}))
}

// credential is a way in which ada authenticates.
type credential struct {
	name    string
	conn    *grpc.ClientConn
	ctx     func() context.Context
	most    adminv1.Role // the role to which the credential is restricted
	refusal codes.Code   // while the account is disabled
}

func (a *accountSite) token(name string, role adminv1.Role) credential {
	req := &adminv1.CreateAPITokenRequest{Account: "ada", Name: name, Role: role}
	made, err := a.root.CreateAPIToken(admintest.Deadline(a.t), req)
	a.must(err)
	return a.bearer(name, made.GetToken(), role)
}

func (a *accountSite) login() credential {
	resp, err := a.root.Login(admintest.Deadline(a.t), &adminv1.LoginRequest{Name: "ada", Password: admintest.Password})
	a.must(err)
	return a.bearer("login", resp.GetToken(), adminv1.Role_ROLE_ADMINISTRATOR)
}

func (a *accountSite) bearer(name, token string, most adminv1.Role) credential {
	ctx := func() context.Context { return admintest.WithToken(a.t, token) }
	return credential{name, a.connect(), ctx, most, codes.Unauthenticated}
}

func (a *accountSite) certificate() credential {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	a.must(err)
	csr, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{}, key)
	a.must(err)
	req := &adminv1.CreateAPITokenRequest{Account: "ada", CertificateRequest: csr}
	made, err := a.root.CreateAPIToken(admintest.Deadline(a.t), req)
	a.must(err)
	block, _ := pem.Decode([]byte(made.GetCertificate()))
	pair := tls.Certificate{Certificate: [][]byte{block.Bytes}, PrivateKey: key}
	return a.certified("account's certificate", pair, codes.Unauthenticated)
}

func (a *accountSite) firstCertificate() credential {
	pair := a.authority.Named(a.t, "port67://"+admintest.ClusterID+"/admin/ada")
	return a.certified("first administrator's certificate", pair, codes.PermissionDenied)
}

func (a *accountSite) certified(name string, pair tls.Certificate, refusal codes.Code) credential {
	ctx := func() context.Context { return admintest.Deadline(a.t) }
	return credential{name, a.connect(pair), ctx, adminv1.Role_ROLE_ADMINISTRATOR, refusal}
}

// wantRights checks the rights that c has, and those that it claims to have.
func (c credential) wantRights(t *testing.T, account *adminv1.Account) {
	t.Helper()
	access := adminv1.NewAccessServiceClient(c.conn)
	me, err := access.WhoAmI(c.ctx(), &adminv1.WhoAmIRequest{})
	if account.GetDisabled() {
		if status.Code(err) != c.refusal {
			t.Errorf("%s: got %v, %v; want %v", c.name, me, err, c.refusal)
		}
		return
	}
	role := min(c.most, account.GetRole())
	if err != nil || me.GetRole() != role || !slices.Equal(me.GetSubnets(), account.GetSubnets()) {
		t.Errorf("%s: got %v, %v; want %v in the subnets %v", c.name, me, err, role, account.GetSubnets())
	}
	everywhere := len(account.GetSubnets()) == 0
	wantAllowed := func(call string, err error, allowed bool) {
		t.Helper()
		if allowed && err != nil || !allowed && status.Code(err) != codes.PermissionDenied {
			t.Errorf("%s: %s: got %v, want allowed: %t", c.name, call, err, allowed)
		}
	}
	_, err = access.ListAccounts(c.ctx(), &adminv1.ListAccountsRequest{})
	wantAllowed("the list of accounts", err, everywhere && role == adminv1.Role_ROLE_ADMINISTRATOR)
	release := &adminv1.ReleaseLeaseRequest{Address: "10.68.0.11", ValidateOnly: true}
	_, err = adminv1.NewLeaseServiceClient(c.conn).ReleaseLease(c.ctx(), release)
	wantAllowed("a release in 10.68.0.0/24", err, everywhere && role >= adminv1.Role_ROLE_OPERATOR)
}

// A change of an account applies at once to all credentials that it already has, on their open connections.
// A credential never has more rights than its account, nor than the role to which it is restricted.
func TestUpdateAccount_AppliesToEveryCredential(t *testing.T) {
	a := newAccountSite(t)
	all := []credential{
		a.login(),
		a.token("full-token", adminv1.Role_ROLE_ADMINISTRATOR),
		a.token("operator-token", adminv1.Role_ROLE_OPERATOR),
		a.certificate(),
		a.firstCertificate(),
	}
	for _, step := range []struct {
		name    string
		account *adminv1.Account
	}{
		{"unchanged", &adminv1.Account{Role: adminv1.Role_ROLE_ADMINISTRATOR}},
		{"demoted to editor", &adminv1.Account{Role: adminv1.Role_ROLE_EDITOR}},
		{"demoted to viewer", &adminv1.Account{Role: adminv1.Role_ROLE_VIEWER}},
		{"restricted", &adminv1.Account{Role: adminv1.Role_ROLE_EDITOR, Subnets: []string{"10.67.0.0/16"}}},
		{"administrator again", &adminv1.Account{Role: adminv1.Role_ROLE_ADMINISTRATOR}},
		{"disabled", &adminv1.Account{Role: adminv1.Role_ROLE_ADMINISTRATOR, Disabled: true}},
	} {
		step.account.Name = "ada"
		mask := &fieldmaskpb.FieldMask{Paths: []string{"role", "subnets", "disabled"}}
		req := &adminv1.UpdateAccountRequest{Account: step.account, UpdateMask: mask}
		_, err := a.root.UpdateAccount(admintest.Deadline(t), req)
		a.must(err)
		t.Run(step.name, func(t *testing.T) {
			for _, c := range all {
				c.wantRights(t, step.account)
			}
		})
	}
}
