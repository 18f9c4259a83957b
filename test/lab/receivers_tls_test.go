//go:build lab

package lab

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

const securedConfig = `event-receivers:
  - {name: ipam, url: "https://10.67.0.60:8443/hook", events: [lease]}
  - {name: nac, url: "https://10.67.0.60:8444/hook", events: [lease]}
  - {name: siem, syslog: "tls://10.67.0.60", events: [lease]}
  - {name: log, syslog: "udp://10.67.0.60", events: [lease]}
`

// securedLog configures rsyslogd to require a client certificate over TLS. It trusts the certificates in
// DIR/TRUSTED.
const securedLog = `global(workDirectory="DIR" defaultNetstreamDriverCAFile="DIR/TRUSTED"
  defaultNetstreamDriverCertFile="DIR/cert" defaultNetstreamDriverKeyFile="DIR/key")
module(load="imudp")
module(load="imtcp" streamDriver.name="gtls" streamDriver.mode="1" streamDriver.authMode="x509/certvalid")
module(load="mmpstrucdata")
input(type="imtcp" port="6514" name="siem")
input(type="imudp" port="514" name="log")
template(name="fields" type="string"
  string="%inputname% %$!rfc5424-sd!event@32473!id% %$!rfc5424-sd!event@32473!hostname%\n")
action(type="mmpstrucdata")
if $app-name == "port67" then action(type="omfile" file="DIR/events" template="fields")
`

// proxyConfig configures tinyproxy to allow connections to only one of the two webhook ports.
const proxyConfig = `Port 8888
Listen 10.67.0.60
Allow 10.67.0.0/16
ConnectPort 8443
`

// request is a received webhook request.
type request struct {
	from    string // the address of the caller
	headers map[string]string
	body    []byte
}

// secured is a host that runs event receivers of all kinds with TLS.
type secured struct {
	*Host
	lab *Lab
	dir string

	mu  sync.Mutex
	got map[string][]request // by receiver
}

func newSecured(ctx context.Context, t *testing.T, l *Lab) *secured {
	t.Helper()
	host, err := l.AddHost(ctx, "ipam", LAN, "10.67.0.60/16")
	if err != nil {
		t.Fatal(err)
	}
	s := &secured{Host: host, lab: l, dir: t.TempDir(), got: map[string][]request{}}
	if out, err := host.Exec(ctx, "openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes",
		"-keyout", s.dir+"/key", "-out", s.dir+"/cert", "-subj", "/CN=ipam", "-addext", "subjectAltName=IP:10.67.0.60"); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	s.write(t, "proxy", proxyConfig)
	s.write(t, "ca", readFile(t, filepath.Join(l.Node(1).Data(), "ca.crt")))
	if _, err := host.StartBackground("tinyproxy", "-d", "-c", s.dir+"/proxy"); err != nil {
		t.Fatal(err)
	}
	s.listen(t, "ipam", "10.67.0.60:8443")
	s.listen(t, "nac", "10.67.0.60:8444")
	return s
}

func (s *secured) write(t *testing.T, name, text string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// listen accepts the webhooks of a receiver.
func (s *secured) listen(t *testing.T, name, addr string) {
	t.Helper()
	var port net.Listener
	if err := s.In(func() (err error) {
		port, err = net.Listen("tcp", addr)
		return err
	}); err != nil {
		t.Fatal(err)
	}
	web := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		in := request{headers: map[string]string{}}
		in.from, _, _ = net.SplitHostPort(r.RemoteAddr)
		for key := range r.Header {
			in.headers[strings.ToLower(key)] = r.Header.Get(key)
		}
		in.body, _ = io.ReadAll(r.Body) // A truncated body fails the signature check.
		s.mu.Lock()
		defer s.mu.Unlock()
		s.got[name] = append(s.got[name], in)
	})}
	// ServeTLS always returns an error after Close.
	go func() { _ = web.ServeTLS(port, s.dir+"/cert", s.dir+"/key") }()
	t.Cleanup(func() { _ = web.Close() })
}

