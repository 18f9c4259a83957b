package admin

import (
	"context"

	adminv1 "port67/proto/admin/v1"
	peerv1 "port67/proto/peer/v1"
	"port67/server/admin/activity"
	"port67/server/admin/alarms"
	"port67/server/admin/api"
	"port67/server/admin/events"
	"port67/server/admin/localstore"
	"port67/server/admin/members"
)

// NodeReport returns the report of this node. It calls no other node.
func (s *Server) NodeReport() alarms.NodeReport { return s.evaluator.Report() }

// Report answers the Host.AskReport of another node.
func (s *Server) Report(ctx context.Context, req *peerv1.ReportRequest) (*peerv1.ReportReply, error) {
	return s.members.Report(ctx, req)
}

// newMembers returns the service for the cluster and its members. It also loads the memory of the node.
func (s *Server) newMembers() *members.Service {
	o := &s.opt
	s.memory = &localstore.Store{Path: o.Memory, Cluster: o.Cluster, Ask: o.Host.AskReport, Log: o.Log}
	s.memory.Load()
	return &members.Service{
		Backend:      s.backend,
		Evaluator:    s.evaluator,
		Members:      o.Cluster,
		Restarter:    o.Cluster,
		Certificates: o.Cluster,
		Explainer:    o.DHCP,
		Traffic:      o.DHCP.Traffic,
		Examine:      o.Host.Examine,
		AskReport:    o.Host.AskReport,
		Site:         o.Site,
		Activity: &activity.Recorder{
			Cluster: o.Cluster, Measure: o.DHCP.Work, Ask: o.Host.AskReport, Memory: s.memory,
		},
	}
}

// newEvaluator returns the evaluator of alarms, without the parts that newMembers creates.
func (s *Server) newEvaluator() *alarms.Evaluator {
	o := &s.opt
	e := &alarms.Evaluator{
		Backend:     s.backend,
		DHCP:        o.DHCP,
		Host:        o.Host,
		Sources:     o.Sources,
		Boot:        o.Boot,
		Identity:    o.Identity,
		ClosedPorts: o.ClosedPorts,
	}
	if o.Listen != "" {
		e.Site = o.Site
	}
	return e
}

// Losses returns what clients would notice after the failure of each node and of each room, and the
// impairments that follow from it. It is for metrics, so it may use reports that are some seconds old.
func (s *Server) Losses() ([]*adminv1.Loss, []alarms.Impairment) {
	st := s.opt.Cluster.Status()
	o := s.evaluator.Outlook(&st, alarms.FreshForAlarms)
	return o.Losses(), o.Impairments()
}

// Alarms returns the active alarms for metrics, so the reports of other nodes may be some seconds old.
func (s *Server) Alarms() []*adminv1.Alarm { return s.evaluator.AlarmsNow().List().GetAlarms() }

// CountSharedAddresses counts the addresses that several machines use, by kind. It calls no other node.
func (s *Server) CountSharedAddresses() map[string]int {
	count, list := map[string]int{alarms.SharedClones: 0, alarms.SharedTakeover: 0},
		s.evaluator.SharedAddresses(nil)
	for i := range list {
		count[list[i].Kind()]++
	}
	return count
}

// EventSource returns the EventSource of s.
func (s *Server) EventSource() *events.EventSource {
	return &events.EventSource{Events: s.newEvents(nil)}
}

// Impairments returns the impairments of the cluster and of the local node.
func Impairments(c Cluster, e alarms.Exchanges) []alarms.Impairment {
	return alarms.Impairments(api.Backend{Cluster: api.AuditedCluster{Cluster: c}}, e)
}

// CountImpairments counts impairments by kind. Kinds that do not occur have the count 0.
func CountImpairments(list []alarms.Impairment) map[string]int { return alarms.CountImpairments(list) }
