package node

import (
	"context"
	"crypto/tls"
	"net/netip"

	"google.golang.org/protobuf/proto"

	adminv1 "port67/proto/admin/v1"
	peerv1 "port67/proto/peer/v1"
	"port67/server/admin/alarms"
	"port67/server/notify"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/receiver"
)

// newEventNotifier creates the notifier that sends events to the configured receivers while this node is the
// leader.
func (n *Node) newEventNotifier() *notify.Notifier {
	return notify.New(notify.Options{
		Leads: n.publishes, Reader: n.cluster, Proposer: n.cluster, Follow: n.cluster.HistoryFrom,
		Events: n.admin.EventSource(), Observer: n.counts, Connect: n.connect, Log: n.log,
	})
}

// connect returns a client for an event receiver.
func (n *Node) connect(r *config.Receiver, key *receiver.Key) (notify.Client, error) {
	return notify.NewClient(r, key, notify.Origin{
		Node: n.settings.Name, Version: n.host.Version,
		Identity: func() (*tls.Certificate, error) { return n.cluster.Certificate(nil) },
	})
}

// testReceiver sends one event to a receiver from this node.
func (n *Node) testReceiver(ctx context.Context, r *config.Receiver, key *receiver.Key, e *adminv1.Event,
) error {
	client, err := n.connect(r, key)
	if err != nil {
		return err
	}
	defer client.Close()
	return client.Send(ctx, []*adminv1.Event{e})
}

// ownAlarms returns the problems that only this node can see, for another node.
func (n *Node) ownAlarms() *peerv1.AlarmsReply {
	report := n.admin.NodeReport()
	reply := &peerv1.AlarmsReply{Alarms: report.Alarms, SiteCertificate: report.Site}
	reply.Waiting = encodeWaiting(report.Waiting)
	for _, u := range report.UnservedClients {
		if b, err := proto.Marshal(u); err == nil {
			reply.UnservedClients = append(reply.UnservedClients, b)
		}
	}
	for _, a := range report.Details {
		if b, err := proto.Marshal(a); err == nil {
			reply.Details = append(reply.Details, b)
		}
	}
	machine := func(m *storage.Sharer) *peerv1.SeenShared_Machine {
		return &peerv1.SeenShared_Machine{
			Hardware: []byte(m.CHAddr), LinkLocal: m.LinkLocal.AsSlice(), Last: int64(m.Last),
		}
	}
	for i := range report.Shared {
		s := &report.Shared[i]
		reply.Shared = append(reply.Shared, &peerv1.SeenShared{
			Addr: s.Addr.AsSlice(), Client: []byte(s.Machines[0].Client), Until: int64(s.Until),
			First: machine(&s.Machines[0]), Second: machine(&s.Machines[1]),
		})
	}
	return reply
}

// askAlarms returns the problems that only another node can see.
func (n *Node) askAlarms(ctx context.Context, id storage.NodeID) (alarms.NodeReport, error) {
	reply, err := n.cluster.AskAlarms(ctx, id)
	report := alarms.NodeReport{Alarms: reply.GetAlarms(), Waiting: decodeWaiting(reply.GetWaiting())}
	if reply != nil {
		report.Site = reply.SiteCertificate
	}
	for _, b := range reply.GetUnservedClients() {
		if u := new(adminv1.UnservedClients); proto.Unmarshal(b, u) == nil {
			report.UnservedClients = append(report.UnservedClients, u)
		}
	}
	for _, b := range reply.GetDetails() {
		if a := new(adminv1.Alarm); proto.Unmarshal(b, a) == nil {
			report.Details = append(report.Details, a)
		}
	}
	for _, s := range reply.GetShared() {
		seen := storage.SharedAddress{Until: lease.Instant(s.GetUntil())}
		seen.Addr, _ = netip.AddrFromSlice(s.GetAddr())
		for i, m := range []*peerv1.SeenShared_Machine{s.GetFirst(), s.GetSecond()} {
			to := &seen.Machines[i]
			to.Client = lease.Key(s.GetClient())
			to.CHAddr = string(m.GetHardware())
			to.Last = lease.Instant(m.GetLast())
			to.LinkLocal, _ = netip.AddrFromSlice(m.GetLinkLocal())
		}
		report.Shared = append(report.Shared, seen)
	}
	return report, err
}

// publishes reports whether this node sends the cluster's events. A restore may be a drill, so it sends none
// before it has granted a lease (design/backups.md#drills).
func (n *Node) publishes() bool {
	if !n.cluster.Leads() {
		return false
	}
	var unused bool
	n.cluster.Read(func(v storage.View) { _, _, unused = v.Backup() })
	return !unused
}
