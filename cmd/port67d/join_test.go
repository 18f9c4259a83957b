package main

import (
	"bytes"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"port67/cluster/trust"
)

// A member that accepts the connection but never answers must not block the join, and a signal must not leave
// a partial data folder behind.
func TestJoin_ASignalEndsItAndLeavesNothing(t *testing.T) {
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	called := make(chan error, 1)
	go func() {
		conn, err := silent.Accept()
		if err == nil {
			defer conn.Close()
			err = syscall.Kill(os.Getpid(), syscall.SIGTERM)
			_, _ = conn.Read(make([]byte, 1<<16))
			_, _ = conn.Read(make([]byte, 1)) // Wait until the caller has disconnected.
		}
		called <- err
	}()
	authority, err := trust.NewAuthority("0c6f6e0e-8f0e-4b8e-9d8a-4f5f2f0f6767", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	token, err := trust.NewToken("0c6f6e0e-8f0e-4b8e-9d8a-4f5f2f0f6767", authority.CertDER())
	if err != nil {
		t.Fatal(err)
	}
	top := t.TempDir()
	var out, errOut bytes.Buffer
	status := execute(t.Context(), []string{
		"join", "--name", "n2", "--data", filepath.Join(top, "lib", "data"), "--peer-listen", "127.0.0.1:6701",
		"--token", token.String(), silent.Addr().String(),
	}, &out, &errOut)
	if status != exitRefused || !strings.Contains(errOut.String(), "interrupted: nothing was changed here") {
		t.Errorf("status %d, says %q", status, errOut.String())
	}
	if err := <-called; err != nil && !errors.Is(err, net.ErrClosed) {
		t.Errorf("the silent member: %v", err)
	}
	if left, err := os.ReadDir(top); err != nil || len(left) > 0 {
		t.Errorf("left behind: %v (%v)", left, err)
	}
}

// The output of dhcpctl cluster token contains everything that a new node needs.
func TestReadToken(t *testing.T) {
	const printed = "p67-abc\n\nOn the new node, before 12:00:\n  port67d join --token p67-abc 10.67.0.2:6701\n"
	for _, tt := range []struct{ flag, in, token, addr string }{
		{"p67-abc", "", "p67-abc", ""},
		{"-", "p67-abc\n", "p67-abc", ""},
		{"-", printed, "p67-abc", "10.67.0.2:6701"},
	} {
		token, addr, err := readToken(tt.flag, strings.NewReader(tt.in))
		if token != tt.token || addr != tt.addr || err != nil {
			t.Errorf("%q and %q: token %q, address %q, %v", tt.flag, tt.in, token, addr, err)
		}
	}
	if _, _, err := readToken("-", strings.NewReader("\n")); !errors.Is(err, errUsage) {
		t.Errorf("nothing: %v, want that it is wrong usage", err)
	}
}
