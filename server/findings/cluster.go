package findings

import (
	"cmp"
	"slices"
	"strings"
	"time"

	adminv1 "port67/proto/admin/v1"
)

// lagMax is the number of log entries that a node may be behind without a warning. Normal, temporary lag is
// smaller.
const lagMax = 1000

// checkCluster checks the quorum and the state of each node.
func checkCluster(f *Facts, r *Report) {
	s := f.Status
	if s == nil {
		r.Add(Problem, "start port67d, or specify a node with --server or --context. If this machine has lost its "+
			"data folder, see docs/operations/emergency.md", "no node answers: %s", f.Unreachable)
		return
	}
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
	checkMembers(s, r)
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
			r.about(i.GetSubnet())
		}
	}
	if onlyProbes(s) {
		r.Add(Warning, "nothing: all pools are open, and the probes end by themselves", "%s", s.GetRecovery())
	} else if s.GetRecovery() != "" {
		r.Add(Warning, "wait until the recovery ends. An earlier end risks an address conflict for a sleeping "+
			"device whose lease was not restored. If new clients cannot wait: dhcpctl cluster recovery end --probe",
			"%s", s.GetRecovery())
	}
	if Unconfigured(s) {
		r.Add(Problem, "dhcpctl config apply FILE", "there is no configuration, so no client is served")
	}
	r.Fine("%d nodes, %s%s", len(s.GetNodes()), s.GetQuorumMargin(), drainedHint(s))
}

// PairAdvice explains the choice that a cluster of two nodes has.
const PairAdvice = "after a failure, run dhcpctl cluster take-over on the other node. " +
	"To survive a failure without that command, add a witness at a third location (docs/datacentre.md)"

// IsPair reports whether the cluster consists of two running voters that serve clients.
func IsPair(s *adminv1.GetStatusResponse) bool {
	return len(s.GetNodes()) == 2 && !slices.ContainsFunc(s.GetNodes(), func(n *adminv1.Node) bool {
		return !n.GetAlive() || n.GetWitness() || n.GetRole() == adminv1.NodeRole_NODE_ROLE_LEARNER
	})
}

// Spare reports whether a node may serve no clients: it is a witness, or it is drained while at least two
// other nodes are not.
func Spare(s *adminv1.GetStatusResponse, n *adminv1.Node) bool {
	serving := 0
	for _, other := range s.GetNodes() {
		if !other.GetDrained() && isSound(other) {
			serving++
		}
	}
	return n.GetWitness() || n.GetDrained() && serving >= 2
}

// drainedHint says what to do with the nodes that are drained, but are not witnesses.
func drainedHint(s *adminv1.GetStatusResponse) (hint string) {
	for _, n := range s.GetNodes() {
		if n.GetDrained() && !n.GetWitness() {
			hint += "; " + n.GetName() + " is drained: run dhcpctl node undrain " + n.GetName() + ", or set " +
				"witness: on in its node file if it is only there to vote"
		}
	}
	return hint
}

func isCalls(i *adminv1.Impairment) bool { return i.GetKind() == "calls" }

func isPartial(i *adminv1.Impairment) bool { return isCalls(i) || i.GetKind() == "disk" }

// NodeRemedy returns the remedy for a node that is not responding, or that reports trouble.
func NodeRemedy(n *adminv1.Node, hasQuorum bool) string {
	const start = "start the node, or check the network between the nodes"
	switch {
	case !n.GetAlive() && hasQuorum: // Removing a node needs a quorum.
		return start + "; if the node is permanently lost: dhcpctl cluster remove " + n.GetName()
	case !n.GetAlive():
		return start
	case TroubleKind(n) == adminv1.TroubleKind_TROUBLE_KIND_LAGGING:
		return "if the node falls behind again after a restart, check its disk and the network"
	case n.GetSplit():
		return "an address may be in use twice: stop the nodes of one side, and restore the cluster from the " +
			"other side, as described under \"Both sides have taken over\" in docs/datacentre.md"
	}
	return "read the log of " + n.GetName()
}

// checkMembers checks the state of each node.
func checkMembers(s *adminv1.GetStatusResponse, r *Report) {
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
		case !isSound(n):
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
		if isSound(n) {
			running++
			learners = learners || n.GetRole() == adminv1.NodeRole_NODE_ROLE_LEARNER
		}
	}
	return learners && running >= 3
}

// isSound is condition.Member.Sound for a node in the API.
func isSound(n *adminv1.Node) bool {
	return n.GetAlive() && TroubleKind(n) == adminv1.TroubleKind_TROUBLE_KIND_UNSPECIFIED
}

// TroubleKind returns the kind of a node's trouble. If the kind is missing, as in the answers of earlier
// releases, TroubleKind derives it from the text.
func TroubleKind(n *adminv1.Node) adminv1.TroubleKind {
	switch {
	case n.GetTroubleKind() != adminv1.TroubleKind_TROUBLE_KIND_UNSPECIFIED, n.GetTrouble() == "":
		return n.GetTroubleKind()
	case strings.Contains(n.GetTrouble(), " log entries behind and not catching up"):
		return adminv1.TroubleKind_TROUBLE_KIND_LAGGING
	}
	return adminv1.TroubleKind_TROUBLE_KIND_NOT_SERVING
}

// onlyProbes reports whether the cluster is in a recovery in which all pools are open. Earlier releases say
// so only in the text.
func onlyProbes(s *adminv1.GetStatusResponse) bool {
	if s.RecoveryClosedPools != nil {
		return s.GetRecoveryClosedPools() == 0
	}
	return s.GetRecovery() == "restored from a backup: an address is probed before a new client gets it"
}

// notApplied is the result of checks that need the state of the cluster, if the node does not have it.
const notApplied = "not checked: the node has not applied the log yet"

// unapplied reports whether the node has restarted without a quorum and without a snapshot. Its state is then
// empty, and says nothing about the cluster.
func (f *Facts) unapplied() bool {
	return f.Status != nil && f.Status.GetRevision() == 0 && !Unconfigured(f.Status)
}

// whyUnchecked returns the reason why the state of the cluster is unknown, or "" if it is known.
func (f *Facts) whyUnchecked() string {
	if f.Status == nil {
		return "not checked: no node answers"
	} else if f.unapplied() {
		return notApplied
	}
	return ""
}

// checkVersions reports nodes that run different releases, and a feature level that could be raised.
func checkVersions(f *Facts, r *Report) {
	if why := f.whyUnchecked(); why != "" {
		r.Fine("%s", why)
		return
	}
	var versions []string
	for _, n := range f.Status.GetNodes() {
		if !slices.Contains(versions, n.GetVersion()) {
			versions = append(versions, n.GetVersion())
		}
	}
	level, common := f.Status.GetLevel(), f.Status.GetLevelCommon()
	switch {
	case len(versions) > 1:
		r.Add(Warning, "finish the upgrade: install the same release on every node", "the nodes run %s",
			strings.Join(versions, ", "))
	case common > level:
		r.Add(Warning,
			"when you no longer need to roll back to the previous release, run dhcpctl cluster upgrade finalize",
			"all nodes support feature level %d, but the cluster is at %d", common, level)
	}
	r.Fine("all nodes run %s at feature level %d", strings.Join(versions, ""), level)
}
