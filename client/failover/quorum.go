// Package failover sends the calls of an admin connection to a node that has a quorum, for package client and
// for dhcpctl.
//
// dhcpctl, package client and Terraform connect to the first address that answers. Before a call, at most
// once per second, they ask that node with ListNodes whether it reaches a majority and a leader. If it does
// not, they use the first node that does; a node in an election gets two seconds. If no node has a quorum,
// they stay, and dead nodes delay a call by about a second. gRPC's health service would not do, because nodes
// report health without a quorum, and gRPC fails all calls if no node is healthy.
//
// Only reads are repeated at another node, and running calls are not cancelled. So a change fails if it is
// sent in the 3 s before its node notices a cut.
//
// A host name with several addresses counts as one node, so list each node.
//
// A watch ends with UNAVAILABLE, as if its node had died. It does not move unnoticed, because alarms belong
// to the node, and WatchLeases has no position.
//
// --stale, --node, "capture", "explain", "top", "node foreign-servers", and "node show" without a name use
// the first node that answers. "cluster take-over" does not, because a node that serves must refuse it.
//
// This package is a shell.
package failover

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/status"

	adminv1 "port67/proto/admin/v1"
)

const (
	// choiceTime is the time for which a choice is used without asking the node again.
	choiceTime = time.Second
	// deadlineShare limits a choice to this fraction of the time that a call has left.
	deadlineShare = 4

	reasonNoQuorum = "NO_QUORUM"
)

// Options describe the nodes of a connection.
type Options struct {
	Servers []string
	// Dial returns a connection to one of the servers. It must not block.
	Dial func(server string) (*grpc.ClientConn, error)
	// Stays reports whether a call goes to the first node that answers, with or without a quorum. If it is nil,
	// no call does.
	Stays func(method string, req any) bool
}

// Prefer returns the dial options for a connection to the first of o.Servers that answers. They must be its
// last options, so that the caller's interceptors see each call once. With a single server, there are none.
func Prefer(o Options) []grpc.DialOption {
	if len(o.Servers) < 2 {
		return nil
	}
	o.Servers = slices.Clone(o.Servers)
	if o.Stays == nil {
		o.Stays = func(string, any) bool { return false }
	}
	r := &router{opt: o, choosing: make(chan struct{}, 1)}
	return []grpc.DialOption{grpc.WithChainUnaryInterceptor(r.call), grpc.WithChainStreamInterceptor(r.stream)}
}

// router chooses the connection for each call. A new choice closes no connection, so running calls finish.
type router struct {
	opt      Options
	choosing chan struct{} // a semaphore, so that concurrent calls share one choice
	choice   atomic.Pointer[choice]

	dialed sync.Once
	others []other // in the order of the servers
}

// other is a connection to a single server.
type other struct {
	server string
	conn   *grpc.ClientConn
}

// choice is the node that gets the calls, and the time until which it is not asked again.
type choice struct {
	conn  *grpc.ClientConn
	until time.Time
}

// holds reports whether the choice can be used without asking. Only first finds another server by itself when
// its connection breaks.
func (c *choice) holds(first *grpc.ClientConn) bool {
	return time.Now().Before(c.until) && (c.conn == first || c.conn.GetState() == connectivity.Ready)
}

// call implements grpc.UnaryClientInterceptor. first is the connection that the caller holds.
func (r *router) call(ctx context.Context, method string, req, reply any, first *grpc.ClientConn,
	invoke grpc.UnaryInvoker, opts ...grpc.CallOption,
) error {
	if r.opt.Stays(method, req) {
		return invoke(ctx, method, req, reply, first, opts...)
	}
	s := r.newSearch(first, invoke, opts)
	conn, err := r.choose(ctx, s)
	if err != nil && method != adminv1.AccessService_Login_FullMethodName { // A login needs no valid token.
		return err
	}
	err = invoke(ctx, method, req, reply, conn, opts...)
	r.doubt(conn, err)
	if !IsMissing(err) || !onlyReads(method) {
		return err
	}
	if next, _ := r.choose(ctx, s); next != conn {
		return invoke(ctx, method, req, reply, next, opts...)
	}
	return err
}

// choose returns the connection for a call. If the node refuses the caller's credentials, choose also returns
// that error. The call should then not be sent, because the node would count a second refusal.
func (r *router) choose(ctx context.Context, s *search) (*grpc.ClientConn, error) {
	if isClosed(s.first) {
		return s.first, nil
	}
	r.choice.CompareAndSwap(nil, &choice{conn: s.first})
	if c := r.choice.Load(); c.holds(s.first) {
		return c.conn, nil
	}
	if deadline, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/deadlineShare)
		defer cancel()
	}
	select {
	case r.choosing <- struct{}{}:
		defer func() { <-r.choosing }()
	case <-ctx.Done():
		return r.choice.Load().conn, nil
	}
	c := r.choice.Load()
	if c.holds(s.first) {
		return c.conn, nil
	}
	conn := c.conn
	switch own, better := s.from(ctx, conn); {
	case better != nil:
		conn = better
	case own.denial != nil:
		return conn, own.denial
	case own.condition == silent && conn.GetState() != connectivity.Ready:
		conn = s.first
	}
	r.settle(conn)
	return conn, nil
}

// settle sends the next calls to conn.
func (r *router) settle(conn *grpc.ClientConn) {
	r.choice.Store(&choice{conn: conn, until: time.Now().Add(choiceTime)})
}

// doubt makes the next call choose again if err shows that conn is of no use.
func (r *router) doubt(conn *grpc.ClientConn, err error) {
	if code := status.Code(err); code != codes.Unavailable && code != codes.DeadlineExceeded {
		return
	}
	if c := r.choice.Load(); c != nil && c.conn == conn {
		r.choice.CompareAndSwap(c, &choice{conn: conn})
	}
}

// dialOthers returns a connection to each server. The connections are closed when first is closed.
func (r *router) dialOthers(first *grpc.ClientConn) []other {
	r.dialed.Do(func() {
		for _, server := range r.opt.Servers {
			if conn, err := r.opt.Dial(server); err == nil {
				r.others = append(r.others, other{server, conn})
			}
		}
		go func() {
			for state := first.GetState(); state != connectivity.Shutdown; state = first.GetState() {
				first.WaitForStateChange(context.Background(), state)
			}
			for _, o := range r.others {
				_ = o.conn.Close() // It fails only if it is repeated.
			}
		}()
	})
	return r.others
}

// IsMissing reports whether err is the answer of a node that has no quorum.
func IsMissing(err error) bool {
	return slices.ContainsFunc(status.Convert(err).Details(), func(detail any) bool {
		info, ok := detail.(*errdetails.ErrorInfo)
		return ok && info.GetReason() == reasonNoQuorum
	})
}

func isClosed(conn *grpc.ClientConn) bool { return conn.GetState() == connectivity.Shutdown }
