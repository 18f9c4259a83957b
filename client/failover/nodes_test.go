package failover

import (
	"context"
	"errors"
	"net"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"
	"google.golang.org/protobuf/types/known/emptypb"

	adminv1 "port67/proto/admin/v1"
)

// The methods that the tests call.
const (
	change = adminv1.ReservationService_CreateReservation_FullMethodName
	read   = adminv1.LeaseService_ListLeases_FullMethodName
	events = adminv1.EventService_WatchEvents_FullMethodName
	backup = adminv1.BackupService_CreateBackup_FullMethodName
)

// node answers every method, and puts its name into the header. If it is silent, it hangs.
type node struct {
	name     string
	listener *bufconn.Listener
	server   *grpc.Server

	mu        sync.Mutex
	condition condition
	delay     time.Duration // of a change
	err       error         // of every method but ListNodes
	calls     []string
}

func (n *node) become(s condition) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.condition = s
}

// received returns the names of the methods that were called.
func (n *node) received() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return strings.Join(n.calls, " ")
}

func (n *node) serve(_ any, stream grpc.ServerStream) error {
	method, _ := grpc.MethodFromServerStream(stream)
	if err := stream.RecvMsg(&emptypb.Empty{}); err != nil {
		return err
	}
	n.mu.Lock()
	n.calls = append(n.calls, path.Base(method))
	condition, delay, err := n.condition, n.delay, n.err
	n.mu.Unlock()
	switch {
	case condition == silent:
		<-stream.Context().Done()
		return stream.Context().Err()
	case condition == refusing && method != adminv1.AccessService_Login_FullMethodName:
		return status.Error(codes.Unauthenticated, "unknown token")
	case method == adminv1.ClusterService_ListNodes_FullMethodName:
		return stream.SendMsg(membersOf(condition))
	}
	if err := stream.SendHeader(metadata.Pairs("node", n.name)); err != nil {
		return err
	}
	if method == events || method == backup {
		<-stream.Context().Done()
	}
	pause(stream.Context(), delay)
	if err != nil {
		return err
	}
	return stream.SendMsg(&emptypb.Empty{})
}

// membersOf returns three voters and a learner. A node that is cut off still knows its former leader.
func membersOf(s condition) *adminv1.ListNodesResponse {
	third := adminv1.NodeRole_NODE_ROLE_LEADER
	if s == electing {
		third = adminv1.NodeRole_NODE_ROLE_FOLLOWER
	}
	return &adminv1.ListNodesResponse{Nodes: []*adminv1.Node{
		{Role: adminv1.NodeRole_NODE_ROLE_FOLLOWER, Alive: true},
		{Role: adminv1.NodeRole_NODE_ROLE_FOLLOWER},
		{Role: third, Alive: s != cutOff},
		{Role: adminv1.NodeRole_NODE_ROLE_LEARNER, Alive: s == cutOff},
	}}
}

// site is a cluster with the nodes a, b, c and so on, and a connection to them.
type site struct {
	t     *testing.T
	nodes []*node
	conn  *grpc.ClientConn
}

// newSite starts the nodes. The bubble of t fails if the end of the connection leaves a goroutine.
func newSite(t *testing.T, conditions ...condition) *site {
	s := &site{t: t}
	var names []string
	for i, condition := range conditions {
		n := &node{name: string(rune('a' + i)), listener: bufconn.Listen(4096), condition: condition}
		n.server = grpc.NewServer(grpc.UnknownServiceHandler(n.serve))
		go func() { _ = n.server.Serve(n.listener) }() // It ends with Stop.
		t.Cleanup(n.server.Stop)
		s.nodes = append(s.nodes, n)
		names = append(names, n.name)
	}
	var err error
	s.conn, err = s.dial(names, Prefer(Options{
		Servers: names,
		Stays:   AboutOneNode(),
		Dial:    func(name string) (*grpc.ClientConn, error) { return s.dial([]string{name}, nil) },
	}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.conn.Close() })
	return s
}

// dial returns a connection to the first of the named nodes that runs.
func (s *site) dial(names []string, more []grpc.DialOption) (*grpc.ClientConn, error) {
	first := func(ctx context.Context, _ string) (net.Conn, error) {
		for _, n := range s.nodes {
			if !slices.Contains(names, n.name) {
				continue
			}
			if conn, err := n.listener.DialContext(ctx); err == nil {
				return conn, nil
			}
		}
		return nil, errors.New("connection refused")
	}
	return grpc.NewClient("passthrough:///site", append(more, grpc.WithContextDialer(first),
		grpc.WithTransportCredentials(insecure.NewCredentials()))...)
}

// call returns the name of the node that has answered.
func (s *site) call(ctx context.Context, method string, req any) (string, error) {
	var header metadata.MD
	err := s.conn.Invoke(ctx, method, req, &emptypb.Empty{}, grpc.Header(&header))
	return strings.Join(header["node"], ""), err
}

// want checks which node answers a call.
func (s *site) want(name, method string, req any) {
	s.t.Helper()
	if got, err := s.call(s.t.Context(), method, req); got != name || err != nil {
		s.t.Errorf("%s {%v}: answered by %q with %v, want %s", path.Base(method), req, got, err, name)
	}
}

// open starts a stream, checks its node, and returns a channel for the error that ends it.
func (s *site) open(name, method string, req any) <-chan error {
	s.t.Helper()
	stream, err := s.conn.NewStream(s.t.Context(), &grpc.StreamDesc{ServerStreams: true}, method)
	if err == nil {
		err = stream.SendMsg(req)
	}
	if err != nil {
		s.t.Fatal(err)
	}
	if header, _ := stream.Header(); !slices.Equal(header["node"], []string{name}) {
		s.t.Errorf("%s {%v}: answered by %q, want %s", path.Base(method), req, header["node"], name)
	}
	ended := make(chan error, 1)
	go func() { ended <- stream.RecvMsg(&emptypb.Empty{}) }()
	return ended
}
