package findings

import (
	"cmp"
	"slices"
	"time"

	"port67/internal/feature"
	"port67/internal/server/checkup"
	"port67/internal/storage/diskspace"
	adminv1 "port67/proto/admin/v1"
)

// This file judges nodes before release 0.6.0, which send no alarms with their status. Later nodes raise an
// alarm for each of these problems, so a new rule belongs in server/admin/internal/problems.

// lacksAlarmsOf reports whether the alarms lack the disk, the interfaces and the certificates of n, because
// n or the answering node runs an earlier release.
func (r *Report) lacksAlarmsOf(f *Facts, n Node) bool {
	return !r.listed || slices.ContainsFunc(f.Status.GetNodes(), func(m *adminv1.Node) bool {
		return m.GetName() == n.GetNodeName() && !m.GetSelf() && m.GetLevel() < feature.Memory
	})
}

// addFaults adds the results of a rule that later nodes apply to themselves.
func (r *Report) addFaults(faults []checkup.Fault) {
	for _, x := range faults {
		verdict := Warning
		if x.Broken {
			verdict = Problem
		}
		r.Add(verdict, x.Remedy, "%s", x.Text)
	}
}

// judgeCluster checks the quorum and the state of each node.
func judgeCluster(s *adminv1.GetStatusResponse, r *Report) {
	switch {
	case !s.GetHasQuorum() && s.GetLossesBearable() >= 0 && slices.ContainsFunc(s.GetImpairments(), isPartial):
		r.Add(Problem, "no data is lost: repair the calls or disks that are named below. Run dhcpctl cluster "+
			"status on another node to see whether the other nodes have a leader",
			"%s has no leader and serves no new clients, although a majority is running", s.GetNodeName())
	case !s.GetHasQuorum() && s.GetLossesBearable() >= 0:
		r.Add(Problem, "no data is lost: wait for the election. If that does not help, check that the other nodes "+
			"can call the peer port of this node",
			"%s has no leader and serves no new clients, although a majority is running", s.GetNodeName())
	case !s.GetHasQuorum():
		r.Add(Problem, cmp.Or(WayBack(s), "start nodes until a majority is running"),
			"the quorum is lost: new clients get no address, and existing leases gradually expire")
	case s.GetLossesBearable() == 0 && isGrowing(s):
		r.Add(Warning, "wait: a new node gets its vote when it has kept up with the log for ten seconds",
			"the cluster can lose no node until the new nodes have their votes")
	case s.GetLossesBearable() == 0 && slices.ContainsFunc(s.GetImpairments(), isCalls):
		r.Add(Warning, "repair the connections between the nodes", "if one more node fails, the quorum is lost")
	case s.GetLossesBearable() == 0 && IsPair(s):
		r.Add(Warning, PairAdvice, "if one of the two nodes fails, new clients get no address until you act")
	case s.GetLossesBearable() == 0:
		r.Add(Warning, "start the nodes that are not responding, or add nodes (dhcpctl cluster token), so that "+
			"there are three voters",
			"if one more node fails, the quorum is lost")
	}
	judgeMembers(s, r)
	for _, l := range s.GetLosses() {
		if l.GetNode() != "" && l.GetQuorumLost() && s.GetLossesBearable() > 0 {
			r.Add(Warning, "let a second node serve clients: add a node, or set witness: off on one",
				"only %s serves clients: if it fails, there are no new leases anywhere", l.GetNode())
		}
	}
	for _, i := range s.GetImpairments() {
		verdict := Problem
		// The client may simply prefer another server, and keepalived may keep an address on a running node.
		// A slow disk delays no client while a majority is fast. The other kinds matter only after a failure.
		switch i.GetKind() {
		case "offers", "address", "disk", "distance", "relay", "room", "level", "wait":
			verdict = Warning
		case "boot": // checkBoot reports it for every node.
			continue
		}
		r.Add(verdict, i.GetRemedy(), "%s: %s", i.GetSubject(), i.GetText())
		if i.GetSubnet() != "" {
			r.Findings[len(r.Findings)-1].Subnets = []string{i.GetSubnet()}
		}
	}
	if onlyProbes(s) {
		r.Add(Warning, "no action is needed, because all pools are open and the probes end by themselves",
			"%s", s.GetRecovery())
	} else if s.GetRecovery() != "" {
		r.Add(Warning, "wait until the recovery ends. An earlier end risks an address conflict for a sleeping "+
			"device whose lease was not restored. If new clients cannot wait: dhcpctl cluster recovery end --probe",
			"%s", s.GetRecovery())
	}
	if Unconfigured(s) {
		r.Add(Problem, "dhcpctl config apply FILE", "there is no configuration, so no client is served")
	}
}

func isCalls(i *adminv1.Impairment) bool { return i.GetKind() == "calls" }

func isPartial(i *adminv1.Impairment) bool { return isCalls(i) || i.GetKind() == "disk" }

// lagMax is the number of log entries that a node may be behind without a warning. Normal, temporary lag is
// smaller.
const lagMax = 1000

