package main

import (
	"context"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"

	adminv1 "port67/proto/admin/v1"
)

// majorityWait is the time for which a check looks for a node with a quorum. Monitoring systems usually end a
// check after ten seconds.
const majorityWait = 3 * time.Second

// switchToMajority connects to another of the given servers, if that server has a quorum and the current one
// has none. A node that is starting or cut off cannot judge the cluster. It reports whether it has switched.
func (t *tool) switchToMajority(ctx context.Context) bool {
	if t.conn == nil || len(t.link.servers) < 2 {
		return false
	}
	conns := []*grpc.ClientConn{t.conn}
	for _, server := range t.link.servers {
		if conn, err := t.link.at(server).connect(); err == nil {
			conns = append(conns, conn)
		}
	}

	chosen := max(0, slices.Index(haveQuorum(ctx, conns), true))
	for i, conn := range conns {
		if i != chosen {
			_ = conn.Close() // No call is running.
		}
	}
	t.conn = conns[chosen]
	return chosen > 0
}

// haveQuorum asks several nodes at the same time. A node that gives no answer has no quorum.
func haveQuorum(ctx context.Context, conns []*grpc.ClientConn) []bool {
	ctx, cancel := context.WithTimeout(ctx, majorityWait)
	defer cancel()
	has := make([]bool, len(conns))
	var calls sync.WaitGroup
	for i, conn := range conns {
		calls.Go(func() {
			st, err := adminv1.NewClusterServiceClient(conn).GetStatus(ctx, &adminv1.GetStatusRequest{})
			has[i] = err == nil && st.GetHasQuorum()
		})
	}
	calls.Wait()
	return has
}
