package configs_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/storage"
)

// smaller returns the sample configuration without the camera's address.
func smaller() string {
	return strings.Replace(admintest.Source, "10.68.0.10-10.68.0.19", "10.68.0.12-10.68.0.19", 1)
}

// textOf checks that the first line of a revision's text names the revision, and returns the remaining text.
func textOf(t *testing.T, r *adminv1.Revision, revision uint64) string {
	t.Helper()
	first, rest, _ := strings.Cut(r.GetSource(), "\n")
	want := fmt.Sprintf("# Revision %d of the configuration, written %s by %s", revision,
		r.GetCreateTime().AsTime().Format(time.RFC3339), r.GetAuthor())
	if first != want {
		t.Errorf("first line %q, want %q", first, want)
	}
	return rest
}

func TestApplyConfig_NewRevisionWithAuthorAndComment(t *testing.T) {
	client := adminv1.NewConfigServiceClient(admintest.Connect(t, admintest.Sample(t)))
	resp, err := client.ApplyConfig(admintest.Deadline(t), &adminv1.ApplyConfigRequest{
		Source: smaller(), Name: "dhcp.yaml", Comment: "smaller", ExpectedRevision: proto.Uint64(1),
	})
	if err != nil || resp.GetRevision() != 2 || resp.GetUnchanged() {
		t.Fatalf("got %v, %v, want revision 2", resp, err)
	}
	got, err := client.GetConfig(admintest.Deadline(t), &adminv1.GetConfigRequest{})
	if err != nil {
		t.Fatal(err)
	}
	r := got.GetRevision()
	if textOf(t, r, 2) != smaller() || r.GetComment() != "smaller" || r.GetAuthor() != admintest.User()+" via socket" {
		t.Errorf("got %v, want the text as written, its comment and author", r)
	}
	list, err := client.ListRevisions(admintest.Deadline(t), &adminv1.ListRevisionsRequest{})
	if err != nil || len(list.GetRevisions()) != 2 || list.GetRevisions()[0].GetRevision() != 2 {
		t.Errorf("got %v, %v, want two revisions, newest first", list, err)
	}
	old, err := client.GetConfig(admintest.Deadline(t), &adminv1.GetConfigRequest{Revision: 1})
	if err != nil || textOf(t, old.GetRevision(), 1) != admintest.Source {
		t.Errorf("got %v, %v, want the first text", old, err)
	}
	_, err = client.GetConfig(admintest.Deadline(t), &adminv1.GetConfigRequest{Revision: 99})
	admintest.WantCode(t, err, codes.NotFound)
}

func TestApplyConfig_AllProblemsWithLineAndColumn(t *testing.T) {
	client := adminv1.NewConfigServiceClient(admintest.Connect(t, admintest.Sample(t)))
	bad := strings.NewReplacer("10.67.1.0-10.67.1.99", "10.99.1.0-10.99.1.99", "max: 24h", "max: 24").
		Replace(admintest.Source)
	_, err := client.ApplyConfig(admintest.Deadline(t), &adminv1.ApplyConfigRequest{Source: bad, Name: "dhcp.yaml"})
	texts := admintest.Violations(admintest.WantCode(t, err, codes.InvalidArgument))
	joined := strings.Join(texts, "\n")
	if len(texts) < 1 || !strings.Contains(joined, "dhcp.yaml:2:") {
		t.Errorf("got %q, want the problem of line 2", texts)
	}
	for _, text := range texts {
		if !strings.HasPrefix(text, "dhcp.yaml:") {
			t.Errorf("%q names no place", text)
		}
	}
	_, err = client.ApplyConfig(admintest.Deadline(t), &adminv1.ApplyConfigRequest{})
	admintest.WantCode(t, err, codes.InvalidArgument)
}

func TestApplyConfig_WrongRevision(t *testing.T) {
	client := adminv1.NewConfigServiceClient(admintest.Connect(t, admintest.Sample(t)))
	_, err := client.ApplyConfig(admintest.Deadline(t), &adminv1.ApplyConfigRequest{
		Source: smaller(), ExpectedRevision: proto.Uint64(7),
	})
	s := admintest.WantCode(t, err, codes.FailedPrecondition)
	if got := admintest.Precondition(s); got != "REVISION" {
		t.Errorf("precondition %q, want REVISION", got)
	}
}

func TestApplyConfig_UnchangedIsNotANewRevision(t *testing.T) {
	client := adminv1.NewConfigServiceClient(admintest.Connect(t, admintest.Sample(t)))
	resp, err := client.ApplyConfig(admintest.Deadline(t), &adminv1.ApplyConfigRequest{Source: admintest.Source})
	if err != nil || resp.GetRevision() != 1 || !resp.GetUnchanged() {
		t.Errorf("got %v, %v, want revision 1, unchanged", resp, err)
	}
}

func TestApplyConfig_ValidateOnly(t *testing.T) {
	c := admintest.Sample(t)
	client := adminv1.NewConfigServiceClient(admintest.Connect(t, c))
	_, err := client.ApplyConfig(admintest.Deadline(t), &adminv1.ApplyConfigRequest{Source: smaller(), ValidateOnly: true})
	if err != nil {
		t.Fatal(err)
	}
	c.Read(func(v storage.View) {
		if v.Revision() != 1 {
			t.Errorf("revision %d, want 1: nothing was to be changed", v.Revision())
		}
	})
}

