package lastmessage

import (
	"context"

	"port67/server/admin/internal/api"
	"port67/server/lastseen"
)

// AddSenders asks all nodes for the clients that have sent a name with the text of s, and adds them to s. If
// holders are given, it asks only about these clients, which is much cheaper.
func AddSenders(ctx context.Context, b api.Backend, s *api.Search, holders ...lastseen.Holder) {
	if s.IsEmpty() || s.IsIdentifier() {
		return
	}
	list, _ := AskNodes(ctx, b, &lastseen.Query{Words: s.Forms(), SentNames: true, Holders: holders})
	for _, m := range list {
		s.Learn(&m.Details)
	}
}
