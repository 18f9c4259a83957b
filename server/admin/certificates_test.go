package admin_test

import (
	"crypto/tls"
	"crypto/x509"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin"
	"port67/server/admin/admintest"
)

func TestSiteCertificate_OnlyForItsNames(t *testing.T) {
	ours := admintest.NewAuthority(t)
	node := ours.Named(t, "port67://"+admintest.ClusterID+"/node/"+string(admintest.Self))
	site := admintest.NewAuthority(t).Named(t, "")
	site.Leaf = &x509.Certificate{DNSNames: []string{"*.example.org", "port67"}}
	s := admintest.Serve(t, admin.Options{
		Cluster: admintest.Sample(t), Listen: "127.0.0.1:0",
		Identity: func() (tls.Certificate, *x509.CertPool, error) { return node, ours.Pool(), nil },
		Site:     func() (*tls.Certificate, error) { return &site, nil },
	})
	for name, want := range map[string]bool{"dhcp.example.org": true, "n1": false, "port67": false, "": false} {
		dialer := tls.Dialer{Config: &tls.Config{ServerName: name, InsecureSkipVerify: true}}
		conn, err := dialer.DialContext(admintest.Deadline(t), "tcp", s.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		shown := conn.(*tls.Conn).ConnectionState().PeerCertificates[0].Raw
		if got := string(shown) == string(site.Certificate[0]); got != want {
			t.Errorf("server name %q: the site's certificate: %t, want %t", name, got, want)
		}
		_ = conn.Close()
	}
}

func TestRetiredAuthority_AnOpenConnectionLosesItsRights(t *testing.T) {
	old := admintest.NewAuthority(t)
	node := old.Named(t, "port67://"+admintest.ClusterID+"/node/"+string(admintest.Self))
	var trusted atomic.Pointer[x509.CertPool]
	trusted.Store(old.Pool())
	s := admintest.Serve(t, admin.Options{
		Cluster: admintest.Sample(t), Listen: "127.0.0.1:0",
		Identity: func() (tls.Certificate, *x509.CertPool, error) { return node, trusted.Load(), nil },
	})
	conn, err := grpc.NewClient("passthrough:///"+s.Addr().String(), grpc.WithNoProxy(),
		grpc.WithTransportCredentials(credentials.NewTLS(&tls.Config{
			InsecureSkipVerify: true,
			Certificates:       []tls.Certificate{old.Named(t, "port67://"+admintest.ClusterID+"/admin/ada")},
		})))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	nodes := adminv1.NewClusterServiceClient(conn)
	if _, err := nodes.ListNodes(admintest.Deadline(t), &adminv1.ListNodesRequest{}); err != nil {
		t.Fatal(err)
	}
	trusted.Store(admintest.NewAuthority(t).Pool())
	_, err = nodes.ListNodes(admintest.Deadline(t), &adminv1.ListNodesRequest{})
	admintest.WantCode(t, err, codes.Unauthenticated)
}
