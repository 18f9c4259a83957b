package failover

import (
	"context"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	adminv1 "port67/proto/admin/v1"
)

const (
	// answerTime is the time after which a node counts as silent.
	answerTime = 3 * time.Second
	// promptTime is the time that the present node has before the others are asked. The others get the same
	// time, and more if the network is slow. So it is the usual delay that dead nodes cause without any
	// majority.
	promptTime = time.Second
	// electionTime is the time that a node gets to find a leader while it reaches a majority. It is asked again
	// after each electionPause.
	electionTime  = 2 * time.Second
	electionPause = 200 * time.Millisecond
)

// condition is the condition of a node, according to its own answer.
type condition int

const (
	silent   condition = iota // no answer, or one without a meaning
	refusing                  // it refuses the caller's credentials
	cutOff                    // it reaches no majority
	electing                  // it reaches a majority, but knows no leader
	quorate
)

// answer is the result of asking a node.
type answer struct {
	condition condition
	address   string // empty if no connection was made
	// denial is the error with which the node rejects every call with these credentials, or nil.
	denial error
}

// decides reports whether the answer makes it needless to ask other nodes.
func (a answer) decides() bool { return a.condition == quorate || a.condition == refusing }

// search asks nodes for their quorum, with the credentials of one call.
type search struct {
	router *router
	first  *grpc.ClientConn
	invoke grpc.UnaryInvoker
	opts   []grpc.CallOption
	// refused lists the nodes that have refused the credentials. A node counts each refusal, so they are not
	// asked again.
	refused []*grpc.ClientConn
}

// newSearch returns the search for a call with the options opts.
func (r *router) newSearch(first *grpc.ClientConn, invoke grpc.UnaryInvoker, opts []grpc.CallOption) *search {
	s := &search{router: r, first: first, invoke: invoke}
	for _, o := range opts {
		if _, ok := o.(grpc.PerRPCCredsCallOption); ok {
			s.opts = append(s.opts, o)
		}
	}
	return s
}

// ask asks one node. Every release answers ListNodes from memory and to every role, and does not audit it.
// GetStatus costs far more, and waits for members that have just failed.
func (s *search) ask(ctx context.Context, conn *grpc.ClientConn) answer {
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	var list adminv1.ListNodesResponse
	var from peer.Peer
	err := s.invoke(ctx, adminv1.ClusterService_ListNodes_FullMethodName, &adminv1.ListNodesRequest{}, &list,
		conn, append(slices.Clip(s.opts), grpc.Peer(&from))...)
	var a answer
	if from.Addr != nil {
		a.address = from.Addr.String()
	}
	switch code := status.Code(err); {
	case err == nil:
		a.condition = conditionOf(list.GetNodes())
	case code == codes.Unauthenticated, code == codes.PermissionDenied:
		a.condition = refusing
		a.denial = err
	case IsMissing(err): // The token may be newer than the node's state.
		a.condition = cutOff
		a.denial = err
	}
	return a
}

// conditionOf judges a node by the members as it sees them.
func conditionOf(nodes []*adminv1.Node) condition {
	var voters, alive int
	var led bool
	for _, n := range nodes {
		if n.GetRole() == adminv1.NodeRole_NODE_ROLE_LEARNER {
			continue
		}
		voters++
		if n.GetAlive() {
			alive++
		}
		led = led || n.GetRole() == adminv1.NodeRole_NODE_ROLE_LEADER
	}
	switch {
	case alive <= voters/2:
		return cutOff
	case !led:
		return electing
	}
	return quorate
}

// start asks one node in the background.
func (s *search) start(ctx context.Context, conn *grpc.ClientConn) <-chan answer {
	result := make(chan answer, 1)
	go func() { result <- s.ask(ctx, conn) }()
	return result
}

// from returns the answer of the present node. If that node has no quorum, from also returns the first server
// that has one, or nil.
func (s *search) from(ctx context.Context, present *grpc.ClientConn) (answer, *grpc.ClientConn) {
	own, better := s.survey(ctx, present)
	if better == nil || own.condition == silent || own.denial != nil {
		return own, better
	}
	// The nodes notice the start and the end of an election at different times, and better may be a second
	// connection to the present node. So both are asked again, the present node last.
	patience := within(ctx, electionTime)
	for began := time.Now(); s.ask(ctx, better).condition == quorate; {
		own = s.ask(ctx, present)
		if own.condition == quorate {
			break
		}
		if own.condition != electing || time.Since(began)+electionPause > patience {
			return own, better
		}
		pause(ctx, electionPause)
	}
	return own, nil
}

// survey asks the present node and, unless it soon reports a quorum, all servers at the same time.
func (s *search) survey(ctx context.Context, present *grpc.ClientConn) (answer, *grpc.ClientConn) {
	began := time.Now()
	pending := s.start(ctx, present)
	var own answer
	select {
	case own = <-pending:
		if own.decides() {
			return own, nil
		}
		pending = nil
	case <-time.After(within(ctx, promptTime)):
	}

	took := time.Since(began)
	asking, cancel := context.WithTimeout(ctx, min(promptTime+2*took, answerTime-took))
	defer cancel()
	others := s.othersThan(present, own.address)
	var answers []<-chan answer
	for _, conn := range others {
		if conn.GetState() == connectivity.TransientFailure {
			conn.ResetConnectBackoff() // Otherwise a node that has returned could stay unused for minutes.
		}
		answers = append(answers, s.start(asking, conn))
	}
	if pending != nil {
		own = <-pending
	}
	if own.decides() {
		return own, nil
	}
	for i, a := range answers {
		switch (<-a).condition {
		case quorate:
			return own, others[i]
		case refusing:
			s.refused = append(s.refused, others[i])
		}
	}
	return own, nil
}

// othersThan returns the connections that are worth asking, in the order of the servers. If the present node
// is listed by a host name, one of them leads to that node again.
func (s *search) othersThan(present *grpc.ClientConn, address string) (others []*grpc.ClientConn) {
	for _, o := range s.router.dialOthers(s.first) {
		if o.conn != present && o.server != address && !slices.Contains(s.refused, o.conn) {
			others = append(others, o.conn)
		}
	}
	return others
}

// within returns d, or half of the time that ctx has left if that is shorter.
func within(ctx context.Context, d time.Duration) time.Duration {
	if deadline, ok := ctx.Deadline(); ok {
		return min(d, time.Until(deadline)/2)
	}
	return d
}

// pause waits for d, and reports whether ctx is still alive.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
