package events_test

import (
	"path/filepath"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin"
	"port67/server/admin/admintest"
	"port67/storage"
	"port67/storage/receiver"
)

// A receiver that has been failing for a long time, or that asked for no more events, causes a doctor finding
// and an alarm. A receiver that is only restarting causes neither.
func TestReceiverInTrouble(t *testing.T) {
	const why = "ipam.example.org answers 503 Service Unavailable"
	for _, c := range []struct {
		name          string
		long, stopped bool
		remedy        string // empty: nothing is reported
	}{
		{name: "a moment ago"},
		{name: "for an hour", long: true, remedy: "dhcpctl receiver test ipam"},
		{name: "it wants no more", stopped: true, remedy: "to send events again, run dhcpctl receiver resume ipam"},
	} {
		t.Run(c.name, func(t *testing.T) {
			cluster := admintest.Sample(t)
			if err := cluster.AddZones(); err != nil {
				t.Fatal(err)
			}
			var served admin.Cluster = cluster
			if c.long {
				served = admintest.HourAgoCluster{Cluster: cluster}
			}
			server, err := admintest.NewServer(admin.Options{Cluster: served, Socket: filepath.Join(t.TempDir(), "admin.sock")})
			if err != nil {
				t.Fatal(err)
			}
			conn := admintest.Connect(t, served)
			source := "event-receivers: [{name: ipam, url: \"https://ipam.example.org/\"}]\n"
			if _, err := adminv1.NewConfigServiceClient(conn).ApplyConfig(admintest.Deadline(t),
				&adminv1.ApplyConfigRequest{Source: source, Overwrite: true}); err != nil {
				t.Fatal(err)
			}
			var at receiver.Receiver
			cluster.Read(func(v storage.View) { at = v.Receivers()[0]; at.Since = v.Clock() })
			at.Why, at.Stopped = why, c.stopped
			cluster.Apply(storage.NoteReceivers{Receivers: []receiver.Receiver{at}})

			all, err := adminv1.NewDoctorServiceClient(conn).ListFindings(admintest.Deadline(t), &adminv1.ListFindingsRequest{})
			if err != nil {
				t.Fatal(err)
			}
			f := admintest.FindingWith(all, "receiver ipam: it gets no events: "+why)
			if f.GetRemedy() != c.remedy || f != nil && f.GetAlarm().GetKind() != "receiver_failing" {
				t.Errorf("doctor says %v, want the remedy %q", f, c.remedy)
			}
			if alarm := server.EventSource().Alarms()["receiver ipam"]; strings.Contains(alarm, why) != (c.remedy != "") {
				t.Errorf("alarm %q", alarm)
			}
		})
	}
}

// An editor cannot redirect client activity to another receiver, but can apply a text that leaves the
// receivers unchanged.
func TestApplyConfig_OnlyAdministratorsChangeReceivers(t *testing.T) {
	cluster := admintest.Sample(t)
	local := admintest.Connect(t, cluster)
	root, conn := adminv1.NewAccessServiceClient(local), admintest.ConnectTLS(t, cluster)
	admintest.AddAccount(t, root, "ada", adminv1.Role_ROLE_EDITOR)
	ctx := admintest.Login(t, conn, "ada")
	if err := cluster.AddZones(); err != nil {
		t.Fatal(err)
	}
	const receivers = "event-receivers: [{name: ipam, url: \"https://ipam.example.org/\"}]\n"
	editor, administrator := adminv1.NewConfigServiceClient(conn), adminv1.NewConfigServiceClient(local)
	_, err := editor.ApplyConfig(ctx, &adminv1.ApplyConfigRequest{Source: receivers, Overwrite: true})
	admintest.WantCode(t, err, codes.PermissionDenied)
	if err == nil || !strings.Contains(err.Error(), "only an administrator") {
		t.Errorf("%v", err)
	}
	_, err = administrator.ApplyConfig(admintest.Deadline(t), &adminv1.ApplyConfigRequest{Source: receivers, Overwrite: true})
	admintest.WantCode(t, err, codes.OK)
	_, err = editor.ApplyConfig(ctx, &adminv1.ApplyConfigRequest{Source: receivers + "min-secs: 1s\n", Overwrite: true})
	admintest.WantCode(t, err, codes.OK)
	_, err = editor.ApplyConfig(ctx, &adminv1.ApplyConfigRequest{Source: "min-secs: 1s\n", Overwrite: true})
	admintest.WantCode(t, err, codes.PermissionDenied)
}
