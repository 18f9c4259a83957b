package main

import (
	"context"

	peerv1 "port67/proto/peer/v1"
	"port67/server/admin"
)

// report returns data of this node for the admin API of another node.
func (n *node) report(ctx context.Context, req *peerv1.ReportRequest) (*peerv1.ReportReply, error) {
	return n.admin.Report(ctx, req)
}

// memoryFile is the name of the file in the data folder in which the node remembers past alarms and mutes.
const memoryFile = "memory"

// work measures the work of this node for the graphs of the console.
func (n *node) work() admin.Work {
	w := admin.Work{Leases: n.counts.Leases(), Longest: n.counts.TakeLongest(), Waiting: n.server.WaitingClients()}
	_, w.Answers, w.AnswerTime = n.counts.Exchanges()
	return w
}
