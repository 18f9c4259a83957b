package admin_test

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	healthv1 "google.golang.org/grpc/health/grpc_health_v1"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin"
	"port67/server/admin/admintest"
	"port67/storage"
)

func TestMutualTLS(t *testing.T) {
	ours, theirs := admintest.NewAuthority(t), admintest.NewAuthority(t)
	node := ours.Named(t, "port67://"+admintest.ClusterID+"/node/"+string(admintest.Self))
	cluster := admintest.Sample(t)
	s := admintest.Serve(t, admin.Options{
		Cluster: cluster, Listen: "127.0.0.1:0",
		Identity: func() (tls.Certificate, *x509.CertPool, error) { return node, ours.Pool(), nil },
	})
	ada := "port67://" + admintest.ClusterID + "/admin/ada"
	for name, c := range map[string]struct {
		certs []tls.Certificate
		code  codes.Code
		text  string
	}{
		"administrator": {[]tls.Certificate{ours.Named(t, ada)}, codes.OK, ""},
		"node": {[]tls.Certificate{node}, codes.PermissionDenied, "not issued to an administrator or an " +
			"account"},
		"other cluster": {
			[]tls.Certificate{ours.Named(t, "port67://other/admin/ada")}, codes.PermissionDenied, "another cluster",
		},
		"no name": {[]tls.Certificate{ours.Named(t, "")}, codes.PermissionDenied, "does not name an " +
			"administrator or an account"},
		"nobody":          {[]tls.Certificate{ours.Named(t, ada[:len(ada)-3])}, codes.PermissionDenied, ""},
		"other authority": {[]tls.Certificate{theirs.Named(t, ada)}, codes.Unavailable, ""},
		"none":            {nil, codes.Unauthenticated, "log in"},
	} {
		t.Run(name, func(t *testing.T) {
			conn := admintest.Dial(t, grpc.WithTransportCredentials(credentials.NewTLS(&tls.Config{
				Certificates: c.certs, InsecureSkipVerify: true,
			})), grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) {
				var d net.Dialer
				return d.DialContext(ctx, "tcp", s.Addr().String())
			}))
			client := adminv1.NewReservationServiceClient(conn)
			_, err := client.DeleteReservation(admintest.Deadline(t), &adminv1.DeleteReservationRequest{Key: "10.67.0.100"})
			if s := admintest.WantCode(t, err, c.code); !strings.Contains(s.Message(), c.text) {
				t.Errorf("%q does not say %q", s.Message(), c.text)
			}
			if c.code != codes.OK {
				return
			}
			r, err := adminv1.NewConfigServiceClient(conn).GetConfig(admintest.Deadline(t), &adminv1.GetConfigRequest{})
			if err != nil || r.GetRevision().GetAuthor() != "ada" {
				t.Errorf("got %v, %v, want ada as the author", r, err)
			}
		})
	}
}

// The admin port serves no unencrypted requests.
func TestAdminPort_WantsTLS(t *testing.T) {
	authority := admintest.NewAuthority(t)
	node := authority.Named(t, "port67://"+admintest.ClusterID+"/node/"+string(admintest.Self))
	s := admintest.Serve(t, admin.Options{
		Cluster: admintest.Sample(t), Listen: "127.0.0.1:0",
		Identity: func() (tls.Certificate, *x509.CertPool, error) { return node, authority.Pool(), nil },
	})
	req, err := http.NewRequestWithContext(admintest.Deadline(t), http.MethodGet, "http://"+s.Addr().String()+"/v1/leases", nil)
	if err != nil {
		t.Fatal(err)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusBadRequest {
		t.Errorf("%s, want 400: an answer by TLS alone", resp.Status)
	}
}

func TestHealth(t *testing.T) {
	conn := admintest.Connect(t, admintest.Sample(t))
	resp, err := healthv1.NewHealthClient(conn).Check(admintest.Deadline(t), &healthv1.HealthCheckRequest{})
	if err != nil || resp.GetStatus() != healthv1.HealthCheckResponse_SERVING {
		t.Errorf("got %v, %v, want SERVING", resp, err)
	}
}

func TestSocket_ModeAndStaleFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "run", "admin.sock")
	cluster := admintest.Sample(t)
	first, err := admintest.NewServer(admin.Options{Cluster: cluster, Socket: path})
	if err != nil {
		t.Fatal(err)
	}
	info, err := os.Stat(path)
	if err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("mode %v, %v, want 0600", info.Mode(), err)
	}
	if _, err := admintest.NewServer(admin.Options{Cluster: cluster, Socket: path}); err == nil ||
		!strings.Contains(err.Error(), "another process is listening on it") {
		t.Errorf("a second server on one socket: %v", err)
	}
	if err := first.Close(); err != nil {
		t.Fatal(err)
	}
	leaveBehind(t, path)
	long := admin.Options{Cluster: cluster, Socket: path + strings.Repeat("x", 108-len(path))}
	if _, err := admintest.NewServer(long); err == nil || !strings.Contains(err.Error(), "108 bytes, but Linux allows 107") {
		t.Errorf("a path that is too long: %v", err)
	}
	again, err := admintest.NewServer(admin.Options{Cluster: cluster, Socket: path, SocketGroup: strconv.Itoa(os.Getgid())})
	if err != nil {
		t.Fatalf("a socket left behind: %v", err)
	}
	defer func() { _ = again.Close() }()
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o660 {
		t.Errorf("mode %v, %v, want 0660 with a group", info.Mode(), err)
	}
}

