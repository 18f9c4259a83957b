package admin_test

import (
	"strings"
	"testing"

	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/emptypb"

	"port67/internal/feature"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/storage"
)

// A dry run has the same status as the real call, and leaves the state as it is.
func TestDryRun_SameResult(t *testing.T) {
	low, high := admintest.SampleAt(t, feature.Records-1), admintest.Sample(t)
	const apply = adminv1.ConfigService_ApplyConfig_FullMethodName
	text := func(s string) proto.Message { return &adminv1.ApplyConfigRequest{Source: s} }
	const plain = "subnets: [{prefix: 10.67.0.0/16}]\n"
	const alone = "subnets: [{prefix: 10.67.0.0/16, without-quorum: {reservations: on}, reservations: [" +
		"{address: 10.67.9.1, hardware: '02:67:00:00:09:01'}"
	zoneKey := &adminv1.PutZoneKeyRequest{Key: &adminv1.ZoneKey{Name: "k", Algorithm: "hmac-sha256"}, Secret: make([]byte, 32)}
	receiverKey := &adminv1.PutReceiverKeyRequest{Name: "siem", Authorization: "Bearer x"}
	records := &adminv1.ChangeReservationsRequest{Changes: []*adminv1.ReservationChange{
		{Reservation: &adminv1.Reservation{Address: "10.67.9.7", Hardware: []string{"02:67:00:00:09:07"}}},
	}}
	account := &adminv1.CreateAccountRequest{Account: &adminv1.Account{Name: "eve", Role: adminv1.Role_ROLE_VIEWER}}
	token := func(name string) proto.Message { return &adminv1.CreateAPITokenRequest{Account: "eve", Name: name} }
	for i, c := range []struct {
		cluster *admintest.Cluster
		method  string
		req     proto.Message
		refusal string
	}{
		{low, apply, text(plain), ""},
		{low, apply, text(plain + "#" + strings.Repeat("x", 4<<20)), "more than 4 MiB"},
		{low, apply, text(alone + "]}]"), "needs feature level 6"},
		{high, apply, text(alone + "]}]"), ""},
		{high, apply, text(alone + ", {address: 10.67.9.2, client-id: '01:02:67:00:00:09:01'}]}]"), "one device"},
		{low, adminv1.NameService_PutZoneKey_FullMethodName, zoneKey, "needs feature level 3"},
		{high, adminv1.NameService_PutZoneKey_FullMethodName, zoneKey, ""},
		{low, adminv1.EventService_PutReceiverKey_FullMethodName, receiverKey, "needs feature level 3"},
		{high, adminv1.EventService_PutReceiverKey_FullMethodName, receiverKey, ""},
		{low, adminv1.ReservationService_ChangeReservations_FullMethodName, records, "needs feature level 3"},
		{high, adminv1.AccessService_CreateAccount_FullMethodName, account, ""},
		{high, adminv1.AccessService_CreateAPIToken_FullMethodName, token("job"), ""},
		{high, adminv1.AccessService_CreateAPIToken_FullMethodName, token(strings.Repeat("x", 65)), "at most 64 bytes"},
	} {
		snapshot := func() string {
			var b strings.Builder
			c.cluster.Freeze(func(storage.View) {}).WriteTo(&b)
			return b.String()
		}
		conn, before := admintest.Connect(t, c.cluster), snapshot()
		dry := proto.Clone(c.req).ProtoReflect()
		dry.Set(dry.Descriptor().Fields().ByName("validate_only"), protoreflect.ValueOfBool(true))
		got := status.Convert(conn.Invoke(admintest.Deadline(t), c.method, dry.Interface(), &emptypb.Empty{}))
		if snapshot() != before {
			t.Errorf("%d, %s: the dry run has changed the state", i, c.method)
		}
		want := status.Convert(conn.Invoke(admintest.Deadline(t), c.method, c.req, &emptypb.Empty{}))
		if (want.Err() == nil) != (c.refusal == "") || !strings.Contains(want.Message(), c.refusal) {
			t.Errorf("%d, %s: got %v, want %q", i, c.method, want.Err(), c.refusal)
		}
		if !proto.Equal(got.Proto(), want.Proto()) {
			t.Errorf("%d, %s: the dry run got %v, want %v", i, c.method, got.Err(), want.Err())
		}
	}
}
