package cluster

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"port67/cluster/clustertime"
	"port67/cluster/transport"
	"port67/cluster/trust"
	"port67/internal/wallclock"
	peerv1 "port67/proto/peer/v1"
	"port67/storage"
)

type tellStream = grpc.ClientStreamingClient[peerv1.ExchangesRequest, peerv1.ExchangesReply]

// tellsMax is the maximum number of exchanges that are queued for one node. When the queue is full, further
// exchanges are dropped. The other node then answers those clients as well, which is harmless.
const tellsMax = 4096

// tellEvery is the time for which answered exchanges are collected into one message, because a message per
// exchange would cost more than the exchange itself. Nodes that are next in turn wait ten times as long
// (safety.md §3).
const tellEvery = 25 * time.Millisecond

// peers holds the connections to the other nodes. A connection is opened on first use, and reopened when it
// breaks.
type peers struct {
	self   storage.NodeID
	dial   transport.Dialer
	addr   func(storage.NodeID) (string, bool)
	leader *leaderTracker
	// onHandled is called for every exchange that another node reports as answered. It may be nil.
	onHandled func(from storage.NodeID, h AnswerNotice)
	// onOffer returns the open offers, which are sent first on each new stream of exchanges.
	onOffer func() []AnswerNotice

	busy        func() bool                       // Options.Busy
	load        func() Load                       // nil: this node reports none
	onLoad      func(from storage.NodeID, l Load) // nil: reports are ignored
	onConnected func(from storage.NodeID, is bool)
	hasHeard    func(h AnswerNotice) bool
	lastSeen    func(*peerv1.LastMessagesRequest) *peerv1.LastMessagesReply
	alarms      func() *peerv1.AlarmsReply
	report      func(context.Context, *peerv1.ReportRequest) (*peerv1.ReportReply, error)
	sources     func(forget netip.Addr) []byte
	asking      chan struct{} // semaphore for the Heard calls in flight

	mu       sync.Mutex
	links    map[storage.NodeID]*link // has no link to self
	incoming map[storage.NodeID]int   // number of exchange streams from each node
}

// link is the connection to one other node.
type link struct {
	conn  *grpc.ClientConn
	tells chan AnswerNotice  // exchanges that this node has answered, to be sent
	stop  context.CancelFunc // stops the goroutine that runs tell; nil until it has started
}

func newPeers(self storage.NodeID, dial transport.Dialer, addr func(storage.NodeID) (string, bool),
	leader *leaderTracker,
) *peers {
	return &peers{
		self: self, dial: dial, addr: addr, leader: leader, onOffer: func() []AnswerNotice { return nil },
		busy:  func() bool { return false },
		links: map[storage.NodeID]*link{}, incoming: map[storage.NodeID]int{}, asking: make(chan struct{}, asksMax),
	}
}

// link returns the link to a node. Its connection may not be established yet.
func (p *peers) link(id storage.NodeID) (*link, error) {
	if id == p.self {
		return nil, errors.New("a node cannot call itself")
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if l, ok := p.links[id]; ok {
		return l, nil
	}
	// dial returns a TLS connection on which the node's identity is verified, so gRPC adds no credentials. The
	// address is looked up at each attempt, because nodes can move.
	conn, err := grpc.NewClient("passthrough:///"+string(id),
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) {
			addr, ok := p.addr(id)
			if !ok {
				return nil, fmt.Errorf("node %s: address unknown", id)
			}
			return p.dial(ctx, addr, string(id), trust.ProtoPeer)
		}),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff: backoff.Config{
				BaseDelay: 50 * time.Millisecond, Multiplier: 1.6, Jitter: 0.2, MaxDelay: time.Second,
			},
			MinConnectTimeout: 2 * time.Second,
		}),
		grpc.WithNoProxy(), grpc.WithStaticStreamWindowSize(flowWindow), grpc.WithStaticConnWindowSize(flowWindow),
	)
	if err != nil {
		return nil, fmt.Errorf("node %s: %w", id, err)
	}
	l := &link{conn: conn, tells: make(chan AnswerNotice, tellsMax)}
	p.links[id] = l
	return l, nil
}

