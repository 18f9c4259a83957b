package alarms

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/alarms/alarmid"
	"port67/server/admin/api"
	"port67/server/diag/waiting"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/membership"
	"port67/storage/receiver"
	"port67/storage/zone"
)

const (
	// commitWaitMax is the longest time that requests may wait without any commit. Elections take less time.
	commitWaitMax = 5 * time.Second
	// zoneTroubleMin is the time for which updates of a zone must fail before this is reported. A DNS server
	// that is only restarted gets its names shortly afterwards.
	zoneTroubleMin = 5 * time.Minute
)

// The kinds of an Impairment.
const (
	ImpairedCommits = "commits"
	ImpairedLog     = "log"
	ImpairedOffers  = "offers"
	ImpairedSubnet  = "subnet"
	ImpairedZone    = "zone"

	ImpairedReceiver = "receiver"

	impairedPredecessor = "predecessor"
	impairedCalls       = "calls"
	impairedDisk        = "disk"
	impairedSource      = "source"
	impairedBoot        = "boot"
	impairedWait        = "wait"
)

const PredecessorRemedy = "stop every node of the old cluster, and move its data folder aside"

// UnappliedText describes a node whose Status.Unapplied is not 0.
const UnappliedText = "this node has restarted, and cannot apply its log without a quorum"

// Impairment is a problem that affects clients even though every node may report itself as healthy.
type Impairment struct {
	Kind    string
	Subject string // the affected object
	Text    string
	Remedy  string
	Subnet  string // the prefix, if the affected object is a subnet

	alarm *Alarm
}

// impaired returns the impairment of a kind that shows the alarm a.
func impaired(kind string, a *Alarm) Impairment {
	return Impairment{Kind: kind, Subject: a.GetSubject(), Text: a.GetText(), Remedy: a.GetRemedy(), alarm: a}
}

// Impairments returns the impairments of the cluster and of the local node.
func Impairments(b api.Backend, e Exchanges) []Impairment {
	c := b.Cluster
	st := c.Status()
	out := partialFailures(st.Causes)
	// A lost quorum is reported elsewhere, and so is a node that is cut off from a leader that may be working.
	if st.FailureTolerance >= 0 && st.CommitWait > commitWaitMax && !apartFromLeader(&st) &&
		st.LeaderOfOthers == "" {
		out = append(out, impaired(ImpairedCommits, commitsStalled.of("", &Alarm{
			Subject: "commits", Node: memberName(&st, st.Leader), Age: knownAge(st.CommitWait),
			Text: fmt.Sprintf("nothing has been committed for %v, although requests are waiting: new clients get no "+
				"address", st.CommitWait.Round(time.Second)),
		})))
	}
	self := memberName(&st, st.Self)
	if st.Unapplied > 0 && st.Leader == "" && st.ServedWithoutQuorum == 0 {
		remedy := "start nodes until a majority runs"
		if st.FailureTolerance >= 0 || st.LeaderOfOthers != "" {
			remedy = "wait for the election, or repair the calls or disks that are named here"
		}
		out = append(out, impaired(ImpairedLog, logUnapplied.of(self, &Alarm{
			Subject: "log", Node: self, Text: UnappliedText + ", so it serves no client, and shows old data or none",
			Remedy: remedy + "; the leases and the configuration are still on the disk",
		})))
	}
	if st.Unplaced {
		out = append(out, impaired(impairedLevel, levelTooLow.of("", &Alarm{
			Subject: "level for " + self,
			Text: "the cluster does not store rooms and witnesses at this feature level, so a witness counts as a " +
				"drained node",
		})))
	}
	if st.Predecessor != "" {
		out = append(out, impaired(impairedPredecessor,
			oldCluster.of("", &Alarm{Subject: "predecessor", Text: st.Predecessor})))
	}
	if st.Successor != "" {
		out = append(out, impaired(impairedPredecessor,
			newCluster.of("", &Alarm{Subject: "successor", Text: st.Successor})))
	}
	var contested map[netip.Addr]string
	if e.Listener != nil {
		contested = e.Listener.Contested()
	}
	c.Read(func(v storage.View) {
		if v.Config() != nil {
			out = append(out, unservedSubnets(v, st.Members)...)
			out = append(out, contestedAddresses(v.Config().Subnets(), st.Members, contested)...)
		}
	})
	return slices.Concat(out, failedDeliveries(b), staleSources(b), staleSync(b), waitingAddresses(c, &st))
}

func apartFromLeader(st *membership.Status) bool {
	return slices.ContainsFunc(st.Members, func(m membership.Member) bool {
		return m.Node.ID == st.Self && slices.Contains(m.Apart, st.Leader)
	})
}

