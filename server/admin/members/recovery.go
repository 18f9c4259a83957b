package members

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/types/known/timestamppb"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/alarms"
	"port67/server/admin/api"
	"port67/server/boot"
	"port67/storage"
	"port67/storage/access"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/reservation"
)

// closedPoolsNamed is the maximum number of closed pools that the status names.
const closedPoolsNamed = 3

// Recovery describes the recovery after a restore or a take-over, and returns when it ends and the number of
// closed pools. All results are zero if the cluster is not recovering.
func (s *Service) Recovery() (text string, end *timestamppb.Timestamp, closedPools *uint32) {
	var until, doubt lease.Instant
	var closed []string
	var pools int
	restored := "after a restore, "
	s.Cluster.Read(func(v storage.View) {
		until, doubt = v.Recovery(), v.Doubt()
		if _, tookOver := v.LastRecovery(); tookOver {
			restored = "after a take-over, "
		}
		if held := heldOutputs(v); len(held) > 0 {
			restored += strings.Join(held, " and ") + " wait until a client gets or renews a lease; "
		}
		for _, p := range v.SlowPools() {
			until = max(until, p.Until)
		}
		if until == 0 {
			return
		}
		for _, p := range v.Config().AllPools() {
			pools++
			if v.ClosedUntil(p) != 0 {
				closed = append(closed, describeClosedPool(v, p))
			}
		}
	})
	switch n := len(closed); {
	case n > 0:
		if n > closedPoolsNamed {
			closed = append(closed[:closedPoolsNamed], fmt.Sprintf("and %d more", n-closedPoolsNamed))
		}
		return fmt.Sprintf("%sclients keep their addresses, but new clients get none from %d of %d "+
			"pools (%s)", restored, n, pools, strings.Join(closed, "; ")), s.Wall(until), new(uint32(n))
	case until == 0 && doubt == 0:
		return "", nil, nil
	}
	return restored + "an address is probed before a new client gets it", s.Wall(max(until, doubt)), new(uint32)
}

// heldOutputs names the configured outputs that the cluster holds back, because it may be a drill.
func heldOutputs(v storage.View) (held []string) {
	c := v.Config()
	if c == nil {
		return nil
	}
	if v.Unused() && len(c.Config.Zones) > 0 {
		held = append(held, "DNS updates")
	}
	if _, _, unused := v.Backup(); unused && len(c.Config.Receivers) > 0 {
		held = append(held, "events")
	}
	return held
}

// describeClosedPool names a pool that is closed to new clients, and says for how many minutes.
func describeClosedPool(v storage.View, p *config.CompiledPool) string {
	text := p.Range.First.String() + "-" + p.Range.Last.String()
	text += " " + storage.DescribeWait(v.Clock(), v.ClosedUntil(p))
	if v.IsSlow(p) {
		text += ", because BOOTP clients do not renew"
	}
	return text
}

// EndRecovery ends the recovery at an operator's request.
func (s *Service) EndRecovery(ctx context.Context, req *adminv1.EndRecoveryRequest,
) (*adminv1.EndRecoveryResponse, error) {
	if err := s.Barrier(ctx); err != nil {
		return nil, err
	}
	if old := s.Cluster.Status().Predecessor; old != "" {
		return nil, api.ErrState("STATE", "recovery", "recovery: "+old+"; "+alarms.PredecessorRemedy)
	}
	if text, _, _ := s.Recovery(); text == "" {
		return nil, api.ErrState("STATE", "recovery", "recovery: the cluster is not recovering")
	}
	_, err := s.Submit(ctx, "recovery", storage.EndRecovery{
		Author: api.AuthorOf(ctx), Probe: req.GetProbe(),
	}, req.GetValidateOnly())
	if err != nil {
		return nil, err
	}
	return &adminv1.EndRecoveryResponse{}, nil
}

// oldNodes names the nodes that the cluster looks for. An old node whose address a member has cannot return.
func (s *Service) oldNodes() (names []string) {
	s.Cluster.Read(func(v storage.View) {
		for _, m := range v.OldMembers() {
			reused := func(n storage.Node) bool { return !n.Removed && n.PeerAddr == m.PeerAddr }
			if !slices.ContainsFunc(v.Nodes(), reused) {
				names = append(names, m.Name+" at "+m.PeerAddr)
			}
		}
	})
	return names
}

// ForgetOldNodes ends the search for old nodes at an operator's request.
func (s *Service) ForgetOldNodes(ctx context.Context, req *adminv1.ForgetOldNodesRequest,
) (*adminv1.ForgetOldNodesResponse, error) {
	if err := s.Barrier(ctx); err != nil {
		return nil, err
	}
	if old := s.Cluster.Status().Predecessor; old != "" {
		return nil, api.ErrState("STATE", "old nodes", old+"; "+alarms.PredecessorRemedy)
	}
	resp := &adminv1.ForgetOldNodesResponse{OldNodes: s.oldNodes()}
	if len(resp.GetOldNodes()) == 0 {
		return resp, nil
	}
	if _, err := s.Submit(ctx, "old nodes", storage.ForgetOldMembers{}, req.GetValidateOnly()); err != nil {
		return nil, err
	}
	return resp, nil
}

// ConfirmRestore releases what a restore has withheld, at an operator's request.
func (s *Service) ConfirmRestore(ctx context.Context, req *adminv1.ConfirmRestoreRequest,
) (*adminv1.ConfirmRestoreResponse, error) {
	if !req.GetCredentials() && !req.GetLabels() {
		return nil, api.ErrField("credentials", "nothing to confirm: set credentials, labels or both")
	}
	if req.GetCredentials() && api.CallerOf(ctx).Way != "socket" {
		return nil, api.ErrDenied("restored credentials can be confirmed only on the local socket: run the " +
			"command as root on a node")
	}
	var c storage.ConfirmRestore
	var book access.Book
	var waiting access.Credentials
	var conf *config.Compiled
	var old storage.OldLabels
	var records *reservation.Book
	err := s.Read(ctx, false, func(v storage.View) {
		book = v.Accounts()
		waiting = v.WaitingCredentials()
		conf = v.Config()
		old = v.OldLabels()
		records = v.Reservations().Copy()
	})
	if err != nil {
		return nil, err
	}
	resp := &adminv1.ConfirmRestoreResponse{}
	var subjects []string
	if req.GetCredentials() && len(waiting) > 0 {
		c.Credentials = true
		resp.Credentials, _ = waiting.Describe(&book)
		subjects = append(subjects, "credentials")
	}
	if req.GetLabels() && old.Unconfirmed() {
		c.Labels = true
		found := boot.FindWithheld(conf, old, records)
		resp.Machines = found.Examples
		resp.MachineCount = uint32(found.Machines)
		subjects = append(subjects, "labels")
	}
	if len(subjects) == 0 {
		return resp, nil
	}
	_, err = s.Submit(ctx, "restored "+strings.Join(subjects, " and "), c, req.GetValidateOnly())
	return resp, err
}
