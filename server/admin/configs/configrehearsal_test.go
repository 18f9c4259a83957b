package configs_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/server/admin/authz"
	"port67/server/diag/lastseen"
	"port67/storage"
	"port67/storage/lease"
)

func TestDiffConfig_PlaysTheMessagesOfAllNodes(t *testing.T) {
	c := admintest.Sample(t)
	now := c.Wall(lease.Genesis)
	for _, node := range []string{"n1", "n2"} {
		c.Receive(node, now, "10.68.0.1", admintest.Relayed(0x31, "10.68.0.1", "\x35\x01", "\x37\x0f", "\x0ctill"))
	}
	c.Receive("n2", now, "10.99.0.1", admintest.Relayed(0x32, "10.99.0.1", "\x35\x01"))
	c.Receive("n3", now, "10.68.0.1", admintest.Relayed(8, "10.68.0.1", "\x35\x01", "\x37\x0f"))
	c.ForgetClients("n3")
	service := adminv1.NewConfigServiceClient(admintest.ConnectRemembering(t, c))
	resp, err := service.DiffConfig(admintest.Deadline(t), admintest.OtherDomainDiff())
	r := resp.GetRehearsal()
	if err != nil || len(r.GetGroups()) != 1 || len(r.GetNotPlayed()) != 1 {
		t.Fatal(r, err)
	}
	g, n := r.GetGroups()[0], r.GetNotPlayed()[0]
	got := fmt.Sprintln(r.GetSummary(), g.GetExample(), g.GetExampleHostname(), g.GetBefore(), g.GetAfter(),
		r.GetUnservedCount(), n.GetReason(), n.GetClientCount(), r.GetMissingNodes())
	want := "4 clients: 0 keep their address and settings, 2 get another value of option domain-name, " +
		"2 could not be checked. " +
		"02:67:00:00:00:31 till example.org lan.example.org 1 no_message 2 [n3 has history.clients: off in its node file]\n"
	if got != want {
		t.Errorf("got  %swant %s", got, want)
	}
	if g.GetRemedy() != "" {
		t.Errorf("got the remedy %q, want none for an intended value", g.GetRemedy())
	}
	for _, req := range []*adminv1.DiffConfigRequest{
		{Source: admintest.OtherDomainDiff().GetSource()}, {Source: admintest.Source, Rehearse: true},
	} {
		if resp, err := service.DiffConfig(admintest.Deadline(t), req); err != nil || resp.GetRehearsal() != nil {
			t.Errorf("rehearse %v: %v, %v; want no rehearsal", req.GetRehearse(), resp.GetRehearsal(), err)
		}
	}
}

func TestDiffConfig_NamesWhatNoMessageShows(t *testing.T) {
	service := adminv1.NewConfigServiceClient(admintest.ConnectRemembering(t, admintest.Sample(t)))
	resp, err := service.DiffConfig(admintest.Deadline(t), &adminv1.DiffConfigRequest{
		Source: admintest.Source + "deny: [pxe]\n", Rehearse: true,
	})
	got := resp.GetRehearsal().GetSummary()
	for _, n := range resp.GetRehearsal().GetNotPlayed() {
		got += fmt.Sprint(" ", n.GetReason(), "=", n.GetClientCount())
	}
	const want = "3 clients: 3 could not be checked. 1 changed value could not be checked. " +
		"no_message=2 address_at_risk=0 unheard_host=1 unshown_value=0"
	if err != nil || got != want {
		t.Errorf("got  %s, %v\nwant %s", got, err, want)
	}
}

