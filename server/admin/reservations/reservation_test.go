package reservations_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/fieldmaskpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"port67/internal/feature"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/storage"
	"port67/storage/lease"
)

// scanner returns a reservation for a client that has none yet.
func scanner(subnet, address string) *adminv1.Reservation {
	return &adminv1.Reservation{Subnet: subnet, Address: address, Hardware: []string{"02:67:00:00:00:02"}}
}

// A reservation with a comment is a record at every feature level that has records.
func TestCreateReservation(t *testing.T) {
	for _, level := range []uint32{feature.Records, storage.Level} {
		cluster := admintest.SampleAt(t, level)
		author := admintest.User() + " via socket"
		now := timestamppb.New(cluster.Wall(lease.Genesis))
		createReservation(t, cluster, &adminv1.Reservation{
			Subnet: "10.67.0.0/16", Address: "10.67.0.101", Hardware: []string{"02:67:00:00:00:02"}, Hostname: "scanner",
			Number: 1, RecordRevision: 1, CreatedBy: author, CreateTime: now, ChangedBy: author, ChangeTime: now,
		})
	}
}

// createReservation creates a reservation with a comment, and expects want and a revision with that comment.
func createReservation(t *testing.T, cluster *admintest.Cluster, want *adminv1.Reservation) {
	conn := admintest.Connect(t, cluster)
	client := adminv1.NewReservationServiceClient(conn)
	req := admintest.ScannerRequest("10.67.0.101")
	req.Comment = "for floor 3"
	resp, err := client.CreateReservation(admintest.Deadline(t), req)
	if err != nil || resp.GetRevision() != 2 {
		t.Fatalf("got %v, %v, want revision 2", resp, err)
	}
	if !proto.Equal(want, resp.GetReservation()) {
		t.Errorf("got %v, want %v", resp.GetReservation(), want)
	}
	list, err := client.ListReservations(admintest.Deadline(t), &adminv1.ListReservationsRequest{})
	if err != nil || len(list.GetReservations()) != 2 || list.GetRevision() != 2 {
		t.Fatalf("got %v, %v, want both reservations", list, err)
	}
	if o := list.GetReservations()[0].GetOptions(); len(o) != 1 || o[0].GetName() != "log-servers" ||
		o[0].GetValue() != "10.67.0.9" {
		t.Errorf("options %v, want those of the file kept", o)
	}
	got, err := adminv1.NewConfigServiceClient(conn).GetConfig(admintest.Deadline(t), &adminv1.GetConfigRequest{})
	if err != nil || got.GetRevision().GetComment() != "for floor 3" {
		t.Fatalf("got %v, %v, want the comment kept", got, err)
	}
	if _, err := admintest.Parse(got.GetRevision().GetSource()); err != nil {
		t.Errorf("the text written anew: %v\n%s", err, got.GetRevision().GetSource())
	}
}

// A DUID can be given as a client identifier, and then serves as the reservation's key.
func TestCreateReservation_ByDUID(t *testing.T) {
	cluster := admintest.Sample(t)
	client := adminv1.NewReservationServiceClient(admintest.Connect(t, cluster))
	want := &adminv1.Reservation{
		Subnet: "10.67.0.0/16", Address: "10.67.0.102", ClientId: []string{"01026700000009", "duid:00030001026700000009"},
	}
	made, err := client.CreateReservation(admintest.Deadline(t), &adminv1.CreateReservationRequest{Reservation: want})
	got := made.GetReservation()
	if err != nil || got.GetNumber() != 1 || got.GetCreatedBy() == "" || !got.GetCreateTime().IsValid() {
		t.Fatalf("got %v, %v, want a record", made, err)
	}
	want.Number, want.CreatedBy, want.CreateTime, want.ChangedBy = 1, got.GetCreatedBy(), got.GetCreateTime(), got.GetChangedBy()
	want.ChangeTime, want.RecordRevision = got.GetChangeTime(), got.GetRecordRevision()
	if !proto.Equal(want, got) {
		t.Fatalf("got %v, want %v", got, want)
	}
	_, err = client.DeleteReservation(admintest.Deadline(t), &adminv1.DeleteReservationRequest{Key: "duid:00030001026700000009"})
	if err != nil {
		t.Errorf("not found by its DUID: %v", err)
	}
}

