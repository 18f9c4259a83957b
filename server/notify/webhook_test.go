package notify

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	adminv1 "port67/proto/admin/v1"
	"port67/server/outbound"
	"port67/storage/config"
	"port67/storage/receiver"
)

// sample returns a lease event.
func sample(id string) *adminv1.Event {
	return &adminv1.Event{
		Id: id, LogIndex: 8812, Kind: adminv1.EventKind_EVENT_KIND_LEASE, Text: "10.67.1.5 bound: laptop 02:67:00:00:00:05",
		Time: timestamppb.New(time.Unix(1_800_000_000, 0)), Lease: &adminv1.LeaseEvent{
			Kind: adminv1.LeaseEventKind_LEASE_EVENT_KIND_BOUND, Address: "10.67.1.5", Hostname: `a"]\b`, LogIndex: 8812,
		},
	}
}

func keyOf(secrets ...string) *receiver.Key {
	k := &receiver.Key{Receiver: "ipam", Authorization: "Bearer word"}
	for _, s := range secrets {
		k.Secrets = append(k.Secrets, []byte(s))
	}
	return k
}

func clientTo(t *testing.T, url string, key *receiver.Key) Client {
	t.Helper()
	c, err := NewClient(&config.Receiver{Name: "ipam", URL: url}, key, Origin{Node: "n1", Version: "1"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// The signature matches the example of the Standard Webhooks specification, which its libraries use in their
// tests.
func TestSignatures_OfTheSpecification(t *testing.T) {
	secret, err := base64.StdEncoding.DecodeString("MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw")
	if err != nil {
		t.Fatal(err)
	}
	got := signatures([][]byte{secret, []byte("former")}, "msg_p5jXN8AQM9LWM0D4loKWxJek", "1614265330", []byte(`{"test": 2432232314}`))
	const want = "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE="
	if first, second, both := strings.Cut(got, " "); first != want || !both || !strings.HasPrefix(second, "v1,") || second == want {
		t.Errorf("got %q, want %q and another one", got, want)
	}
}

// A TLS receiver with a private authority gets the events in order as JSON. The message ID is derived from
// the events, so a different batch that repeats some events is not mistaken for a duplicate.
func TestWebhook_WhatAReceiverGets(t *testing.T) {
	type message struct {
		header http.Header
		body   []byte
	}
	got := make(chan message, 3)
	server := httptest.NewTLSServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		got <- message{r.Header, body}
	}))
	defer server.Close()
	key := keyOf("0123456789012345678901234567")
	var trouble *Trouble
	if err := clientTo(t, server.URL, key).Send(t.Context(), []*adminv1.Event{sample("a")}); !errors.As(err, &trouble) ||
		!strings.Contains(trouble.Text, "--authority") {
		t.Errorf("unknown authority: %v", err)
	}
	key.Authority = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	c := clientTo(t, server.URL, key)
	for _, events := range [][]*adminv1.Event{{sample("a")}, {sample("a")}, {sample("a"), sample("b")}} {
		if err := c.Send(t.Context(), events); err != nil {
			t.Fatal(err)
		}
	}
	first, again, more := <-got, <-got, <-got
	id := func(m message) string { return m.header.Get("Webhook-Id") }
	if id(first) != id(again) || id(first) == id(more) {
		t.Errorf("IDs %s, %s, %s: want the first two alike", id(first), id(again), id(more))
	}
	if want := signatures(key.Secrets, id(more), more.header.Get("Webhook-Timestamp"), more.body); more.header.Get("Webhook-Signature") != want {
		t.Errorf("signature %q, want %q", more.header.Get("Webhook-Signature"), want)
	}
	if more.header.Get("Authorization") != "Bearer word" || more.header.Get("Content-Type") != "application/json" {
		t.Errorf("header %v", more.header)
	}
	var body struct {
		Type, Text string
		Data       struct {
			Events []struct {
				ID    string
				Index uint64 `json:"log_index"`
				Lease struct{ Kind, Address, Hostname string }
			}
		}
	}
	if err := json.Unmarshal(more.body, &body); err != nil {
		t.Fatalf("%v in %s", err, more.body)
	}
	if e := body.Data.Events; len(e) != 2 || e[1].ID != "b" || e[1].Index != 8812 || e[1].Lease.Kind != "LEASE_EVENT_KIND_BOUND" ||
		e[1].Lease.Hostname != `a"]\b` || strings.Count(body.Text, "\n") != 1 {
		t.Errorf("%s", more.body)
	}
}