// failedDeliveries describes the zones and the receivers that have not been reached for some time.
func failedDeliveries(b api.Backend) (out []Impairment) {
	var troubles []zone.Trouble
	var receivers []receiver.Receiver
	b.Cluster.Read(func(v storage.View) {
		receivers = v.Receivers()
		if v.Config() != nil {
			troubles = slices.DeleteFunc(v.ZoneTroubles(), func(t zone.Trouble) bool {
				z, ok := v.Config().ZoneOf(t.Zone)
				return !ok || z.Name != t.Zone
			})
		}
	})
	for _, t := range troubles {
		if time.Since(b.Cluster.Wall(t.Since)) > zoneTroubleMin {
			out = append(out, impaired(ImpairedZone, zoneFailing.of(t.Zone, &Alarm{
				Subject: "zone " + t.Zone, Text: "names cannot be written to the zone: " + t.Why, Zone: t.Zone,
				Age: knownAge(ageOf(b, t.Since)),
			})))
		}
	}
	for i := range receivers {
		r, remedy := &receivers[i], "dhcpctl receiver test "
		if r.Stopped { // Nothing is sent to it until it is resumed.
			remedy = "to send events again, run dhcpctl receiver resume "
		}
		if r.Why != "" && (r.Stopped || time.Since(b.Cluster.Wall(r.Since)) > zoneTroubleMin) {
			out = append(out, impaired(ImpairedReceiver, receiverFailing.of(r.Name, &Alarm{
				Subject: alarmid.ReceiverSubject(r.Name), Text: "it gets no events: " + r.Why,
				Remedy:   remedy + r.Name,
				Receiver: r.Name, Age: knownAge(ageOf(b, r.Since)),
			})))
		}
	}
	return out
}

// ageOf returns the time since an instant, or 0 if the instant is unknown.
func ageOf(b api.Backend, since lease.Instant) time.Duration {
	if wall := b.Date(since); !wall.IsZero() {
		return time.Since(wall)
	}
	return 0
}

// partialFailures describes calls that fail, disks that are slow, and nodes that are far away.
func partialFailures(causes []membership.Cause) (out []Impairment) {
	for _, c := range causes {
		word, kind, subject := impairedCalls, callsFail, "calls to "
		if c.Disk {
			word, kind, subject = impairedDisk, diskSlow, "disk of "
		} else if c.Far {
			word, kind, subject = impairedDistance, nodeFar, "distance to "
		}
		out = append(out, impaired(word,
			kind.of(c.Node, &Alarm{Subject: subject + c.Node, Text: c.Text, Remedy: c.Remedy, Node: c.Node})))
	}
	return out
}

// CountImpairments counts impairments by kind. Kinds that do not occur have the count 0.
func CountImpairments(list []Impairment) map[string]int {
	count := map[string]int{
		ImpairedCommits: 0, ImpairedOffers: 0, ImpairedSubnet: 0, ImpairedZone: 0, ImpairedReceiver: 0,
		ImpairedLog: 0, impairedPredecessor: 0, impairedCalls: 0, impairedDisk: 0, impairedDistance: 0,
		impairedRelay: 0, impairedRoom: 0, impairedLevel: 0, impairedSource: 0, impairedWait: 0,
	}
	for i := range list {
		count[list[i].Kind]++
	}
	return count
}

// unservedSubnets returns an impairment for each subnet whose link has addresses only of nodes that do not
// serve. No node receives the messages of clients there, unless relay agents or interfaces are configured.
func unservedSubnets(v storage.View, members []membership.Member) []Impairment {
	subnets := v.Config().Subnets()
	served := map[*config.Link]bool{}
	absent := map[*config.Link][]string{}
	for _, s := range subnets {
		served[s.Link] = served[s.Link] || len(s.Relays) > 0 || len(s.Interfaces) > 0
		for i := range members {
			m := &members[i]
			for _, a := range m.Node.Addresses {
				if m.Node.Removed || !s.Prefix.Contains(a) {
					continue
				}
				if m.Condition().Answers() {
					served[s.Link] = true
				} else {
					absent[s.Link] = append(absent[s.Link], m.Node.Name)
				}
			}
		}
	}
	var out []Impairment
	for _, s := range subnets {
		if nodes := absent[s.Link]; len(nodes) > 0 && !served[s.Link] && waiting.GivesAddresses(v, s.Link) {
			i := impaired(ImpairedSubnet, linkDeserted.of(subnetName(s), &Alarm{
				Subject: alarmid.SubnetSubject(s.Prefix.String()), Subnet: s.Home().Prefix.String(), Node: nodes[0],
				Text: "no node serves its link: only " + strings.Join(nodes, ", ") + " had an address there",
			}))
			i.Subnet = s.Prefix.String()
			out = append(out, i)
		}
	}
	return out
}

// ImpairmentsOf converts impairments for the API.
func ImpairmentsOf(list []Impairment) []*adminv1.Impairment {
	var out []*adminv1.Impairment
	for _, i := range list {
		out = append(out, &adminv1.Impairment{
			Kind: i.Kind, Subject: i.Subject, Text: i.Text, Remedy: i.Remedy, Subnet: i.Subnet,
		})
	}
	return out
}
