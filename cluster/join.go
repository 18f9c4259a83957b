package cluster

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"time"
	"uuid"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"

	"port67/cluster/members"
	"port67/cluster/policy"
	"port67/cluster/trust"
	peerv1 "port67/proto/peer/v1"
	"port67/storage"
	"port67/storage/access"
	"port67/storage/disk"
	"port67/storage/lease"
)

// Join makes dir the data folder of a new member: it sends the token to the member at addr, and stores the
// certificate from the reply. After that the node only has to Run, and becomes a voter once it has caught up.
// If anything fails, dir is left as it was, but the token may be used up.
func Join(ctx context.Context, dir string, info NodeInfo, addr, token string) error {
	if err := info.check(); err != nil {
		return err
	}
	t, err := trust.ParseToken(token)
	if err != nil {
		return err
	}
	csr, key, err := trust.NewRequest()
	if err != nil {
		return err
	}
	id := storage.NodeID(uuid.NewV4().String())
	// Create the folder before the token is spent, so that an unusable folder does not waste a token.
	f, err := disk.Create(dir, 1)
	if err != nil {
		return err
	}
	fail := func(err error) error {
		if undone := f.Discard(); undone != nil {
			return fmt.Errorf("%w; and %v", err, undone)
		}
		return err
	}
	reply, err := callJoin(ctx, addr, t, &peerv1.JoinRequest{
		Secret: t.Secret,
		Csr:    csr,
		Node:   members.ToProto(info.node(id)),
	})
	if err != nil {
		return fail(err)
	}
	told, err := protojson.Marshal(&peerv1.JoinReply{Members: reply.GetMembers()})
	if err != nil {
		return fail(err)
	}
	for name, content := range map[string][]byte{
		fileNodeID:    []byte(id),
		fileClusterID: []byte(reply.GetClusterId()),
		filePair:      append(trust.CertPEM(reply.GetCertificate()), trust.KeyPEM(key)...),
		fileCA:        trust.CertPEM(reply.GetCa()),
		fileMembers:   told,
	} {
		if err := f.WriteFile(name, content); err != nil {
			return fail(err)
		}
	}
	if err := f.Raise(reply.GetLevel()); err != nil {
		return fail(err)
	}
	if err := f.Seal(); err != nil {
		return fail(err)
	}
	return f.Close()
}

// callJoin sends the token to addr, and checks that the answer comes from the token's cluster.
func callJoin(ctx context.Context, addr string, t trust.Token, in *peerv1.JoinRequest,
) (*peerv1.JoinReply, error) {
	first, err := trust.DialToJoin(ctx, addr, t) // Dial first: gRPC hides why a connection failed.
	if err != nil {
		return nil, fmt.Errorf("%w; check that the address is the peer port of a member, and that the token "+
			"belongs to this cluster",
			err)
	}
	conns := make(chan net.Conn, 1)
	conns <- first
	conn, err := grpc.NewClient("passthrough:///"+addr,
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(context.Context, string) (net.Conn, error) {
			select {
			case c := <-conns:
				return c, nil
			default:
				return trust.DialToJoin(ctx, addr, t)
			}
		}),
		grpc.WithNoProxy())
	if err != nil {
		return nil, fmt.Errorf("join: %s: %w", addr, err)
	}
	defer conn.Close()
	reply, err := peerv1.NewJoiningClient(conn).Join(ctx, in)
	if err != nil {
		return nil, fmt.Errorf("join: %s: %s", addr, status.Convert(err).Message())
	}
	if sha256.Sum256(reply.GetCa()) != t.Pin || reply.GetClusterId() != t.Cluster {
		return nil, fmt.Errorf("join: %s: the answer is from a different cluster than the token", addr)
	}
	return reply, nil
}

// joinService serves nodes that want to join and have no certificate yet.
type joinService struct {
	peerv1.UnimplementedJoiningServer
	n *Node
}

// Join is part of peerv1.JoiningServer. Any member accepts the request, and the leader decides on it.
func (j *joinService) Join(ctx context.Context, in *peerv1.JoinRequest) (*peerv1.JoinReply, error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	var reply *peerv1.JoinReply
	err := j.n.peers.callLeader(ctx,
		func() (err error) {
			reply, err = j.n.memberChanges.admit(ctx, in)
			return err
		},
		func(leader peerv1.PeerClient) (err error) {
			reply, err = leader.Admit(ctx, in)
			return err
		})
	if err != nil {
		return nil, status.Error(codes.PermissionDenied, err.Error())
	}
	return reply, nil
}

// Admit is part of peerv1.PeerServer.
func (s *service) Admit(ctx context.Context, in *peerv1.JoinRequest) (*peerv1.JoinReply, error) {
	if !s.n.leader.current().ready {
		return nil, toStatus(errNotLeader)
	}
	reply, err := s.n.memberChanges.admit(ctx, in)
	return reply, toStatus(err)
}