// Each error status comes with a remedy, and only some statuses blame a single event.
func TestWebhook_Answers(t *testing.T) {
	elsewhere := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("a redirect was followed") }))
	defer elsewhere.Close()
	for _, c := range []struct {
		status        int
		header, value string
		says          string
		refused, gone bool
		after         time.Duration
	}{
		{status: 204},
		{status: 307, header: "Location", value: elsewhere.URL, says: "if that is the receiver's address, write it into url"},
		{status: 400, says: "no such field", refused: true},
		{status: 401, says: "check the receiver's secret"},
		{status: 404, says: "check the path"},
		{status: 410, says: "410 Gone", gone: true},
		{status: 413, says: "413", refused: true},
		{status: 429, header: "Retry-After", value: "120", says: "429", after: 2 * time.Minute},
		{status: 503, header: "Retry-After", value: "999999", says: "503", after: retryAfterMax},
		{status: 503, header: "Retry-After", value: "soon", says: "503"},
		{status: 401, header: "Date", value: "Mon, 21 Dec 2020 09:00:00 GMT", says: "its clock shows 2020-12-21 09:00:00 and the clock of this node"},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if c.header != "" {
				w.Header().Set(c.header, c.value)
			}
			w.WriteHeader(c.status)
			_, _ = w.Write([]byte("no such\n field")) // 204 has no body.
		}))
		err := clientTo(t, server.URL, keyOf("0123456789012345678901234567")).Send(t.Context(), []*adminv1.Event{sample("a")})
		server.Close()
		var trouble *Trouble
		if c.status == 204 {
			if err != nil {
				t.Errorf("204: %v", err)
			}
			continue
		}
		if !errors.As(err, &trouble) || !strings.Contains(trouble.Text, c.says) || trouble.Refused != c.refused || trouble.Gone != c.gone ||
			trouble.After != c.after {
			t.Errorf("%d: got %+v, want %+v", c.status, err, c)
		}
	}
}

// A silent receiver times out, and an absent one gets a different error. Nothing is sent without a key, and a
// name that resolves to a link-local address is refused.
func TestWebhook_NoAnswer(t *testing.T) {
	release := make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-release }))
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	err := clientTo(t, server.URL, keyOf("0123456789012345678901234567")).Send(ctx, []*adminv1.Event{sample("a")})
	if err == nil || !strings.Contains(err.Error(), "did not answer in time") {
		t.Errorf("silent: %v", err)
	}
	close(release)
	server.Close()
	err = clientTo(t, server.URL, keyOf("0123456789012345678901234567")).Send(t.Context(), []*adminv1.Event{sample("a")})
	if err == nil || !strings.Contains(err.Error(), "refuses connections") {
		t.Errorf("not there: %v", err)
	}
	if _, err := NewClient(&config.Receiver{Name: "ipam", URL: server.URL}, nil, Origin{}); err == nil || !strings.Contains(err.Error(), "receiver key set ipam") {
		t.Errorf("without a key: %v", err)
	}
	if err := outbound.Dialer().Control("tcp4", "169.254.169.254:80", nil); err == nil {
		t.Error("a metadata service may be dialled")
	}
	if err := outbound.Dialer().Control("tcp4", "10.67.0.80:80", nil); err != nil {
		t.Error(err)
	}
}

// Servers close idle connections after a few seconds, possibly just as a webhook arrives. That does not count
// as a failure.
func TestWebhook_MeetsTheEndOfAConnection(t *testing.T) {
	const most = 3    // requests per connection
	var mu sync.Mutex // Each connection has its own goroutine.
	asked, answered := map[string]int{}, 0
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		if asked[r.RemoteAddr]++; asked[r.RemoteAddr] > most {
			panic(http.ErrAbortHandler) // It closes the connection without an answer.
		}
		answered++
	}))
	defer server.Close()
	c := clientTo(t, server.URL, keyOf("0123456789012345678901234567"))
	for range 2 * most {
		if err := c.Send(t.Context(), []*adminv1.Event{sample("a")}); err != nil {
			t.Fatal(err)
		}
	}
	mu.Lock()
	defer mu.Unlock()
	if answered != 2*most || len(asked) != 2 {
		t.Errorf("%d answers, connections %v", answered, asked)
	}
}

// If a proxy refuses a webhook, the error names the proxy, so that the operator does not search at the
// receiver.
func TestWebhook_ProxyInTheWay(t *testing.T) {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) }))
	defer proxy.Close()
	at, err := url.Parse(proxy.URL)
	if err != nil {
		t.Fatal(err)
	}
	c := clientTo(t, "https://ipam.example.org/dhcp", keyOf("0123456789012345678901234567"))
	c.(*webhook).http.Transport.(*http.Transport).Proxy = http.ProxyURL(at)
	for _, want := range []string{
		"the proxy " + at.Host + " does not connect to ipam.example.org:443 (403 Forbidden)",
		"the proxy for ipam.example.org refuses connections",
	} {
		if err := c.Send(t.Context(), []*adminv1.Event{sample("a")}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		proxy.Close()
	}
}

// All roles read the trouble of a receiver, so it lacks the path of the URL even if the receiver repeats it.
func TestWebhook_TroubleHidesThePath(t *testing.T) {
	for status, says := range map[int]string{404: "Cannot POST (secret)", 308: "redirects webhooks to https://example.org"} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Location", "https://example.org"+r.RequestURI)
			w.WriteHeader(status)
			_, _ = w.Write([]byte("Cannot POST " + r.URL.Path + ": unknown key " + r.FormValue("sig")))
		}))
		url := server.URL + "/in/hush?sig=hushhush77"
		for url, says := range map[string]string{url: says, server.URL + "/hush%zz": "invalid URL escape"} {
			err := clientTo(t, url, keyOf("0123456789012345678901234567")).Send(t.Context(), []*adminv1.Event{sample("a")})
			if err == nil || strings.Contains(err.Error(), "hush") || !strings.Contains(err.Error(), says) {
				t.Errorf("%d: got %v, want %q without the path", status, err, says)
			}
		}
		server.Close()
	}
}
