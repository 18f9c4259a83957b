package accounts_test

import (
	"crypto/tls"
	"crypto/x509"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin"
	"port67/server/admin/admintest"
	"port67/storage"
	"port67/storage/membership"
)

// atN2 is the cluster as n2 sees it.
type atN2 struct{ *admintest.Cluster }

func (atN2) Self() storage.NodeID { return "21111111-0000-4000-8000-000000000002" }

func (s atN2) Status() membership.Status {
	st := s.Cluster.Status()
	st.Self = s.Self()
	return st
}

// A link works on whichever node a load balancer chooses, but only once in the whole cluster. The resulting
// login is valid on every node.
func TestLoginLink_AnyNode(t *testing.T) {
	c, a := admintest.Sample(t), admintest.NewAuthority(t)
	node := a.Named(t, "port67://"+admintest.ClusterID+"/node/"+string(admintest.Self))
	identity := func() (tls.Certificate, *x509.CertPool, error) { return node, a.Pool(), nil }
	first := adminv1.NewAccessServiceClient(admintest.ConnectWith(t, admin.Options{Cluster: c, Identity: identity}))
	there := admin.Options{Cluster: atN2{c}, Listen: "127.0.0.1:0", Identity: identity, Socket: t.TempDir() + "/n2.sock"}
	maker := admintest.Serve(t, there)
	admintest.AtLoopback(t, c, map[string]string{"n2": maker.Addr().String(), "n3": "127.0.0.1:1"})
	other := adminv1.NewAccessServiceClient(admintest.Dial(t, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(admintest.DialUnix(there.Socket))))

	made, err := other.CreateLoginLink(admintest.Deadline(t), &adminv1.CreateLoginLinkRequest{})
	if err != nil {
		t.Fatal(err)
	}
	_, link, _ := strings.Cut(made.GetUrl(), "/#/link/")
	secret, _, _ := strings.Cut(link, ".")
	for _, test := range []struct {
		name, link string
		at         adminv1.AccessServiceClient
		code       codes.Code
		want       string
	}{
		{"another secret", "p67_x." + string(atN2{}.Self()), first, codes.Unauthenticated, "dhcpctl console"},
		{"no word of its node, as old ones", secret, first, codes.Unauthenticated, "dhcpctl console"},
		{"its node is silent", secret + ".31111111-0000-4000-8000-000000000003", first, codes.Unavailable, "node n3"},
		{"at another node", link, first, codes.OK, ""},
		{"again", link, first, codes.Unauthenticated, "already used"},
		{"again at its node", link, other, codes.Unauthenticated, "already used"},
	} {
		resp, err := test.at.Login(admintest.Deadline(t), &adminv1.LoginRequest{Link: test.link})
		admintest.WantCode(t, err, test.code)
		if err != nil {
			if !strings.Contains(err.Error(), test.want) {
				t.Errorf("%s: %v, want %q", test.name, err, test.want)
			}
			continue
		}
		for _, at := range []adminv1.AccessServiceClient{first, other} {
			who, err := at.WhoAmI(admintest.WithToken(t, resp.GetToken()), &adminv1.WhoAmIRequest{})
			if err != nil || who.GetAuthMethod() != "login" || !strings.HasSuffix(who.GetName(), " as console") {
				t.Errorf("%s: %v, %v, want a login as console at every node", test.name, who, err)
			}
		}
	}
}

// Without a quorum, only the local socket gets a link. Its view reads, never writes, and leaves no log entry.
func TestLoginLink_WithoutQuorum(t *testing.T) {
	c := admintest.Sample(t)
	admintest.AtLoopback(t, c, map[string]string{"n1": "127.0.0.1:1"})
	conn := admintest.Connect(t, c)
	api := adminv1.NewAccessServiceClient(conn)
	_, err := api.CreateAccount(admintest.Deadline(t), &adminv1.CreateAccountRequest{
		Account: &adminv1.Account{Name: "console", Role: adminv1.Role_ROLE_ADMINISTRATOR}, Password: admintest.Password,
	})
	admintest.WantCode(t, err, codes.OK)
	byPassword := &adminv1.LoginRequest{Name: "console", Password: admintest.Password}
	earlier, err := api.Login(admintest.Deadline(t), byPassword)
	admintest.WantCode(t, err, codes.OK)
	index := c.Status().AppliedIndex

	c.Lose(storage.ErrNoLeader)
	_, login := api.Login(admintest.Deadline(t), byPassword)
	_, byToken := api.CreateLoginLink(admintest.WithToken(t, earlier.GetToken()), &adminv1.CreateLoginLinkRequest{})
	_, named := api.CreateLoginLink(admintest.Deadline(t), &adminv1.CreateLoginLinkRequest{Account: "console"})
	for _, err := range []error{login, byToken, named} {
		if s := admintest.WantCode(t, err, codes.Unavailable); !strings.Contains(s.Message(), "dhcpctl console as root") {
			t.Errorf("%v, want the remedy", err)
		}
	}
	made, err := api.CreateLoginLink(admintest.Deadline(t), &adminv1.CreateLoginLinkRequest{})
	if err != nil || !made.GetReadOnly() {
		t.Fatalf("%v, %v, want a read-only link", made, err)
	}
	_, link, _ := strings.Cut(made.GetUrl(), "/#/link/")
	view, err := api.Login(admintest.Deadline(t), &adminv1.LoginRequest{Link: link})
	admintest.WantCode(t, err, codes.OK)
	_, err = api.Login(admintest.Deadline(t), &adminv1.LoginRequest{Link: link})
	admintest.WantCode(t, err, codes.Unauthenticated)

	ctx := admintest.WithToken(t, view.GetToken())
	leases := adminv1.NewLeaseServiceClient(conn)
	for _, lost := range []error{storage.ErrNoLeader, nil} {
		c.Lose(lost)
		_, err = leases.ListLeases(ctx, &adminv1.ListLeasesRequest{Stale: true})
		admintest.WantCode(t, err, codes.OK)
		_, err = leases.ReleaseLease(ctx, &adminv1.ReleaseLeaseRequest{Address: "10.67.1.5"})
		admintest.WantCode(t, err, codes.PermissionDenied)
		_, err = api.CreateLoginLink(ctx, &adminv1.CreateLoginLinkRequest{})
		admintest.WantCode(t, err, codes.PermissionDenied)
		for name, want := range map[string]codes.Code{"": codes.InvalidArgument, "console": codes.PermissionDenied} {
			_, err = api.SetPassword(ctx, &adminv1.SetPasswordRequest{Name: name, CurrentPassword: admintest.Password, Password: admintest.Password})
			admintest.WantCode(t, err, want)
		}
	}
	_, err = api.Logout(ctx, &adminv1.LogoutRequest{})
	admintest.WantCode(t, err, codes.OK)
	_, err = api.WhoAmI(ctx, &adminv1.WhoAmIRequest{})
	admintest.WantCode(t, err, codes.Unauthenticated)
	if got := c.Status().AppliedIndex; got != index {
		t.Errorf("the log ends at %d, want %d", got, index)
	}
}
