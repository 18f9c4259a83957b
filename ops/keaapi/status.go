package keaapi

import (
	"context"
	"os"
	"time"

	adminv1 "port67/proto/admin/v1"
)

// keaVersion is the Kea release whose answers this package imitates. Programs use it to detect features.
//
// Before you raise it to 2.3.8 or later, make reservation-del with operation-target memory harmless. Stork's
// "Migrate" sends that command for a host that seems to be both in the file and in a database, and would
// delete the host here. Stork refuses to migrate the hosts of an earlier release.
const keaVersion = "2.2.0"

// version answers version-get.
func (s *server) version(ctx context.Context, _ *query) (answer, error) { return s.agentVersion(ctx) }

// agentVersion answers version-get for the Control Agent.
func (s *server) agentVersion(ctx context.Context) (answer, error) {
	node, err := s.cluster.GetNode(ctx, &adminv1.GetNodeRequest{})
	own := "Port67 " + node.GetNode().GetVersion() + ", compatible with this release of Kea"
	return answer{Text: keaVersion, Arguments: object{"extended": keaVersion + "\n" + own}}, err
}

// status answers status-get.
func (s *server) status(ctx context.Context, _ *query) (answer, error) {
	a, _ := s.agentStatus(ctx) // It does not fail.
	now, err := s.cluster.GetStatus(ctx, &adminv1.GetStatusRequest{})
	sockets := object{"status": "ready"}
	if unserved := now.GetUnserved(); len(unserved) > 0 {
		var errs []string
		for _, i := range unserved {
			errs = append(errs, i.GetName()+": "+i.GetTrouble())
		}
		sockets = object{"status": "failed", "errors": errs}
	}
	said := a.Arguments.(object)
	said["sockets"], said["multi-threading-enabled"] = sockets, false
	return a, err
}

// agentStatus answers status-get for the Control Agent. A configuration change does not count as a reload.
func (s *server) agentStatus(context.Context) (answer, error) {
	uptime := int64(time.Since(s.started) / time.Second)
	return answer{Arguments: object{"pid": os.Getpid(), "uptime": uptime, "reload": uptime}}, nil
}
