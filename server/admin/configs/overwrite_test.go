package configs_test

import (
	"strings"
	"testing"
	"unicode/utf8"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	"port67/internal/feature"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/storage"
)

// Other users' changes since a text's base revision are undone only on request, regardless of how the base is
// determined.
func TestApplyConfig_WhatOthersWrote(t *testing.T) {
	line := func(revision string) string { return "# Revision " + revision + " of the configuration\n" }
	for name, c := range map[string]struct {
		req  *adminv1.ApplyConfigRequest
		lost int // 0: the text is applied
	}{
		"made from the one before":        {&adminv1.ApplyConfigRequest{Source: line("1") + smaller()}, 1},
		"like the one before":             {&adminv1.ApplyConfigRequest{Source: smaller(), Protect: true}, 1},
		"without protect":                 {&adminv1.ApplyConfigRequest{Source: smaller()}, 0},
		"only checked":                    {&adminv1.ApplyConfigRequest{Source: smaller(), Protect: true, ValidateOnly: true}, 1},
		"permitted":                       {&adminv1.ApplyConfigRequest{Source: smaller(), Protect: true, Overwrite: true}, 0},
		"made from the present one":       {&adminv1.ApplyConfigRequest{Source: line("2") + smaller()}, 0},
		"the caller has seen it":          {&adminv1.ApplyConfigRequest{Source: smaller(), ExpectedRevision: proto.Uint64(2)}, 0},
		"the text knows better":           {&adminv1.ApplyConfigRequest{Source: line("1") + smaller(), ExpectedRevision: proto.Uint64(2)}, 1},
		"made from one that is forgotten": {&adminv1.ApplyConfigRequest{Source: line("77") + smaller()}, 1},
		"has it, too":                     {&adminv1.ApplyConfigRequest{Source: smaller() + admintest.TheirSubnet + admintest.TheirHost, Protect: true}, 0},
		"takes its client away":           {&adminv1.ApplyConfigRequest{Source: line("1") + smaller() + admintest.TheirSubnet}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			cluster := admintest.Sample(t)
			admintest.ApplyAsColleague(t, cluster, admintest.Source+admintest.TheirSubnet+admintest.TheirHost)
			client := adminv1.NewConfigServiceClient(admintest.Connect(t, cluster))
			diff, err := client.DiffConfig(admintest.Deadline(t), &adminv1.DiffConfigRequest{
				Source: c.req.GetSource(), ExpectedRevision: c.req.ExpectedRevision,
			})
			permitted := c.req.GetOverwrite() || name == "without protect"
			if err != nil || len(diff.GetOverwritten()) != c.lost && !permitted {
				t.Errorf("compared: got %v, %v, want %d of others", diff.GetOverwritten(), err, c.lost)
			}
			_, err = client.ApplyConfig(admintest.Deadline(t), c.req)
			if c.lost == 0 {
				admintest.WantCode(t, err, codes.OK)
				return
			}
			s := admintest.WantCode(t, err, codes.FailedPrecondition)
			lost := admintest.Detail[*errdetails.PreconditionFailure](s).GetViolations()
			if len(lost) != c.lost || lost[0].GetType() != "OVERWRITE" || !strings.Contains(s.Message(), "10.69.0.0/24") ||
				!strings.Contains(s.Message(), "set overwrite") {
				t.Errorf("got %s, %v", s.Message(), lost)
			}
		})
	}
}

// A user who applies one file after another may go back to the first, because all are the user's own work. A
// reservation that was added in between is in none of the files, so it must not be lost. It is a record, so only
// the file without its subnet is refused. That holds at every level with records.
func TestApplyConfig_BackToAnEarlierFile(t *testing.T) {
	for _, level := range []uint32{feature.Records, storage.Level} {
		conn := admintest.Connect(t, admintest.SampleAt(t, level))
		client, reservations := adminv1.NewConfigServiceClient(conn), adminv1.NewReservationServiceClient(conn)
		apply := func(text string, want codes.Code) {
			t.Helper()
			_, err := client.ApplyConfig(admintest.Deadline(t), &adminv1.ApplyConfigRequest{Source: text, Protect: true})
			admintest.WantCode(t, err, want)
		}
		first, second := smaller(), smaller()+admintest.TheirSubnet
		apply(first, codes.OK)
		apply(second, codes.OK)
		apply(first, codes.OK)
		apply(second, codes.OK)
		_, err := reservations.CreateReservation(admintest.Deadline(t), &adminv1.CreateReservationRequest{
			Reservation: &adminv1.Reservation{Address: "10.69.0.7", Hardware: []string{"02:67:00:00:00:07"}},
		})
		admintest.WantCode(t, err, codes.OK)
		apply(second, codes.OK)
		apply(first, codes.FailedPrecondition)
		got, err := reservations.ListReservations(admintest.Deadline(t), &adminv1.ListReservationsRequest{Subnet: "10.69.0.0/24"})
		if err != nil || len(got.GetReservations()) != 1 {
			t.Errorf("level %d: got %v, %v, want the reservation", level, got, err)
		}
	}
}

