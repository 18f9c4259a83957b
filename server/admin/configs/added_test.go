package configs_test

import (
	"strings"
	"testing"

	"google.golang.org/grpc/codes"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
)

const officeFile = `# The office
lease: {default: 1h}
subnets:
  - prefix: 10.80.0.0/24
  - prefix: 10.81.0.0/24
`

func currentText(t *testing.T, client adminv1.ConfigServiceClient) string {
	t.Helper()
	got, err := client.GetConfig(admintest.Deadline(t), &adminv1.GetConfigRequest{})
	admintest.WantCode(t, err, codes.OK)
	return got.GetRevision().GetSource()
}

// An edit is in no file, even if the same account has made it, and whichever revision the file resembles.
func TestApplyConfig_EditsOfTheSameAccount(t *testing.T) {
	conn := admintest.Connect(t, admintest.Sample(t))
	client := adminv1.NewConfigServiceClient(conn)
	_, err := client.ApplyConfig(admintest.Deadline(t), &adminv1.ApplyConfigRequest{Source: officeFile})
	admintest.WantCode(t, err, codes.OK)
	draft, err := adminv1.NewSubnetServiceClient(conn).DraftSubnet(admintest.Deadline(t), &adminv1.DraftSubnetRequest{Prefix: "10.82.0.0/24"})
	admintest.WantCode(t, err, codes.OK)
	admintest.ApplyProtected(t, client, "# Revision 2 of the configuration\n"+draft.GetSource(), codes.OK)
	admintest.ApplyProtected(t, client, officeFile, codes.FailedPrecondition)

	admintest.ApplyProtected(t, client, strings.Replace(currentText(t, client), "1h", "2h", 1), codes.OK)
	merged := officeFile + "  - prefix: 10.82.0.0/24\n"
	admintest.ApplyProtected(t, client, strings.Replace(officeFile, "1h", "2h", 1), codes.FailedPrecondition)
	admintest.ApplyProtected(t, client, merged, codes.FailedPrecondition)
	admintest.ApplyProtected(t, client, strings.Replace(merged, "1h", "3h", 1), codes.OK)
	admintest.ApplyProtected(t, client, officeFile, codes.OK)
}

// A file removes a command's reservation only if its author has seen the reservation.
func TestApplyConfig_KeepsAddedReservations(t *testing.T) {
	cluster := admintest.Sample(t)
	conn := admintest.Connect(t, cluster)
	client := adminv1.NewConfigServiceClient(conn)
	_, err := client.ApplyConfig(admintest.Deadline(t), &adminv1.ApplyConfigRequest{Source: officeFile})
	admintest.WantCode(t, err, codes.OK)
	shown := currentText(t, client)
	for _, r := range []*adminv1.Reservation{
		{Address: "10.80.0.7", Hardware: []string{"02:67:00:00:80:07"}},
		{Address: "10.81.0.7", Hardware: []string{"02:67:00:00:81:07"}, Rarp: true},
	} {
		made, err := adminv1.NewReservationServiceClient(conn).CreateReservation(admintest.Deadline(t),
			&adminv1.CreateReservationRequest{Reservation: r, Comment: "ticket 7"})
		if err != nil || (made.GetReservation().GetNumber() == 0) != r.GetRarp() {
			t.Fatalf("got %v, %v; want a record unless it has RARP", made, err)
		}
	}
	for _, file := range []string{shown, strings.Replace(officeFile, "81.0.0/24", "81.0.0/23", 1), officeFile} {
		admintest.ApplyProtected(t, client, file, codes.OK)
		if got := currentText(t, client); !strings.Contains(got, "10.81.0.7") || !strings.Contains(got, "# The office") {
			t.Fatalf("got %s, want the reservation and the comment", got)
		}
	}
	again, err := client.ApplyConfig(admintest.Deadline(t), &adminv1.ApplyConfigRequest{Source: officeFile})
	if !again.GetUnchanged() {
		t.Errorf("got %v, %v; want no new revision", again, err)
	}
	admintest.ApplyProtected(t, client, strings.Replace(officeFile, "10.81.", "10.83.", 1), codes.FailedPrecondition)
	heading, _, _ := strings.Cut(currentText(t, client), "\n")
	admintest.ApplyProtected(t, client, heading+"\n"+officeFile, codes.OK)
	if got := currentText(t, client); strings.Contains(got, "10.81.0.7") {
		t.Errorf("got %s, want no reservation", got)
	}
}

// A file that changes a list must not drop the element that somebody else has added to this list.
func TestApplyConfig_ElementsOfAList(t *testing.T) {
	client := adminv1.NewConfigServiceClient(admintest.Connect(t, admintest.Sample(t)))
	file := func(servers string) string { return officeFile + "options: {ntp-servers: [" + servers + "]}\n" }
	_, err := client.ApplyConfig(admintest.Deadline(t), &adminv1.ApplyConfigRequest{Source: file("10.9.0.1")})
	admintest.WantCode(t, err, codes.OK)
	admintest.ApplyProtected(t, client, strings.Replace(currentText(t, client), "10.9.0.1", "10.9.0.1, 10.9.0.2", 1), codes.OK)
	admintest.ApplyProtected(t, client, file("10.9.0.1, 10.9.0.3"), codes.FailedPrecondition)
	admintest.ApplyProtected(t, client, file("10.9.0.2, 10.9.0.3"), codes.OK)
}
