package checks

import (
	"context"
	"time"

	adminv1 "port67/proto/admin/v1"
)

// Ask queries a node for the state of its machine and for the other DHCP servers that it has seen.
func Ask(ctx context.Context, node adminv1.ClusterServiceClient) (n Node, err error) {
	// The first call opens the connection, so that the duration of the second call is only one round trip.
	foreign, err := node.ListForeignServers(ctx, &adminv1.ListForeignServersRequest{})
	if err != nil {
		return n, err
	}
	n.Foreign = foreign.GetServers()
	asked := time.Now()
	n.ExamineNodeResponse, err = node.ExamineNode(ctx, &adminv1.ExamineNodeRequest{})
	n.Vague = time.Since(asked)
	n.Ahead = n.GetTime().AsTime().Sub(asked.Add(n.Vague))
	return n, err
}