// client returns a gRPC client for a node. Each call fails at once if the node is unreachable.
func (p *peers) client(id storage.NodeID) (peerv1.PeerClient, error) {
	l, err := p.link(id)
	if err != nil {
		return nil, err
	}
	return peerv1.NewPeerClient(l.conn), nil
}

// ready is like client, but waits for the connection. A call that then fails may have been received.
func (p *peers) ready(ctx context.Context, id storage.NodeID) (peerv1.PeerClient, error) {
	l, err := p.link(id)
	if err != nil {
		return nil, err
	}
	for {
		state := l.conn.GetState()
		switch state {
		case connectivity.Ready:
			return peerv1.NewPeerClient(l.conn), nil
		case connectivity.Idle:
			l.conn.Connect()
		case connectivity.TransientFailure, connectivity.Shutdown:
			return nil, fmt.Errorf("node %s: not responding", id)
		case connectivity.Connecting:
		}
		if !l.conn.WaitForStateChange(ctx, state) {
			return nil, ctx.Err()
		}
	}
}

// keep starts sending exchanges to the nodes in ids, and closes the links to all other nodes. The goroutines
// that it starts are added to wg, and exit when ctx is done.
func (p *peers) keep(ctx context.Context, wg *sync.WaitGroup, ids map[storage.NodeID]bool, bound func() int64,
) {
	for id := range ids {
		l, err := p.link(id)
		if err != nil || l.stop != nil {
			continue
		}
		ctx, cancel := context.WithCancel(ctx)
		l.stop = cancel
		wg.Go(func() { p.tell(ctx, l, bound) })
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for id, l := range p.links {
		if !ids[id] {
			l.close()
			delete(p.links, id)
		}
	}
}

func (l *link) close() {
	if l.stop != nil {
		l.stop()
	}
	_ = l.conn.Close()
}

func (p *peers) closeAll() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, l := range p.links {
		l.close()
	}
	clear(p.links)
}

// tellAll queues h for all other nodes. It does not wait.
func (p *peers) tellAll(h AnswerNotice) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, l := range p.links {
		select {
		case l.tells <- h:
		default:
		}
	}
}

// newBatch returns a message without exchanges that has this node's bound of cluster time and its load.
func (p *peers) newBatch(bound int64) *peerv1.ExchangesRequest {
	var l Load
	if p.load != nil {
		l = p.load()
	}
	return &peerv1.ExchangesRequest{
		TimeBoundMillis: bound, DelayMicros: uint32(min(l.Delay, time.Hour).Microseconds()),
		Handover: uint32(l.Handover),
	}
}

// tell sends the queued exchanges until ctx is done, and reconnects when the stream breaks.
func (p *peers) tell(ctx context.Context, l *link, bound func() int64) {
	for ctx.Err() == nil {
		stream, err := peerv1.NewPeerClient(l.conn).Tell(ctx)
		if err == nil && tellFirst(stream, p.onOffer()) {
			p.tellOn(ctx, l, stream, bound)
		}
		wallclock.Sleep(ctx, 200*time.Millisecond)
		for len(l.tells) > 0 { // These exchanges are too old to be useful.
			<-l.tells
		}
	}
}

// tellFirst sends the offers that were made before the stream opened. It returns false if the stream breaks.
func tellFirst(stream tellStream, earlier []AnswerNotice) bool {
	for some := range slices.Chunk(earlier, batchMax) {
		var message peerv1.ExchangesRequest
		for _, h := range some {
			message.Exchanges = append(message.Exchanges, h.proto())
		}
		if stream.Send(&message) != nil {
			return false
		}
	}
	return true
}

