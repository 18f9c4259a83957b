package node

import (
	"context"

	adminv1 "port67/proto/admin/v1"
	peerv1 "port67/proto/peer/v1"
	"port67/server/admin/activity"
	"port67/server/admin/alarms"
	"port67/server/admin/dnsnames"
	"port67/server/admin/members"
	"port67/server/diag/lastseen"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/receiver"
	"port67/storage/zone"
)

// adminDHCP implements admin.DHCP. The methods that are missing here are those of the server.
type adminDHCP struct {
	explainer
	n *Node
}

func (d adminDHCP) Unserved() map[string]string { return d.n.listener.Unserved() }
func (d adminDHCP) Exchanges() alarms.Exchanges { return d.n.exchanges() }
func (d adminDHCP) Traffic() []members.Traffic  { return d.n.traffic() }
func (d adminDHCP) Work() activity.Work         { return d.n.work() }

func (d adminDHCP) LastMessages(ctx context.Context, id storage.NodeID, q *lastseen.Query,
) ([]lastseen.Message, error) {
	return d.n.seen.ask(ctx, id, q)
}

// adminHost implements admin.Host.
type adminHost struct{ n *Node }

func (h adminHost) Examine() (members.Examination, error) { return h.n.examine() }
func (h adminHost) Outputs() map[string]error             { return h.n.outputs() }
func (h adminHost) Leads() bool                           { return h.n.cluster.Leads() }
func (h adminHost) CheckKey(key zone.Key) error           { return checkKey(key) }
func (h adminHost) Denied()                               { h.n.counts.Denied() }
func (h adminHost) Missed()                               { h.n.counts.Missed() }

func (h adminHost) AskNode(ctx context.Context, id storage.NodeID) (alarms.NodeReport, error) {
	return h.n.askAlarms(ctx, id)
}

func (h adminHost) AskReport(ctx context.Context, id storage.NodeID, req *peerv1.ReportRequest,
) (*peerv1.ReportReply, error) {
	return h.n.cluster.AskReport(ctx, id, req)
}

func (h adminHost) CheckZone(ctx context.Context, z *config.Zone, key *zone.Key) []dnsnames.ZoneCheck {
	return checkZone(ctx, z, key)
}

func (h adminHost) TestReceiver(ctx context.Context, r *config.Receiver, key *receiver.Key, e *adminv1.Event,
) error {
	return h.n.testReceiver(ctx, r, key, e)
}
