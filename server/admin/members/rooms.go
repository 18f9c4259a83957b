package members

import (
	"context"
	"net/netip"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/alarms"
	"port67/server/admin/api"
	"port67/server/diag/coverage"
	"port67/storage"
	"port67/storage/access"
	"port67/storage/config"
	"port67/storage/membership"
	"port67/storage/membership/redundancy"
)

// ListRelays returns the ways by which the broadcasts of clients reach the nodes. It needs no quorum.
func (s *Service) ListRelays(_ context.Context, req *adminv1.ListRelaysRequest,
) (*adminv1.ListRelaysResponse, error) {
	st := s.Cluster.Status()
	o := s.Evaluator.Outlook(&st, alarms.FreshForOperators)
	regular := o.Where(func(m *membership.Member) bool { return !m.Node.Witness })
	var conf *config.Compiled
	s.Cluster.Read(func(v storage.View) { conf = v.Config() })
	var all []*adminv1.Relay
	for _, g := range o.Segments {
		r := &adminv1.Relay{
			Addresses: alarms.FormatRelays(g), Direct: g.Direct, Subnets: alarms.SubnetsOn(g.Link),
			HeardBy:  o.Names(g.Hear),
			MissedBy: o.Names(regular &^ g.Hear &^ g.Unproven), Unproven: o.Names(g.Unproven),
		}
		if r.Proven = o.Names(g.Hear & g.Proven); g.Confirmed != 0 {
			r.ConfirmTime = timestamppb.New(time.UnixMilli(g.Confirmed))
		}
		if g.Last != 0 {
			r.LastMessage = durationpb.New(max(0, time.Since(time.UnixMilli(g.Last))).Round(time.Millisecond))
		}
		if i := o.ImpairmentOf(g); i.Kind != "" {
			r.Problem, r.Remedy = i.Text, i.Remedy
		} else if agent, found := untrustedAgent(conf, g); found {
			r.Problem = "relay-trust does not list " + agent.String() + ", so its messages get no answer"
			r.Remedy = "if the relay agent is legitimate, add it to agents under relay-trust"
		}
		all = append(all, r)
	}
	page, next, err := api.PageOf(all, req.GetPageToken(), req.GetPageSize(), func(r *adminv1.Relay) string {
		return strings.Join(slices.Concat(r.GetSubnets(), r.GetAddresses()), " ")
	})
	if err != nil {
		return nil, err
	}
	return &adminv1.ListRelaysResponse{Relays: page, NextPageToken: next}, nil
}

// untrustedAgent returns an agent of g whose messages relay-trust drops, or whose link selection it ignores.
func untrustedAgent(conf *config.Compiled, g *coverage.Segment) (netip.Addr, bool) {
	for _, a := range g.Relays {
		selects := !g.Link.Contains(a) && len(conf.BehindRelay(a)) == 0
		policy := conf.RelayInfoFrom(a)
		if a.Is4() && (policy == config.RelayDrop || policy != config.RelayTake && selects) {
			return a, true
		}
	}
	return netip.Addr{}, false
}

// ForgetRelay makes the running nodes forget a relay agent.
func (s *Service) ForgetRelay(ctx context.Context, req *adminv1.ForgetRelayRequest,
) (*adminv1.ForgetRelayResponse, error) {
	relay, err := netip.ParseAddr(req.GetAddress())
	if err != nil {
		return nil, api.ErrField("address", "%q is not an IP address: dhcpctl relay list shows the relay agents",
			req.GetAddress())
	}
	st := s.Cluster.Status()
	if !slices.ContainsFunc(s.Evaluator.Outlook(&st, alarms.FreshForOperators).Segments,
		func(g *coverage.Segment) bool {
			return g.HasAgent(relay)
		}) {
		return nil, api.ErrNotFound("relay agent", req.GetAddress(),
			"not found; dhcpctl relay list shows the relay agents")
	}
	if !req.GetValidateOnly() {
		s.Evaluator.Sources.Forget(&st, relay)
		s.NoteChange(ctx, "relay agent "+relay.String(), "forget")
	}
	return &adminv1.ForgetRelayResponse{}, nil
}

