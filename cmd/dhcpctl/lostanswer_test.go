//go:build linux

package main

import (
	"bytes"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/emptypb"

	"port67/cmd/dhcpctl/invocation"
)

// serveSilence returns the socket of a server that receives a request and never answers. If dies is true, the
// server then closes its connections.
func serveSilence(t *testing.T, dies bool) string {
	t.Helper()
	socket := filepath.Join(t.TempDir(), "s")
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	var server *grpc.Server
	server = grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error {
		_ = stream.RecvMsg(&emptypb.Empty{})
		if dies {
			go server.Stop()
		}
		<-t.Context().Done()
		return nil
	}))
	go server.Serve(l)
	t.Cleanup(server.Stop)
	return socket
}

// Only a change that was sent has an unknown outcome, and the exit code does not depend on that.
func TestLostAnswer(t *testing.T) {
	const change = "node undrain n2"
	for _, c := range []struct{ command, socket, want string }{
		{change, serveSilence(t, true), "dhcpctl: outcome unknown: the change was sent, but the connection ended"},
		{change + " --timeout 500ms", serveSilence(t, false), "outcome unknown: the change was sent, but no answer"},
		{"lease renew 10.67.1.0", serveSilence(t, true), "outcome unknown"},
		{change + " --dry-run", serveSilence(t, true), "no node reachable"},
		{"lease list", serveSilence(t, true), "no node reachable"},
		{change, filepath.Join(t.TempDir(), "none"), "no node reachable"},
	} {
		var out bytes.Buffer
		code := run(append(strings.Fields(c.command), "--socket", c.socket),
			invocation.Terminal{Out: &out, Err: &out, Getenv: func(string) string { return "" }})
		if code != invocation.ExitUnreachable || !strings.Contains(out.String(), c.want) {
			t.Errorf("%s: exit code %d with %q, want %d with %q", c.command, code, &out, invocation.ExitUnreachable, c.want)
		}
	}
}
