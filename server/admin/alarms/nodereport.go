package alarms

import (
	"context"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	adminv1 "port67/proto/admin/v1"
	"port67/server/diag/waiting"
	"port67/server/fanout"
	"port67/storage"
	"port67/storage/membership"
)

const (
	// reportPause is the interval at which a node asks the other nodes for their alarms.
	reportPause = 10 * time.Second
	// reportTimeout is the maximum time for which a node waits for the report of another node.
	reportTimeout = time.Second
)

// NodeReport holds the problems that only one node can see, because they concern its machine or the messages
// that it receives.
type NodeReport struct {
	Alarms          map[string]string // texts by subject
	UnservedClients []*adminv1.UnservedClients
	Shared          []storage.SharedAddress // the evidence of clones that the log may lack
	// Details has the other fields of Alarms, and the subject, kind and age of the node's other active alarms.
	Details []*adminv1.Alarm
	// Site identifies the site's certificate on the node, as peerv1.AlarmsReply describes.
	Site *string
	// Waiting holds the devices that ask the node in vain.
	Waiting []waiting.Device

	arrived time.Time
}

// AskPeers asks the other running members for their reports. A member that gives no answer has a nil report.
func (ev *Evaluator) AskPeers(ctx context.Context, st *membership.Status) map[storage.NodeID]*NodeReport {
	peers := fanout.Peers(st)
	replies := fanout.Ask(ctx, peers, reportTimeout, func(ctx context.Context, id storage.NodeID) *NodeReport {
		report, err := ev.Host.AskNode(ctx, id)
		if err != nil {
			return nil
		}
		report.arrived = time.Now()
		return &report
	})
	reports := map[storage.NodeID]*NodeReport{}
	for i, id := range peers {
		reports[id] = replies[i]
	}
	return reports
}

// UnservedClientsIn returns the UnservedClients in the reports of other members.
func UnservedClientsIn(reports map[storage.NodeID]*NodeReport) (out []*adminv1.UnservedClients) {
	for _, id := range slices.Sorted(maps.Keys(reports)) {
		if r := reports[id]; r != nil {
			out = append(out, r.UnservedClients...)
		}
	}
	return out
}

// addAlarms adds the alarms that only this node can raise, and the ages of the active alarms.
func (r *NodeReport) addAlarms(own raised, active *Evaluation) {
	r.Alarms = map[string]string{}
	for subject, a := range own {
		if active.continues(a) {
			active.began[subject].stamp(a)
		}
		r.Alarms[subject], r.Details = a.GetText(), append(r.Details, a)
	}
	for subject, a := range active.alarms {
		if own[subject] == nil {
			r.Details = append(r.Details, active.began[subject].stamp(&Alarm{Subject: subject, Kind: a.GetKind()}))
		}
	}
}

// alarmKey identifies an alarm on all nodes.
type alarmKey struct{ subject, kind string }

// peerAlarms caches the alarms of the other nodes.
type peerAlarms struct {
	asked    time.Time
	revision uint64 // of the configuration at that time
	reports  map[storage.NodeID]*NodeReport
	names    map[storage.NodeID]string
	// began holds the earliest beginning of each alarm in the reports that have just arrived.
	began map[alarmKey]beginning
}

// update stores the result of AskPeers. A running node that gives no answer keeps its alarms, because they
// would otherwise end and begin again. Nodes send ages instead of times, so their clocks need not agree.
func (p *peerAlarms) update(reports map[storage.NodeID]*NodeReport, st *membership.Status) {
	names := map[storage.NodeID]string{}
	began := map[alarmKey]beginning{}
	for id, r := range reports {
		if names[id] = memberName(st, id); r == nil {
			reports[id] = p.reports[id]
			continue
		}
		for _, a := range r.Details {
			if key := (alarmKey{a.GetSubject(), a.GetKind()}); a.GetAge() != nil {
				began[key] = began[key].earlier(beginning{r.arrived.Add(-a.GetAge().AsDuration()), a.GetMayBeOlder()})
			}
		}
	}
	*p = peerAlarms{time.Now(), st.Revision, reports, names, began}
}

// addTo adds the alarms that only the other nodes can raise.
func (p *peerAlarms) addTo(alarms raised) {
	for _, id := range slices.Sorted(maps.Keys(p.reports)) {
		r := p.reports[id]
		if r == nil {
			continue
		}
		for _, a := range r.Details {
			if _, own := r.Alarms[a.GetSubject()]; own {
				a = proto.CloneOf(a)
				a.Age = nil // It was the age at the time of the report.
				a.SeenBy = []string{p.names[id]}
				alarms.add(a)
			}
		}
	}
}

// sites returns NodeReport.Site by the name of the node, with own for the node self.
func (p *peerAlarms) sites(self string, own *string) map[string]string {
	sites := map[string]string{}
	if own != nil {
		sites[self] = *own
	}
	for id, r := range p.reports {
		if r != nil && r.Site != nil {
			sites[p.names[id]] = *r.Site
		}
	}
	return sites
}