func TestCreateReservation_Refused(t *testing.T) {
	client := adminv1.NewReservationServiceClient(admintest.Connect(t, admintest.Sample(t)))
	for name, c := range map[string]struct {
		r    *adminv1.Reservation
		code codes.Code
		text string
	}{
		"none":           {nil, codes.InvalidArgument, "reservation"},
		"no identifier":  {&adminv1.Reservation{Address: "10.67.0.101"}, codes.InvalidArgument, "no identifier"},
		"bad address":    {scanner("", "x"), codes.InvalidArgument, "address"},
		"bad hardware":   {&adminv1.Reservation{Hardware: []string{"02:67"}}, codes.InvalidArgument, "hardware"},
		"bad client id":  {&adminv1.Reservation{ClientId: []string{"xyz"}}, codes.InvalidArgument, "client identifier"},
		"no subnet":      {&adminv1.Reservation{Hardware: []string{"02:67:00:00:00:02"}}, codes.InvalidArgument, "subnet"},
		"unknown subnet": {scanner("10.9.0.0/16", ""), codes.NotFound, "10.9.0.0/16"},
		"outside":        {scanner("", "10.9.0.1"), codes.InvalidArgument, "10.9.0.1"},
		"address taken":  {scanner("", "10.67.0.100"), codes.InvalidArgument, "10.67.0.100"},
		"identifier taken": {
			&adminv1.Reservation{Address: "10.67.0.101", Hardware: []string{"02:67:00:00:00:01"}},
			codes.InvalidArgument, "02:67:00:00:00:01",
		},
		"options": {
			&adminv1.Reservation{
				Address: "10.67.0.101", Hardware: []string{"02:67:00:00:00:02"}, Options: []*adminv1.Option{{Code: 7}},
			},
			codes.InvalidArgument, "options",
		},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := client.CreateReservation(admintest.Deadline(t), &adminv1.CreateReservationRequest{Reservation: c.r})
			s := admintest.WantCode(t, err, c.code)
			if text := s.Message() + strings.Join(admintest.Violations(s), " "); !strings.Contains(text, c.text) {
				t.Errorf("%q does not name %q", text, c.text)
			}
		})
	}
}

func TestUpdateReservation(t *testing.T) {
	for name, c := range map[string]struct {
		key   string
		to    *adminv1.Reservation
		paths []string
		want  *adminv1.Reservation
	}{
		"hostname by address": {
			"10.67.0.100", &adminv1.Reservation{Hostname: "plotter", Address: "10.67.0.7"}, []string{"hostname"},
			&adminv1.Reservation{Address: "10.67.0.100", Hardware: []string{"02:67:00:00:00:01"}, Hostname: "plotter"},
		},
		"address by hardware": {
			"02:67:00:00:00:01", &adminv1.Reservation{Address: "10.67.0.102"}, []string{"address"},
			&adminv1.Reservation{Address: "10.67.0.102", Hardware: []string{"02:67:00:00:00:01"}, Hostname: "printer"},
		},
		"identifier exchanged": {
			"10.67.0.100", &adminv1.Reservation{ClientId: []string{"ff0102"}}, []string{"hardware", "client_id"},
			&adminv1.Reservation{Address: "10.67.0.100", ClientId: []string{"ff0102"}, Hostname: "printer"},
		},
		"hostname taken away": {
			"10.67.0.100", &adminv1.Reservation{}, []string{"hostname", "rarp"},
			&adminv1.Reservation{Address: "10.67.0.100", Hardware: []string{"02:67:00:00:00:01"}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			client := adminv1.NewReservationServiceClient(admintest.Connect(t, admintest.Sample(t)))
			resp, err := client.UpdateReservation(admintest.Deadline(t), &adminv1.UpdateReservationRequest{
				Key: c.key, Reservation: c.to, UpdateMask: &fieldmaskpb.FieldMask{Paths: c.paths},
			})
			if err != nil {
				t.Fatal(err)
			}
			got := proto.CloneOf(resp.GetReservation())
			if len(got.GetOptions()) != 1 {
				t.Errorf("options %v, want the one of the file kept", got.GetOptions())
			}
			got.Options, c.want.Subnet = nil, "10.67.0.0/16"
			if !proto.Equal(c.want, got) {
				t.Errorf("got %v, want %v", got, c.want)
			}
		})
	}
}

