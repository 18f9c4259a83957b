package admin

import (
	"context"
	"fmt"
	"log/slog"
	"runtime/debug"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"port67/server/admin/api"
)

// report converts errors to gRPC statuses, and logs internal errors, whose text the caller does not get.
func (s *Server) report(ctx context.Context, req any, info *grpc.UnaryServerInfo, next grpc.UnaryHandler,
) (any, error) {
	resp, err := next(ctx, req)
	if err == nil {
		return resp, nil
	}
	mapped := api.StatusOf(err)
	level := slog.LevelDebug
	if status.Code(mapped) == codes.Internal {
		level = slog.LevelError
	}
	s.opt.Log.Log(ctx, level, "admin call refused", "method", info.FullMethod, "error", err)
	return nil, mapped
}

// recoverCall keeps a panic in one call from stopping the node. The panic is logged with its stack, and the
// caller gets the code Internal.
func (s *Server) recoverCall(ctx context.Context, req any, info *grpc.UnaryServerInfo, next grpc.UnaryHandler,
) (resp any, err error) {
	defer func() {
		if p := recover(); p != nil {
			resp, err = nil, fmt.Errorf("panic in %s: %v\n%s", info.FullMethod, p, debug.Stack())
		}
	}()
	return next(ctx, req)
}

// recoverStream is recoverCall for streams.
func (s *Server) recoverStream(srv any, stream grpc.ServerStream, info *grpc.StreamServerInfo,
	next grpc.StreamHandler,
) (err error) {
	defer func() {
		if p := recover(); p != nil {
			s.opt.Log.Error("admin stream", "method", info.FullMethod, "panic", p, "stack", string(debug.Stack()))
			err = status.Error(codes.Internal, "internal error: the node's log has the details")
		}
	}()
	return next(srv, stream)
}
