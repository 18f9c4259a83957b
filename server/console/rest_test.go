package console_test

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"io"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"port67/proto/admin/v1/rest"
	"port67/server/admin"
	"port67/server/admin/admintest"
	"port67/server/admin/alarms"
	"port67/server/console"
	"port67/storage"
)

// node is a server of the sample cluster with the console, and its certificate authority.
type node struct {
	cluster   *admintest.Cluster
	authority *admintest.Authority
	url       string
}

func serve(t *testing.T) *node {
	t.Helper()
	cluster := admintest.Sample(t)
	return serveCluster(t, cluster)
}

// serveCluster starts a node with the console for the given cluster.
func serveCluster(t testing.TB, cluster *admintest.Cluster) *node {
	t.Helper()
	n := &node{cluster: cluster, authority: admintest.NewAuthority(t)}
	self := n.authority.Named(t, "port67://"+admintest.ClusterID+"/node/"+string(admintest.Self))
	s := admintest.Serve(t, admintest.Answers{
		Exchanges: func() alarms.Exchanges {
			return alarms.Exchanges{Ended: 9, Answered: 4, AnswerTime: 8 * time.Millisecond}
		},
	}.Fill(admin.Options{
		Cluster:  cluster,
		Listen:   "127.0.0.1:0",
		Web:      console.New,
		Identity: func() (tls.Certificate, *x509.CertPool, error) { return self, n.authority.Pool(), nil },
	}))
	n.url = "https://" + s.Addr().String()
	return n
}

// client returns a browser with an administrator's certificate, or without one if name is empty.
func (n *node) client(t testing.TB, name string) *http.Client {
	t.Helper()
	conf := &tls.Config{InsecureSkipVerify: true}
	if name != "" {
		conf.Certificates = []tls.Certificate{
			n.authority.Named(t, "port67://"+admintest.ClusterID+"/admin/"+name),
		}
	}
	c := &http.Client{Transport: &http.Transport{TLSClientConfig: conf, ForceAttemptHTTP2: true}}
	t.Cleanup(c.CloseIdleConnections)
	return c
}

// ask sends a request and returns the status and the body of the answer. Headers are pairs of name and value.
func (n *node) ask(t testing.TB, c *http.Client, method, path, body string, headers ...string) (int, string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, n.url+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	resp, err := c.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(b)
}

func TestREST(t *testing.T) {
	n := serve(t)
	ada := n.client(t, "ada")
	for _, c := range []struct {
		name, method, path, body string
		code                     int
		text                     string
	}{
		{"a search", "GET", "/v1/leases?search=CAM&page_size=1", "", 200, `"hostname":"camera"`},
		{"a path with a slash", "GET", "/v1/subnets/10.67.0.0/16", "", 200, `"prefix":"10.67.0.0/16"`},
		{"how fast clients are answered", "GET", "/v1/cluster", "", 200, `"answer_time":"0.008s"`},
		{"a zero value is there", "GET", "/v1/cluster", "", 200, `"drained":false`},
		{"what is not there", "GET", "/v1/leases/10.67.9.9", "", 404, "10.67.9.9"},
		{"no such path", "GET", "/v1/nothing", "", 404, ""},
		{"a reservation", "POST", "/v1/reservations?comment=door", `{"address":"10.67.0.101",` +
			`"hardware":["02:67:00:00:00:02"]}`, 200, `"revision":"2"`},
		{"a part of it", "PATCH", "/v1/reservations/10.67.0.101", `{"hostname":"door"}`, 200, "02:67:00:00:00:02"},
		{"its author", "GET", "/v1/config", "", 200, `"author":"ada"`},
		{"an old revision", "POST", "/v1/config:rollback", `{"revision":1,"expected_revision":1}`, 400,
			"PreconditionFailure"},
		{"a problem with its place", "POST", "/v1/config:apply", `{"source":"leese: {}","name":"dhcp.yaml"}`, 400,
			"dhcp.yaml:1:1"},
		{"a key with a slash", "POST", "/v1/reservations", `{"address":"10.67.0.102","circuit_id":["ge-0/0/77"]}`,
			200, "10.67.0.102"},
		{"a change by that key", "PATCH", "/v1/reservations/circuit-id%3Age-0%2F0%2F77", `{"hostname":"gate"}`, 200,
			`"hostname":"gate"`},
		{"no key", "DELETE", "/v1/reservations", "", 400, "key"},
		{"a deletion by that key", "DELETE", "/v1/reservations/circuit-id:ge-0/0/77", "", 200, "10.67.0.102"},
		{"a device", "GET", "/v1/devices?search=ge-0/0/1", "", 200, `"key":"02:67:00:00:00:08"`},
		{"an explanation", "POST", "/v1/explain", `{"hardware":"02:67:00:00:00:05","relay":"10.67.0.1"}`, 200,
			`"address":"10.67.1.5"`},
	} {
		code, text := n.ask(t, ada, c.method, c.path, c.body)
		if code != c.code || !strings.Contains(text, c.text) {
			t.Errorf("%s: got %d %s, want %d with %s", c.name, code, text, c.code, c.text)
		}
	}
}

// The response starts with the first change after the watch is set up, and the test cannot observe that
// moment.
func TestREST_Watch(t *testing.T) {
	n := serve(t)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	go func() {
		tablet, again := admintest.Client(30, "tablet"), time.NewTicker(20*time.Millisecond)
		defer again.Stop()
		for ctx.Err() == nil {
			n.cluster.Apply(admintest.Bind(tablet, "10.67.0.0/16", "10.67.1.30"))
			<-again.C
			n.cluster.Apply(storage.Release{Addr: netip.MustParseAddr("10.67.1.30"), Key: tablet.Key})
			<-again.C
		}
	}()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, n.url+"/v1/leases:watch?search=tablet", nil)
	if err != nil {
		t.Fatal(err)
	}
	resp, err := n.client(t, "ada").Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	line, err := bufio.NewReader(resp.Body).ReadString('\n')
	if err != nil || !strings.Contains(line, `"hostname":"tablet"`) {
		t.Errorf("got %q, %v, want a tablet's lease", line, err)
	}
}

