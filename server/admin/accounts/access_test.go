package accounts_test

import (
	"context"
	"net/netip"
	"testing"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/fieldmaskpb"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/storage"
)

func TestLogin_UntilLogoutOrNewPassword(t *testing.T) {
	cluster := admintest.Sample(t)
	root, conn := adminv1.NewAccessServiceClient(admintest.Connect(t, cluster)), admintest.ConnectTLS(t, cluster)
	ada := adminv1.NewAccessServiceClient(conn)
	admintest.AddAccount(t, root, "ada", adminv1.Role_ROLE_VIEWER)
	_, err := ada.WhoAmI(admintest.Deadline(t), &adminv1.WhoAmIRequest{})
	admintest.WantCode(t, err, codes.Unauthenticated)
	first, second := admintest.Login(t, conn, "ada"), admintest.Login(t, conn, "ada")
	me, err := ada.WhoAmI(first, &adminv1.WhoAmIRequest{})
	if err != nil || me.GetName() != "ada" || me.GetRole() != adminv1.Role_ROLE_VIEWER || me.GetAuthMethod() != "login" {
		t.Errorf("got %v, %v, want ada the viewer by login", me, err)
	}
	if _, err := ada.Logout(first, &adminv1.LogoutRequest{}); err != nil {
		t.Fatal(err)
	}
	_, err = ada.WhoAmI(first, &adminv1.WhoAmIRequest{})
	admintest.WantCode(t, err, codes.Unauthenticated)
	_, err = ada.SetPassword(second, &adminv1.SetPasswordRequest{Password: admintest.Password + "s", CurrentPassword: "wrong"})
	admintest.WantCode(t, err, codes.Unauthenticated)
	_, err = ada.SetPassword(second, &adminv1.SetPasswordRequest{Password: admintest.Password + "s", CurrentPassword: admintest.Password})
	if err != nil {
		t.Fatal(err)
	}
	_, err = ada.WhoAmI(second, &adminv1.WhoAmIRequest{})
	admintest.WantCode(t, err, codes.Unauthenticated)
}

// A node that has just started does not know the logins at other nodes yet, so it must not reject their
// tokens.
func TestToken_UnknownToWhoIsBehind(t *testing.T) {
	cluster := admintest.Sample(t)
	who := adminv1.NewAccessServiceClient(admintest.ConnectTLS(t, cluster))
	for _, c := range []struct {
		lost error
		code codes.Code
	}{{storage.ErrNoLeader, codes.Unavailable}, {nil, codes.Unauthenticated}} {
		cluster.Lose(c.lost)
		_, err := who.WhoAmI(admintest.WithToken(t, "p67_elsewhere"), &adminv1.WhoAmIRequest{})
		admintest.WantCode(t, err, c.code)
	}
}

// A stream can last for months, so it must end when its caller loses permission.
func TestStream_EndsWithTheRightToIt(t *testing.T) {
	t.Parallel()
	cluster := admintest.Sample(t)
	root, conn := adminv1.NewAccessServiceClient(admintest.Connect(t, cluster)), admintest.ConnectTLS(t, cluster)
	admintest.AddAccount(t, root, "ada", adminv1.Role_ROLE_VIEWER)
	stream, err := adminv1.NewEventServiceClient(conn).WatchEvents(admintest.Login(t, conn, "ada"),
		&adminv1.WatchEventsRequest{})
	if err != nil {
		t.Fatal(err)
	}
	_, err = stream.Recv()
	if _, gone := root.DeleteAccount(admintest.Deadline(t), &adminv1.DeleteAccountRequest{Name: "ada"}); gone != nil {
		t.Fatal(gone)
	}
	for i := uint8(0); err == nil; i++ { // Keep producing events until the stream ends.
		cluster.Apply(admintest.Bind(admintest.Client(i, ""), "10.67.0.0/16", "10.67.1.30"),
			storage.DeleteLease{Addr: netip.MustParseAddr("10.67.1.30"), Force: true})
		_, err = stream.Recv()
	}
	admintest.WantCode(t, err, codes.Unauthenticated)
}