// A rollback undoes the caller's own changes without confirmation, and lists the changes of other users.
func TestRollbackConfig_WhatOthersWrote(t *testing.T) {
	cluster := admintest.Sample(t)
	client := adminv1.NewConfigServiceClient(admintest.Connect(t, cluster))
	apply := func(text string) {
		t.Helper()
		req := &adminv1.ApplyConfigRequest{Source: text, Overwrite: true}
		_, err := client.ApplyConfig(admintest.Deadline(t), req)
		admintest.WantCode(t, err, codes.OK)
	}
	apply(admintest.Source + "  - prefix: 10.70.0.0/24\n")
	_, err := client.RollbackConfig(admintest.Deadline(t), &adminv1.RollbackConfigRequest{Revision: 1, Protect: true})
	admintest.WantCode(t, err, codes.OK)

	admintest.ApplyAsColleague(t, cluster, admintest.Source+admintest.TheirSubnet)
	apply(admintest.Source + admintest.TheirSubnet + admintest.TheirHost + "  - prefix: 10.70.0.0/24\n")
	diff, err := client.DiffConfig(admintest.Deadline(t), &adminv1.DiffConfigRequest{RollbackRevision: 1})
	if err != nil || len(diff.GetOverwritten()) != 1 || diff.GetOverwritten()[0].GetPath() != "subnet 10.69.0.0/24" ||
		diff.GetOverwritten()[0].GetAuthor() != "test" || diff.GetOverwritten()[0].GetRevision() != 4 {
		t.Errorf("got %v, %v, want the subnet of the colleague", diff.GetOverwritten(), err)
	}
	_, err = client.RollbackConfig(admintest.Deadline(t), &adminv1.RollbackConfigRequest{Revision: 1, ValidateOnly: true})
	admintest.WantCode(t, err, codes.OK) // without protect
	req := &adminv1.RollbackConfigRequest{Revision: 1, Protect: true}
	_, err = client.RollbackConfig(admintest.Deadline(t), req)
	s := admintest.WantCode(t, err, codes.FailedPrecondition)
	if !strings.Contains(s.Message(), "revision 1: ") || !strings.Contains(s.Message(), "subnet 10.69.0.0/24") {
		t.Errorf("got %s", s.Message())
	}
	req.Overwrite = true
	_, err = client.RollbackConfig(admintest.Deadline(t), req)
	admintest.WantCode(t, err, codes.OK)
}

// The state may contain a text that is not UTF-8. All calls work with it, and new revisions are UTF-8.
func TestConfig_TextInLatin1(t *testing.T) {
	cluster := admintest.Sample(t)
	old := "# B\xfcro \x80\n" + admintest.Source
	conf, err := admintest.Parse(admintest.Source)
	if err != nil {
		t.Fatal(err)
	}
	cluster.Configure(conf, old)
	conn := admintest.Connect(t, cluster)
	client := adminv1.NewConfigServiceClient(conn)
	got, err := client.GetConfig(admintest.Deadline(t), &adminv1.GetConfigRequest{})
	if want := "# Büro \u0080\n" + admintest.Source; err != nil || textOf(t, got.GetRevision(), 2) != want {
		t.Fatalf("got %v, %v", got, err)
	}
	source := got.GetRevision().GetSource()
	same, err := client.ApplyConfig(admintest.Deadline(t), &adminv1.ApplyConfigRequest{Source: source})
	if err != nil || !same.GetUnchanged() {
		t.Errorf("got %v, %v, want the text as it was shown to change nothing", same, err)
	}
	if _, err := client.ListRevisions(admintest.Deadline(t), &adminv1.ListRevisionsRequest{}); err != nil {
		t.Error(err)
	}
	diff, err := client.DiffConfig(admintest.Deadline(t), &adminv1.DiffConfigRequest{Source: source})
	if err != nil || len(diff.GetChanges()) != 0 {
		t.Errorf("got %v, %v, want no change", diff, err)
	}
	reservations := adminv1.NewReservationServiceClient(conn)
	_, err = reservations.DeleteReservation(admintest.Deadline(t), &adminv1.DeleteReservationRequest{Key: "10.67.0.100"})
	if err != nil { // The reservation is in the file, so its deletion edits the text.
		t.Error(err)
	}
	if _, err := client.RollbackConfig(admintest.Deadline(t), &adminv1.RollbackConfigRequest{Revision: 2}); err != nil {
		t.Error(err)
	}
	cluster.Read(func(v storage.View) {
		history := v.History()
		if len(history) != 4 || history[1].Source != old {
			t.Fatalf("%d revisions", len(history))
		}
		for _, h := range history[2:] {
			if !utf8.ValidString(h.Source) || !strings.HasPrefix(h.Source, "# Büro") {
				t.Errorf("revision %d: %q", h.Revision, h.Source)
			}
		}
	})
}

