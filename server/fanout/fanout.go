// Package fanout asks several nodes at the same time.
//
// This package is a shell.
package fanout

import (
	"context"
	"sync"
	"time"

	"port67/storage"
	"port67/storage/membership"
)

// Ask calls ask for all nodes at the same time, and returns the results in the order of the nodes. A result
// may be a reply, an error, or both. The context of the calls ends after timeout. Ask waits for all calls, so
// ask must return when its context ends.
func Ask[Node, Result any](ctx context.Context, nodes []Node, timeout time.Duration,
	ask func(context.Context, Node) Result,
) []Result {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	results := make([]Result, len(nodes))
	var calls sync.WaitGroup
	for i := range nodes {
		calls.Go(func() { results[i] = ask(ctx, nodes[i]) })
	}
	calls.Wait()
	return results
}

// Peers returns the other members that are responding, including witnesses.
func Peers(st *membership.Status) (ids []storage.NodeID) {
	for i := range st.Members {
		if m := &st.Members[i]; m.Alive && !m.Node.Removed && m.Node.ID != st.Self {
			ids = append(ids, m.Node.ID)
		}
	}
	return ids
}
