package splitbrain

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"port67/cluster/trust"
	peerv1 "port67/proto/peer/v1"
	"port67/storage"
)

// callMax is the time for which an old node may take to answer. It allows for one lost SYN.
const callMax = 1500 * time.Millisecond

// warrantName is the name in a warrant. No node has it, because nodes are named by UUIDs.
const warrantName = "successor"

// Warrant returns the proof that its owner has had the data of a cluster: a certificate of that cluster whose
// key nobody keeps. It returns nil if the state has no usable authority.
func Warrant(v storage.View, now time.Time) []byte {
	authority, err := trust.LoadAuthority(v.CA())
	csr, _, unmade := trust.NewRequest()
	if err != nil || unmade != nil {
		return nil
	}
	id := trust.Identity{Cluster: v.ClusterID(), Role: trust.RoleNode, Name: warrantName}
	cert, _ := authority.Sign(csr, id, nil, now)
	return cert
}

// Answer is the answer of an old node.
type Answer struct {
	storage.OldMember
	Cert  *x509.Certificate // the node's own; it names the old cluster, but is not verified
	Reply *peerv1.MeetReply // nil if the call has failed after the handshake
}

func (a *Answer) hasQuorum() bool { return a.Reply.GetLeader() != "" }

// verified reports whether the authority of the old cluster has signed the node's certificate.
func (a *Answer) verified() bool {
	ca, err := x509.ParseCertificate([]byte(a.CACert))
	return err == nil && a.Cert.CheckSignatureFrom(ca) == nil
}

// String names the node.
func (a *Answer) String() string {
	return fmt.Sprintf("node %s of cluster %s answers at %s", a.Name, a.ClusterID, a.PeerAddr)
}

// Seek calls all old nodes at once, and returns those whose certificate names their old cluster. An open port
// proves nothing, because new nodes often reuse the old addresses. The authority is not checked, because it
// may have been replaced. request may be nil. With stop, a node that can verify the warrant gets it.
func Seek(ctx context.Context, old []storage.OldMember, request *peerv1.MeetRequest, stop bool,
	route trust.DialFunc,
) []*Answer {
	answers := make([]*Answer, len(old))
	var calls sync.WaitGroup
	for i, m := range old {
		calls.Go(func() {
			a := &Answer{OldMember: m}
			a.Reply = call(ctx, m.PeerAddr, route, func(cluster string, c *x509.Certificate) *peerv1.MeetRequest {
				if cluster != m.ClusterID {
					return nil
				}
				if a.Cert, answers[i] = c, a; request == nil {
					return &peerv1.MeetRequest{}
				}
				in := &peerv1.MeetRequest{Sought: cluster, AgeSeconds: request.GetAgeSeconds()}
				if stop && a.verified() {
					in.Warrant = []byte(m.Warrant)
				}
				return in
			})
		})
	}
	calls.Wait()
	return slices.DeleteFunc(answers, func(a *Answer) bool { return a == nil })
}

// call connects to a peer port without a certificate. ask gets the certificate of the node there, and the
// cluster that it names. It returns the request to send, or nil.
func call(ctx context.Context, addr string, route trust.DialFunc,
	ask func(cluster string, c *x509.Certificate) *peerv1.MeetRequest,
) *peerv1.MeetReply {
	ctx, cancel := context.WithTimeout(ctx, callMax)
	defer cancel()
	if route != nil {
		ctx = trust.WithDialer(ctx, route)
	}
	conn, err := trust.DialTLS(ctx, addr, &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: []string{trust.ProtoJoin},
		InsecureSkipVerify: true, // The callers verify the certificate wherever they rely on it.
	})
	if err != nil {
		return nil
	}
	defer conn.Close()
	cert := conn.ConnectionState().PeerCertificates[0]
	id, _ := trust.IdentityOf(cert)
	if id.Role != trust.RoleNode {
		return nil
	}
	request := ask(id.Cluster, cert)
	if request == nil {
		return nil
	}
	client, err := grpc.NewClient("passthrough:///"+addr, grpc.WithNoProxy(),
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(context.Context, string) (net.Conn, error) { return conn, nil }))
	if err != nil {
		return nil
	}
	defer client.Close()
	reply, _ := peerv1.NewJoiningClient(client).Meet(ctx, request)
	return reply
}
