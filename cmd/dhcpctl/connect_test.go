//go:build linux

package main

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"port67/cmd/dhcpctl/invocation"
	"port67/server/admin"
	"port67/server/admin/admintest"
	"port67/server/diag/tap"
	"port67/storage"
)

// serveTLS runs a server that presents the given certificate, and returns its address.
func serveTLS(t *testing.T, authority *admintest.Authority, shown tls.Certificate) string {
	t.Helper()
	cluster := admintest.Sample(t)
	return serveNode(t, authority, shown, cluster, nil)
}

// serveNode runs an admin server for cluster with the given certificate and message tap, and returns its
// address.
func serveNode(t *testing.T, authority *admintest.Authority, shown tls.Certificate, cluster *admintest.Cluster,
	messages *tap.Tap,
) string {
	t.Helper()
	s := admintest.Serve(t, admin.Options{
		Cluster: cluster, Listen: "127.0.0.1:0", Tap: messages,
		Identity: func() (tls.Certificate, *x509.CertPool, error) { return shown, authority.Pool(), nil },
	})
	return s.Addr().String()
}

// servePlain returns the address of a server that does not speak TLS.
func servePlain(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			_, _ = conn.Write([]byte("220 mail.example.org\r\n"))
			_, _ = io.Copy(io.Discard, conn)
			_ = conn.Close()
		}
	}()
	t.Cleanup(func() {
		_ = l.Close()
		<-done
	})
	return l.Addr().String()
}

func TestServer_MutualTLS(t *testing.T) {
	ours, theirs := admintest.NewAuthority(t), admintest.NewAuthority(t)
	ada := ours.Named(t, "port67://"+admintest.ClusterID+"/admin/ada")
	node := ours.Named(t, "port67://"+admintest.ClusterID+"/node/"+string(admintest.Self))
	good := serveTLS(t, ours, node)
	impostor := serveTLS(t, ours, ada)
	cert, key, ca := ours.Files(t, ada)
	nodeCert, nodeKey, _ := ours.Files(t, node)
	otherCert, otherKey, otherCA := theirs.Files(t, theirs.Named(t, "port67://"+admintest.ClusterID+"/admin/ada"))
	plain := servePlain(t)
	notepad := func(file string) string {
		b, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		saved := "\ufeff" + strings.ReplaceAll(string(b), "\n", "\r\n")
		if err := os.WriteFile(file+".txt", []byte(saved), 0o600); err != nil {
			t.Fatal(err)
		}
		return file + ".txt"
	}
	for name, c := range map[string]struct {
		server, cert, key, ca string
		exit                  int
		text                  string
	}{
		"administrator":                {good, cert, key, ca, invocation.ExitDone, "quorum"},
		"files saved by Notepad":       {good, notepad(cert), notepad(key), notepad(ca), invocation.ExitDone, "quorum"},
		"first node dead":              {"127.0.0.1:1," + good, cert, key, ca, invocation.ExitDone, "quorum"},
		"all nodes dead":               {"127.0.0.1:1,127.0.0.1:2", cert, key, ca, invocation.ExitUnreachable, "127.0.0.1:2"},
		"node of another cluster":      {good, cert, key, otherCA, invocation.ExitRefused, "certificate"},
		"of another cluster":           {good, otherCert, otherKey, ca, invocation.ExitRefused, "After a restore"},
		"no TLS at the other end":      {plain, cert, key, ca, invocation.ExitRefused, "no trusted connection"},
		"server that is not a node":    {impostor, cert, key, ca, invocation.ExitRefused, "not a node certificate"},
		"node is not administrator":    {good, nodeCert, nodeKey, ca, invocation.ExitRefused, "not issued to an administrator or an account"},
		"key of another certificate":   {good, cert, nodeKey, ca, invocation.ExitRefused, "certificate"},
		"authority without a file":     {good, cert, key, ca + "x", invocation.ExitRefused, "CA certificate"},
		"CA file without a CA":         {good, cert, key, key, invocation.ExitRefused, "contains no certificate"},
		"certificate without a file":   {good, cert + "x", key, ca, invocation.ExitRefused, "no such file"},
		"authority that is left out":   {good, cert, key, "", invocation.ExitUsage, "--ca"},
		"certificate that is left out": {good, "", key, ca, invocation.ExitUsage, "--cert"},
	} {
		t.Run(name, func(t *testing.T) {
			var out bytes.Buffer
			args := []string{
				"cluster", "status", "--server", c.server, "--cert", c.cert, "--key", c.key, "--ca", c.ca,
			}
			exit := run(args, invocation.Terminal{
				In: strings.NewReader(""), Out: &out, Err: &out, Getenv: func(string) string { return "" },
			})
			if exit != c.exit || !strings.Contains(out.String(), c.text) {
				t.Errorf("exit %d, want %d with %q in:\n%s", exit, c.exit, c.text, out.String())
			}
		})
	}
}