// A rehearsal blocks neither changes nor plain diffs, and the next rehearsal begins when it is cancelled.
func TestDiffConfig_ARehearsalCanBeCancelled(t *testing.T) {
	c, asked := admintest.Sample(t), make(chan context.Context)
	proceed := make(chan struct{})
	service := adminv1.NewConfigServiceClient(admintest.ConnectWith(t, admintest.Answers{
		LastMessages: func(ctx context.Context, id storage.NodeID, _ *lastseen.Query) ([]lastseen.Message, error) {
			if id == admintest.Self {
				asked <- ctx
				select {
				case <-ctx.Done():
				case <-proceed:
				}
			}
			return nil, nil
		},
	}.For(c)))
	results := [2]chan error{make(chan error), make(chan error)}
	call := func(ctx context.Context, result chan<- error) {
		_, err := service.DiffConfig(ctx, admintest.OtherDomainDiff())
		result <- err
	}
	ctx, cancel := context.WithCancel(admintest.Deadline(t))
	go call(ctx, results[0])
	first := <-asked
	go call(admintest.Deadline(t), results[1])
	if _, err := service.ApplyConfig(admintest.Deadline(t), &adminv1.ApplyConfigRequest{Source: admintest.Source + "# a\n"}); err != nil {
		t.Error(err)
	}
	select {
	case <-asked:
		t.Fatal("two rehearsals run at the same time")
	default:
	}
	cancel()
	admintest.WantCode(t, <-results[0], codes.Canceled)
	if <-asked; first.Err() == nil {
		t.Error("the second rehearsal began before the first was cancelled")
	}
	if close(proceed); <-results[1] != nil {
		t.Error("the second rehearsal failed")
	}
}

func TestDiffConfig_NeedsTheRoleThatMaySeeClients(t *testing.T) {
	diff, _ := authz.NeedOf(adminv1.ConfigService_DiffConfig_FullMethodName)
	devices, _ := authz.NeedOf(adminv1.DeviceService_FindDevices_FullMethodName)
	if diff.Role < devices.Role || devices.Anywhere && !diff.Anywhere {
		t.Errorf("a rehearsal shows clients to %+v, but their last messages need %+v", diff, devices)
	}
}

// The device calls itself "android", and then loses its pool.
func TestDiffConfig_NamesADeviceLikeItsReservation(t *testing.T) {
	for want, inFile := range map[string]string{
		"Till, hall 2": "",
		"till":         "{hardware: 02:67:00:00:00:34, hostname: till}",
		"android":      "{hardware: 02:67:00:00:00:35, hostname: other}",
	} {
		c := admintest.Sample(t)
		conn := admintest.ConnectRemembering(t, c)
		service := adminv1.NewConfigServiceClient(conn)
		if inFile == "" {
			admintest.AddRecord(t, adminv1.NewReservationServiceClient(conn), &adminv1.Reservation{
				Subnet: "10.68.0.0/24", Hardware: []string{"02:67:00:00:00:34"}, Hostname: "till", Name: want,
			})
		}
		source := admintest.Source + "    reservations: [" + inFile + "]\n"
		if _, err := service.ApplyConfig(admintest.Deadline(t), &adminv1.ApplyConfigRequest{Source: source}); err != nil {
			t.Fatal(err)
		}
		c.Receive("n1", c.Wall(lease.Genesis), "10.68.0.1", admintest.Relayed(0x34, "10.68.0.1", "\x35\x03",
			"\x0candroid", "\x32\x0a\x44\x00\x0f", "\x36\x0a\x43\x00\x02"))
		resp, err := service.DiffConfig(admintest.Deadline(t), &adminv1.DiffConfigRequest{
			Source: strings.Replace(source, "10.68.0.19", "10.68.0.14", 1), Rehearse: true,
		})
		groups := resp.GetRehearsal().GetGroups()
		if err != nil || len(groups) != 1 || len(resp.GetStranded()) != 1 {
			t.Fatal(resp, err)
		}
		if got := groups[0].GetExampleHostname(); got != want {
			t.Errorf("the example: got %q, want %q", got, want)
		}
		if got := resp.GetStranded()[0].GetLease().GetDeviceName(); got != want {
			t.Errorf("the lease: got %q, want %q", got, want)
		}
	}
}