// Wrong logins are throttled, and do not reveal which accounts exist.
func TestLogin_TheSameAnswerForAll(t *testing.T) {
	cluster := admintest.Sample(t)
	root, conn := adminv1.NewAccessServiceClient(admintest.Connect(t, cluster)), admintest.ConnectTLS(t, cluster)
	admintest.AddAccount(t, root, "ada", adminv1.Role_ROLE_VIEWER)
	admintest.AddAccount(t, root, "bert", adminv1.Role_ROLE_VIEWER)
	_, err := root.UpdateAccount(admintest.Deadline(t), &adminv1.UpdateAccountRequest{
		Account:    &adminv1.Account{Name: "bert", Disabled: true},
		UpdateMask: &fieldmaskpb.FieldMask{Paths: []string{"disabled"}},
	})
	if err != nil {
		t.Fatal(err)
	}
	var texts []string
	for name, pass := range map[string]string{"ada": "wrong", "bert": admintest.Password, "carl": admintest.Password} {
		_, err := adminv1.NewAccessServiceClient(conn).Login(admintest.Deadline(t),
			&adminv1.LoginRequest{Name: name, Password: pass})
		s := admintest.WantCode(t, err, codes.Unauthenticated)
		texts = append(texts, s.Message())
		if got := admintest.Detail[*errdetails.ErrorInfo](s).GetReason(); got != "WRONG_PASSWORD" {
			t.Errorf("%s: got the reason %q, want WRONG_PASSWORD, which the console looks for", name, got)
		}
	}
	if texts[0] != texts[1] || texts[1] != texts[2] {
		t.Errorf("different answers: %q", texts)
	}
	_, err = adminv1.NewAccessServiceClient(conn).Login(admintest.Deadline(t),
		&adminv1.LoginRequest{Name: "ada", Password: admintest.Password})
	admintest.WantCode(t, err, codes.ResourceExhausted)
}

// If two callers have seen the same revision, the second cannot undo the first caller's change.
func TestUpdateAccount_ExpectedRevision(t *testing.T) {
	root := adminv1.NewAccessServiceClient(admintest.Connect(t, admintest.Sample(t)))
	admintest.AddAccount(t, root, "ada", adminv1.Role_ROLE_VIEWER)
	list, err := root.ListAccounts(admintest.Deadline(t), &adminv1.ListAccountsRequest{})
	if err != nil {
		t.Fatal(err)
	}
	seen := list.GetAccounts()[0].GetRevision()
	update := func(role adminv1.Role) (*adminv1.UpdateAccountResponse, error) {
		return root.UpdateAccount(admintest.Deadline(t), &adminv1.UpdateAccountRequest{
			Account: &adminv1.Account{Name: "ada", Role: role}, ExpectedRevision: &seen,
			UpdateMask: &fieldmaskpb.FieldMask{Paths: []string{"role"}},
		})
	}
	first, err := update(adminv1.Role_ROLE_OPERATOR)
	if err != nil || first.GetAccount().GetRevision() != seen+1 {
		t.Fatalf("got %v, %v, want revision %d", first, err, seen+1)
	}
	_, err = update(adminv1.Role_ROLE_EDITOR)
	if got := admintest.Precondition(admintest.WantCode(t, err, codes.FailedPrecondition)); got != "REVISION" {
		t.Errorf("precondition %q, want REVISION", got)
	}
	seen++
	if _, err = update(adminv1.Role_ROLE_EDITOR); err != nil {
		t.Error(err)
	}
}

func TestRoles(t *testing.T) {
	cluster := admintest.Sample(t)
	root, conn := adminv1.NewAccessServiceClient(admintest.Connect(t, cluster)), admintest.ConnectTLS(t, cluster)
	calls := []struct {
		name string
		call func(context.Context) error
	}{
		{"read", func(ctx context.Context) error {
			_, err := adminv1.NewLeaseServiceClient(conn).ListLeases(ctx, &adminv1.ListLeasesRequest{})
			return err
		}},
		{"release", func(ctx context.Context) error {
			_, err := adminv1.NewLeaseServiceClient(conn).ReleaseLease(ctx,
				&adminv1.ReleaseLeaseRequest{Address: "10.67.1.5", ValidateOnly: true})
			return err
		}},
		{"reserve", func(ctx context.Context) error {
			r := admintest.ScannerRequest("10.67.0.101")
			r.ValidateOnly = true
			_, err := adminv1.NewReservationServiceClient(conn).CreateReservation(ctx, r)
			return err
		}},
		{"list accounts", func(ctx context.Context) error {
			_, err := adminv1.NewAccessServiceClient(conn).ListAccounts(ctx, &adminv1.ListAccountsRequest{})
			return err
		}},
	}
	for may, role := range []adminv1.Role{
		adminv1.Role_ROLE_VIEWER, adminv1.Role_ROLE_OPERATOR, adminv1.Role_ROLE_EDITOR, adminv1.Role_ROLE_ADMINISTRATOR,
	} {
		admintest.AddAccount(t, root, role.String(), role)
		ctx := admintest.Login(t, conn, role.String())
		for i, c := range calls {
			err := c.call(ctx)
			if i <= may && err != nil {
				t.Errorf("%v, %s: %v", role, c.name, err)
			} else if i > may {
				admintest.WantCode(t, err, codes.PermissionDenied)
			}
		}
	}
}

