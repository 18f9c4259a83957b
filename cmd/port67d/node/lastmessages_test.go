package node

import (
	"context"
	"log/slog"
	"net/netip"
	"os"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	peerv1 "port67/proto/peer/v1"
	"port67/server/admin/admintest"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp4/wire4"
	"port67/server/diag/lastseen"
	"port67/storage"
	"port67/storage/lease"
)

// messagePeers is a cluster in which the nodes that are not in the map are down.
type messagePeers map[storage.NodeID]*lastMessages

func (messagePeers) Self() storage.NodeID { return "self" }
func (messagePeers) DiskTight() bool      { return false }

func (p messagePeers) AskLastMessages(_ context.Context, id storage.NodeID, in *peerv1.LastMessagesRequest,
) (*peerv1.LastMessagesReply, error) {
	if p[id] == nil {
		return nil, status.Error(codes.Unavailable, "connection refused")
	}
	return p[id].answer(in), nil
}

func TestLastMessages_SurviveARestartAndReachOtherNodes(t *testing.T) {
	peers, data := messagePeers{}, t.TempDir()
	start := func(data string, clients int) *lastMessages {
		l := newLastMessages(Settings{Data: data, LastMessages: clients}, slog.New(slog.DiscardHandler))
		l.open(peers)
		return l
	}
	first := start(data, 100)
	payload := admintest.Relayed(9, "10.70.0.1", "\x35\x01", "\x0ccamera", "\x32\x0a\x46\x00\x09")
	q, _ := wire4.Parse(payload)
	first.store.Record(lastseen.ClientOf4(&q), &lastseen.Message{
		Time: time.Now(), Outcome: outcome.Exhausted, Payload: payload,
	})
	stopped, stop := context.WithCancel(t.Context())
	stop()
	first.run(stopped)

	peers["restarted"] = start(data, 100)
	asker, camera := start(t.TempDir(), 100), admintest.Client(9, "")
	for _, q := range []lastseen.Query{
		{Words: []string{"cam"}}, {Hardware: []string{camera.CHAddr}}, {Clients: []lease.Key{camera.Key}},
		{Address: netip.MustParseAddr("10.70.0.9")}, {Holders: []lastseen.Holder{{Client: camera.Key, Hardware: camera.CHAddr}}},
	} {
		got, err := asker.ask(t.Context(), "restarted", &q)
		if err != nil || len(got) != 1 || got[0].Outcome != outcome.Exhausted || string(got[0].Payload) != string(payload) {
			t.Errorf("%+v: %v, %v; want the camera's message", q, got, err)
		}
	}

	peers["off"] = start(data, 0)
	if _, err := os.Stat(first.path); err == nil {
		t.Error("the file is kept although the setting is off")
	}
	for id, want := range map[storage.NodeID]string{"off": errRemembersNone.Error(), "down": "is not responding"} {
		if _, err := asker.ask(t.Context(), id, &lastseen.Query{}); err == nil || err.Error() != want {
			t.Errorf("node %s: %v, want %s", id, err, want)
		}
	}
}

func TestLastMessages_AllArriveInPages(t *testing.T) {
	peers := messagePeers{}
	for _, id := range []storage.NodeID{"self", "other"} {
		peers[id] = newLastMessages(Settings{Data: t.TempDir(), LastMessages: 10_000}, slog.New(slog.DiscardHandler))
		peers[id].open(peers)
	}
	const clients = 8000
	for n := range clients {
		payload := admintest.Relayed(9, "10.70.0.1", "\x35\x01")
		payload[32], payload[33] = byte(n>>8), byte(n)
		q, _ := wire4.Parse(payload)
		peers["other"].store.Record(lastseen.ClientOf4(&q), &lastseen.Message{Outcome: outcome.Exhausted, Payload: payload})
	}
	if first := peers["other"].answer(&peerv1.LastMessagesRequest{Page: new(uint32)}); first.GetNextPage() == 0 {
		t.Error("all messages are on one page")
	}
	got, err := peers["self"].ask(t.Context(), "other", &lastseen.Query{All: true})
	distinct := map[string]bool{}
	for i := range got {
		distinct[string(got[i].Payload)] = true
	}
	if err != nil || len(got) != clients || len(distinct) != clients {
		t.Errorf("%d messages of %d clients, %v; want %d", len(got), len(distinct), err, clients)
	}
}