// A token replaces the certificate and key. An unknown token is refused.
func TestServer_Token(t *testing.T) {
	ours := admintest.NewAuthority(t)
	node := ours.Named(t, "port67://"+admintest.ClusterID+"/node/"+string(admintest.Self))
	cert, key, ca := ours.Files(t, ours.Named(t, "port67://"+admintest.ClusterID+"/admin/ada"))
	server := []string{"--server", serveTLS(t, ours, node), "--ca", ca}
	dhcpctl := func(want int, args ...string) string {
		t.Helper()
		var out bytes.Buffer
		exit := run(append(args, server...), invocation.Terminal{
			In: strings.NewReader(""), Out: &out, Err: &out, Getenv: func(string) string { return "" },
		})
		if exit != want {
			t.Fatalf("%v: exit %d, want %d:\n%s", args, exit, want, out.String())
		}
		return out.String()
	}
	file := filepath.Join(t.TempDir(), "token")
	dhcpctl(invocation.ExitDone, "user", "add", "robot", "--no-password", "--cert", cert, "--key", key)
	token := dhcpctl(invocation.ExitDone, "user", "token", "add", "robot", "--cert", cert, "--key", key)
	for _, c := range []struct {
		token string
		exit  int
	}{{token, invocation.ExitDone}, {"\ufeff" + token + "\r\n", invocation.ExitDone}, {"p67_nobody", invocation.ExitRefused}} {
		if err := os.WriteFile(file, []byte(c.token), 0o600); err != nil {
			t.Fatal(err)
		}
		dhcpctl(c.exit, "node", "list", "--token-file", file)
	}
}

// checkWithoutQuorum runs a check on two nodes, of which the first has no leader. It returns the output
// when the second node is healthy, and when it is down.
func checkWithoutQuorum(t *testing.T, check string, first *admintest.Cluster) (withHealthy, alone string) {
	t.Helper()
	authority := admintest.NewAuthority(t)
	node := authority.Named(t, "port67://"+admintest.ClusterID+"/node/"+string(admintest.Self))
	cert, key, ca := authority.Files(t, authority.Named(t, "port67://"+admintest.ClusterID+"/admin/ada"))
	first.Lose(storage.ErrNoLeader)
	cutOff := serveNode(t, authority, node, first, nil)
	with := func(second string) string {
		var out bytes.Buffer
		run([]string{"check", check, "--server", cutOff + "," + second, "--cert", cert, "--key", key, "--ca", ca},
			invocation.Terminal{In: strings.NewReader(""), Out: &out, Err: &out, Getenv: func(string) string { return "" }})
		return out.String()
	}
	return with(serveTLS(t, authority, node)), with("127.0.0.1:1")
}

func TestCheck_AsksANodeWithAQuorum(t *testing.T) {
	minority := admintest.Sample(t)
	withHealthy, alone := checkWithoutQuorum(t, "cluster", minority)
	if strings.HasPrefix(withHealthy, "DHCP CRITICAL") || !strings.Contains(withHealthy, " | ") {
		t.Errorf("with a healthy node: got %s, want figures, and not CRITICAL", withHealthy)
	}
	if !strings.HasPrefix(alone, "DHCP CRITICAL") || !strings.Contains(alone, " | ") {
		t.Errorf("alone: got %s, want CRITICAL with figures", alone)
	}
}

// A starting node has no configuration yet, so it cannot tell how full the pools are.
func TestCheck_SkipsAStartingNode(t *testing.T) {
	withHealthy, alone := checkWithoutQuorum(t, "pools", admintest.New(t))
	if !strings.HasPrefix(withHealthy, "DHCP OK") {
		t.Errorf("with a healthy node: got %s, want OK", withHealthy)
	}
	if !strings.HasPrefix(alone, "DHCP UNKNOWN") {
		t.Errorf("alone: got %s, want UNKNOWN", alone)
	}
}