// A browser receives server-sent events, and resumes after the last event when it reconnects.
func TestREST_Events(t *testing.T) {
	n := serve(t)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	read := func(last string) (ids, data []string) {
		t.Helper()
		r, err := http.NewRequestWithContext(ctx, http.MethodGet, n.url+"/v1/events?after=0&kinds=EVENT_KIND_LEASE", nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Accept", "text/event-stream")
		if last != "" {
			r.Header.Set("Last-Event-ID", last)
		}
		resp, err := n.client(t, "ada").Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		if got := resp.Header.Get("Content-Type"); got != "text/event-stream" {
			t.Errorf("content type %q", got)
		}
		for lines := bufio.NewScanner(resp.Body); len(data) < 3 && lines.Scan(); {
			if id, ok := strings.CutPrefix(lines.Text(), "id: "); ok {
				ids = append(ids, id)
			}
			if text, ok := strings.CutPrefix(lines.Text(), "data: "); ok {
				data = append(data, text)
			}
		}
		return ids, data
	}
	ids, data := read("")
	if len(ids) != 3 || !strings.Contains(data[2], `"text":"10.67.1.6 bound`) {
		t.Fatalf("got %q and %q, want a position and two leases", ids, data)
	}
	if _, again := read(ids[1]); len(again) != 3 || again[1] != data[2] {
		t.Errorf("after %s: got %q, want %q second", ids[1], again, data[2])
	}
	code, text := n.ask(t, n.client(t, "ada"), "GET", "/v1/events?after=x", "", "Accept", "text/event-stream")
	if code != http.StatusBadRequest || !strings.Contains(text, "not an event position") {
		t.Errorf("got %d %s, want 400 with a reason", code, text)
	}
}

// Only the connection or a token identifies the caller. Other headers are ignored.
func TestREST_Strangers(t *testing.T) {
	n := serve(t)
	stranger := n.client(t, "")
	for _, headers := range [][]string{
		nil,
		{"Grpc-Metadata-Port67-Peer-Number", "1"},
		{"Port67-Peer-Number", "1", "Forwarded", "for=127.0.0.1"},
	} {
		code, text := n.ask(t, stranger, "GET", "/v1/leases", "", headers...)
		if code != http.StatusForbidden && code != http.StatusUnauthorized {
			t.Errorf("unauthenticated request with the headers %v: got %d %s, want 401 or 403", headers, code, text)
		}
	}
	if code, _ := n.ask(t, stranger, "POST", "/v1/config:apply",
		`{"source":"`+strings.Repeat("#", 1<<20)+`"}`); code == http.StatusOK {
		t.Errorf("unauthenticated request for the configuration: got %d", code)
	}
}

// An unauthenticated caller cannot make a node store a large request.
func TestREST_LongHeaders(t *testing.T) {
	n := serve(t)
	old := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	t.Cleanup(old.CloseIdleConnections)
	for length, want := range map[int]int{8 << 10: http.StatusUnauthorized, 64 << 10: http.StatusRequestHeaderFieldsTooLarge} {
		if code, text := n.ask(t, old, "GET", "/v1/whoami", "", "X-Filler", strings.Repeat("x", length)); code != want {
			t.Errorf("%d bytes: got %d %.99s, want %d", length, code, text, want)
		}
	}
}

// A page of another site cannot use the certificate of an administrator who visits it.
func TestREST_OtherSites(t *testing.T) {
	n := serve(t)
	code, text := n.ask(t, n.client(t, "ada"), "POST", "/v1/leases/10.67.1.5:release", "{}",
		"Sec-Fetch-Site", "cross-site")
	if code != http.StatusForbidden {
		t.Errorf("got %d %s, want 403", code, text)
	}
}

func TestOpenAPI(t *testing.T) {
	n := serve(t)
	code, text := n.ask(t, n.client(t, ""), "GET", "/openapi.json", "")
	if code != http.StatusOK || !json.Valid([]byte(text)) || text != string(rest.OpenAPI) {
		t.Errorf("got %d and %d bytes, want the description", code, len(text))
	}
}

// A delegated prefix contains a slash, which browsers encode as %2F.
func TestREST_DelegatedPrefix(t *testing.T) {
	n := serve(t)
	if err := n.cluster.AddIPv6(); err != nil {
		t.Fatal(err)
	}
	ada := n.client(t, "ada")
	for _, path := range []string{"2001:db8:1000:ab00::/56", "2001%3Adb8%3A1000%3Aab00%3A%3A%2F56"} {
		status, body := n.ask(t, ada, "GET", "/v1/leases/"+path, "")
		if status != http.StatusOK || !strings.Contains(body, `"address":"2001:db8:1000:ab00::/56"`) {
			t.Errorf("%s: %d %s", path, status, body)
		}
	}
	const release = "/v1/leases/2001%3Adb8%3A1000%3Aab00%3A%3A%2F56:release"
	if status, body := n.ask(t, ada, "POST", release, "{}"); status != http.StatusOK ||
		!strings.Contains(body, "LEASE_STATUS_RELEASED") {
		t.Errorf("release: %d %s", status, body)
	}
	if status, body := n.ask(t, ada, "DELETE", "/v1/leases/2001:db8:67::5?force=true", ""); status != http.StatusOK {
		t.Errorf("delete an address: %d %s", status, body)
	}
}