// startLog starts rsyslogd, and waits until the output of dhcpctl receiver test siem contains says.
func (s *secured) startLog(ctx context.Context, t *testing.T, trusted, says string) *Background {
	t.Helper()
	s.write(t, "conf", strings.NewReplacer("DIR", s.dir, "TRUSTED", trusted).Replace(securedLog))
	log, err := s.StartBackground("rsyslogd", "-n", "-f", s.dir+"/conf", "-i", s.dir+"/pid")
	if err != nil {
		t.Fatal(err)
	}
	if err := Poll(ctx, "siem "+says, time.Minute, func(context.Context) error {
		if out, _ := s.lab.Ctl(ctx, 1, "receiver", "test", "siem"); !strings.Contains(out, says) {
			return fmt.Errorf("%s\n%s", out, log.Output())
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	return log
}

// ids returns the IDs of the events that a receiver has received, without duplicates.
func (s *secured) ids(t *testing.T, name string) []string {
	t.Helper()
	known := map[string]bool{}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.got[name] {
		var m struct {
			Data struct{ Events []struct{ ID string } }
		}
		if err := json.Unmarshal(r.body, &m); err != nil {
			t.Fatal(err)
		}
		for _, e := range m.Data.Events {
			known[e.ID] = true
		}
	}
	lines, _ := os.ReadFile(s.dir + "/events") // The first event creates the file.
	for line := range strings.Lines(string(lines)) {
		if f := strings.Fields(line); len(f) > 1 && f[0] == name && !strings.HasPrefix(f[1], "test-") {
			known[f[1]] = true
		}
	}
	return slices.Sorted(maps.Keys(known))
}

// Receivers that use TLS with their own certificate get all events: an IPAM behind a real proxy, a second
// IPAM that is listed in NO_PROXY, and an rsyslogd that accepts only trusted clients. The webhook signatures
// are checked with the Python example in the documentation.
func TestReceivers_TLSAndProxies(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	t.Setenv("HTTPS_PROXY", "http://10.67.0.60:8888")
	t.Setenv("NO_PROXY", "10.67.0.60:8444")
	l, err := New(ctx, Options{Nodes: 1, Config: securedConfig + DefaultConfig, Log: t.Output()})
	if err != nil {
		t.Fatal(err)
	}
	defer closeLab(t, l)
	s := newSecured(ctx, t, l)
	secrets := map[string]string{}
	for _, name := range []string{"ipam", "nac", "siem"} {
		out, err := l.Ctl(ctx, 1, "receiver", "key", "set", name)
		if err != nil {
			t.Fatal(err)
		}
		secrets[name] = strings.TrimSpace(out)
		if _, err := l.Ctl(ctx, 1, "receiver", "key", "set", name, "--authority", s.dir+"/cert"); err != nil {
			t.Fatal(err)
		}
	}
	s.startLog(ctx, t, "cert", "ca.crt").Kill() // rsyslogd trusts only its own certificate.
	s.startLog(ctx, t, "ca", "accepts events")

	c := newCrowd4(t, l)
	var all []int
	for n := range 100 {
		all = append(all, n+1)
	}
	c.every(t, all, func(n int) error { return c.bind(ctx, n, fmt.Sprint("client-", n)) })
	for _, name := range []string{"ipam", "nac", "siem", "log"} {
		if err := Poll(ctx, name, time.Minute, func(context.Context) error {
			// UDP may lose events.
			if got := len(s.ids(t, name)); got != len(all) && (name != "log" || got == 0) {
				return fmt.Errorf("%s has %d events, want %d", name, got, len(all))
			}
			return nil
		}); err != nil {
			out, _ := l.Ctl(ctx, 1, "receiver", "list", "-o", "wide")
			t.Fatalf("%v\n%s", err, out)
		}
	}
	t.Logf("%d of %d events came over UDP", len(s.ids(t, "log")), len(all))
	for name, from := range map[string]string{"ipam": "10.67.0.60", "nac": l.Node(1).Addr} {
		s.verify(ctx, t, name, from, secrets[name])
	}
}

// verify runs the Python example of docs/operations/events.md on the first webhook that a receiver got.
func (s *secured) verify(ctx context.Context, t *testing.T, name, from, secret string) {
	t.Helper()
	_, program, _ := strings.Cut(readFile(t, "../../docs/operations/events.md"), "```python\n")
	program, _, _ = strings.Cut(program, "```")
	program += "\nimport json, sys\nprint(verify(sys.argv[1], json.loads(sys.argv[2]), open(sys.argv[3], 'rb').read()))\n"
	s.mu.Lock()
	first := s.got[name][0]
	s.mu.Unlock()
	if first.from != from {
		t.Errorf("%s got its events from %s, want %s", name, first.from, from)
	}
	headers, err := json.Marshal(first.headers)
	if err != nil {
		t.Fatal(err)
	}
	s.write(t, "verify.py", program)
	for body, want := range map[string]string{
		string(first.body): "True", string(bytes.ToUpper(first.body)): "False",
	} {
		s.write(t, "body", body)
		if out, err := s.Exec(ctx, "python3", s.dir+"/verify.py", secret, string(headers), s.dir+"/body"); err != nil || strings.TrimSpace(out) != want {
			t.Errorf("%s: %v, verified: %s, want %s", name, err, out, want)
		}
	}
}