// An account that is restricted to subnets can change only the leases and reservations in those subnets.
func TestSubnetsOfAccounts(t *testing.T) {
	cluster := admintest.Sample(t)
	root, conn := adminv1.NewAccessServiceClient(admintest.Connect(t, cluster)), admintest.ConnectTLS(t, cluster)
	admintest.AddAccount(t, root, "ada", adminv1.Role_ROLE_EDITOR, "10.67.0.0/16")
	ctx := admintest.Login(t, conn, "ada")
	leases, reservations := adminv1.NewLeaseServiceClient(conn), adminv1.NewReservationServiceClient(conn)
	release := func(a string) error {
		_, err := leases.ReleaseLease(ctx, &adminv1.ReleaseLeaseRequest{Address: a, ValidateOnly: true})
		return err
	}
	reserve := func(a string) error {
		r := admintest.ScannerRequest(a)
		r.ValidateOnly = true
		_, err := reservations.CreateReservation(ctx, r)
		return err
	}
	renew := func(req *adminv1.RenewLeasesRequest) error {
		stream, err := leases.RenewLeases(ctx, req)
		if err == nil {
			_, err = stream.Recv()
		}
		return err
	}
	for name, c := range map[string]struct {
		err  error
		want codes.Code
	}{
		"its lease":         {release("10.67.1.5"), codes.OK},
		"another's lease":   {release("10.68.0.11"), codes.PermissionDenied},
		"its reservation":   {reserve("10.67.0.101"), codes.OK},
		"another's":         {reserve("10.68.0.12"), codes.PermissionDenied},
		"renew everything":  {renew(&adminv1.RenewLeasesRequest{All: true}), codes.PermissionDenied},
		"renew too much":    {renew(&adminv1.RenewLeasesRequest{Subnet: "10.0.0.0/8"}), codes.PermissionDenied},
		"clear all":         {admintest.ErrorOf(leases.ClearDeclined(ctx, &adminv1.ClearDeclinedRequest{})), codes.PermissionDenied},
		"the configuration": {admintest.ErrorOf(adminv1.NewConfigServiceClient(conn).ApplyConfig(ctx, &adminv1.ApplyConfigRequest{})), codes.PermissionDenied},
	} {
		t.Run(name, func(t *testing.T) { admintest.WantCode(t, c.err, c.want) })
	}
}

func TestAPIToken_MayNoMoreThanItSays(t *testing.T) {
	cluster := admintest.Sample(t)
	root, conn := adminv1.NewAccessServiceClient(admintest.Connect(t, cluster)), admintest.ConnectTLS(t, cluster)
	admintest.AddAccount(t, root, "robot", adminv1.Role_ROLE_ADMINISTRATOR)
	made, err := root.CreateAPIToken(admintest.Deadline(t), &adminv1.CreateAPITokenRequest{
		Account: "robot", Name: "monitoring", Role: adminv1.Role_ROLE_VIEWER, ValidFor: durationpb.New(time.Hour),
	})
	if err != nil {
		t.Fatal(err)
	}
	robot, ctx := adminv1.NewAccessServiceClient(conn), admintest.WithToken(t, made.GetToken())
	if me, err := robot.WhoAmI(ctx, &adminv1.WhoAmIRequest{}); err != nil || me.GetRole() != adminv1.Role_ROLE_VIEWER {
		t.Errorf("got %v, %v, want a viewer", me, err)
	}
	_, err = robot.ListAPITokens(ctx, &adminv1.ListAPITokensRequest{})
	admintest.WantCode(t, err, codes.PermissionDenied)
	listed, err := root.ListAPITokens(admintest.Deadline(t), &adminv1.ListAPITokensRequest{})
	if err != nil || len(listed.GetApiTokens()) != 1 || listed.GetApiTokens()[0].GetName() != "monitoring" {
		t.Fatalf("listed %v, %v", listed, err)
	}
	// A token takes precedence over the connection, so a proxy on the local socket does not pass on its own
	// rights.
	local := adminv1.NewAccessServiceClient(admintest.Connect(t, cluster))
	_, err = local.ListAccounts(ctx, &adminv1.ListAccountsRequest{})
	admintest.WantCode(t, err, codes.PermissionDenied)
	cluster.Advance(2 * time.Hour)
	_, err = robot.WhoAmI(ctx, &adminv1.WhoAmIRequest{})
	admintest.WantCode(t, err, codes.Unauthenticated)
}
