package members

import (
	"context"
	"encoding/hex"
	"fmt"
	"strings"

	"port67/internal/feature"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/alarms"
	"port67/server/admin/api"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/config/crosscheck"
	"port67/storage/membership"
	"port67/storage/reservation"
)

// levelSupport summarises the feature levels that the members support.
type levelSupport struct {
	common uint32 // the highest level that all members support; 0 if there are no members
	most   uint32 // the highest level that any member supports
	behind string // the members that do not support most, with their releases
}

func levelSupportOf(st membership.Status) levelSupport {
	nodes := alarms.NodesOf(st)
	if len(nodes) == 0 {
		return levelSupport{}
	}
	r := levelSupport{common: nodes[0].GetLevel()}
	for _, n := range nodes {
		r.common, r.most = min(r.common, n.GetLevel()), max(r.most, n.GetLevel())
	}
	r.behind = behind(nodes, r.most)
	return r
}

// behind lists the nodes that do not support level.
func behind(nodes []*adminv1.Node, level uint32) string {
	var names []string
	for _, n := range nodes {
		if n.GetLevel() < level {
			names = append(names, n.GetName()+" ("+n.GetVersion()+")")
		}
	}
	return strings.Join(names, ", ")
}

// outlook reports whether anything prevents a higher feature level, and what an operator can do.
func (r levelSupport) outlook(level uint32) string {
	switch {
	case r.most == 0:
		return ""
	case r.common > level+1 && r.common == r.most: // The nodes may have skipped releases.
		return fmt.Sprintf("every node supports level %d; until you run `dhcpctl cluster upgrade finalize`, "+
			"you can go back by one release; going back further needs a backup from that older release", r.common)
	case r.common > level && r.common == r.most:
		return fmt.Sprintf("every node supports level %d; until you run `dhcpctl cluster upgrade finalize`, "+
			"you can go back to the previous release", r.common)
	case r.common > level:
		return fmt.Sprintf("every node supports level %d, and `dhcpctl cluster upgrade finalize` raises the "+
			"level to it; level %d is not supported by %s", r.common, r.most, r.behind)
	case r.common == r.most:
		return fmt.Sprintf("this is the highest level that the nodes support: %d", r.most)
	}
	return fmt.Sprintf("held back at level %d of %d by %s: start the release of the other nodes there, or "+
		"remove nodes that are lost", r.common, r.most, r.behind)
}

// FinalizeUpgrade raises the feature level to the highest level that all members support. It also refuses if
// a member does not respond, because that member may be in the middle of a downgrade.
func (s *Service) FinalizeUpgrade(ctx context.Context, req *adminv1.FinalizeUpgradeRequest,
) (*adminv1.FinalizeUpgradeResponse, error) {
	if err := s.Barrier(ctx); err != nil {
		return nil, err
	}
	st := s.Cluster.Status()
	around := s.compare(ctx)
	for i := range st.Members { // The record of a just-downgraded node still shows the newer release.
		if level, known := around.levels[st.Members[i].Node.ID]; known {
			st.Members[i].Node.Level = level
		}
	}
	r := levelSupportOf(st)
	resp := &adminv1.FinalizeUpgradeResponse{PreviousLevel: st.Level, Level: req.GetLevel()}
	const subject = "feature level"
	switch level := req.GetLevel(); {
	case level == st.Level && level != 0:
		return resp, nil
	case level != 0 && level < st.Level:
		return nil, api.ErrState("STATE", subject,
			fmt.Sprintf("feature level: the current level is %d and cannot be "+
				"lowered to %d: the log may contain entries that the older release cannot read", st.Level, level))
	case level > r.common:
		return nil, api.ErrState("STATE", subject, fmt.Sprintf("feature level: not raised to %d, which is not "+
			"supported by %s; install a newer release there, or remove nodes that are lost",
			level, behind(alarms.NodesOf(st), level)))
	case level == 0 && r.common <= st.Level && r.most > st.Level:
		return nil, api.ErrState("STATE", subject, "feature level: "+r.outlook(st.Level))
	case level == 0 && r.common <= st.Level:
		return nil, api.ErrState("STATE", subject, fmt.Sprintf("feature level: nothing to finalize: the current "+
			"level is %d, and no node supports a higher level", st.Level))
	case level == 0:
		resp.Level = r.common
	}
	err := api.RequireAllAlive(st, "may be going back to an older release, which would stop at the new level")
	if err != nil {
		return nil, err
	}
	if len(around.differences) > 0 {
		return nil, api.ErrState("STATE", subject,
			"feature level: not raised while the state of the nodes differs; "+
				strings.Join(around.differences, "; "))
	}
	resp.Warnings = s.recordWarnings(st.Level, resp.GetLevel())
	if req.GetValidateOnly() {
		return resp, nil
	}
	_, err = s.Propose(ctx, subject, storage.SetLevel{Level: resp.GetLevel()})
	if err != nil {
		return nil, err
	}
	return resp, nil
}

