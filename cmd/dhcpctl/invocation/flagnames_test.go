package invocation

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

func TestExplain_NamesFlags(t *testing.T) {
	c := &cobra.Command{}
	(&cobra.Command{Use: "subnet"}).AddCommand(c)
	for _, flag := range []string{"client-id", "without-node", "expect-revision", "address", "pool", "option"} {
		c.Flags().String(flag, "", "")
	}
	for _, e := range []struct{ field, text, want string }{
		{"reservation.client_id[0]", "too short", "--client-id: too short"},
		{"without_nodes", "give expected_revision", "--without-node: give --expect-revision"},
		{"address", `"client_id" is in /tmp/client_id`, `--address: "client_id" is in /tmp/client_id`},
		{"key", "use record_revision", "use record_revision"},
		{"subnets[2].pools[0].range", "outside", "--pool: outside"},
		{"options.nope", "unknown", "--option nope: unknown"},
	} {
		s, err := status.New(codes.InvalidArgument, e.field+": "+e.text).WithDetails(&errdetails.BadRequest{
			FieldViolations: []*errdetails.BadRequest_FieldViolation{{Field: e.field, Description: e.text}},
		})
		if err != nil {
			t.Fatal(err)
		}
		var printed strings.Builder
		inv := &Invocation{command: c}
		inv.Err = &printed
		if code := inv.Explain(s.Err()); printed.String() != "dhcpctl: "+e.want+"\n" || code != ExitRefused {
			t.Errorf("got %q and exit code %d, want %q", printed.String(), code, e.want)
		}
	}
}
