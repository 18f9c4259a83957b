package admin_test

import (
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/storage"
	"port67/storage/lease"
)

// dated returns a cluster with a calendar, and a function that does what a new leader does.
func dated(t *testing.T) (c *admintest.Cluster, lead func() time.Time) {
	t.Helper()
	c = sample(t)
	lead = func() time.Time {
		c.Advance(time.Second)
		var now lease.Instant
		c.Read(func(v storage.View) { now = v.Clock() })
		c.Apply(storage.Checkpoint{Wall: c.Wall(now).Unix()})
		return c.Wall(now)
	}
	lead()
	return c, lead
}

func tokenFor(t *testing.T, root adminv1.AccessServiceClient, valid time.Duration) *adminv1.CreateAPITokenResponse {
	t.Helper()
	made, err := root.CreateAPIToken(deadline(t), &adminv1.CreateAPITokenRequest{Account: "robot", ValidFor: durationpb.New(valid)})
	if err != nil {
		t.Fatal(err)
	}
	return made
}

func TestOutage_LeasesKeepTheirDates(t *testing.T) {
	c, lead := dated(t)
	client := adminv1.NewLeaseServiceClient(serve(t, c))
	get := func() *adminv1.Lease {
		r, err := client.GetLease(deadline(t), &adminv1.GetLeaseRequest{Address: "10.67.1.5"})
		if err != nil {
			t.Fatal(err)
		}
		return r.GetLease()
	}
	want := get()
	c.Stand(72 * time.Hour)
	now := lead()
	want.BookedTime.Seconds += 72 * 3600
	want.ReusableTime.Seconds += 72 * 3600
	if got := get(); !proto.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	r, err := client.ListLeaseHistory(deadline(t), &adminv1.ListLeaseHistoryRequest{Address: "10.67.1.5", At: timestamppb.New(now)})
	if err != nil || !r.GetHoldings()[0].GetHeld() {
		t.Errorf("got %v, %v, want the address to be held", r, err)
	}
}

func TestOutage_CountsAgainstTokens(t *testing.T) {
	c, lead := dated(t)
	root := adminv1.NewAccessServiceClient(serve(t, c))
	robot(t, root, "robot", adminv1.Role_ROLE_VIEWER)
	short, long := tokenFor(t, root, time.Hour), tokenFor(t, root, 100*time.Hour)
	c.Stand(72 * time.Hour)
	wantCode(t, second(root.WhoAmI(bearing(t, short.GetToken()), &adminv1.WhoAmIRequest{})), codes.Unauthenticated)
	lead()
	wantCode(t, second(root.WhoAmI(bearing(t, short.GetToken()), &adminv1.WhoAmIRequest{})), codes.Unauthenticated)
	for _, made := range []*adminv1.CreateAPITokenResponse{long, tokenFor(t, root, time.Hour)} {
		me, err := root.WhoAmI(bearing(t, made.GetToken()), &adminv1.WhoAmIRequest{})
		if want := made.GetApiToken().GetExpireTime(); err != nil || !proto.Equal(me.GetExpireTime(), want) {
			t.Errorf("got %v, %v, want a token until %v", me, err, want)
		}
	}
}

func TestExpiry_OnlyTokensInUseRaiseAnAlarm(t *testing.T) {
	const day = 24 * time.Hour
	c := sample(t)
	conn := serve(t, c)
	root := adminv1.NewAccessServiceClient(conn)
	robot(t, root, "robot", adminv1.Role_ROLE_VIEWER)
	use := func(made *adminv1.CreateAPITokenResponse) {
		if _, err := root.WhoAmI(bearing(t, made.GetToken()), &adminv1.WhoAmIRequest{}); err != nil {
			t.Fatal(err)
		}
	}
	use(tokenFor(t, root, 60*day)) // and then never again
	used, early := tokenFor(t, root, 60*day), tokenFor(t, root, 66*day)
	c.Advance(50 * day)
	brief := tokenFor(t, root, time.Hour)
	c.Advance(55 * time.Minute)
	use(brief)
	use(early)
	use(used)
	var got []string
	for ctx := deadline(t); got == nil; <-time.After(20 * time.Millisecond) {
		list, err := adminv1.NewAlarmServiceClient(conn).ListAlarms(ctx, &adminv1.ListAlarmsRequest{})
		if err != nil {
			t.Fatal(err)
		}
		for _, a := range list.GetAlarms() {
			if a.GetKind() == "credential_expires" {
				got = append(got, a.GetSubject())
			}
		}
	}
	if id := used.GetApiToken().GetId(); len(got) != 1 || !strings.Contains(got[0], id) {
		t.Errorf("got %q, want only the token %s", got, id)
	}
}

func TestExpiry_AlarmOutlastsTheToken(t *testing.T) {
	c, _ := dated(t)
	conn, ctx := serve(t, c), deadline(t)
	root := adminv1.NewAccessServiceClient(conn)
	robot(t, root, "robot", adminv1.Role_ROLE_VIEWER)
	made := tokenFor(t, root, 240*time.Hour)
	c.Advance(241 * time.Hour)
	wantCode(t, second(root.WhoAmI(bearing(t, made.GetToken()), &adminv1.WhoAmIRequest{})), codes.Unauthenticated)
	for got := ""; !strings.Contains(got, "is in use, but expired on"); <-time.After(20 * time.Millisecond) {
		list, err := adminv1.NewAlarmServiceClient(conn).ListAlarms(ctx, &adminv1.ListAlarmsRequest{})
		if err != nil {
			t.Fatalf("got %s, %v; want an alarm about the expired token", got, err)
		}
		got = list.String()
	}
	if list, err := root.ListAPITokens(ctx, &adminv1.ListAPITokensRequest{}); err != nil || len(list.GetApiTokens()) > 0 {
		t.Errorf("got %v, %v; want no tokens", list, err)
	}
	if _, err := root.RevokeAPIToken(ctx, &adminv1.RevokeAPITokenRequest{Id: made.GetApiToken().GetId()}); err != nil {
		t.Errorf("the remedy of the alarm: %v", err)
	}
}
