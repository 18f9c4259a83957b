package reservations_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/fieldmaskpb"

	"port67/internal/feature"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/server/admin/api"
	"port67/server/admin/reservations"
	"port67/storage"
	"port67/storage/access"
)

// officeWith returns a configuration with one subnet, and a source.
func officeWith(subnet string) string {
	return "reservation-sources: [{name: a, subnets: [10.67.2.0/24]}]\nsubnets: [{prefix: " + subnet + "}]\n"
}

// change previews and applies a text, and returns the warnings followed by the error.
func (r *sourceRig) change(text string) string {
	configs := adminv1.NewConfigServiceClient(r.conn)
	diff, _ := configs.DiffConfig(admintest.Deadline(r.t), &adminv1.DiffConfigRequest{Source: text})
	_, err := configs.ApplyConfig(admintest.Deadline(r.t), &adminv1.ApplyConfigRequest{Source: text})
	return fmt.Sprintf("%s\nerror: %v", strings.Join(diff.GetWarnings(), "\n"), err)
}

func TestChange_RecordsAndFileAreValidatedTogether(t *testing.T) {
	const refused, accepted = "code = InvalidArgument", "error: <nil>"
	const router, own = "10.67.2.0/24, options: {routers: [10.67.2.5]}", "hardware: '02:67:00:00:01:0a'"
	for subnet, want := range map[string][2]string{
		router:                              {"will refuse this configuration, because 10.67.2.5 would be a router", refused},
		"10.67.2.0/24, relays: [10.67.2.5]": {"10.67.2.5 would be a router or relay agent", refused},
		"10.67.2.0/24, service-address: 10.67.2.5": {"10.67.2.5 would be a service address", refused},
		"10.67.2.0/25": {"10.67.2.127 would be a network or broadcast", refused},
		"10.67.2.0/26": {"no subnet, and so no effect: 10.67.2.127;", accepted},
		"10.67.2.0/23": {"the source a can still reserve only", accepted},

		router + ", reservations: [{address: 10.67.2.5, " + own + "}]":          {"this file reserves it", accepted},
		"10.67.2.0/24, reservations: [{address: 10.67.2.6, " + own + "}]":       {"one applies: 10.67.2.5;", accepted},
		"10.67.2.0/24, reservations: [{address: 10.67.2.5, client-id: text:x}]": {"in the file: 10.67.2.5", accepted},
	} {
		r := newSourceRig(t, "")
		r.change(officeWith("10.67.2.0/24"))
		r.must("", "5=a 127=b")
		if got := r.change(officeWith(subnet)); !strings.Contains(got, want[0]) || !strings.Contains(got, want[1]) {
			t.Errorf("%s: got\n%s\nwant %q", subnet, got, want)
		}
	}
}

func TestChange_ASourceWritesNothingAfterAnotherMask(t *testing.T) {
	r := newSourceRig(t, "{name: a}")
	r.must("a", "5=a")
	r.change(officeWith("10.67.2.0/23"))
	if got := r.must("a", "5=a"); got.GetSteps() != 0 {
		t.Errorf("got %v, want no change", got)
	}
	list, err := r.records.ListReservations(admintest.Deadline(t), &adminv1.ListReservationsRequest{Subnet: "10.67.2.0/23"})
	if all := list.GetReservations(); len(all) != 1 || all[0].GetSubnet() != "10.67.2.0/23" {
		t.Errorf("got %v, %v, want one reservation with the new prefix", all, err)
	}
}

func TestChange_AnAccountKeepsItsAddresses(t *testing.T) {
	r := newSourceRig(t, "")
	r.change(officeWith("10.67.3.0/24"))
	own := []netip.Prefix{netip.MustParsePrefix("10.67.3.0/24")}
	r.Apply(storage.PutAccount{Account: access.Account{Name: "desk", Role: access.Editor, Subnets: own}})
	got := r.change(officeWith("10.67.2.0/23, pools: [10.67.2.250-10.67.3.3]"))
	if want := "desk keeps its rights only for the addresses in 10.67.3.0/24"; !strings.Contains(got, want) {
		t.Errorf("got %s, want %q", got, want)
	}
	ctx := context.WithValue(t.Context(), api.CallerKey{}, api.Caller{Name: "desk", Role: access.Editor, Subnets: own})
	var s reservations.Service
	s.Cluster.Cluster = r.Cluster
	s.Log = slog.New(slog.DiscardHandler)
	for i, c := range []struct{ subnet, address, want string }{
		{"", "10.67.3.9", "10.67.3.9"}, {"10.67.3.0/24", "10.67.3.8", "10.67.3.8"}, {"10.67.3.0/24", "", "10.67.3.0"},
		{"", "10.67.2.9", ""}, {"10.67.3.0/24", "10.67.2.9", ""}, {"10.67.2.0/23", "", "10.67.3.1"},
		{"10.67.2.0/24", "", ""},
	} {
		made, err := s.CreateReservation(ctx, &adminv1.CreateReservationRequest{
			ChooseAddress: true,
			Reservation:   &adminv1.Reservation{Subnet: c.subnet, Address: c.address, ClientId: []string{fmt.Sprint("text:", i)}},
		})
		if got := made.GetReservation().GetAddress(); got != c.want {
			t.Errorf("%+v: got %q, %v", c, got, err)
		}
	}
	for address, want := range map[string]bool{"10.67.3.10": true, "10.67.2.10": false} {
		_, err := s.UpdateReservation(ctx, &adminv1.UpdateReservationRequest{
			Key: "10.67.3.9", Reservation: &adminv1.Reservation{Address: address}, ValidateOnly: true,
			UpdateMask: &fieldmaskpb.FieldMask{Paths: []string{"address"}},
		})
		if (err == nil) != want {
			t.Errorf("moving to %s: got %v, want success: %t", address, err, want)
		}
	}
}

