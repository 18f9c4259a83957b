//go:build lab

package lab

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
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

const receiversConfig = `event-receivers:
  - {name: ipam, url: "http://10.67.0.60:8080/hook", events: [lease]}
  - {name: siem, syslog: "tcp://10.67.0.60:10514", events: [lease]}
`

// logConfig configures rsyslogd to write the ID, kind and address of each event. DIR is replaced with its
// folder.
const logConfig = `global(workDirectory="DIR")
module(load="imtcp")
module(load="mmpstrucdata")
input(type="imtcp" port="10514")
template(name="fields" type="string"
  string="%$!rfc5424-sd!event@32473!id% %$!rfc5424-sd!event@32473!kind% %$!rfc5424-sd!event@32473!address% %app-name% %msgid%\n")
action(type="mmpstrucdata")
action(type="omfile" file="DIR/events" template="fields")
`

// hook simulates an IPAM whose responses are occasionally lost. It records the event IDs in order of arrival.
type hook struct {
	mu    sync.Mutex
	asked int
	ids   []string
}

func (h *hook) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var m struct {
		Data struct{ Events []struct{ ID string } }
	}
	body, err := io.ReadAll(r.Body)
	if err == nil {
		err = json.Unmarshal(body, &m)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, e := range m.Data.Events {
		h.ids = append(h.ids, e.ID)
	}
	if h.asked++; err != nil || h.asked%10 == 0 {
		w.WriteHeader(http.StatusBadGateway)
	}
}

func (h *hook) seen() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.ids)
}

// An IPAM and a real rsyslogd receive all lease events in the order of the replicated log, while clients
// arrive and leave and the leader is killed.
func TestReceivers(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	l, err := New(ctx, Options{Config: receiversConfig + DefaultConfig, Log: t.Output()})
	if err != nil {
		t.Fatal(err)
	}
	defer closeLab(t, l)
	host, err := l.AddHost(ctx, "ipam", LAN, "10.67.0.60/16")
	if err != nil {
		t.Fatal(err)
	}
	ipam := &hook{}
	var port net.Listener
	if err := host.In(func() error {
		port, err = net.Listen("tcp", "10.67.0.60:8080")
		return err
	}); err != nil {
		t.Fatal(err)
	}
	web := &http.Server{Handler: ipam, ReadHeaderTimeout: time.Minute}
	go func() { _ = web.Serve(port) }() // Serve always returns an error after Close.
	defer web.Close()
	dir := filepath.Join(l.Dir(), "rsyslog")
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(dir+"/conf", []byte(strings.ReplaceAll(logConfig, "DIR", dir)), 0o600); err != nil {
		t.Fatal(err)
	}
	startLog := func() *Background {
		b, err := host.StartBackground("rsyslogd", "-n", "-f", dir+"/conf", "-i", dir+"/pid")
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	log := startLog()
	if out, err := l.Ctl(ctx, 1, "receiver", "key", "set", "ipam"); err != nil || !strings.HasPrefix(out, "whsec_") {
		t.Fatalf("%v\n%s", err, out)
	}

	c := newCrowd4(t, l)
	bind := func(from, to int) (some []int) {
		for n := from; n < to; n++ {
			some = append(some, n)
		}
		c.every(t, some, func(n int) error { return c.bind(ctx, n, fmt.Sprint("client-", n)) })
		return some
	}
	come := func(from, to int) { c.every(t, bind(from, to)[:(to-from)/3], c.release) }
	first := bind(1, 200)
	// Syslog has no acknowledgements, so a killed rsyslogd loses the events that it has received and not yet
	// written.
	if err := Poll(ctx, "the first events in the file", time.Minute, func(context.Context) error {
		text, _ := os.ReadFile(dir + "/events") // There is no file before the first event.
		if n := strings.Count(string(text), "\n"); n < len(first) {
			return fmt.Errorf("%d of %d", n, len(first))
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	log.Kill()
	c.every(t, first[:len(first)/3], c.release)
	leader, err := l.Leader(ctx)
	if err != nil {
		t.Fatal(err)
	}
	come(200, 300)
	if err := l.Node(leader).Kill(); err != nil {
		t.Fatal(err)
	}
	startLog()
	come(300, 500)

	want := l.leaseEvents(ctx, t, leader%3+1)
	for name, got := range map[string]func() []string{"ipam": ipam.seen, "siem": func() []string {
		var ids []string
		for line := range strings.Lines(readFile(t, dir+"/events")) {
			f := strings.Fields(line)
			if len(f) != 5 || f[3] != "port67" || f[4] != "lease" || !strings.HasPrefix(f[2], "10.67.") {
				t.Errorf("fields %q", line)
			}
			ids = append(ids, f[0])
		}
		return ids
	}} {
		if err := Poll(ctx, name, 2*time.Minute, func(context.Context) error {
			var once []string
			known := map[string]bool{}
			for _, id := range got() {
				if !known[id] {
					once = append(once, id)
				}
				known[id] = true
			}
			if !slices.Equal(once, want) {
				return fmt.Errorf("%d events, want %d in the order of the log", len(once), len(want))
			}
			return nil
		}); err != nil {
			out, _ := l.Ctl(ctx, leader%3+1, "receiver", "list", "-o", "wide")
			t.Errorf("%v\n%s", err, out)
		}
	}
}

// leaseEvents returns the IDs of all lease events that a node knows, except renewals and offers.
func (l *Lab) leaseEvents(ctx context.Context, t *testing.T, node int) (ids []string) {
	t.Helper()
	few, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	// The command streams events until the timeout stops it.
	out, _ := l.Ctl(few, node, "events", "--after", "0", "--kind", "lease", "-o", "json")
	for line := range strings.Lines(out) {
		var e struct {
			ID    string
			Lease struct{ Kind string }
		}
		if json.Unmarshal([]byte(line), &e) == nil && !strings.HasSuffix(e.Lease.Kind, "_RENEWED") && !strings.HasSuffix(e.Lease.Kind, "_OFFERED") {
			ids = append(ids, e.ID)
		}
	}
	if len(ids) < 500 {
		t.Fatalf("%d events", len(ids))
	}
	return ids
}
