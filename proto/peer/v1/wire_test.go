package peerv1_test

import (
	"encoding/hex"
	"testing"

	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"

	peerv1 "port67/proto/peer/v1"
)

// The octets were encoded by release 0.1.0, which had different names for these messages and some of their
// fields. Names do not affect the encoding.
func TestMessages_Release010(t *testing.T) {
	for name, c := range map[string]struct {
		octets string
		want   proto.Message
	}{
		"PulseRequest": {
			"0a040a026e311009180a200b2a017430013a0162",
			&peerv1.HealthReportRequest{
				Self: &peerv1.Member{Id: "n1"}, Applied: 9, LastIndex: 10, TimeBoundMillis: 11, Trouble: "t",
				DiskLow: true, ProcessId: "b",
			},
		},
		"PulseReply": {
			"080112026e32180720c0c4072863306238dfc80742210a026e3112036f6e651a0e31302e36372e302e323a363730312a040a430002" +
				"3003486152250a026e31106018ffffffffffffffffff0122046469736b2801320a0a026e311006185f20076040",
			&peerv1.HealthReportReply{
				Leading: true, Leader: "n2", Term: 7, TimeMillis: 123456, Applied: 99, Commit: 98,
				TimeBoundMillis: 123999,
				Members: []*peerv1.Member{{
					Id: "n1", Name: "one", PeerAddr: "10.67.0.2:6701", Addresses: [][]byte{{10, 67, 0, 2}}, Level: 3,
				}},
				MembersIndex: 97,
				Health: []*peerv1.MemberHealth{{
					Id: "n1", Applied: 96, LastContactMillis: -1, Trouble: "disk", Voter: true,
					Mark: &peerv1.HighWaterMark{Id: "n1", Term: 6, Index: 95, Voted: 7},
				}},
				UnusableSnapshot: 64,
			},
		},
		"Trails": {
			"0a0a0a026e311006185f20070a0a0a026e331005185a2005",
			&peerv1.HighWaterMarks{Marks: []*peerv1.HighWaterMark{
				{Id: "n1", Term: 6, Index: 95, Voted: 7}, {Id: "n3", Term: 5, Index: 90, Voted: 5},
			}},
		},
		"RecallReply": {
			"0a0a0a026e311006185f200712026e3112026e3218062060",
			&peerv1.HighWaterMarkReply{
				Mark:   &peerv1.HighWaterMark{Id: "n1", Term: 6, Index: 95, Voted: 7},
				Voters: []string{"n1", "n2"}, LastTerm: 6, LastIndex: 96,
			},
		},
		"ForwardReply": {
			"0a06080112026f6b0a0808021a046e6f6e65",
			&peerv1.ForwardReply{Results: []*peerv1.ForwardedResult{
				{Status: peerv1.ForwardedStatus_FORWARDED_STATUS_COMMITTED, Result: []byte("ok")},
				{Status: peerv1.ForwardedStatus_FORWARDED_STATUS_NO_LEADER, Detail: "none"},
			}},
		},
		"TellRequest": {
			"0a0b080510061801250100000a10e807",
			&peerv1.ExchangesRequest{
				Exchanges: []*peerv1.Exchange{{Client: 5, Xid: 6, Type: 1, Giaddr: 10<<24 | 1}}, TimeBoundMillis: 1000,
			},
		},
	} {
		octets, err := hex.DecodeString(c.octets)
		if err != nil {
			t.Fatal(err)
		}
		got := c.want.ProtoReflect().New().Interface()
		if err := proto.Unmarshal(octets, got); err != nil || !proto.Equal(got, c.want) {
			t.Errorf("%s: got %s (%v), want %s", name, prototext.Format(got), err, prototext.Format(c.want))
		}
	}
}

// The paths of calls are sent, so nodes of different releases must agree on them.
func TestMethods_Release010(t *testing.T) {
	want := []string{
		"/port67.peer.v1.Peer/Pulse", "/port67.peer.v1.Peer/Forward", "/port67.peer.v1.Peer/Tell",
		"/port67.peer.v1.Peer/DigestAt", "/port67.peer.v1.Peer/Admit", "/port67.peer.v1.Peer/Renew",
		"/port67.peer.v1.Peer/Remove", "/port67.peer.v1.Peer/Transfer", "/port67.peer.v1.Peer/Recall",
		"/port67.peer.v1.Peer/Replace", "/port67.peer.v1.Joining/Join",
	}
	got := map[string]bool{}
	services := peerv1.File_peer_v1_peer_proto.Services()
	for i := range services.Len() {
		for j := range services.Get(i).Methods().Len() {
			s := services.Get(i)
			got["/"+string(s.FullName())+"/"+string(s.Methods().Get(j).Name())] = true
		}
	}
	for _, path := range want {
		if !got[path] {
			t.Errorf("%s: not served, and nodes of release 0.1.0 call it", path)
		}
	}
}
