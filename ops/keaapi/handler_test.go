package keaapi_test

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"port67/ops/keaapi"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin"
	"port67/server/admin/admintest"
	"port67/server/admin/members"
	"port67/storage"
)

// node answers the commands for the sample cluster on its own port.
type node struct {
	url     string
	client  *http.Client
	root    *grpc.ClientConn // admin API over the local socket
	cluster *admintest.Cluster
}

// serve returns a node; its client has the certificate of an administrator.
func serve(t *testing.T) *node {
	t.Helper()
	return serveAt(t, storage.Level)
}

// serveAt is serve for a cluster at that feature level.
func serveAt(t *testing.T, level uint32) *node {
	t.Helper()
	return serveBy(t, "https", level)
}

// serveBy returns a node that is reached over https or http.
func serveBy(t *testing.T, scheme string, level uint32) *node {
	t.Helper()
	cluster := admintest.SampleAt(t, level)
	if err := cluster.AddIPv6(); err != nil {
		t.Fatal(err)
	}
	authority := admintest.NewAuthority(t)
	self := authority.Named(t, "port67://"+admintest.ClusterID+"/node/"+string(admintest.Self))
	opt := admintest.Answers{
		Traffic: func() []members.Traffic {
			return []members.Traffic{
				{Type: "discover", Outcome: "offered", Messages: 3}, {Type: "request", Outcome: "acknowledged", Messages: 2},
				{Type: "dhcpv6_solicit", Outcome: "offered", Messages: 1},
			}
		},
	}.Fill(admin.Options{
		Cluster:  cluster,
		Socket:   filepath.Join(t.TempDir(), "admin.sock"),
		Other:    admin.Port{Key: "kea.listen", Listen: "127.0.0.1:0", TLS: scheme == "https", Answer: keaapi.New},
		Identity: func() (tls.Certificate, *x509.CertPool, error) { return self, authority.Pool(), nil },
	})
	s := admintest.Serve(t, opt)
	root, err := grpc.NewClient("unix:"+opt.Socket, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	n := &node{url: scheme + "://" + s.OtherAddr().String(), client: &http.Client{}, root: root, cluster: cluster}
	t.Cleanup(func() { _ = n.root.Close() })
	n.client.Transport = &http.Transport{TLSClientConfig: &tls.Config{
		InsecureSkipVerify: true,
		Certificates: []tls.Certificate{
			authority.Named(t, "port67://"+admintest.ClusterID+"/admin/ada"),
		},
	}}
	t.Cleanup(n.client.CloseIdleConnections)
	return n
}

// post sends a body to a path, and returns the response and its body. as is an Authorization header that
// replaces the certificate.
func (n *node) post(t *testing.T, path, body, as string) (*http.Response, string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, n.url+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	if as != "" {
		r.Header.Set("Authorization", as)
	}
	resp, err := n.client.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp, string(b)
}

// answer is an answer of a node or of Kea.
type answer struct {
	Result    int
	Text      string
	Arguments any
}

// ask sends a command to a Kea server, or to the Control Agent if service is empty, and returns the single
// answer.
func (n *node) ask(t *testing.T, service, command, arguments string) answer {
	t.Helper()
	body := `{"command":"` + command + `"`
	if service != "" {
		body += `,"service":["` + service + `"]`
	}
	if arguments != "" {
		body += `,"arguments":` + arguments
	}
	resp, text := n.post(t, "/", body+"}", "")
	var got []answer
	if err := json.Unmarshal([]byte(text), &got); err != nil || resp.StatusCode != http.StatusOK || len(got) != 1 {
		t.Fatalf("%s: got %s %s, want one answer", command, resp.Status, text)
	}
	return got[0]
}

// The port may run without TLS. Callers still have to authenticate.
func TestPort_WithoutTLS(t *testing.T) {
	n := serveBy(t, "http", storage.Level)
	n.withAccount(t, "netbox", adminv1.Role_ROLE_VIEWER)
	const list = `{"command":"list-commands"}`
	if resp, text := n.post(t, "/", list, ""); resp.StatusCode != http.StatusUnauthorized {
		t.Errorf("a stranger: got %s %s", resp.Status, text)
	}
	if resp, text := n.post(t, "/", list, basic("netbox", password)); resp.StatusCode != http.StatusOK {
		t.Errorf("netbox: got %s %s", resp.Status, text)
	}
}

func TestPort_InUse(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	_, err = admintest.NewServer(admin.Options{Other: admin.Port{Key: "kea.listen", Listen: l.Addr().String()}})
	if err == nil || !strings.Contains(err.Error(), "kea.listen "+l.Addr().String()) {
		t.Errorf("got %v, want the key and the address", err)
	}
}

// A request may name several servers, or the path may name the server instead.
func TestServices(t *testing.T) {
	n := serve(t)
	for _, c := range []struct{ name, path, body, want string }{
		{"both", "/", `{"command":"subnet4-list","service":["dhcp4","dhcp6"]}`, `},{"result":0`},
		{"another", "/", `{"command":"version-get","service":["d2"]}`, "not configured for the server type d2"},
		{"no list", "/", `{"command":"version-get","service":"dhcp4"}`, "service value must be a list"},
		{"none", "/", `{"command":"statistic-get-all"}`, `"result":2`},
		{"by the path", "/kea/dhcp4", `{"command":"statistic-get-all"}`, "pkt4-received"},
		{"by the command", "/kea", `{"command":"lease6-get-all"}`, "3 IPv6 lease(s) found."},
		{"the agent's configuration", "/", `{"command":"config-get"}`, `"Control-agent":{"control-sockets":{"dhcp4"`},
		{"no object", "/", `[1]`, "expected map"},
		{"no command", "/", `{}`, "'command' element"},
		{"a refusal", "/", `{"command":"lease4-wipe","service":["dhcp4"]}`, "lease4-del"},
		{"what is missing", "/", `{"command":"config-set","service":["dhcp4"]}`, `"result":2,"text":"'config-set' command not supported: change the configuration`},
	} {
		if _, text := n.post(t, c.path, c.body, ""); !strings.Contains(text, c.want) {
			t.Errorf("%s: got %s, want %s", c.name, text, c.want)
		}
	}
}
