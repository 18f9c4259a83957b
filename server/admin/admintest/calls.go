package admintest

import (
	"context"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin"
	"port67/server/dhcp/outcome"
	"port67/server/diag/waiting"
	"port67/storage"
	"port67/storage/configfile"
)

// ExplainClient returns a client for the ExplainService of n1, which serves clients on eth0.
func ExplainClient(t *testing.T, c *Cluster, e *Explainer) adminv1.ExplainServiceClient {
	t.Helper()
	return adminv1.NewExplainServiceClient(ConnectWith(t, Answers{Explainer: e}.For(c)))
}

// WantWords checks that a call has succeeded, and that its result contains the words.
func WantWords(t *testing.T, got any, err error, words ...string) {
	t.Helper()
	for _, w := range words {
		if err != nil || !strings.Contains(fmt.Sprint(got), w) {
			t.Errorf("got %v, %v; want %q", got, err, w)
		}
	}
}

// Connect runs a server for c on a local socket and returns a connection to it.
func Connect(t testing.TB, c admin.Cluster) *grpc.ClientConn {
	t.Helper()
	return ConnectWith(t, admin.Options{Cluster: c})
}

// ConnectWith is Connect with custom options.
func ConnectWith(t testing.TB, opt admin.Options) *grpc.ClientConn {
	t.Helper()
	opt.Socket = filepath.Join(t.TempDir(), "admin.sock")
	Serve(t, opt)
	return Dial(t, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(DialUnix(opt.Socket)))
}

// DialUnix returns a dialer for a local socket.
func DialUnix(socket string) func(context.Context, string) (net.Conn, error) {
	return func(ctx context.Context, _ string) (net.Conn, error) {
		var d net.Dialer
		return d.DialContext(ctx, "unix", socket)
	}
}

// Dial returns a connection that is closed when the test ends.
func Dial(t testing.TB, opts ...grpc.DialOption) *grpc.ClientConn {
	t.Helper()
	conn, err := grpc.NewClient("passthrough:///node", opts...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// Deadline returns a context with a timeout for a call in a test.
func Deadline(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	t.Cleanup(cancel)
	return ctx
}

// WantCode fails the test unless err has the code, and returns its status.
func WantCode(t *testing.T, err error, want codes.Code) *status.Status {
	t.Helper()
	s, _ := status.FromError(err)
	if s.Code() != want {
		t.Fatalf("got %v, want code %v", err, want)
	}
	return s
}

// Detail returns the first detail of type T, or the zero value.
func Detail[T any](s *status.Status) (found T) {
	for _, d := range s.Details() {
		if d, ok := d.(T); ok {
			return d
		}
	}
	return found
}

// Precondition returns the type of the only failed precondition.
func Precondition(s *status.Status) string {
	if v := Detail[*errdetails.PreconditionFailure](s).GetViolations(); len(v) == 1 {
		return v[0].GetType()
	}
	return ""
}

// Violations returns the descriptions of all field violations.
func Violations(s *status.Status) []string {
	var texts []string
	for _, v := range Detail[*errdetails.BadRequest](s).GetFieldViolations() {
		texts = append(texts, v.GetDescription())
	}
	return texts
}

// ConnectRemembering serves c with its last messages. The clients in waits have asked on a link without a
// subnet.
func ConnectRemembering(t *testing.T, c *Cluster, waits ...uint8) *grpc.ClientConn {
	t.Helper()
	var devices []waiting.Device
	for _, n := range waits {
		client := Client(n, "")
		devices = append(devices, waiting.Device{
			Cause: waiting.Cause{Outcome: outcome.UnknownLink}, Key: client.Key, Hardware: client.CHAddr,
		})
	}
	return ConnectWith(t, Answers{
		LastMessages:   c.LastMessages,
		WaitingDevices: func() []waiting.Device { return devices },
	}.For(c))
}

// Unstarted returns a Server for tests that make no calls over a network.
func Unstarted(t *testing.T, opt admin.Options) *admin.Server {
	t.Helper()
	s, err := NewServer(opt)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// WantField fails the test unless err has exactly one violation, for the given field.
func WantField(t *testing.T, err error, field string) {
	t.Helper()
	v := Detail[*errdetails.BadRequest](WantCode(t, err, codes.InvalidArgument)).GetFieldViolations()
	if len(v) != 1 || v[0].GetField() != field || v[0].GetDescription() == "" {
		t.Errorf("got %v, want what is wrong with %s", v, field)
	}
}

// SubnetClient applies a configuration text and returns a client for the node.
func SubnetClient(t *testing.T, source string) adminv1.SubnetServiceClient {
	t.Helper()
	c := New(t)
	if source != "" {
		conf, err := Parse(source)
		if err != nil {
			t.Fatal(err)
		}
		if r := c.Configure(conf, source); r.Refusal != storage.Granted {
			t.Fatalf("refused: %s", r.Detail)
		}
	}
	return adminv1.NewSubnetServiceClient(Connect(t, c))
}

// ErrorOf returns the error of a call.
func ErrorOf[T any](_ T, err error) error { return err }

// TextOf returns the text of a draft without its heading.
func TextOf(draft interface{ GetSource() string }) string {
	text, _, _ := configfile.CutHeading(draft.GetSource())
	return text
}