func TestUpdateReservation_Refused(t *testing.T) {
	client := adminv1.NewReservationServiceClient(admintest.Connect(t, admintest.Sample(t)))
	for name, c := range map[string]struct {
		key  string
		path string
		code codes.Code
	}{
		"unknown":        {"10.67.0.99", "hostname", codes.NotFound},
		"unknown client": {"id:0102", "hostname", codes.NotFound},
		"not a key":      {"nobody", "hostname", codes.InvalidArgument},
		"not a field":    {"10.67.0.100", "subnet", codes.InvalidArgument},
		"invalid then":   {"10.67.0.100", "hardware", codes.InvalidArgument},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := client.UpdateReservation(admintest.Deadline(t), &adminv1.UpdateReservationRequest{
				Key: c.key, Reservation: &adminv1.Reservation{},
				UpdateMask: &fieldmaskpb.FieldMask{Paths: []string{c.path}},
			})
			admintest.WantCode(t, err, c.code)
		})
	}
	_, err := client.UpdateReservation(admintest.Deadline(t), &adminv1.UpdateReservationRequest{Key: "10.67.0.100"})
	admintest.WantCode(t, err, codes.InvalidArgument)
}

func TestDeleteReservation(t *testing.T) {
	client := adminv1.NewReservationServiceClient(admintest.Connect(t, admintest.Sample(t)))
	req := &adminv1.DeleteReservationRequest{Key: "10.67.0.100", ValidateOnly: true}
	resp, err := client.DeleteReservation(admintest.Deadline(t), req)
	if err != nil || resp.GetReservation().GetHostname() != "printer" || resp.GetRevision() != 1 {
		t.Fatalf("got %v, %v, want what would be deleted, at revision 1", resp, err)
	}
	req.ValidateOnly, req.ExpectedRevision = false, proto.Uint64(9)
	_, err = client.DeleteReservation(admintest.Deadline(t), req)
	admintest.WantCode(t, err, codes.FailedPrecondition)
	req.ExpectedRevision = proto.Uint64(1)
	if resp, err = client.DeleteReservation(admintest.Deadline(t), req); err != nil || resp.GetRevision() != 2 {
		t.Fatalf("got %v, %v, want revision 2", resp, err)
	}
	list, err := client.ListReservations(admintest.Deadline(t), &adminv1.ListReservationsRequest{})
	if err != nil || len(list.GetReservations()) != 0 {
		t.Errorf("got %v, %v, want none left", list, err)
	}
}

func TestReservation_KeyInSeveralSubnets(t *testing.T) {
	client := adminv1.NewReservationServiceClient(admintest.Connect(t, admintest.Sample(t)))
	_, err := client.CreateReservation(admintest.Deadline(t), &adminv1.CreateReservationRequest{
		Reservation: &adminv1.Reservation{Subnet: "10.68.0.0/24", Hardware: []string{"02:67:00:00:00:01"}},
	})
	if err != nil {
		t.Fatal(err)
	}
	_, err = client.DeleteReservation(admintest.Deadline(t), &adminv1.DeleteReservationRequest{Key: "02:67:00:00:00:01"})
	admintest.WantCode(t, err, codes.InvalidArgument)
	_, err = client.DeleteReservation(admintest.Deadline(t), &adminv1.DeleteReservationRequest{
		Key: "02:67:00:00:00:01", Subnet: "10.68.0.0/24",
	})
	if err != nil {
		t.Error(err)
	}
}