// tellOn sends exchanges on one stream until it breaks.
func (p *peers) tellOn(ctx context.Context, l *link, stream tellStream, bound func() int64) {
	// gRPC reports a broken connection only to a call on the stream. This one returns when the stream ends.
	broken := make(chan struct{})
	go func() {
		defer close(broken)
		_ = stream.RecvMsg(new(peerv1.ExchangesReply))
	}()
	for {
		var first AnswerNotice
		select {
		case first = <-l.tells:
		case <-broken:
			return
		}
		if len(l.tells) < batchMax {
			wallclock.Sleep(ctx, tellEvery)
		}
		message := p.newBatch(bound())
		message.Exchanges = append(message.Exchanges, first.proto())
		for len(l.tells) > 0 && len(message.Exchanges) < batchMax {
			message.Exchanges = append(message.Exchanges, (<-l.tells).proto())
		}
		if err := stream.Send(message); err != nil {
			return
		}
	}
}

func (h AnswerNotice) proto() *peerv1.Exchange {
	return &peerv1.Exchange{
		Client:  h.Client,
		Xid:     h.XID,
		Type:    uint32(h.Type),
		Giaddr:  binary.BigEndian.Uint32(h.GIAddr[:]),
		Offered: binary.BigEndian.Uint32(h.Offered[:]),
		Earlier: h.Earlier,
	}
}

func handledOf(x *peerv1.Exchange) AnswerNotice {
	h := AnswerNotice{Client: x.GetClient(), XID: x.GetXid(), Type: uint8(x.GetType()), Earlier: x.GetEarlier()}
	binary.BigEndian.PutUint32(h.GIAddr[:], x.GetGiaddr())
	binary.BigEndian.PutUint32(h.Offered[:], x.GetOffered())
	return h
}

// Tell reports to the other nodes that this one has answered an exchange. It does not wait.
func (n *Node) Tell(h AnswerNotice) { n.peers.tellAll(h) }

// flowWindow is the flow-control window. It is fixed, because gRPC adapts a window by frequent pings.
const flowWindow = 1 << 20

// messageMax is the maximum size of a message between nodes. A configuration must fit, but a flood must not.
const messageMax = 32 << 20

// service serves the calls of other nodes.
type service struct {
	peerv1.UnimplementedPeerServer
	n *Node
}

// mayCall refuses calls from nodes that were removed after they connected. The error tells the caller that it
// was removed.
func (s *service) mayCall(ctx context.Context, method string) error {
	id := callerOf(ctx)
	if id == "" {
		return status.Error(codes.Unauthenticated, "only nodes may call this")
	}
	node, ok := s.n.members.Get(id)
	if ok && node.Removed && method != peerv1.Peer_Replace_FullMethodName { // A replaced node may retry.
		return status.Error(codes.PermissionDenied, ErrRemoved.Error())
	}
	if !ok && !slices.Contains(callsOfStrangers, method) {
		return status.Error(codes.Unavailable, "the caller is not known as a member")
	}
	return nil
}

// callsOfStrangers are the calls with which an unknown member meets a minority that has taken over.
var callsOfStrangers = []string{
	peerv1.Peer_Check_FullMethodName, peerv1.Peer_Recall_FullMethodName, peerv1.Peer_Replace_FullMethodName,
}

// newPeerServer returns the gRPC server for calls between nodes.
func newPeerServer(n *Node) *grpc.Server {
	s := &service{n: n}
	server := grpc.NewServer(
		grpc.Creds(tlsCredentials{}),
		grpc.MaxRecvMsgSize(messageMax),
		grpc.MaxConcurrentStreams(256),
		grpc.StaticStreamWindowSize(flowWindow), grpc.StaticConnWindowSize(flowWindow),
		grpc.UnaryInterceptor(func(ctx context.Context, in any, call *grpc.UnaryServerInfo, next grpc.UnaryHandler,
		) (any, error) {
			if err := s.mayCall(ctx, call.FullMethod); err != nil {
				return nil, err
			}
			return next(ctx, in)
		}),
		grpc.StreamInterceptor(func(in any, stream grpc.ServerStream, call *grpc.StreamServerInfo,
			next grpc.StreamHandler,
		) error {
			if err := s.mayCall(stream.Context(), call.FullMethod); err != nil {
				return err
			}
			return next(in, stream)
		}),
	)
	peerv1.RegisterPeerServer(server, s)
	return server
}