func TestApplyConfig_Race(t *testing.T) {
	for name, c := range map[string]struct {
		expected *uint64
		code     codes.Code
	}{
		"lost with an expected revision": {proto.Uint64(1), codes.FailedPrecondition},
		"would undo what won":            {nil, codes.FailedPrecondition},
	} {
		t.Run(name, func(t *testing.T) {
			cluster := admintest.Sample(t)
			client := adminv1.NewConfigServiceClient(admintest.Connect(t, cluster))
			cluster.Before(func() {
				conf, err := admintest.Parse(admintest.Source + "  - prefix: 10.69.0.0/24\n")
				if err != nil {
					t.Error(err)
				}
				cluster.Configure(conf, "somebody else's")
			})
			_, err := client.ApplyConfig(admintest.Deadline(t), &adminv1.ApplyConfigRequest{
				Source: smaller(), ExpectedRevision: c.expected, Protect: true,
			})
			admintest.WantCode(t, err, c.code)
		})
	}
}

func TestRollbackConfig(t *testing.T) {
	client := adminv1.NewConfigServiceClient(admintest.Connect(t, admintest.Sample(t)))
	if _, err := client.ApplyConfig(admintest.Deadline(t), &adminv1.ApplyConfigRequest{Source: smaller()}); err != nil {
		t.Fatal(err)
	}
	resp, err := client.RollbackConfig(admintest.Deadline(t), &adminv1.RollbackConfigRequest{Revision: 1})
	if err != nil || resp.GetRevision() != 3 {
		t.Fatalf("got %v, %v, want revision 3", resp, err)
	}
	got, err := client.GetConfig(admintest.Deadline(t), &adminv1.GetConfigRequest{})
	if err != nil || textOf(t, got.GetRevision(), 3) != admintest.Source ||
		got.GetRevision().GetComment() != "rollback to revision 1" {
		t.Errorf("got %v, %v, want the first text again", got, err)
	}
	_, err = client.RollbackConfig(admintest.Deadline(t), &adminv1.RollbackConfigRequest{Revision: 42})
	admintest.WantCode(t, err, codes.NotFound)
}

func TestDiffConfig_NamesStrandedLeases(t *testing.T) {
	client := adminv1.NewConfigServiceClient(admintest.Connect(t, admintest.Sample(t)))
	d, err := client.DiffConfig(admintest.Deadline(t), &adminv1.DiffConfigRequest{Source: smaller(), Name: "dhcp.yaml"})
	if err != nil {
		t.Fatal(err)
	}
	if d.GetRevision() != 1 || len(d.GetChanges()) == 0 {
		t.Errorf("got %v, want changes against revision 1", d)
	}
	if len(d.GetStranded()) != 1 || d.GetStranded()[0].GetLease().GetHostname() != "camera" ||
		d.GetStranded()[0].GetReason() == "" || d.GetStrandedCount() != 1 {
		t.Errorf("stranded %v, want the camera with a reason", d.GetStranded())
	}
	d, err = client.DiffConfig(admintest.Deadline(t), &adminv1.DiffConfigRequest{Source: admintest.Source})
	if err != nil || len(d.GetChanges())+len(d.GetStranded()) != 0 {
		t.Errorf("got %v, %v, want no difference to itself", d, err)
	}
}

func TestConfig_BeforeTheFirst(t *testing.T) {
	conn := admintest.Connect(t, admintest.New(t))
	configs := adminv1.NewConfigServiceClient(conn)
	_, err := configs.GetConfig(admintest.Deadline(t), &adminv1.GetConfigRequest{})
	admintest.WantCode(t, err, codes.NotFound)
	_, err = adminv1.NewReservationServiceClient(conn).CreateReservation(admintest.Deadline(t), admintest.ScannerRequest("10.67.0.101"))
	admintest.WantCode(t, err, codes.FailedPrecondition)
	subnets, err := adminv1.NewSubnetServiceClient(conn).ListSubnets(admintest.Deadline(t), &adminv1.ListSubnetsRequest{})
	if err != nil || len(subnets.GetSubnets()) != 0 {
		t.Errorf("got %v, %v, want no subnets", subnets, err)
	}
	resp, err := configs.ApplyConfig(admintest.Deadline(t), &adminv1.ApplyConfigRequest{
		Source: admintest.Source, ExpectedRevision: proto.Uint64(0),
	})
	if err != nil || resp.GetRevision() != 1 {
		t.Errorf("got %v, %v, want revision 1", resp, err)
	}
}

// Release 0.4.0 stored such texts, before template became the key of an entry.
func TestRollbackConfig_SubOptionNamedTemplate(t *testing.T) {
	client := adminv1.NewConfigServiceClient(admintest.Connect(t, admintest.Sample(t)))
	text := strings.Replace(admintest.Source, "options:\n", `option-definitions: [{name: kiosk, code: 230, space: kiosk}]
option-spaces: [{name: kiosk, options: [{name: template, code: 5, type: text}]}]
options:
  kiosk: {template: lobby.html}
`, 1)
	for _, source := range []string{text, admintest.Source} {
		_, err := client.ApplyConfig(admintest.Deadline(t), &adminv1.ApplyConfigRequest{Source: source})
		admintest.WantCode(t, err, codes.OK)
	}
	_, err := client.RollbackConfig(admintest.Deadline(t), &adminv1.RollbackConfigRequest{Revision: 2})
	admintest.WantCode(t, err, codes.OK)
	got, err := client.GetConfig(admintest.Deadline(t), &adminv1.GetConfigRequest{})
	if err != nil || textOf(t, got.GetRevision(), 4) != text {
		t.Errorf("got %v, %v, want the text of revision 2", got, err)
	}
}