func TestChange_ProtectCoversRecords(t *testing.T) {
	r := newSourceRig(t, "")
	r.change(officeWith("10.67.2.0/24"))
	r.must("", "5=a")
	configs := adminv1.NewConfigServiceClient(r.conn)
	for _, subnet := range []string{"10.67.3.0/24", "10.67.2.0/24, reservations: [{address: 10.67.2.5, client-id: text:x}]"} {
		admintest.ApplyProtected(t, configs, officeWith(subnet), codes.FailedPrecondition)
	}
	admintest.ApplyProtected(t, configs, officeWith("10.67.2.0/23"), codes.OK)
	r.must("a", "5=a")
	r.want("a", "5=a") // The source adopts the record, although the mask has changed.
}

func TestTable_AndTheBootFileOfAProgram(t *testing.T) {
	r := newSourceRig(t, "{name: a}")
	_, err := r.records.CreateReservation(admintest.Deadline(t), &adminv1.CreateReservationRequest{
		Reservation: &adminv1.Reservation{Address: "10.67.2.5", Hardware: []string{"02:67:00:00:01:0a"}},
		Settings:    `{"next_server": "10.67.0.8"}`,
	})
	admintest.WantCode(t, err, codes.OK)
	r.must("a", "5=a")
	r.want("", "5=a")
	r.must("", "5=b")
	r.want("", "5=a")
	_, err = r.records.ChangeReservations(admintest.Deadline(t), &adminv1.ChangeReservationsRequest{Changes: []*adminv1.ReservationChange{
		{Reservation: &adminv1.Reservation{Number: 1, Address: "10.67.2.5", Hardware: []string{"02:67:00:00:01:0b"}}},
	}})
	admintest.WantCode(t, err, codes.OK)
	r.Read(func(v storage.View) {
		if got, _ := v.Reservations().Get(1); len(got.Extras) != 1 || len(got.Extras[0]) > 0 {
			t.Errorf("got %v, want that another machine inherits the mark, but no boot server", got.Extras)
		}
	})
}

func TestChange_OwnOptionsOfARecord(t *testing.T) {
	for name, value := range map[string]string{"subnet-mask": "255.255.0.0", "routers": "10.67.0.7"} {
		r := newSourceRig(t, "")
		_, err := r.records.CreateReservation(admintest.Deadline(t), &adminv1.CreateReservationRequest{
			Reservation: &adminv1.Reservation{
				Address: "10.67.2.5", ClientId: []string{"text:x"}, Options: []*adminv1.Option{{Name: name, Value: value}},
			},
		})
		admintest.WantCode(t, err, codes.OK)
		got := fmt.Sprint(r.change(officeWith("10.67.2.0/24")), reservations.Findings(r.Read))
		if strings.Count(got, "its own mask or router") != 2 {
			t.Errorf("%s: got %s, want a warning before the change, and a finding afterwards", name, got)
		}
	}
}

func TestFinalize_NamesTheReservationsThatWorkAgain(t *testing.T) {
	older := admintest.SampleAt(t, feature.Together-1)
	r := sourceRigOf(t, older, "")
	r.change(officeWith("10.67.2.0/24"))
	r.must("", "5=a 200=b")
	r.change(officeWith("10.67.2.0/25"))
	r.must("", "6=c")
	for _, m := range older.Status().Members {
		m.Node.Level = feature.Together
		older.Apply(storage.PutNode{Node: m.Node})
	}
	resp, err := adminv1.NewClusterServiceClient(r.conn).FinalizeUpgrade(admintest.Deadline(t),
		&adminv1.FinalizeUpgradeRequest{ValidateOnly: true})
	if got := resp.GetWarnings(); len(got) != 1 || !strings.Contains(got[0], ": 10.67.2.5;") {
		t.Errorf("got %q, %v, want a warning about 10.67.2.5 alone", got, err)
	}
}
