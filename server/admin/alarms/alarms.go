package alarms

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/alarms/alarmid"
	"port67/server/diag/checks"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/membership"
	"port67/storage/reservation/blocked"
	"port67/storage/shortage"
)

// A pool has many declined addresses if they are at least declinedMin, and either a tenth of the pool or
// declinedMany.
const declinedMin, declinedMany = 5, 100

// raised holds the alarms of one evaluation by subject. An alarm has an Age only if its source knows when the
// problem began.
type raised map[string]*Alarm

// add adds a, which replaces an alarm with the same subject, unless that alarm is of a more severe kind.
// Several nodes may count the same devices, so the larger count and the higher severity remain.
func (r raised) add(a *Alarm) {
	if old := r[a.GetSubject()]; old.GetKind() == a.GetKind() {
		a.DeviceCount = counted(int(max(a.GetDeviceCount(), old.GetDeviceCount())))
		a.Severity, a.SeenBy = max(a.GetSeverity(), old.GetSeverity()), union(a.GetSeenBy(), old.GetSeenBy())
	} else if old.GetSeverity() > a.GetSeverity() {
		return
	}
	r[a.GetSubject()] = a
}

// sharedAlarms returns the alarms that every node derives from its state and from its view of the members.
// active holds the previous texts by subject.
func (ev *Evaluator) sharedAlarms(st *membership.Status, outlook *Outlook, active map[string]string) raised {
	alarms, measured := raised{}, []string{ImpairedCommits, impairedDisk, impairedDistance}
	ev.addCluster(alarms, st, outlook)
	addMembers(alarms, st)
	e := Exchanges{Listener: ev.DHCP.Exchanges().Listener}
	for _, i := range append(Impairments(ev.Backend, e), outlook.Impairments()...) {
		a := i.alarm
		if kindOf(a) == callsFail && kindOf(alarms[alarmid.NodeSubject(a.GetNode())]) == nodeNotResponding {
			continue // A frozen node is one problem.
		}
		// A text with a measurement stays as it was raised, because each new value would raise the alarm again.
		if before, is := active[i.Subject]; is && slices.Contains(measured, i.Kind) {
			a.Text, a.Details = before, a.GetSubject()+": "+a.GetText()
		}
		alarms.add(a)
	}
	return alarms
}

// addCluster adds the alarms about the quorum, the leader, and unfinished work on the cluster.
func (ev *Evaluator) addCluster(alarms raised, st *membership.Status, outlook *Outlook) {
	if st.Leader != "" || st.LeaderOfOthers != "" || st.FailureTolerance < 0 {
		ev.alarms.leaderless = time.Time{}
	} else if ev.alarms.leaderless.IsZero() {
		ev.alarms.leaderless = time.Now()
	}
	switch without := time.Since(ev.alarms.leaderless); {
	case st.FailureTolerance < 0:
		details := "the quorum is lost: new clients get no address, and existing leases gradually expire"
		if st.ServedWithoutQuorum > 0 {
			details = "the quorum is lost: " + describeNoQuorum(st) + ", and their leases gradually expire"
		}
		if hasLost(st) {
			details = "this node has lost the quorum"
		}
		a := quorumLost.of("",
			&Alarm{Subject: alarmid.QuorumSubject, Text: quorumMargin(*st).Text, Details: details})
		if remedy := remedyWithoutQuorum(st); remedy != "" {
			a.Remedy = remedy
		} else if CanTakeOver(st) {
			a.Remedy = "start the other nodes. If you cannot, switch them off, and run " + checks.TakeOverCommand
		}
		alarms.add(a)
	case !ev.alarms.leaderless.IsZero() && without >= settleTime:
		alarms.add(noLeader.of("", &Alarm{
			Subject: "leader", Text: "new clients get no address, although a majority is running",
			Age: knownAge(without),
		}))
	case st.Leader == "" && st.LeaderOfOthers != "":
		alarms.add(callsFail.of(memberName(st, st.LeaderOfOthers), &Alarm{
			Subject: "calls to " + memberName(st, st.LeaderOfOthers), Text: quorumMargin(*st).Text,
		}))
	}
	nodes := NodesOf(*st)
	ev.addArbiter(alarms, st)
	ev.addMargin(alarms, st, nodes, outlook)
	hasQuorum := st.FailureTolerance >= 0 && st.Leader != ""
	unconfigured := checks.Unconfigured(hasQuorum, st.Revision, st.AppliedIndex, st.CommitIndex)
	if unconfigured {
		alarms.add(noConfiguration.of("", &Alarm{
			Subject: "configuration", Text: "there is no configuration, so no client is served",
		}))
	}
	for _, n := range nodes {
		if name := n.GetName(); n.GetDrained() && checks.Sound(n) && !checks.Spare(nodes, n) {
			alarms.add(nodeDrained.of(name, &Alarm{
				Subject: "drain of " + name, Text: "node " + name + " is drained and serves no clients", Node: name,
			}))
		}
	}
	if st.Unapplied == 0 && (st.Revision > 0 || unconfigured) { // Otherwise the node lacks the state.
		addUpgrade(alarms, nodes, st.Level)
	}
	ev.Cluster.Read(func(v storage.View) {
		if trusted, _ := v.Authorities(); len(trusted) > 1 {
			alarms.add(authorityUnfinished.of("", &Alarm{
				Subject: "certificate authority", Text: "its replacement is not finished",
				Remedy: "give the new ca.crt to all users and programs, then run dhcpctl cluster authority retire",
			}))
		}
	})
}