// newJoinServer returns the server for nodes that want to join with a token.
func newJoinServer(n *Node) *grpc.Server {
	s := grpc.NewServer(
		grpc.Creds(tlsCredentials{}),
		grpc.MaxRecvMsgSize(64<<10),
		grpc.MaxConcurrentStreams(4),
	)
	peerv1.RegisterJoiningServer(s, &joinService{n: n})
	return s
}

// Tell is part of peerv1.PeerServer.
func (s *service) Tell(stream grpc.ClientStreamingServer[peerv1.ExchangesRequest, peerv1.ExchangesReply],
) error {
	from := callerOf(stream.Context())
	s.n.peers.connected(from, 1)
	defer s.n.peers.connected(from, -1)
	for {
		in, err := stream.Recv()
		if err != nil {
			return nil //nolint:nilerr // However the stream has ended, the sender expects no reply.
		}
		if node, ok := s.n.members.Get(from); ok && node.Removed {
			return status.Error(codes.PermissionDenied, "node removed")
		}
		if in.GetTimeBoundMillis() > 0 {
			s.n.clusterClock.ObserveBound(clustertime.Millis(in.GetTimeBoundMillis()))
		}
		if s.n.peers.onHandled == nil {
			continue
		}
		for _, x := range in.GetExchanges() {
			s.n.peers.onHandled(from, handledOf(x))
		}
		if s.n.peers.onLoad != nil {
			delay := time.Duration(in.GetDelayMicros()) * time.Microsecond
			s.n.peers.onLoad(from, Load{delay, uint8(in.GetHandover())})
		}
	}
}

// connected counts the streams from a node, and calls onConnected when the first opens or the last closes.
func (p *peers) connected(from storage.NodeID, change int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	before := p.incoming[from]
	p.incoming[from] = before + change
	if p.onConnected != nil && (before == 0 || before+change == 0) {
		p.onConnected(from, change > 0)
	}
}

const (
	asksMax = 64 // maximum number of Heard calls in flight; further calls are skipped
	// askMax is the timeout for a Heard call. It is short, because a client is waiting.
	askMax = 50 * time.Millisecond
	// arrivalSkewMax is the maximum time by which a client's message may reach one node later than another.
	arrivalSkewMax = 10 * time.Millisecond
)

// AskHeard asks other nodes whether they have received the client's message of h, and calls told with each
// answer. A node that does not answer in time is reported as not having received it. AskHeard does not block.
func (n *Node) AskHeard(h AnswerNotice, of []storage.NodeID, told func(from storage.NodeID, heard bool)) {
	for _, id := range of {
		select {
		case n.peers.asking <- struct{}{}:
		default:
			continue
		}
		go func() {
			defer func() { <-n.peers.asking }()
			ctx, cancel := context.WithTimeout(context.Background(), askMax)
			defer cancel()
			told(id, n.peers.heard(ctx, id, h))
		}()
	}
}

func (p *peers) heard(ctx context.Context, id storage.NodeID, h AnswerNotice) bool {
	client, err := p.client(id)
	if err != nil {
		return false
	}
	reply, err := client.Heard(ctx, &peerv1.HeardRequest{Exchange: h.proto()})
	return err == nil && reply.GetHeard()
}

// Heard is part of peerv1.PeerServer.
func (s *service) Heard(ctx context.Context, in *peerv1.HeardRequest) (*peerv1.HeardReply, error) {
	has := s.n.peers.hasHeard
	if has == nil {
		return &peerv1.HeardReply{}, nil
	}
	h := handledOf(in.GetExchange())
	heard := has(h) || wallclock.Sleep(ctx, arrivalSkewMax) && has(h)
	return &peerv1.HeardReply{Heard: heard}, nil
}

// DigestAt is part of peerv1.PeerServer.
func (s *service) DigestAt(_ context.Context, in *peerv1.DigestAtRequest) (*peerv1.DigestAtReply, error) {
	reply := &peerv1.DigestAtReply{Level: s.n.info.level()}
	s.n.replica.read(func(v storage.View) {
		var digest [32]byte
		if digest, reply.Known = v.DigestAt(in.GetIndex()); reply.GetKnown() {
			reply.Digest = digest[:]
		}
	})
	return reply, nil
}