// TakeOver continues the cluster with the running nodes.
func (s *Service) TakeOver(ctx context.Context, req *adminv1.TakeOverRequest,
) (*adminv1.TakeOverResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, membership.TakeOverWaitMax+membershipTime)
	defer cancel()
	c, err := s.Members.TakeOver(ctx, redundancy.TakeOverRequest{
		ValidateOnly: req.GetValidateOnly(), ClosePools: req.GetClosePools(), AfterRestart: req.GetAfterRestart(),
		Credential: credentialOf(api.CallerOf(ctx)),
	})
	if err != nil {
		return nil, err
	}
	resp := &adminv1.TakeOverResponse{
		Survivors:        c.Survivors,
		Absent:           c.Absent,
		Doubt:            c.Doubt,
		AbsentMayHaveWon: c.AbsentMayHaveWon,
		AbsentHasWon:     c.AbsentHasWon,
		Withholds:        c.Withholds,
	}
	if c.Served != 0 {
		resp.DataEndTime = api.TimeOf(c.Served)
	}
	if c.Wait > 0 {
		resp.Wait = durationpb.New(c.Wait)
	}
	if !req.GetValidateOnly() {
		s.NoteChange(ctx, "the cluster without "+humanize.List(c.Absent, "and"), "take over")
		_ = s.Barrier(ctx) // Without it, only the description of the recovery may be missing.
		resp.Recovery, _, _ = s.Recovery()
	}
	return resp, nil
}

// credentialOf returns the hash of a caller's credential, or nil on the local socket.
func credentialOf(c api.Caller) []byte {
	switch {
	case c.Token != nil:
		return c.Token.Hash[:]
	case c.Way == "certificate":
		return new(access.AdminCertificate())[:]
	}
	return nil
}

// warningsOfLoss says what clients notice when the member with a name stops. If it is to be removed, the
// quorum is that of the remaining members.
func (s *Service) warningsOfLoss(name string, removed bool) (warnings []string) {
	n, err := s.node(name)
	if err != nil {
		return nil // The change itself reports that.
	}
	st := s.Cluster.Status()
	o := s.Evaluator.Outlook(&st, alarms.FreshForOperators)
	i := o.Index(storage.NodeID(n.GetId()))
	if i < 0 || !o.Quorate {
		return nil
	}
	l, harmless := o.Loss(redundancy.Only(i))
	if st.Yields {
		l, harmless = o.Yielded(i).Loss(redundancy.Only(i))
	}
	switch {
	case !removed && harmless:
		return nil
	case !removed && n.GetAlive() && (l.GetQuorumLost() || len(l.GetSubnets())+len(l.GetUnprovenSubnets()) > 0):
		return []string{"if " + n.GetName() + " is stopped: " + l.GetText()}
	case !removed:
		return nil
	case len(l.GetSubnets()) > 0:
		warnings = append(warnings, "without "+n.GetName()+", "+alarms.GetNoAnswer(l.GetSubnets()))
	}
	rest := &alarms.Outlook{Site: redundancy.SiteOf(slices.Delete(slices.Clone(o.Members), i, i+1))}
	switch {
	case o.Tolerance() == 0 && !st.Arbiter.Ready, rest.Tolerance() > 0:
	case st.Arbiter.Used && len(rest.Members) == 2:
		warnings = append(warnings, "without "+n.GetName()+", the cluster survives the loss of a node only if "+
			"its arbiter works")
	default:
		warnings = append(warnings, "without "+n.GetName()+", the cluster can lose no more nodes")
	}
	for _, i := range rest.Impairments() {
		warnings = append(warnings, "without "+n.GetName()+", "+i.Subject+": "+i.Text)
	}
	return warnings
}
