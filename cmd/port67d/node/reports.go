package node

import (
	"context"
	"net/netip"

	peerv1 "port67/proto/peer/v1"
	"port67/server/admin/activity"
	"port67/server/dhcp/outcome"
	"port67/server/diag/waiting"
	"port67/storage/lease"
)

// report returns data of this node for the admin API of another node.
func (n *Node) report(ctx context.Context, req *peerv1.ReportRequest) (*peerv1.ReportReply, error) {
	return n.admin.Report(ctx, req)
}

// memoryFile is the name of the file in the data folder in which the node remembers past alarms and mutes.
const memoryFile = "memory"

// work measures the work of this node for the graphs of the console.
func (n *Node) work() activity.Work {
	w := activity.Work{
		Leases: n.counts.Leases(), Longest: n.counts.TakeLongest(), Waiting: n.server.WaitingClients(),
	}
	_, w.Answers, w.AnswerTime = n.counts.Exchanges()
	return w
}

func encodeWaiting(devices []waiting.Device) *peerv1.WaitingDevices {
	out := new(peerv1.WaitingDevices)
	for _, d := range devices {
		out.Devices = append(out.Devices, &peerv1.WaitingDevices_Device{
			Outcome: uint32(d.Outcome), Link: d.Link, Addr: d.Addr.AsSlice(), Prefixes: d.Prefixes,
			Key: []byte(d.Key), Hardware: []byte(d.Hardware), Relay: d.Relay.AsSlice(), Weight: uint32(d.Weight),
			Besides: d.Besides,
		})
	}
	return out
}

// decodeWaiting reverses encodeWaiting.
func decodeWaiting(list *peerv1.WaitingDevices) []waiting.Device {
	devices := make([]waiting.Device, len(list.GetDevices()))
	for i, d := range list.GetDevices() {
		cause := waiting.Cause{
			Outcome: outcome.Outcome(d.GetOutcome()), Link: d.GetLink(), Prefixes: d.GetPrefixes(),
		}
		cause.Addr, _ = netip.AddrFromSlice(d.GetAddr())
		relay, _ := netip.AddrFromSlice(d.GetRelay())
		devices[i] = waiting.Device{
			Cause: cause, Key: lease.Key(d.GetKey()), Hardware: string(d.GetHardware()), Relay: relay,
			Weight: waiting.Weight(d.GetWeight()), Besides: d.GetBesides(),
		}
	}
	return devices
}
