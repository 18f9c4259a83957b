package admin

import (
	"context"
	"io"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/stats"
	"google.golang.org/protobuf/proto"

	"port67/internal/memlimit"
	adminv1 "port67/proto/admin/v1"
)

const (
	// requestCopies is the number of copies of a request: as it arrives, in one piece, and decoded.
	requestCopies = 3
	// arrivalTime is the longest time for which a request that arrives slowly delays the next one.
	arrivalTime = 2 * time.Second
)

// budgetCall lets a call reserve memory, and reserves the memory of its request.
func (s *Server) budgetCall(ctx context.Context, req any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler,
) (any, error) {
	ctx, release := s.budget.Open(ctx)
	defer release()
	message, _ := req.(proto.Message)
	if err := memlimit.Reserve(ctx, "the request", int64(proto.Size(message))*requestCopies); err != nil {
		return nil, err
	}
	if arrived, ok := ctx.Value(arrivalKey{}).(func()); ok {
		arrived()
	}
	return next(ctx, req)
}

// budgetedBody is the body of an HTTP request that reserves memory while it is read.
type budgetedBody struct {
	io.ReadCloser
	ctx        context.Context
	unreserved int64
}

// Read implements io.Reader.
func (b *budgetedBody) Read(p []byte) (int, error) {
	const step = 256 << 10
	if b.unreserved >= step {
		if err := memlimit.Reserve(b.ctx, "the request", b.unreserved*requestCopies); err != nil {
			return 0, err
		}
		b.unreserved = 0
	}
	n, err := b.ReadCloser.Read(p)
	b.unreserved += int64(n)
	return n, err
}

// arrivals lets the local socket receive one text or table at a time, because gRPC reads a whole request
// before an interceptor can see its size. It is a semaphore.
type arrivals chan struct{}

type arrivalKey struct{}

// oneArrivalAtATime returns the options for arrivals. The fixed window bounds the data of a waiting call.
func oneArrivalAtATime() []grpc.ServerOption {
	return []grpc.ServerOption{grpc.StatsHandler(make(arrivals, 1)), grpc.StaticStreamWindowSize(256 << 10)}
}

// TagRPC implements stats.Handler. gRPC calls it before it reads the request.
func (a arrivals) TagRPC(ctx context.Context, call *stats.RPCTagInfo) context.Context {
	switch call.FullMethodName {
	case adminv1.ConfigService_DiffConfig_FullMethodName, adminv1.ConfigService_ApplyConfig_FullMethodName,
		adminv1.ReservationService_ImportReservations_FullMethodName:
	default:
		return ctx
	}
	select {
	case a <- struct{}{}:
	case <-ctx.Done():
		return ctx
	}
	arrived := sync.OnceFunc(func() { <-a })
	context.AfterFunc(ctx, arrived)
	time.AfterFunc(arrivalTime, arrived)
	return context.WithValue(ctx, arrivalKey{}, arrived)
}

// HandleRPC implements stats.Handler.
func (arrivals) HandleRPC(context.Context, stats.RPCStats) {}

// TagConn implements stats.Handler.
func (arrivals) TagConn(ctx context.Context, _ *stats.ConnTagInfo) context.Context { return ctx }

// HandleConn implements stats.Handler.
func (arrivals) HandleConn(context.Context, stats.ConnStats) {}