// Reservations for a place and global reservations can be created, updated, listed and deleted.
func TestReservation_PlacesAndGlobal_V4_087(t *testing.T) {
	client := adminv1.NewReservationServiceClient(admintest.Connect(t, admintest.Sample(t)))
	for _, r := range []*adminv1.Reservation{
		{Address: "10.67.0.101", CircuitId: []string{"text:ge-1"}, RemoteId: []string{"0a:0b", "0c"}, OneDevice: true},
		{Subnet: "global", Hardware: []string{"02:67:00:00:00:02", "0267.0000.0003"}, Hostname: "twin"},
	} {
		if _, err := client.CreateReservation(admintest.Deadline(t), &adminv1.CreateReservationRequest{Reservation: r}); err != nil {
			t.Fatal(err)
		}
	}
	resp, err := client.UpdateReservation(admintest.Deadline(t), &adminv1.UpdateReservationRequest{
		Key: "circuit-id:67652d31", Reservation: &adminv1.Reservation{RelayId: []string{"ff"}},
		UpdateMask: &fieldmaskpb.FieldMask{Paths: []string{"relay_id", "remote_id"}},
	})
	want := &adminv1.Reservation{
		Subnet: "10.67.0.0/16", Address: "10.67.0.101", CircuitId: []string{"67652d31"}, RelayId: []string{"ff"},
		OneDevice: true,
	}
	if err != nil || !proto.Equal(want, resp.GetReservation()) {
		t.Errorf("got %v, %v, want %v", resp.GetReservation(), err, want)
	}
	list, err := client.ListReservations(admintest.Deadline(t), &adminv1.ListReservationsRequest{Subnet: "global"})
	want = &adminv1.Reservation{
		Subnet: "global", Hardware: []string{"02:67:00:00:00:02", "02:67:00:00:00:03"}, Hostname: "twin",
	}
	if err != nil || len(list.GetReservations()) != 1 || !proto.Equal(want, list.GetReservations()[0]) {
		t.Errorf("got %v, %v, want %v", list.GetReservations(), err, want)
	}
	list, err = client.ListReservations(admintest.Deadline(t), &adminv1.ListReservationsRequest{Search: "67652D31"})
	if err != nil || len(list.GetReservations()) != 1 {
		t.Errorf("by circuit: %v, %v, want one", list.GetReservations(), err)
	}
	for _, key := range []string{"relay-id:ff", "02:67:00:00:00:03"} {
		if _, err := client.DeleteReservation(admintest.Deadline(t), &adminv1.DeleteReservationRequest{Key: key}); err != nil {
			t.Errorf("%s: %v", key, err)
		}
	}
	_, err = client.CreateReservation(admintest.Deadline(t), &adminv1.CreateReservationRequest{Reservation: &adminv1.Reservation{
		Address: "10.67.0.101", CircuitId: []string{"01"}, Hardware: []string{"02:67:00:00:00:02"},
	}})
	admintest.WantCode(t, err, codes.InvalidArgument)
}

func TestListReservations_Filters(t *testing.T) {
	client := adminv1.NewReservationServiceClient(admintest.Connect(t, admintest.Sample(t)))
	for name, c := range map[string]struct {
		req  *adminv1.ListReservationsRequest
		want []string
	}{
		"subnet":      {&adminv1.ListReservationsRequest{Subnet: "10.67.0.0/16"}, []string{"10.67.0.100"}},
		"other":       {&adminv1.ListReservationsRequest{Subnet: "10.68.0.0/24"}, nil},
		"by hostname": {&adminv1.ListReservationsRequest{Search: "PRINT"}, []string{"10.67.0.100"}},
		"by nothing":  {&adminv1.ListReservationsRequest{Search: "none such"}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			resp, err := client.ListReservations(admintest.Deadline(t), c.req)
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, r := range resp.GetReservations() {
				got = append(got, r.GetAddress())
			}
			if diff := cmp.Diff(c.want, got); diff != "" {
				t.Error(diff)
			}
		})
	}
	_, err := client.ListReservations(admintest.Deadline(t), &adminv1.ListReservationsRequest{Subnet: "10.99.0.0/16"})
	admintest.WantCode(t, err, codes.NotFound)
}

// A page token whose item was deleted from the file causes an error instead of ending the list. The token
// before the first record names no item, so the list goes on.
func TestListReservations_ChangedMeanwhile(t *testing.T) {
	for _, next := range []string{"file", "record"} {
		cluster := admintest.Sample(t)
		client := adminv1.NewReservationServiceClient(admintest.Connect(t, cluster))
		if next == "file" {
			admintest.ApplyAsColleague(t, cluster, admintest.Source+admintest.TheirSubnet+admintest.TheirHost)
		} else if _, err := client.CreateReservation(admintest.Deadline(t), admintest.ScannerRequest("10.67.0.101")); err != nil {
			t.Fatal(err)
		}
		first, err := client.ListReservations(admintest.Deadline(t), &adminv1.ListReservationsRequest{PageSize: 1})
		if err != nil || first.GetNextPageToken() == "" {
			t.Fatalf("got %v, %v, want the first of two pages", first, err)
		}
		_, err = client.DeleteReservation(admintest.Deadline(t), &adminv1.DeleteReservationRequest{Key: first.GetReservations()[0].GetAddress()})
		if err != nil {
			t.Fatal(err)
		}
		rest, err := client.ListReservations(admintest.Deadline(t), &adminv1.ListReservationsRequest{PageToken: first.GetNextPageToken()})
		if next == "file" {
			admintest.WantCode(t, err, codes.InvalidArgument)
		} else if got := rest.GetReservations(); err != nil || len(got) != 1 || got[0].GetAddress() != "10.67.0.101" {
			t.Errorf("got %v, %v, want the record", rest, err)
		}
	}
}

