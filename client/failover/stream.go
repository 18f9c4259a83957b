package failover

import (
	"context"
	"errors"
	"sync"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

// watchPause is the interval at which the node of an endless stream is asked for its quorum.
const watchPause = 2 * time.Second

// ErrLeft ends an endless stream whose node has lost its quorum while another node has one. It has the code
// Unavailable, like the error after the death of a node, so callers resume in the same way.
var ErrLeft error = leftError{}

type leftError struct{}

func (leftError) Error() string { return "the node has lost its quorum: continue on another node" }

// GRPCStatus returns the error as a node would send it.
func (e leftError) GRPCStatus() *status.Status {
	s := status.New(codes.Unavailable, e.Error())
	info := &errdetails.ErrorInfo{Reason: reasonNoQuorum, Domain: "port67"}
	if detailed, err := s.WithDetails(info); err == nil {
		return detailed
	}
	return s
}

// stream implements grpc.StreamClientInterceptor.
func (r *router) stream(ctx context.Context, desc *grpc.StreamDesc, first *grpc.ClientConn, method string,
	streamer grpc.Streamer, opts ...grpc.CallOption,
) (grpc.ClientStream, error) {
	if r.opt.Stays(method, nil) {
		return streamer(ctx, desc, first, method, opts...)
	}
	s := r.newSearch(first, invokerOf(streamer), opts)
	stream := &routedStream{}
	stream.ctx, stream.end = context.WithCancelCause(ctx)
	stream.open = func(req any) (grpc.ClientStream, error) {
		if r.opt.Stays(method, req) {
			return streamer(stream.ctx, desc, first, method, opts...)
		}
		conn, err := r.choose(stream.ctx, s)
		if err != nil {
			return nil, err
		}
		stream.failed = func(err error) { r.doubt(conn, err) }
		if isEndless(method) {
			go r.watch(stream.ctx, s, conn, stream.end)
		}
		return streamer(stream.ctx, desc, conn, method, opts...)
	}
	return stream, nil
}

// watch ends a stream if its node says that it has no quorum, and another node has one. A node that is only
// slow keeps its streams.
func (r *router) watch(ctx context.Context, s *search, conn *grpc.ClientConn, end context.CancelCauseFunc) {
	for pause(ctx, watchPause) && !isClosed(s.first) {
		switch own, better := s.from(ctx, conn); {
		case own.condition == refusing: // The node ends the stream itself.
			return
		case own.condition != silent && better != nil:
			r.settle(better)
			end(ErrLeft)
			return
		}
	}
}

// invokerOf returns a function that makes unary calls with streamer, and so past all interceptors.
func invokerOf(streamer grpc.Streamer) grpc.UnaryInvoker {
	return func(ctx context.Context, method string, req, reply any, conn *grpc.ClientConn,
		opts ...grpc.CallOption,
	) error {
		stream, err := streamer(ctx, &grpc.StreamDesc{}, conn, method, opts...)
		if err != nil {
			return err
		}
		if err := stream.SendMsg(req); err != nil {
			return err
		}
		return stream.RecvMsg(reply)
	}
}

// routedStream is a stream that opens at its first use, because its request may decide about its node.
type routedStream struct {
	ctx    context.Context //nolint:containedctx // A gRPC stream has to carry its context.
	end    context.CancelCauseFunc
	open   func(req any) (grpc.ClientStream, error)
	failed func(error) // set by open; may be nil

	once  sync.Once
	inner grpc.ClientStream
	err   error
}

// opened opens the stream unless it is open, and returns the error of that attempt.
func (s *routedStream) opened(req any) error {
	s.once.Do(func() {
		s.inner, s.err = s.open(req)
		if s.err != nil {
			s.err = s.finish(s.err)
		}
	})
	return s.err
}

// finish releases the stream after its last error, and returns the error for the caller.
func (s *routedStream) finish(err error) error {
	if status.Code(err) == codes.Canceled && errors.Is(context.Cause(s.ctx), ErrLeft) {
		return ErrLeft
	}
	s.end(nil)
	if s.failed != nil {
		s.failed(err)
	}
	return err
}

// SendMsg implements grpc.ClientStream.
func (s *routedStream) SendMsg(m any) error {
	if err := s.opened(m); err != nil {
		return err
	}
	return s.inner.SendMsg(m)
}

// RecvMsg implements grpc.ClientStream.
func (s *routedStream) RecvMsg(m any) error {
	if err := s.opened(nil); err != nil {
		return err
	}
	if err := s.inner.RecvMsg(m); err != nil {
		return s.finish(err)
	}
	return nil
}

// CloseSend implements grpc.ClientStream.
func (s *routedStream) CloseSend() error {
	if err := s.opened(nil); err != nil {
		return err
	}
	return s.inner.CloseSend()
}

// Header implements grpc.ClientStream.
func (s *routedStream) Header() (metadata.MD, error) {
	if err := s.opened(nil); err != nil {
		return nil, err
	}
	return s.inner.Header()
}

// Trailer implements grpc.ClientStream.
func (s *routedStream) Trailer() metadata.MD {
	if s.opened(nil) != nil {
		return nil
	}
	return s.inner.Trailer()
}

// Context implements grpc.ClientStream.
func (s *routedStream) Context() context.Context {
	if s.opened(nil) != nil {
		return s.ctx
	}
	return s.inner.Context()
}
