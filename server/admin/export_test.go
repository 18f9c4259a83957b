package admin

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/events"
)

// AlarmsOf and ClusterOf return services of s, for tests in virtual time, which cannot use sockets.
func AlarmsOf(s *Server) adminv1.AlarmServiceServer    { return &events.Alarms{Evaluator: s.evaluator} }
func ClusterOf(s *Server) adminv1.ClusterServiceServer { return s.members }

// GRPCOf returns a gRPC server with all services of s.
func GRPCOf(ctx context.Context, s *Server) *grpc.Server {
	return s.newGRPC(ctx, insecure.NewCredentials())
}

// SetMemory sets the memory of a server that has no calls yet.
func SetMemory(s *Server, memory func() int64) { s.budget.Memory = memory }