func TestSubnets_Usage(t *testing.T) {
	client := adminv1.NewSubnetServiceClient(admintest.Connect(t, admintest.Sample(t)))
	resp, err := client.ListSubnets(admintest.Deadline(t), &adminv1.ListSubnetsRequest{})
	if err != nil || len(resp.GetSubnets()) != 2 {
		t.Fatalf("got %v, %v, want two subnets", resp, err)
	}
	want := &adminv1.Usage{Size: 100, Used: 3, Free: 97, Bound: 1, Declined: 1, RandomMac: 1, Released: 1}
	if got := resp.GetSubnets()[0].GetUsage(); !proto.Equal(want, got) {
		t.Errorf("10.67.0.0/16: got %v, want %v", got, want)
	}
	want = &adminv1.Usage{Size: 10, Used: 1, Free: 9, Bound: 1, RandomMac: 1}
	if got := resp.GetSubnets()[1].GetUsage(); !proto.Equal(want, got) {
		t.Errorf("10.68.0.0/24: got %v, want %v", got, want)
	}
	page, err := client.ListSubnets(admintest.Deadline(t), &adminv1.ListSubnetsRequest{PageSize: 1})
	if err != nil || len(page.GetSubnets()) != 1 || page.GetNextPageToken() == "" {
		t.Fatalf("got %v, %v, want a page of one", page, err)
	}
	page, err = client.ListSubnets(admintest.Deadline(t), &adminv1.ListSubnetsRequest{PageToken: page.GetNextPageToken()})
	if err != nil || len(page.GetSubnets()) != 1 || page.GetSubnets()[0].GetPrefix() != "10.68.0.0/24" {
		t.Errorf("got %v, %v, want the second subnet", page, err)
	}
}

func TestGetSubnet_EffectiveSettings(t *testing.T) {
	client := adminv1.NewSubnetServiceClient(admintest.Connect(t, admintest.Sample(t)))
	resp, err := client.GetSubnet(admintest.Deadline(t), &adminv1.GetSubnetRequest{Prefix: "10.67.0.0/16"})
	if err != nil {
		t.Fatal(err)
	}
	set := resp.GetSubnet().GetSettings()
	if set.GetLeaseDefault().GetSeconds() != 3600 || set.GetT1Permille() != 500 || set.GetT2Permille() != 875 {
		t.Errorf("settings %v, want 1h, 500 and 875 ‰", set)
	}
	if set.GetMatch() != "strict" || !set.GetFirmwareHandover() || set.GetOneLeasePerClient() {
		t.Errorf("settings %v, want clients matched strictly, a handover by firmware and any number of leases", set)
	}
	got := map[string]string{}
	for _, o := range set.GetOptions() {
		got[o.GetName()] = o.GetValue()
	}
	want := map[string]string{"routers": "10.67.0.1", "domain-name": "example.org"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	if set.GetRapidCommit() || set.GetMinSecs().GetSeconds() != 0 || !set.GetEchoClientId() || !set.GetOptionOverload() ||
		set.GetMaxReplySize() != 1500 || set.GetBootp().GetLease() != nil || !set.GetBootp().GetShortRequests() {
		t.Errorf("settings %v, want the defaults", set)
	}
	_, err = client.GetSubnet(admintest.Deadline(t), &adminv1.GetSubnetRequest{Prefix: "10.99.0.0/16"})
	admintest.WantCode(t, err, codes.NotFound)
	_, err = client.GetSubnet(admintest.Deadline(t), &adminv1.GetSubnetRequest{Prefix: "nonsense"})
	admintest.WantCode(t, err, codes.InvalidArgument)
}
