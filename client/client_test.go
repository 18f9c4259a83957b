//go:build linux

package client_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/peer"

	"port67/client"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin"
	"port67/server/admin/admintest"
	"port67/storage"
)

// serve starts the API of a node with a few subnets, and returns its socket and TCP address.
func serve(t *testing.T, authority *admintest.Authority, node tls.Certificate) (socket, addr string) {
	t.Helper()
	cluster := admintest.Sample(t)
	socket = filepath.Join(t.TempDir(), "admin.sock")
	s := admintest.Serve(t, admin.Options{
		Cluster: cluster, Listen: "127.0.0.1:0", Socket: socket,
		Identity: func() (tls.Certificate, *x509.CertPool, error) { return node, authority.Pool(), nil },
	})
	return socket, s.Addr().String()
}

// A program reaches a node through its socket, or the first node that answers over the network. It does not
// present its certificate to another cluster.
func TestDial(t *testing.T) {
	ours, theirs := admintest.NewAuthority(t), admintest.NewAuthority(t)
	node := ours.Named(t, "port67://"+admintest.ClusterID+"/node/"+string(admintest.Self))
	own := ours.Named(t, "port67://"+admintest.ClusterID+"/admin/ada")
	socket, addr := serve(t, ours, node)
	pem := func(a *admintest.Authority) []byte {
		_, _, file := a.Files(t, own)
		b, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	servers := []string{"127.0.0.1:1", addr} // Nothing listens on the first address.
	for name, c := range map[string]struct {
		client.Options
		wrong string
	}{
		"socket":          {client.Options{Socket: socket}, ""},
		"network":         {client.Options{Servers: servers, CA: pem(ours), Certificate: &own}, ""},
		"another cluster": {client.Options{Servers: servers, CA: pem(theirs), Certificate: &own}, "certificate"},
		"no such token":   {client.Options{Servers: servers, CA: pem(ours), Token: "p67_nobody"}, "token"},
	} {
		conn, err := client.Dial(c.Options)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		got, err := adminv1.NewSubnetServiceClient(conn).ListSubnets(t.Context(), &adminv1.ListSubnetsRequest{})
		if c.wrong == "" && (err != nil || len(got.GetSubnets()) == 0) ||
			c.wrong != "" && (err == nil || !strings.Contains(err.Error(), c.wrong)) {
			t.Errorf("%s: %d subnets, %v; want an error with %q", name, len(got.GetSubnets()), err, c.wrong)
		}
		if err := conn.Close(); err != nil {
			t.Error(err)
		}
	}
}

// A program reads from a node with a quorum, but a stale read stays with the first node. The program's
// interceptors see only its own calls.
func TestDial_PrefersAQuorum(t *testing.T) {
	authority := admintest.NewAuthority(t)
	node := authority.Named(t, "port67://"+admintest.ClusterID+"/node/"+string(admintest.Self))
	own := authority.Named(t, "port67://"+admintest.ClusterID+"/admin/ada")
	_, _, file := authority.Files(t, own)
	ca, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	minority := admintest.Sample(t)
	minority.Lose(storage.ErrNoLeader)
	cutOff := admintest.Serve(t, admin.Options{
		Cluster: minority, Listen: "127.0.0.1:0",
		Identity: func() (tls.Certificate, *x509.CertPool, error) { return node, authority.Pool(), nil },
	}).Addr().String()
	_, healthy := serve(t, authority, node)
	var seen atomic.Int32
	count := func(ctx context.Context, method string, req, reply any, conn *grpc.ClientConn,
		next grpc.UnaryInvoker, opts ...grpc.CallOption,
	) error {
		seen.Add(1)
		return next(ctx, method, req, reply, conn, opts...)
	}
	conn, err := client.Dial(client.Options{Servers: []string{cutOff, healthy}, CA: ca, Certificate: &own},
		grpc.WithChainUnaryInterceptor(count))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	for stale, want := range map[bool]string{false: healthy, true: cutOff} {
		var from peer.Peer
		_, err := adminv1.NewSubnetServiceClient(conn).ListSubnets(t.Context(),
			&adminv1.ListSubnetsRequest{Stale: stale}, grpc.Peer(&from))
		if err != nil || from.Addr.String() != want {
			t.Errorf("stale %t: %v from %v, want an answer from %s", stale, err, from.Addr, want)
		}
	}
	if n := seen.Load(); n != 2 {
		t.Errorf("the interceptor has seen %d calls, want 2", n)
	}
}

// Dial rejects incomplete options at once, and names the missing option.
func TestDial_Incomplete(t *testing.T) {
	servers := []string{"n1.example.org:6702"}
	for want, o := range map[string]client.Options{
		"no cluster address: set Socket or Servers": {},
		"together":             {Socket: "/run/port67/admin.sock", Servers: servers},
		"HOST:PORT":            {Servers: []string{"n1.example.org"}, Token: "p67_x"},
		"Token or Certificate": {Servers: servers},
		"no certificate":       {Servers: servers, Token: "p67_x", CA: []byte("ca.crt")},
	} {
		if _, err := client.Dial(o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want %q in it", o, err, want)
		}
	}
}