// judgeMembers checks the state of each node.
func judgeMembers(s *adminv1.GetStatusResponse, r *Report) {
	for _, n := range s.GetNodes() {
		switch kind, remedy := TroubleKind(n), NodeRemedy(n, s.GetHasQuorum()); {
		case !n.GetAlive():
			silence := "for " + n.GetLastSeen().AsDuration().Round(time.Second).String()
			if n.GetLastSeen().AsDuration() == 0 {
				silence = "since " + s.GetNodeName() + " started"
			}
			r.Add(Problem, remedy, "node %s is not responding: no contact %s", n.GetName(), silence)
		case kind == adminv1.TroubleKind_TROUBLE_KIND_AWAITS_QUORUM: // The lost quorum is reported above.
		case kind == adminv1.TroubleKind_TROUBLE_KIND_LAGGING:
			r.Add(Problem, remedy, "node %s answers clients from old data: it is %s", n.GetName(), n.GetTrouble())
		case !checkup.Sound(n):
			if !n.GetSplit() && slices.ContainsFunc(s.GetImpairments(), isPartial) {
				remedy = "repair the calls or disks that are named below; if that does not help, " + remedy
			}
			r.Add(Problem, remedy, "node %s does not serve: %s", n.GetName(), n.GetTrouble())
		case n.GetLag() > lagMax:
			r.Add(Warning, "if it does not catch up, check its disk and the network",
				"node %s is %d log entries behind", n.GetName(), n.GetLag())
		case n.GetDrained() && !Spare(s, n):
			r.Add(Warning, "dhcpctl node undrain "+n.GetName(), "node %s is drained and serves no clients",
				n.GetName())
		}
	}
}

// isGrowing reports whether the cluster will have at least three running voters when its learners have their
// votes.
func isGrowing(s *adminv1.GetStatusResponse) bool {
	running, learners := 0, false
	for _, n := range s.GetNodes() {
		if checkup.Sound(n) {
			running++
			learners = learners || n.GetRole() == adminv1.NodeRole_NODE_ROLE_LEARNER
		}
	}
	return learners && running >= 3
}

// onlyProbes reports whether the cluster is in a recovery in which all pools are open. Earlier releases say
// so only in the text.
func onlyProbes(s *adminv1.GetStatusResponse) bool {
	if s.RecoveryClosedPools != nil {
		return s.GetRecoveryClosedPools() == 0
	}
	return s.GetRecovery() == "restored from a backup: an address is probed before a new client gets it"
}

// The outcomes of UnservedClients that the checks for pools and for other servers report.
const (
	exhausted   = "exhausted"
	recovering  = "recovering"
	otherServer = "other_server"
)

// unserved returns the causes for which clients get no address from any of the queried nodes. If several
// nodes report a cause, it returns the latest report.
func (f *Facts) unserved() (out []*adminv1.UnservedClients) {
	all := slices.Clone(f.Status.GetUnservedClients())
	for _, n := range f.Nodes {
		all = append(all, n.GetUnservedClients()...)
	}
	for _, u := range all {
		at := slices.IndexFunc(out, func(o *adminv1.UnservedClients) bool {
			return o.GetOutcome() == u.GetOutcome() && o.GetLink() == u.GetLink() && o.GetServer() == u.GetServer() &&
				o.GetLinkAddress() == u.GetLinkAddress() && slices.Equal(o.GetPools(), u.GetPools()) &&
				o.GetPrefixes() == u.GetPrefixes()
		})
		if at < 0 {
			out = append(out, u)
		} else if u.GetAge().AsDuration() < out[at].GetAge().AsDuration() {
			out[at] = u
		}
	}
	return out
}

// addUnserved adds the finding about u. It is only a warning, because anybody can send such messages.
func (r *Report) addUnserved(u *adminv1.UnservedClients) {
	r.Findings = append(r.Findings, Finding{
		Check: r.Check, Verdict: Warning, Text: u.GetText(), Remedy: u.GetRemedy(), Subnets: u.GetSubnets(),
		Outcome: u.GetOutcome(), LinkAddress: u.GetLinkAddress(), SuggestedPrefix: u.GetSuggestedPrefix(),
	})
}

// judgeClients reports the links whose clients ask in vain, unless another check reports the cause. It also
// reports the options that clients do not get for lack of room.
func judgeClients(f *Facts, r *Report) {
	list := f.unserved()
	for _, u := range list {
		if o := u.GetOutcome(); o != exhausted && o != recovering && o != otherServer {
			r.addUnserved(u)
		}
	}
	var options []string
	for _, n := range f.Nodes {
		for _, o := range n.GetOmittedOptions() {
			if !slices.Contains(options, o.GetSubject()) {
				options = append(options, o.GetSubject())
				r.Add(Warning, o.GetRemedy(), "%s %s", o.GetSubject(), o.GetText())
			}
		}
	}
}

// judgeAddresses reports the addresses that several machines use. They are only a warning, because one
// machine with two network cards can look the same, and because anybody can send such messages.
func judgeAddresses(f *Facts, r *Report) {
	for _, s := range f.Status.GetSharedAddresses() {
		r.Add(Warning, s.GetRemedy(), "%s", s.GetText())
	}
}

