package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"os/user"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"port67/client"
	adminv1 "port67/proto/admin/v1"
	"port67/test/testenv"
)

// This file observes the keys of the ports for operators.

// answer is the answer to an HTTP request.
type answer struct {
	*http.Response
	body string
}

// request sends an HTTP request to a node. HTTPS trusts only the certificate of the site.
func (k *keyNodes) request(t *testing.T, method, url string) answer {
	t.Helper()
	return send(t, k.provider.Client(), method, url)
}

func send(t *testing.T, from *http.Client, method, url string) answer {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, url, nil)
	must(t, err)
	req.Header.Set("Content-Type", "application/json")
	resp, err := from.Do(req)
	must(t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	must(t, err)
	return answer{resp, string(body)}
}

func observeAdminListen(t *testing.T, k *keyNodes) {
	page := k.request(t, "GET", "https://"+k.witness.address("ADMIN"))
	wantEqual(t, "the status of the console's page", page.StatusCode, http.StatusOK)
	wantEqual(t, "the published address", k.witness.member(t).GetAdminAddress(), k.witness.address("ADMIN"))
}

func observeAdminSocket(t *testing.T, k *keyNodes) {
	me, err := adminv1.NewAccessServiceClient(k.witness.dial(t)).WhoAmI(t.Context(), &adminv1.WhoAmIRequest{})
	must(t, err)
	wantEqual(t, "the authentication at the socket", me.GetAuthMethod(), "socket")
}

// socketGroup returns the ID of admin.group. Only root can give a socket to a group that is not its own.
func socketGroup() int {
	const daemon = 1
	if _, err := user.LookupGroupId(strconv.Itoa(daemon)); err == nil && testenv.IsRoot() {
		return daemon
	}
	return os.Getgid()
}

func observeAdminGroup(t *testing.T, k *keyNodes) {
	info, err := os.Stat(k.serving.path("ctl.sock"))
	must(t, err)
	wantEqual(t, "the mode of the socket", info.Mode().Perm().String(), fs.FileMode(0o660).String())
	wantEqual(t, "the group of the socket", int(info.Sys().(*syscall.Stat_t).Gid), socketGroup())
}

func observeAdminNames(t *testing.T, k *keyNodes) {
	access := adminv1.NewAccessServiceClient(k.serving.dial(t))
	link, err := access.CreateLoginLink(t.Context(), &adminv1.CreateLoginLinkRequest{})
	must(t, err)
	origin, _, _ := strings.Cut(link.GetUrl(), "/#")
	wantEqual(t, "the login link", origin, "https://dhcp.example.org:"+k.serving.variables["ADMIN"])
	eventually(t, func() error { return k.serving.verifyName(t.Context(), "ipam.example.org") })
}

// verifyName returns an error unless the admin port has a certificate from the cluster for a name.
func (n *keyNode) verifyName(ctx context.Context, name string) error {
	dialer := tls.Dialer{Config: client.TLS(n.node.Cluster().CAPool())}
	conn, err := dialer.DialContext(ctx, "tcp", n.address("ADMIN"))
	if err != nil {
		return err
	}
	defer conn.Close()
	return conn.(*tls.Conn).ConnectionState().PeerCertificates[0].VerifyHostname(name)
}

// The handshake proves that the node has both the certificate and its key.
func observeSiteCertificate(t *testing.T, k *keyNodes) {
	got := k.request(t, "GET", "https://"+k.witness.address("ADMIN")).TLS.PeerCertificates[0]
	if want := k.provider.Certificate(); !got.Equal(want) {
		t.Errorf("got the certificate of %v, want that of %v", got.Subject, want.Subject)
	}
}

func observeMetrics(t *testing.T, k *keyNodes) {
	page := k.request(t, "GET", "http://"+k.serving.address("METRICS")+"/metrics")
	if want := fmt.Sprintf("\nport67_leases %d\n", keyDevices); !strings.Contains(page.body, want) {
		t.Errorf("got %s with %d bytes, want metrics with the line %q", page.Status, len(page.body), want)
	}
}

func observeProfiles(t *testing.T, k *keyNodes) {
	status := func(n *keyNode) int {
		return k.request(t, "GET", "http://"+n.address("METRICS")+"/debug/pprof/").StatusCode
	}
	wantEqual(t, "on: the status of /debug/pprof/", status(k.serving), http.StatusOK)
	wantEqual(t, "off: the status of /debug/pprof/", status(k.witness), http.StatusNotFound)
}

// wantKea checks that Kea's command API is at a URL, where it asks for a password.
func (k *keyNodes) wantKea(t *testing.T, url string) {
	t.Helper()
	challenge := k.request(t, "POST", url).Header.Get("WWW-Authenticate")
	wantEqual(t, "the challenge at "+url, challenge, `Basic realm="port67"`)
}

func observeKeaListen(t *testing.T, k *keyNodes) {
	k.wantKea(t, "http://"+k.serving.address("KEA"))
}

func observeKeaTLS(t *testing.T, k *keyNodes) {
	k.wantKea(t, "http://"+k.serving.address("KEA"))
	k.wantKea(t, "https://"+k.witness.address("KEA"))
}
