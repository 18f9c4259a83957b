//go:build linux

package main

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/internal/cli"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/reservationapi"
	"port67/test/doctest"
)

// An input that is empty, repeated, misspelt or misplaced is refused, unless it has an effect.
func TestInputs_AreNotDropped(t *testing.T) {
	tree := func() *cobra.Command {
		return rootCommand(invocation.New(terminalOf(new(bytes.Buffer), nil), version()))
	}
	found, err := doctest.Program{Tree: tree, Execute: cli.Execute}.DroppedInputs()
	if err != nil {
		t.Fatal(err)
	}
	const freeText = "a script may pass on a free text that is empty, and the empty text is stored"
	intended := doctest.Exceptions{
		"* --comment: empty":                 freeText,
		"* --note: empty":                    freeText,
		"* add --name: empty":                freeText,
		"block add --reason: empty":          freeText,
		"user token add --for: empty":        freeText,
		"reservation add --label: empty":     "the reservation has no label",
		"reservation add --option: empty":    "the reservation has no option",
		"reservation add --hostname: empty":  "the reservation has no host name",
		"lease reserve --hostname: empty":    "the reservation does not get the host name of the lease",
		"reservation add --address: empty":   "the cluster chooses no address",
		"reservation update --option: empty": "an empty value clears the field",
	}
	for _, flag := range []string{"dns-server", "exclude", "lease", "name", "relay", "router"} {
		intended["subnet update --"+flag+": empty"] = "an empty value clears the field"
	}
	intended["user update --part: empty"] = "an empty value clears the field"
	for _, f := range reservationapi.Fields() {
		if _, isSwitch := f.In(&adminv1.Reservation{}).(*bool); !isSwitch {
			intended["reservation update --"+flagOf(f)+": empty"] = "an empty value clears the field"
		}
	}
	for _, wrong := range intended.Judge(found) {
		t.Error(wrong)
	}
}

// terminalOf returns a terminal that writes to out, and has only the given variables.
func terminalOf(out *bytes.Buffer, environ []string) invocation.Terminal {
	return invocation.Terminal{
		In:      strings.NewReader("a long enough secret\n"),
		Out:     out,
		Err:     out,
		Environ: environ,
		Getenv: func(name string) string {
			for _, pair := range environ {
				if value, ok := strings.CutPrefix(pair, name+"="); ok {
					return value
				}
			}
			return ""
		},
	}
}

// recorder is a server that notes each request, and answers it with an empty message.
type recorder struct {
	socket   string
	mu       sync.Mutex
	requests []string
}

// recordedMax is the number of requests after which a recorder refuses, so that a command that waits ends.
const recordedMax = 4

func newRecorder(t *testing.T) *recorder {
	r := &recorder{socket: filepath.Join(t.TempDir(), "s")}
	listener, err := net.Listen("unix", r.socket)
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer(grpc.UnknownServiceHandler(r.answer))
	go func() { _ = server.Serve(listener) }() // If the server fails, no request is recorded.
	t.Cleanup(server.Stop)
	return r
}

func (r *recorder) answer(_ any, stream grpc.ServerStream) error {
	var req emptypb.Empty
	if err := stream.RecvMsg(&req); err != nil {
		return err
	}
	method, _ := grpc.MethodFromServerStream(stream)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.requests = append(r.requests, fmt.Sprintf("%s %q", method, req.ProtoReflect().GetUnknown()))
	if len(r.requests) > recordedMax {
		return status.Error(codes.PermissionDenied, "enough")
	}
	return stream.SendMsg(&emptypb.Empty{})
}

// run carries out a command line, and returns its exit code, its output, and the requests that it has sent.
func (r *recorder) run(args []string, environ ...string) (code int, output string, requests []string) {
	var out bytes.Buffer
	defer func() {
		if recover() != nil { // A command may rely on a field that every real node sets.
			code = -1
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		output = out.String()
		requests = r.requests
		r.requests = nil
	}()
	return run(args, terminalOf(&out, environ)), "", nil
}

// effect returns what a command line sends, prints and creates, and whether it has reached the server.
func (r *recorder) effect(t *testing.T, args []string) (effect string, reached bool) {
	home := t.TempDir()
	t.Chdir(home)
	for _, name := range []string{"dhcp.yaml", "devices.csv"} {
		if err := os.WriteFile(name, []byte("{}"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	code, out, requests := r.run(args, "DHCPCTL_SOCKET="+r.socket, "XDG_CONFIG_HOME="+home)
	files, err := filepath.Glob("*")
	return fmt.Sprint(code, out, requests, files, err), len(requests) > 0
}

// isConfined reports whether an example uses only the socket of its node and the current folder, and ends.
func isConfined(e doctest.Example) bool {
	others := []string{
		"probe", "load", "login", "doctor", // They use the network.
		"backup restore", "backup schedule", "config edit", // They start programs, or write units.
		"cluster upgrade wait", "cluster upgrade run", "node restart", "top", "events", // They pause.
	}
	isAbsolute := func(word string) bool { return strings.HasPrefix(word, "/") || strings.Contains(word, "=/") }
	return !slices.Contains(others, e.Path()) && !e.Has("server") && !slices.ContainsFunc(e.Words(), isAbsolute)
}

// A flag with a value that is added to an example is refused, or changes the requests or the output. Switches
// are left out, because most of them choose from answers, and those of a recorder are empty.
func TestInputs_HaveAnEffect(t *testing.T) {
	examples, err := doctest.Examples(commandTree())
	if err != nil {
		t.Fatal(err)
	}
	r := newRecorder(t)
	found := map[string]string{}
	for _, e := range examples {
		if e.Command.Flag("yes") != nil && !e.Has("yes") {
			e.Flags = append(e.Flags, "--yes")
		}
		if !isConfined(e) {
			continue
		}
		usual, reached := r.effect(t, e.Words())
		e.Command.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if !reached || e.Has(f.Name) || f.NoOptDefVal != "" {
				return
			}
			value, _ := doctest.Values(f)
			if got, _ := r.effect(t, e.Words("--"+f.Name+"="+value)); got == usual {
				found[e.Path()+" --"+f.Name] = fmt.Sprintf("has no effect on %q", e.Words())
			}
		})
	}
	intended := doctest.Exceptions{
		"* --count":         "it limits a stream of answers, and the recorder sends only one",
		"lease reserve --*": "the command ends at the recorder's empty lease",
	}
	for _, wrong := range intended.Judge(found) {
		t.Error(wrong)
	}
}

// A text that is not UTF-8 is named, wherever it is in a request.
func TestInputs_NotUTF8(t *testing.T) {
	const latin1 = "B\xfcro"
	r := newRecorder(t)
	t.Chdir(t.TempDir())
	if err := os.WriteFile("dhcp.yaml", []byte("{}"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{
		{"config", "apply", "dhcp.yaml", "--yes", "--comment", latin1},
		{"device", "reserve", "printer", latin1},
		{"device", "reserve", "printer", "--label", latin1 + "=1"},
		{"lease", "watch", "--search", latin1},
	} {
		code, out, _ := r.run(args, "DHCPCTL_SOCKET="+r.socket)
		if code != invocation.ExitUsage || !strings.Contains(out, `"B\xfcro" is not valid UTF-8`) {
			t.Errorf("%q: exit code %d, want %d and the name of the text:\n%s", args, code, invocation.ExitUsage, out)
		}
	}
}