// judgeForeign reports the other DHCP servers that nodes have seen, or that clients have named.
func judgeForeign(f *Facts, r *Report) {
	var heard []string
	for _, n := range f.Nodes {
		for _, s := range n.Foreign {
			if s.GetKnown() || s.GetHeard() == 0 {
				continue // A single message that names a server does not prove that the server exists.
			}
			if s.GetStray() {
				r.Add(Warning, "if you do not know the server, locate it on the switches "+
					"by its hardware address; if it is legitimate, add it to known-servers",
					"node %s has seen a stray reply from the DHCP server %s (%s) on %s", n.GetNodeName(), s.GetAddress(),
					s.GetHardwareAddress(), s.GetInterface())
				continue
			}
			heard = append(heard, s.GetAddress())
			r.Add(Problem, "locate the server on the switches by its hardware address, and turn it off; if it is "+
				"legitimate, add it to known-servers",
				"node %s sees replies from the DHCP server %s (%s) on %s: clients may get unusable addresses from it",
				n.GetNodeName(),
				s.GetAddress(), s.GetHardwareAddress(), s.GetInterface())
		}
	}
	for _, u := range f.unserved() {
		if u.GetOutcome() == otherServer && !slices.Contains(heard, u.GetServer()) {
			r.addUnserved(u)
		}
	}
}

// judgePools reports the address shortages, first those that clients have met.
func judgePools(f *Facts, r *Report) {
	var refused [][]string // the pools of each finding about real clients
	for _, u := range f.unserved() {
		if u.GetOutcome() == exhausted || u.GetOutcome() == recovering {
			r.addUnserved(u)
			refused = append(refused, u.GetPools())
		}
	}
	r.addShortages(f.Subnets, refused)
}

// judgeDiskSpace checks the free space in a node's data folder.
func judgeDiskSpace(n Node, r *Report) {
	free, total, verdict := n.GetFreeBytes(), n.GetTotalBytes(), Warning
	if diskspace.Low(free, total) {
		verdict = Problem
	}
	if verdict == Problem || diskspace.Tight(free, total) {
		r.Add(verdict, "free some space: new clients get no address when most nodes run out of space",
			"%s of node %s has %d MiB free, %d %%", n.GetDataFolder(), n.GetNodeName(), free>>20, free*100/total)
	}
}

// judgeCertificates checks the site's certificate on a node, and the node's own certificate.
func judgeCertificates(n Node, now time.Time, r *Report) {
	r.addFaults(checkup.SiteCertificate(n.ExamineNodeResponse, now))
	if end := n.GetCertificateExpireTime(); end != nil {
		r.addFaults(checkup.NodeCertificate(n.GetNodeName(), end.AsTime().Sub(now)))
	}
}

// judgeAuthority reports an unfinished replacement of the certificate authority.
func judgeAuthority(f *Facts, r *Report) {
	if slices.ContainsFunc(f.Nodes, func(n Node) bool { return n.GetReplacingAuthority() }) {
		r.Add(Warning, "give the new ca.crt to all users and programs, then run dhcpctl cluster authority retire",
			"the replacement of the certificate authority is not finished: the old authority is still trusted")
	}
}

// judgeUnexamined reports the unserved interfaces of the answering node, if that node was not examined. They
// are in the status, which needs no operator role.
func judgeUnexamined(f *Facts, r *Report) {
	self := f.Status.GetNodeName()
	if !slices.ContainsFunc(f.Nodes, func(n Node) bool { return n.GetNodeName() == self }) {
		for _, i := range f.Status.GetUnserved() {
			r.addUnservedInterface(self, i)
		}
	}
}

// judgeInterfaces checks the interfaces of an examined node.
func judgeInterfaces(f *Facts, n Node, subnets []*checkup.Subnet, r *Report) {
	r.addFaults(checkup.NoInterface(n.ExamineNodeResponse, f.Status.GetNodes()))
	for _, i := range n.GetInterfaces() {
		down := f.Local != nil && slices.Contains(f.Local.Down, i.GetName()) // checkInterfaces reports that.
		switch {
		case i.GetTrouble() != "" && !down:
			r.addUnservedInterface(n.GetNodeName(), i)
		case i.GetTrouble() == "" && !f.unapplied():
			r.addFaults(checkup.Interface(n.GetNodeName(), i, subnets))
		}
	}
}

func (r *Report) addUnservedInterface(node string, i *adminv1.ServedInterface) {
	r.Add(Problem, "check ip link on that node; if the interface has another name now or no longer exists, "+
		"correct interfaces in the node file and restart the node",
		"node %s does not serve clients on %s: %s", node, i.GetName(), i.GetTrouble())
}

// judgeIPv6 checks that one of the examined nodes can serve the IPv6 pools.
func judgeIPv6(f *Facts, subnets []*checkup.Subnet, r *Report) {
	var examined []*adminv1.ExamineNodeResponse
	for _, n := range f.Nodes {
		examined = append(examined, n.ExamineNodeResponse)
	}
	r.addFaults(checkup.IPv6(subnets, f.Status.GetNodes(), examined...))
}
