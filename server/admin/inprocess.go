package admin

import (
	"context"
	"net"
	"strconv"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"
)

// This file provides a gRPC connection within one process, through which a server answers callers
// that arrived over another protocol. The peer in the context of a client call becomes the peer on the
// server.

// bufferLen is the buffer size for each direction, in bytes.
const bufferLen = 1 << 20

// numberKey is the metadata key that identifies the peer of a call. It is overwritten in each call, so a
// caller cannot forge it, and it is read only on this connection.
const numberKey = "port67-peer-number"

// inProcessConn holds both ends of the connection.
type inProcessConn struct {
	*bufconn.Listener
	last  atomic.Uint64
	peers sync.Map // peers of running calls: number as text → *peer.Peer
}

// newInProcessConn returns a connection whose Listener must be served by a server that uses its
// ServerOptions.
func newInProcessConn() *inProcessConn { return &inProcessConn{Listener: bufconn.Listen(bufferLen)} }

// ServerOptions returns the options that give a server the peers of this line. They must precede all
// interceptors that use the peer.
func (l *inProcessConn) ServerOptions() []grpc.ServerOption {
	return []grpc.ServerOption{grpc.ChainUnaryInterceptor(l.arrive), grpc.ChainStreamInterceptor(l.arriveStream)}
}

// Dial returns the client's end, which accepts messages of up to messageLenMax bytes. A call whose context
// has no peer is refused.
func (l *inProcessConn) Dial(messageLenMax int) (*grpc.ClientConn, error) {
	return grpc.NewClient("passthrough:///inprocess",
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return l.DialContext(ctx) }),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(messageLenMax)),
		grpc.WithChainUnaryInterceptor(l.send), grpc.WithChainStreamInterceptor(l.sendStream))
}

// announce stores the peer of a new call until over is called.
func (l *inProcessConn) announce(ctx context.Context) (_ context.Context, over func(), err error) {
	p, ok := peer.FromContext(ctx)
	if !ok {
		return nil, nil, status.Error(codes.Internal, "the context of the call has no peer")
	}
	number := strconv.FormatUint(l.last.Add(1), 10)
	l.peers.Store(number, p)
	said, _ := metadata.FromOutgoingContext(ctx)
	said = said.Copy()
	said.Set(numberKey, number)
	return metadata.NewOutgoingContext(ctx, said), func() { l.peers.Delete(number) }, nil
}

// restorePeer adds the peer that announce stored to the context of an incoming call.
func (l *inProcessConn) restorePeer(ctx context.Context) (context.Context, error) {
	if numbers := metadata.ValueFromIncomingContext(ctx, numberKey); len(numbers) == 1 {
		if p, ok := l.peers.LoadAndDelete(numbers[0]); ok {
			return peer.NewContext(ctx, p.(*peer.Peer)), nil
		}
	}
	return nil, status.Error(codes.Canceled, "the caller has disconnected")
}

func (l *inProcessConn) send(ctx context.Context, method string, req, reply any, conn *grpc.ClientConn,
	next grpc.UnaryInvoker, opts ...grpc.CallOption,
) error {
	ctx, over, err := l.announce(ctx)
	if err != nil {
		return err
	}
	defer over() // Do not wait for ctx: a browser's context can make one call per second for weeks.
	return next(ctx, method, req, reply, conn, opts...)
}

func (l *inProcessConn) sendStream(ctx context.Context, desc *grpc.StreamDesc, conn *grpc.ClientConn,
	method string,
	next grpc.Streamer, opts ...grpc.CallOption,
) (grpc.ClientStream, error) {
	ctx, over, err := l.announce(ctx)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, over)
	return next(ctx, desc, conn, method, opts...)
}

func (l *inProcessConn) arrive(ctx context.Context, req any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler,
) (any, error) {
	ctx, err := l.restorePeer(ctx)
	if err != nil {
		return nil, err
	}
	return next(ctx, req)
}

func (l *inProcessConn) arriveStream(srv any, stream grpc.ServerStream, _ *grpc.StreamServerInfo,
	next grpc.StreamHandler,
) error {
	ctx, err := l.restorePeer(stream.Context())
	if err != nil {
		return err
	}
	return next(srv, peerStream{stream, ctx})
}

// peerStream is a stream whose context contains the peer.
type peerStream struct {
	grpc.ServerStream
	ctx context.Context
}

// Context implements grpc.ServerStream.
func (m peerStream) Context() context.Context { return m.ctx }