// addUpgrade adds the alarm about an unfinished upgrade of a cluster that is at a feature level.
func addUpgrade(alarms raised, nodes []*adminv1.Node, level uint32) {
	if len(nodes) == 0 {
		return
	}
	common := nodes[0].GetLevel()
	for _, n := range nodes {
		common = min(common, n.GetLevel())
	}
	if faults := checks.Upgrade(nodes, level, common); len(faults) > 0 {
		alarms.add(upgradeUnfinished.of("", alarmAbout("upgrade", "", faults)))
	}
}

// addRecovery adds the alarm about a recovery after a restore, or completes the alarm about its closed pools.
func (ev *Evaluator) addRecovery(alarms raised) {
	text, _, closed := ev.Describer.Recovery()
	if text == "" {
		return
	}
	if alarms["recovery"] == nil {
		running := recoveryRunning.of("", &Alarm{Subject: "recovery", Text: "not finished"})
		if *closed > 0 { // Otherwise only the probes remain, which need no action.
			running.Severity = warning
		}
		alarms.add(running)
	}
	if a := alarms["recovery"]; *closed > 0 {
		a.Remedy = "wait until the recovery ends. An earlier end risks an address conflict for a sleeping device " +
			"whose lease was not restored. If new clients cannot wait: dhcpctl cluster recovery end --probe"
	}
	alarms["recovery"].Details = text
}

// addMargin adds the alarm about a cluster that cannot lose another node.
func (ev *Evaluator) addMargin(alarms raised, st *membership.Status, nodes []*adminv1.Node, outlook *Outlook,
) {
	a := &Alarm{Subject: "margin", Text: "if one more node fails, the quorum is lost"}
	switch {
	case st.FailureTolerance < 0:
		return
	case st.FailureTolerance > 0, st.Arbiter.Ready:
		losses := outlook.Losses()
		at := slices.IndexFunc(losses, func(l *adminv1.Loss) bool {
			return l.GetNode() != "" && l.GetQuorumLost() && l.GetRemedy() == "" // A full disk has its own alarm.
		})
		if at < 0 {
			return
		}
		a.Text = "only " + losses[at].GetNode() + " serves clients: if it fails, there are no new leases anywhere"
		a.Remedy = "let a second node serve clients: add a node, or set witness: off on one"
	case ev.alarms.arbiter.settling():
		return
	case checks.IsPair(nodes):
		describePair(a, st)
	case len(nodes) >= 3 && describeLearners(*st) != "":
		a.Text = "the cluster can lose no node until the new nodes have their votes"
		a.Remedy = "wait: a new node gets its vote when it has kept up with the log for ten seconds"
	}
	a.Details = cmp.Or(a.GetDetails(), a.GetText())
	alarms.add(noMargin.of("", a))
}

