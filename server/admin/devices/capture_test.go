package devices_test

import (
	"errors"
	"net/netip"
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin"
	"port67/server/admin/admintest"
	"port67/server/admin/members"
	"port67/server/diag/tap"
)

func capturer(t *testing.T, messages *tap.Tap) adminv1.CaptureServiceClient {
	t.Helper()
	c := admintest.Sample(t)
	return adminv1.NewCaptureServiceClient(admintest.ConnectWith(t, admin.Options{Cluster: c, Tap: messages}))
}

func TestCaptureMessages(t *testing.T) {
	messages := new(tap.Tap)
	stream, err := capturer(t, messages).CaptureMessages(admintest.Deadline(t), &adminv1.CaptureMessagesRequest{
		Hardware: "02:67:00:00:00:05",
	})
	if err != nil {
		t.Fatal(err)
	}
	first, err := stream.Recv()
	if err != nil || first.GetNodeName() != "n1" || len(first.GetInterfaces()) != 1 || first.GetMessage() != nil {
		t.Fatalf("%v, %v", first, err)
	}
	payload := make([]byte, 300)
	copy(payload, "\x01\x01\x06")
	copy(payload[236:], "\x63\x82\x53\x63\x35\x01\x01\xff")
	at := time.Now()
	m := tap.Message{
		At: at, Interface: "eth0", Src: netip.MustParseAddrPort("0.0.0.0:68"),
		Dst: netip.MustParseAddrPort("255.255.255.255:67"), Payload: payload,
	}
	if messages.Show(m) != nil {
		t.Error("another client's message is wanted")
	}
	copy(payload[28:], "\x02\x67\x00\x00\x00\x05")
	messages.Show(m).End("exhausted", "No address was left.")
	m.At = at.Add(-time.Minute)
	messages.Show(m) // This message never gets an outcome, so it is sent without one.
	for _, outcome := range []string{"exhausted", ""} {
		resp, err := stream.Recv()
		if err != nil {
			t.Fatal(err)
		}
		got := resp.GetMessage()
		if got.GetType() != "DISCOVER" || got.GetHardware() != "02:67:00:00:00:05" || got.GetInterface() != "eth0" ||
			got.GetOutcome() != outcome || got.GetSource() != "0.0.0.0:68" || len(got.GetPayload()) != 300 ||
			outcome != "" && !got.GetTime().AsTime().Equal(at) {
			t.Errorf("got %v, want a DISCOVER that ended as %q", got, outcome)
		}
	}
}

func TestCaptureMessages_Refused(t *testing.T) {
	refused := func(c adminv1.CaptureServiceClient, req *adminv1.CaptureMessagesRequest) error {
		stream, err := c.CaptureMessages(admintest.Deadline(t), req)
		if err == nil {
			_, err = stream.Recv()
		}
		return err
	}
	c := capturer(t, new(tap.Tap))
	for _, req := range []*adminv1.CaptureMessagesRequest{
		{Hardware: "nonsense"}, {ClientId: "0"}, {Address: "10.67.0"},
	} {
		admintest.WantCode(t, refused(c, req), codes.InvalidArgument)
	}
	for range 8 {
		if err := refused(c, &adminv1.CaptureMessagesRequest{}); err != nil {
			t.Fatal(err)
		}
	}
	admintest.WantCode(t, refused(c, &adminv1.CaptureMessagesRequest{}), codes.ResourceExhausted)
}

func TestExamineNode(t *testing.T) {
	c := admintest.Sample(t)
	found, trouble := members.Examination{
		DataFolder: "/data", FreeBytes: 1, TotalBytes: 2, SyncTime: time.Second, Time: time.Unix(67, 0),
	}, error(nil)
	client := adminv1.NewClusterServiceClient(admintest.ConnectWith(t, admintest.Answers{
		Examine: func() (members.Examination, error) { return found, trouble },
		Traffic: func() []members.Traffic {
			return []members.Traffic{{Type: "discover", Outcome: "offered", Messages: 3}}
		},
	}.For(c)))
	got, err := client.ExamineNode(admintest.Deadline(t), &adminv1.ExamineNodeRequest{})
	if err != nil || got.GetNodeName() != "n1" || got.GetInterfaces()[0].GetPrefixes()[0] != "10.67.0.2/16" ||
		got.GetDataFolder() != "/data" || got.GetSyncTime().AsDuration() != time.Second || got.GetTime().GetSeconds() != 67 {
		t.Errorf("%v, %v", got, err)
	}
	heard, err := client.GetTraffic(admintest.Deadline(t), &adminv1.GetTrafficRequest{})
	if err != nil || len(heard.GetTraffic()) != 1 || heard.GetTraffic()[0].GetMessages() != 3 {
		t.Errorf("%v, %v", heard, err)
	}
	trouble = errors.New("disk is gone")
	_, err = client.ExamineNode(admintest.Deadline(t), &adminv1.ExamineNodeRequest{})
	admintest.WantCode(t, err, codes.FailedPrecondition)
}