// The settings for two classes are not part of the settings for the first of them.
func TestDiffConfig_ClassesThatBeginAlike(t *testing.T) {
	const (
		head = "classes: [{name: phones, test: 'true'}, {name: tablets, test: 'true'}]\n" +
			"subnets:\n  - prefix: 10.67.0.0/24\n    by-class:\n"
		one = "      - {classes: [phones], lease: {default: 1h}}\n"
	)
	both := func(lease string) string {
		return "      - {classes: [phones, tablets], lease: {default: " + lease + "}}\n"
	}
	cluster := admintest.Sample(t)
	admintest.ApplyAsColleague(t, cluster, head+both("2h"))
	admintest.ApplyAsColleague(t, cluster, head+one+both("2h"))
	client := adminv1.NewConfigServiceClient(admintest.Connect(t, cluster))
	diff, err := client.DiffConfig(admintest.Deadline(t), &adminv1.DiffConfigRequest{
		Source: head + one + both("3h"), ExpectedRevision: proto.Uint64(2),
	})
	if err != nil || len(diff.GetChanges()) != 1 || len(diff.GetOverwritten()) != 0 {
		t.Errorf("got %v, %v, want one change that overwrites nothing", diff, err)
	}
	admintest.ApplyAsColleague(t, cluster, head+one+both("3h"))
	list, err := client.ListRevisions(admintest.Deadline(t), &adminv1.ListRevisionsRequest{Changes: true})
	const want = "lease.default for phones, tablets of 10.67.0.0/24 changed from 2h to 3h"
	if err != nil || !strings.Contains(list.String(), want) {
		t.Errorf("got %v, %v, want %q", list, err, want)
	}
}

// A job goes on editing the file that it has applied with an earlier release. A revision without a mark is
// no file once all nodes mark files.
func TestApplyConfig_FileOfAnEarlierRelease(t *testing.T) {
	older := admintest.SampleAt(t, feature.Dates-1)
	finalized, _ := admintest.SampleWithCalendar(t)
	for c, want := range map[*admintest.Cluster]codes.Code{older: codes.OK, finalized: codes.FailedPrecondition} {
		file := admintest.Source + admintest.TheirSubnet + "    pools: [10.69.0.10-10.69.0.19]\n"
		conf, err := admintest.Parse(file)
		if err != nil {
			t.Fatal(err)
		}
		client := adminv1.NewConfigServiceClient(admintest.Connect(t, c))
		_, err = client.ApplyConfig(admintest.Deadline(t), &adminv1.ApplyConfigRequest{
			Source: "# Revision 1 of the configuration\n" + admintest.Source + "# an edit\n",
		})
		admintest.WantCode(t, err, codes.OK)
		var author string
		c.Read(func(v storage.View) { author = v.History()[1].Author })
		c.Apply(storage.SetConfig{Expected: 2, Config: conf, Source: file, Author: author})
		_, err = client.ApplyConfig(admintest.Deadline(t), &adminv1.ApplyConfigRequest{
			Source: strings.Replace(file, "10.69.0.19", "10.69.0.99", 1), Protect: true,
		})
		admintest.WantCode(t, err, want)
	}
}
