package admintest

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin"
)

// Password is the password of the accounts of AddAccount.
const Password = "correct horse"

// ConnectTLS serves c on a TLS port and returns a connection without a client certificate.
func ConnectTLS(t *testing.T, c *Cluster) *grpc.ClientConn {
	t.Helper()
	ours := NewAuthority(t)
	node := ours.Named(t, "port67://"+ClusterID+"/node/"+string(Self))
	s := Serve(t, admin.Options{
		Cluster: c, Listen: "127.0.0.1:0",
		Identity: func() (tls.Certificate, *x509.CertPool, error) { return node, ours.Pool(), nil },
	})
	return Dial(t, grpc.WithTransportCredentials(credentials.NewTLS(&tls.Config{InsecureSkipVerify: true})),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) {
			var d net.Dialer
			return d.DialContext(ctx, "tcp", s.Addr().String())
		}))
}

// WithToken returns a context that sends token with each call.
func WithToken(t *testing.T, token string) context.Context {
	t.Helper()
	return metadata.AppendToOutgoingContext(Deadline(t), "authorization", "Bearer "+token)
}

// AddAccount adds an account with the given role and the common test password.
func AddAccount(t *testing.T, root adminv1.AccessServiceClient, name string, role adminv1.Role,
	subnets ...string,
) {
	t.Helper()
	_, err := root.CreateAccount(Deadline(t), &adminv1.CreateAccountRequest{
		Account: &adminv1.Account{Name: name, Role: role, Subnets: subnets}, Password: Password,
	})
	if err != nil {
		t.Fatal(err)
	}
}

// AddProgramAccount adds an account without a password, which saves the time for a hash.
func AddProgramAccount(t *testing.T, root adminv1.AccessServiceClient, name string, role adminv1.Role) {
	t.Helper()
	req := &adminv1.CreateAccountRequest{Account: &adminv1.Account{Name: name, Role: role}}
	if _, err := root.CreateAccount(Deadline(t), req); err != nil {
		t.Fatal(err)
	}
}

// Login logs in and returns a context that carries the token.
func Login(t *testing.T, conn *grpc.ClientConn, name string) context.Context {
	t.Helper()
	resp, err := adminv1.NewAccessServiceClient(conn).Login(Deadline(t),
		&adminv1.LoginRequest{Name: name, Password: Password})
	if err != nil {
		t.Fatal(err)
	}
	if !strings.HasPrefix(resp.GetToken(), "p67_") || resp.GetAccount().GetName() != name {
		t.Fatalf("login answers %v", resp)
	}
	return WithToken(t, resp.GetToken())
}

// ExportedAudit returns the audit records after the given number.
func ExportedAudit(t *testing.T, c adminv1.AccessServiceClient, after uint64,
) (records []*adminv1.AuditRecord) {
	t.Helper()
	stream, err := c.ExportAudit(Deadline(t), &adminv1.ExportAuditRequest{After: after})
	if err != nil {
		t.Fatal(err)
	}
	for {
		r, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return records
		}
		if err != nil {
			t.Fatal(err)
		}
		records = append(records, r.GetRecord())
	}
}
