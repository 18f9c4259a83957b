package reservations_test

import (
	"strings"
	"testing"

	"google.golang.org/grpc/codes"

	"port67/internal/feature"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/storage"
)

// copiedOffice has the reservation 5=a of tableOf.
func copiedOffice() string {
	return officeWith("10.67.2.0/24, reservations: [{address: 10.67.2.5, hardware: '02:67:00:00:01:0a'}]")
}

func TestOwner_ACopiedRecordEndsWithItsLine(t *testing.T) {
	for name, c := range map[string]struct{ source, next, want string }{
		"deleted":     {"", officeWith("10.67.2.0/24"), "6=b"},
		"moved":       {"", strings.Replace(copiedOffice(), "2.5", "2.9", 1), "6=b"},
		"new card":    {"", strings.Replace(copiedOffice(), ":0a", ":0c", 1), "6=b"},
		"new mask":    {"", strings.Replace(copiedOffice(), "/24,", "/23,", 1), "5=a 6=b"},
		"refused":     {"", officeWith("10.67.2.0/24, relays: [10.67.2.6]"), "5=a 6=b"},
		"of a source": {"a", officeWith("10.67.2.0/24"), "5=a 6=b"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newSourceRig(t, "{name: a}")
			r.must(c.source, "5=a 6=b")
			r.change(copiedOffice())
			said := r.change(c.next)
			r.want(c.source, c.want)
			if c.want == "6=b" && !strings.Contains(said, "labels: 10.67.2.5") {
				t.Errorf("got %s, want a warning about the deletion", said)
			}
		})
	}
}

func TestOwner_PreviewsAndRollbacksKeepACopiedRecord(t *testing.T) {
	r := newSourceRig(t, "")
	r.change(officeWith("10.67.2.0/24"))
	r.must("", "5=a")
	r.change(copiedOffice())
	configs := adminv1.NewConfigServiceClient(r.conn)
	diff, err := configs.DiffConfig(admintest.Deadline(t), &adminv1.DiffConfigRequest{Source: officeWith("10.67.2.0/24"), Rehearse: true})
	if len(diff.GetRehearsal().GetGroups()) == 0 {
		t.Errorf("got %v, %v, want that the device notices the change", diff, err)
	}
	_, err = configs.ApplyConfig(admintest.Deadline(t), &adminv1.ApplyConfigRequest{Source: officeWith("10.67.2.0/24"), ValidateOnly: true})
	admintest.WantCode(t, err, codes.OK)
	_, err = configs.RollbackConfig(admintest.Deadline(t), &adminv1.RollbackConfigRequest{Revision: diff.GetRevision() - 1})
	admintest.WantCode(t, err, codes.OK)
	r.want("", "5=a")
}

func TestFinalize_NamesTheReservationsThatItDeletes(t *testing.T) {
	for last, cards := range map[string][2]string{"/25": {"0a", "b"}, "/24": {"0b", "a"}, "/26": {"0a", "b"}} {
		older := admintest.SampleAt(t, feature.Together-1)
		r := sourceRigOf(t, older, "")
		for _, step := range [][2]string{{"/24", "0a"}, {"/25", "0b"}} {
			r.change(officeWith("10.67.2.0" + step[0]))
			_, err := r.records.CreateReservation(admintest.Deadline(t), &adminv1.CreateReservationRequest{
				Reservation: &adminv1.Reservation{Address: "10.67.2.5", Hardware: []string{"02:67:00:00:01:" + step[1]}},
			})
			admintest.WantCode(t, err, codes.OK)
		}
		r.change(officeWith("10.67.2.0" + last))
		for _, m := range older.Status().Members {
			m.Node.Level = feature.Together
			older.Apply(storage.PutNode{Node: m.Node})
		}
		resp, err := adminv1.NewClusterServiceClient(r.conn).FinalizeUpgrade(admintest.Deadline(t),
			&adminv1.FinalizeUpgradeRequest{ValidateOnly: true})
		got := strings.Join(resp.GetWarnings(), "\n")
		if !strings.Contains(got, cards[0]+", because") || strings.Contains(got, "work again") != (last == "/26") {
			t.Errorf("%s: got %q, %v, want the deletion for the card %s", last, got, err, cards[0])
		}
		older.Apply(storage.SetLevel{Level: feature.Together})
		r.want("", "5="+cards[1])
	}
}

func TestComment_GivesARecordAndItsOwnRevision(t *testing.T) {
	r := newSourceRig(t, "")
	r.change(officeWith("10.67.2.0/24"))
	var want uint64
	r.Read(func(v storage.View) { want = v.Revision() })
	for _, dry := range []bool{true, false} {
		made, err := r.records.CreateReservation(admintest.Deadline(t), &adminv1.CreateReservationRequest{
			Reservation: &adminv1.Reservation{Address: "10.67.2.5", Hardware: []string{"02:67:00:00:01:0a"}},
			Comment:     "new till", ValidateOnly: dry,
		})
		if err != nil || made.GetRevision() != want {
			t.Fatalf("got %v, %v, want revision %d", made, err, want)
		}
		want++
	}
	r.must("", "5=b")
	r.want("", "5=b")
}

func TestOwner_AManagedRecord(t *testing.T) {
	for name, settings := range map[string]string{"manual": "", "with a boot file": `{"boot_file":"till.efi"}`} {
		t.Run(name, func(t *testing.T) {
			r := newSourceRig(t, "{name: a}")
			made, err := r.records.CreateReservation(admintest.Deadline(t), &adminv1.CreateReservationRequest{
				Reservation: &adminv1.Reservation{Address: "10.67.2.5", Hardware: []string{"02:67:00:00:01:0a"}},
				Settings:    settings,
			})
			admintest.WantCode(t, err, codes.OK)
			resp, err := r.records.ChangeReservations(admintest.Deadline(t), &adminv1.ChangeReservationsRequest{
				Changes: []*adminv1.ReservationChange{{Reservation: made.GetReservation(), Managed: true}},
			})
			if err != nil || !strings.Contains(resp.GetReservations()[0].GetSettings(), settings) {
				t.Fatalf("got %v, %v, want the settings %s", resp, err, settings)
			}
			for _, source := range []string{"a", ""} {
				for _, rows := range []string{"5=a", "5=b", "6=a"} {
					r.must(source, rows)
					r.want("", "5=a")
				}
			}
		})
	}
}

func TestOwner_ASourceNamesTheProgram(t *testing.T) {
	r := newSourceRig(t, "{name: a}")
	host := &adminv1.Reservation{Address: "10.67.2.5", Hardware: []string{"02:67:00:00:01:0a"}, Note: "till"}
	_, err := r.records.ChangeReservations(admintest.Deadline(t), &adminv1.ChangeReservationsRequest{
		Changes: []*adminv1.ReservationChange{{Reservation: host, Managed: true}},
	})
	admintest.WantCode(t, err, codes.OK)
	const want = "a program manages the reservation"
	if got := rowsOf(r.must("a", "5=a")); !strings.Contains(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