// addMembers adds the alarms about members that are not responding, or that report trouble.
func addMembers(alarms raised, st *membership.Status) {
	for i := range st.Members {
		m := &st.Members[i]
		if m.Node.Removed || m.Condition().Sound() {
			continue
		}
		n, kind := nodeOf(m, st.Self), nodeTrouble
		a := &Alarm{
			Subject: alarmid.NodeSubject(n.GetName()), Text: m.Trouble, Node: n.GetName(),
			Remedy:  checks.NodeRemedy(n, st.FailureTolerance >= 0),
			Details: "node " + n.GetName() + " does not serve: " + m.Trouble,
		}
		switch {
		case !m.Alive:
			kind, a.Text, a.Age = nodeNotResponding, "not responding", knownAge(m.LastSeen)
			if a.Details = a.GetSubject() + " is not responding"; m.LastSeen > 0 {
				a.Details += ": no contact for " + m.LastSeen.Round(time.Second).String()
			}
		case m.Split:
			kind = bothTookOver
		case m.Condition().MayLead(): // Only its way to the clients is blocked.
			a.Details = a.GetSubject() + " leaves its clients to the other nodes: " + m.Trouble
			a.Remedy = "repair that, and restart the node; or wait until it tries again, after ten minutes"
		case m.Lagging:
			a.Details = a.GetSubject() + " answers clients from old data: it is " + m.Trouble
		}
		alarms.add(kind.of(n.GetName(), a))
	}
}

// knownAge returns d as the age of a problem, or nil if d is 0.
func knownAge(d time.Duration) *durationpb.Duration {
	if d <= 0 {
		return nil
	}
	return durationpb.New(d)
}

// addQuarantines adds alarms for reserved addresses that are out of service.
func (ev *Evaluator) addQuarantines(alarms raised) {
	ev.Cluster.Read(func(v storage.View) {
		if v.Config() == nil {
			return
		}
		for _, sub := range v.Config().Subnets() {
			for _, l := range shortage.OutOfService(v, sub) {
				details, remedy := shortage.Quarantine(v, &l)
				alarms.add(reservationBlocked.of(l.Addr.String(), &Alarm{
					Subject: "address " + l.Addr.String(), Remedy: remedy, Address: l.Addr.String(),
					Text:   "reserved, but out of service: " + blocked.DescribeQuarantine(v, &l),
					Subnet: sub.Home().Prefix.String(), Details: details,
				}))
			}
		}
		addDeclines(alarms, v)
	})
}

// addDeclines adds an alarm for each pool with many declined addresses. An address counts until other clients
// can get it, even if its quarantine was ended.
func addDeclines(alarms raised, v storage.View) {
	count, free := map[*config.CompiledPool]uint64{}, map[*config.CompiledPool]lease.Instant{}
	for _, l := range slices.AppendSeq(v.ClearedDeclines(), v.Declined(netip.Addr{})) {
		sub, ok := v.Config().SubnetOf(l.Addr)
		if !ok || l.FreeFrom() <= v.Clock() {
			continue
		}
		for _, p := range sub.Pools {
			if p.Range.Contains(l.Addr) {
				count[p], free[p] = count[p]+1, max(free[p], l.FreeFrom())
			}
		}
	}
	for p, n := range count {
		if size, name := p.Size(), p.Range.String(); n >= declinedMin && (n >= size/10 || n >= declinedMany) {
			alarms.add(poolDeclined.of(cmp.Or(p.Name, name)+" of "+subnetName(p.Subnet), &Alarm{
				Subject: "declines in " + name, Subnet: p.Subnet.Prefix.String(),
				Text: "many addresses were declined or found in use, and are out of service",
				Details: fmt.Sprintf("%d of the %d addresses of pool %s were declined or found in use; the last is free "+
					"again in %s", n, size, name, shortage.Span(v.Clock().Until(free[p]))),
			}))
		}
	}
}

// subnetName returns the name of a subnet, or its prefix if it has no name.
func subnetName(s *config.CompiledSubnet) string { return cmp.Or(s.Name, s.Prefix.String()) }