// CompareNodes reports whether all members are in the same state.
func (s *Service) CompareNodes(ctx context.Context, _ *adminv1.CompareNodesRequest,
) (*adminv1.CompareNodesResponse, error) {
	c := s.compare(ctx)
	return &adminv1.CompareNodesResponse{
		Index: c.index, Digest: hex.EncodeToString(c.digest[:]), Differences: c.differences, Diverged: c.diverged,
	}, nil
}

// comparison holds the states of the members at one log entry.
type comparison struct {
	index  uint64
	digest [32]byte // digest of this node's state
	levels map[storage.NodeID]uint32
	// differences describes the members that have a different state or are behind, each with a remedy.
	differences []string
	diverged    bool // a member has a different state
}

// add adds a difference. The API promises its beginning, by which dhcpctl sync finds the node.
func (c *comparison) add(node, text string) {
	c.differences = append(c.differences, "node "+node+": "+text)
}

func (s *Service) compare(ctx context.Context) comparison {
	index, digests, levels := s.Cluster.Compare(ctx)
	c := comparison{index: index, digest: digests[s.Cluster.Self()], levels: levels}
	if index == 0 {
		c.add(s.SelfName(), "it has not applied its log yet; wait until it has")
		return c
	}
	for _, n := range alarms.NodesOf(s.Cluster.Status()) {
		switch theirs, known := digests[storage.NodeID(n.GetId())]; {
		case !known && !n.GetAlive():
			c.add(n.GetName(), "it is not responding, so its state is unknown; start it, or remove it if it is lost")
		case !known:
			c.add(n.GetName(), fmt.Sprintf("it has not confirmed log entry %d within a second; wait until it catches "+
				"up, or check that %s can reach it", index, s.SelfName()))
		case theirs != c.digest:
			c.diverged = true
			c.add(n.GetName(), fmt.Sprintf("its state after log entry %d differs from that of %s; dhcpctl node list "+
				"shows which of them is wrong: remove it and let it join again", index, s.SelfName()))
		}
	}
	return c
}

// recordWarnings says what happens to the records if the feature level is raised.
func (s *Service) recordWarnings(from, to uint32) (warnings []string) {
	var current *config.Compiled
	var records *reservation.Book
	s.Cluster.Read(func(v storage.View) {
		current = v.Config()
		records = v.Reservations().Copy()
	})
	if current == nil || from >= feature.Together || to < feature.Together {
		return nil
	}
	for r := range crosscheck.Replaced(current, records) {
		var name api.RecordList
		name.Add(&r)
		warnings = append(warnings, fmt.Sprintf("finalize deletes the reservation %v for %s, because a changed "+
			"mask had disabled it, and its address was reserved again",
			name, strings.Join(config.FromRecord(&r).Names(), ", ")))
		records.Delete(r.Number)
	}
	return append(warnings, revivedRecords(current, records, to)...)
}

// revivedRecords returns a warning about the records that apply again at a feature level.
func revivedRecords(current *config.Compiled, records *reservation.Book, level uint32) []string {
	var disabled []reservation.Record
	for r := range records.From(reservation.Cursor{}) {
		if len(current.SubnetsFor(&r)) == 0 {
			disabled = append(disabled, r)
		}
	}
	if len(disabled) == 0 { // Compiling a large configuration takes seconds.
		return nil
	}
	next, faults := config.CompileAt(current.Config, level)
	if len(faults) > 0 { // The state then keeps the configuration as it is.
		return nil
	}
	var revived api.RecordList
	for _, r := range disabled {
		if len(next.SubnetsFor(&r)) > 0 {
			revived.Add(&r)
		}
	}
	if revived.Count == 0 {
		return nil
	}
	return []string{fmt.Sprintf("at the new level, these reservations that a changed mask had disabled work "+
		"again: %v; running devices then move to these addresses, unless a newer reservation has replaced theirs",
		revived)}
}