// errToken is the only answer to a node without a valid token. It does not reveal why the token is invalid.
var errToken = fmt.Errorf("%w: the token is unknown, already used or expired; create a new one with "+
	"`dhcpctl cluster token`",
	storage.ErrRefused)

// admit adds a new member, and runs on the leader. It first commits the node's record together with the use
// of the token, so that all members accept the node's connections. Then it adds the node as a learner (G10).
// Without a valid token, nothing is committed or signed, and the caller learns nothing else. A request that
// is refused for another reason does not use up the token.
func (c *memberChanges) admit(ctx context.Context, in *peerv1.JoinRequest) (*peerv1.JoinReply, error) {
	node := members.FromProto(in.GetNode()).AsOf(c.replica.level())
	node.Drained, node.Removed = false, false
	secret := sha256.Sum256(in.GetSecret())
	if err := c.checkToken(secret, node.ID); err != nil {
		return nil, err
	}
	if err := c.checkJoiner(node); err != nil {
		return nil, fmt.Errorf("%w: %w", storage.ErrRefused, err)
	}
	cert, err := c.certificates.sign(in.GetCsr(), node)
	if err != nil {
		return nil, err
	}
	if err := c.advanceClock(ctx); err != nil {
		return nil, err
	}
	r, err := c.proposer.propose(ctx, auditedJoin("Join", node, storage.UseToken{Hash: secret, Node: node}))
	switch {
	case err != nil:
		return nil, err
	case r.Refusal != storage.Granted:
		return nil, errToken
	}
	if err := c.addLearner(ctx, node); err != nil {
		return nil, fmt.Errorf("%w; the token is used up: remove the node, and join again with a new token", err)
	}
	c.logger.Info("new member", "node", node.ID, "name", node.Name, "peer", node.PeerAddr)
	reply := &peerv1.JoinReply{Certificate: cert, ClusterId: c.cluster}
	c.replica.read(func(v storage.View) {
		reply.Ca, _ = v.CA()
		reply.Members = members.ListToProto(v.Nodes())
		reply.Level = v.Level()
	})
	return reply, nil
}

// auditedJoin wraps the command that makes node a member, so that the audit trail names the machine.
func auditedJoin(method string, node storage.Node, c storage.Command) storage.Command {
	host, _, _ := net.SplitHostPort(node.PeerAddr) // checkMember has accepted the address.
	return storage.Audited{Command: c, Origin: access.Origin{
		Author: "node " + node.Name, Source: host, Method: "Cluster/" + method, Wall: time.Now().Unix(),
		Subject: fmt.Sprintf("node %s (peer address %s, ID %s)", node.Name, node.PeerAddr, node.ID),
	}}
}

// addLearner adds a node to Raft's configuration as a non-voter, so that it receives the log.
func (c *memberChanges) addLearner(ctx context.Context, node storage.Node) error {
	at := members.RaftAddr(node.ID, node.PeerAddr)
	err := waitFuture(ctx, c.raft.AddNonvoter(raft.ServerID(node.ID), at, 0, enqueueMax))
	if leadershipMoved(err) {
		return errNotLeader
	}
	if err != nil {
		return fmt.Errorf("node %s: the list of members was not changed: %w", node.Name, err)
	}
	return nil
}

// checkToken returns errToken if Apply would refuse the token, given this leader's state and clock.
func (c *memberChanges) checkToken(hash [sha256.Size]byte, id storage.NodeID) error {
	var tokens []storage.Token
	var clock lease.Instant
	c.replica.read(func(v storage.View) { tokens, clock = v.Tokens(), v.Clock() })
	at, _, ok := c.clusterClock.LeaderTime(clock)
	if !ok {
		return errNotLeader
	}
	for _, t := range tokens {
		if t.Hash == hash && t.Expires > at.Floor() && (t.UsedBy == "" || t.UsedBy == id) {
			return nil
		}
	}
	return errToken
}

// checkJoiner returns an error if node must not join, regardless of its token.
func (c *memberChanges) checkJoiner(node storage.Node) error {
	if _, err := uuid.Parse(string(node.ID)); err != nil {
		return fmt.Errorf("node ID %q: not a UUID", node.ID)
	}
	if err := checkMember(node.Name, node.PeerAddr); err != nil {
		return err
	}
	if why := policy.JoinRefusal(node, c.members.All(), c.members.Voters(), c.replica.level()); why != "" {
		return errors.New(why)
	}
	return nil
}

// advanceClock commits a tick if the state's clock is behind cluster time, as it is in an idle cluster. Apply
// uses the state's clock to decide whether a token has expired.
func (c *memberChanges) advanceClock(ctx context.Context) error {
	var due lease.Instant
	c.replica.read(func(v storage.View) { due = v.Clock() })
	at, _, ok := c.clusterClock.LeaderTime(due)
	if !ok {
		return errNotLeader
	}
	if at.Floor() <= due {
		return nil
	}
	_, err := c.proposer.propose(ctx, storage.Tick{})
	return err
}