// leaveBehind creates a socket on which nobody listens, as a killed process leaves it.
func leaveBehind(t *testing.T, path string) {
	t.Helper()
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"})
	if err != nil {
		t.Fatal(err)
	}
	l.SetUnlinkOnClose(false)
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
}

func TestNewServer_Refused(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		opt  admin.Options
		text string
	}{
		"a file in the way":      {admin.Options{Socket: file}, "not a socket has this name"},
		"an unknown group":       {admin.Options{Socket: file + "2", SocketGroup: "no-such-group"}, "groupadd"},
		"an address not of here": {admin.Options{Listen: "192.0.2.1:1", Identity: noIdentity}, "192.0.2.1:1"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := admintest.NewServer(c.opt)
			if err == nil || !strings.Contains(err.Error(), c.text) {
				t.Errorf("got %v, want %q", err, c.text)
			}
		})
	}
}

// If the process may not change the socket's group (root with restricted capabilities, or any other user),
// the socket gets an access control list. If that fails too, the error names the missing capability.
func TestNewServer_GroupNotPermitted(t *testing.T) {
	runtime.LockOSThread() // Never unlocked, so the thread with reduced rights ends with the test.
	head := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var caps [2]unix.CapUserData
	if err := unix.Capget(&head, &caps[0]); err != nil {
		t.Fatal(err)
	}
	caps[0].Effective &^= 1 << unix.CAP_CHOWN
	if err := unix.Capset(&head, &caps[0]); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "admin.sock")
	s, err := admintest.NewServer(admin.Options{Cluster: admintest.Sample(t), Socket: path, SocketGroup: "64321"})
	if !errors.Is(err, unix.EOPNOTSUPP) {
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		const entry = "\x08\x00\x06\x00\x41\xfb\x00\x00" // group:64321:rw-
		list := make([]byte, 64)
		if _, err := unix.Getxattr(path, "system.posix_acl_access", list); !strings.Contains(string(list), entry) {
			t.Errorf("got the list %x, %v, want the entry %x", list, err, entry)
		}
		return
	}
	for _, want := range []string{path, "group 64321", "CAP_CHOWN", "leave the group out"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// noIdentity is an Identity that is never called.
func noIdentity() (cert tls.Certificate, pool *x509.CertPool, err error) { return cert, pool, nil }

func TestSocket_AuthorIsTheUser(t *testing.T) {
	conn := admintest.Connect(t, admintest.Sample(t))
	resp, err := adminv1.NewReservationServiceClient(conn).CreateReservation(admintest.Deadline(t), admintest.ScannerRequest("10.67.0.101"))
	if err != nil || !strings.HasSuffix(resp.GetReservation().GetCreatedBy(), " via socket") {
		t.Errorf("got %v, %v, want a creator via socket", resp, err)
	}
	configs := adminv1.NewConfigServiceClient(conn)
	_, err = configs.ApplyConfig(admintest.Deadline(t), &adminv1.ApplyConfigRequest{Source: admintest.Source + admintest.TheirSubnet})
	admintest.WantCode(t, err, codes.OK)
	r, err := configs.GetConfig(admintest.Deadline(t), &adminv1.GetConfigRequest{})
	if err != nil || !strings.HasSuffix(r.GetRevision().GetAuthor(), " via socket") {
		t.Errorf("got %v, %v, want an author via socket", r, err)
	}
}

// An account's certificate authenticates as that account until it is revoked or the account is deleted.
// Unlike the first certificate, it never falls back to the administrator role.
func TestCreateAPIToken_Certificate(t *testing.T) {
	ours, c := admintest.NewAuthority(t), admintest.Sample(t)
	node := ours.Named(t, "")
	roots := x509.NewCertPool()
	c.Read(func(v storage.View) {
		root, _ := v.CA()
		cert, err := x509.ParseCertificate(root)
		if err != nil {
			t.Fatal(err)
		}
		roots.AddCert(cert)
	})
	socket := filepath.Join(t.TempDir(), "admin.sock")
	s := admintest.Serve(t, admin.Options{
		Cluster: c, Listen: "127.0.0.1:0", Socket: socket,
		Identity: func() (tls.Certificate, *x509.CertPool, error) { return node, roots, nil },
	})
	local := adminv1.NewAccessServiceClient(admintest.Dial(t, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(admintest.DialUnix(socket))))
	_, err := local.CreateAccount(admintest.Deadline(t), &adminv1.CreateAccountRequest{
		Account: &adminv1.Account{Name: "ada", Role: adminv1.Role_ROLE_EDITOR},
	})
	if err != nil {
		t.Fatal(err)
	}
	_, err = local.CreateAPIToken(admintest.Deadline(t), &adminv1.CreateAPITokenRequest{
		Account: "ada", CertificateRequest: []byte("x"),
	})
	admintest.WantCode(t, err, codes.InvalidArgument)
	id, remote := certifiedCaller(t, local, s.Addr().String())
	who, err := remote.WhoAmI(admintest.Deadline(t), &adminv1.WhoAmIRequest{})
	if err != nil || who.GetName() != "ada" || who.GetRole() != adminv1.Role_ROLE_VIEWER ||
		who.GetAuthMethod() != "certificate" || who.GetExpireTime() == nil {
		t.Errorf("got %v, %v; want ada as a viewer", who, err)
	}
	if _, err = local.RevokeAPIToken(admintest.Deadline(t), &adminv1.RevokeAPITokenRequest{Id: id}); err != nil {
		t.Fatal(err)
	}
	_, err = remote.WhoAmI(admintest.Deadline(t), &adminv1.WhoAmIRequest{})
	admintest.WantCode(t, err, codes.Unauthenticated)
	_, remote = certifiedCaller(t, local, s.Addr().String())
	if _, err = local.DeleteAccount(admintest.Deadline(t), &adminv1.DeleteAccountRequest{Name: "ada"}); err != nil {
		t.Fatal(err)
	}
	_, err = remote.WhoAmI(admintest.Deadline(t), &adminv1.WhoAmIRequest{})
	admintest.WantCode(t, err, codes.Unauthenticated)
}

// certifiedCaller issues a read-only certificate for ada, and returns its ID and a client that uses it.
func certifiedCaller(t *testing.T, local adminv1.AccessServiceClient, addr string,
) (id string, remote adminv1.AccessServiceClient) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	csr, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{}, key)
	if err != nil {
		t.Fatal(err)
	}
	made, err := local.CreateAPIToken(admintest.Deadline(t), &adminv1.CreateAPITokenRequest{
		Account: "ada", Role: adminv1.Role_ROLE_VIEWER, CertificateRequest: csr,
	})
	if err != nil || made.GetToken() != "" {
		t.Fatalf("got %v, %v; want a certificate and no token", made, err)
	}
	block, _ := pem.Decode([]byte(made.GetCertificate()))
	return made.GetApiToken().GetId(), adminv1.NewAccessServiceClient(admintest.Dial(t,
		grpc.WithTransportCredentials(credentials.NewTLS(&tls.Config{
			Certificates: []tls.Certificate{{Certificate: [][]byte{block.Bytes}, PrivateKey: key}}, InsecureSkipVerify: true,
		})), grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) {
			var d net.Dialer
			return d.DialContext(ctx, "tcp", addr)
		})))
}
