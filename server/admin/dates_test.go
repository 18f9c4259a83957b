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
)

func tokenFor(t *testing.T, root adminv1.AccessServiceClient, valid time.Duration) *adminv1.CreateAPITokenResponse {
	t.Helper()
	made, err := root.CreateAPIToken(admintest.Deadline(t), &adminv1.CreateAPITokenRequest{Account: "robot", ValidFor: durationpb.New(valid)})
	if err != nil {
		t.Fatal(err)
	}
	return made
}

func TestOutage_LeasesKeepTheirDates(t *testing.T) {
	c, lead := admintest.SampleWithCalendar(t)
	client := adminv1.NewLeaseServiceClient(admintest.Connect(t, c))
	get := func() *adminv1.Lease {
		r, err := client.GetLease(admintest.Deadline(t), &adminv1.GetLeaseRequest{Address: "10.67.1.5"})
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
	r, err := client.ListLeaseHistory(admintest.Deadline(t), &adminv1.ListLeaseHistoryRequest{Address: "10.67.1.5", At: timestamppb.New(now)})
	if err != nil || !r.GetHoldings()[0].GetHeld() {
		t.Errorf("got %v, %v, want the address to be held", r, err)
	}
}

func TestOutage_CountsAgainstTokens(t *testing.T) {
	c, lead := admintest.SampleWithCalendar(t)
	root := adminv1.NewAccessServiceClient(admintest.Connect(t, c))
	admintest.AddProgramAccount(t, root, "robot", adminv1.Role_ROLE_VIEWER)
	short, long := tokenFor(t, root, time.Hour), tokenFor(t, root, 100*time.Hour)
	c.Stand(72 * time.Hour)
	admintest.WantCode(t, admintest.ErrorOf(root.WhoAmI(admintest.WithToken(t, short.GetToken()), &adminv1.WhoAmIRequest{})), codes.Unauthenticated)
	lead()
	admintest.WantCode(t, admintest.ErrorOf(root.WhoAmI(admintest.WithToken(t, short.GetToken()), &adminv1.WhoAmIRequest{})), codes.Unauthenticated)
	for _, made := range []*adminv1.CreateAPITokenResponse{long, tokenFor(t, root, time.Hour)} {
		me, err := root.WhoAmI(admintest.WithToken(t, made.GetToken()), &adminv1.WhoAmIRequest{})
		if want := made.GetApiToken().GetExpireTime(); err != nil || !proto.Equal(me.GetExpireTime(), want) {
			t.Errorf("got %v, %v, want a token until %v", me, err, want)
		}
	}
}

func TestExpiry_OnlyTokensInUseRaiseAnAlarm(t *testing.T) {
	const day = 24 * time.Hour
	c := admintest.Sample(t)
	conn := admintest.Connect(t, c)
	root := adminv1.NewAccessServiceClient(conn)
	admintest.AddProgramAccount(t, root, "robot", adminv1.Role_ROLE_VIEWER)
	use := func(made *adminv1.CreateAPITokenResponse) {
		if _, err := root.WhoAmI(admintest.WithToken(t, made.GetToken()), &adminv1.WhoAmIRequest{}); err != nil {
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
	for ctx := admintest.Deadline(t); got == nil; <-time.After(20 * time.Millisecond) {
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
	c, _ := admintest.SampleWithCalendar(t)
	conn, ctx := admintest.Connect(t, c), admintest.Deadline(t)
	root := adminv1.NewAccessServiceClient(conn)
	admintest.AddProgramAccount(t, root, "robot", adminv1.Role_ROLE_VIEWER)
	made := tokenFor(t, root, 240*time.Hour)
	c.Advance(241 * time.Hour)
	admintest.WantCode(t, admintest.ErrorOf(root.WhoAmI(admintest.WithToken(t, made.GetToken()), &adminv1.WhoAmIRequest{})), codes.Unauthenticated)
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
