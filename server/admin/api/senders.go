package api

import (
	"context"

	"port67/server/diag/lastseen"
)

// AddSenders asks all nodes for the clients that have sent a name with the text of s, and adds them to s. If
// holders are given, it asks only about these clients, which is much cheaper.
func AddSenders(ctx context.Context, b Backend, s *Search, holders ...lastseen.Holder) {
	if s.IsEmpty() || s.IsIdentifier() {
		return
	}
	list, _ := AskLastMessages(ctx, b, &lastseen.Query{Words: s.Forms(), SentNames: true, Holders: holders})
	for _, m := range list {
		s.Learn(&m.Details)
	}
}
