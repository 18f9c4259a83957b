package traces

import (
	"context"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"testing"
	"time"

	collector "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	tracev1 "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/grpc"

	"port67/server"
	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/storage"
)

// sink is a collector.
type sink struct {
	collector.UnimplementedTraceServiceServer
	mu    sync.Mutex
	spans map[string]*tracev1.Span
}

func (s *sink) Export(_ context.Context, in *collector.ExportTraceServiceRequest,
) (*collector.ExportTraceServiceResponse, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range in.GetResourceSpans() {
		for _, scope := range r.GetScopeSpans() {
			for _, span := range scope.GetSpans() {
				s.spans[span.GetName()] = span
			}
		}
	}
	return &collector.ExportTraceServiceResponse{}, nil
}

// waiting is an exchange that sends a reply after its commit.
type waiting struct{ sender Senders }

func (waiting) Proposal() (storage.Command, time.Duration) { return storage.Bind{}, time.Second }
func (waiting) Store(storage.Result, error)                {}

func (w waiting) Finish(ctx context.Context) outcome.Outcome {
	if w.sender.Send4(ctx, nil, dhcp.Dest{}) != nil {
		return outcome.SendFailed
	}
	return outcome.Acknowledged
}

// ports stubs the network.
type ports struct{}

func (ports) Send4(context.Context, []byte, dhcp.Dest) error { return nil }
func (ports) Send6(context.Context, []byte, dhcp.Dest) error { return nil }

func TestTracer_AnExchangeWithItsParts(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	got := &sink{spans: map[string]*tracev1.Span{}}
	g := grpc.NewServer()
	collector.RegisterTraceServiceServer(g, got)
	go func() { _ = g.Serve(listener) }()
	defer g.Stop()

	tracer, err := New(t.Context(), Options{
		Endpoint: "http://" + listener.Addr().String(), Share: 1, Node: "n1", Log: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	serve := tracer.Serve(func(context.Context, server.Datagram) (outcome.Outcome, server.Pending) {
		return 0, waiting{sender: tracer.Sender(ports{})}
	})
	discover := make([]byte, 240, 300)
	discover[0], discover[1], discover[2] = 1, 1, 6
	copy(discover[236:], "\x63\x82\x53\x63")
	discover = append(discover, 53, 1, 1, 255)
	_, exchange := serve(t.Context(), server.Datagram{Payload: discover})
	exchange.Store(storage.Result{}, storage.ErrNoLeader)
	if o := exchange.Finish(t.Context()); o != outcome.Acknowledged {
		t.Errorf("outcome %v", o)
	}
	solicit := server.Datagram{Payload: []byte{1, 0, 0, 1}, Ingress: dhcp.Ingress{Dst: netip.MustParseAddr("ff02::1:2")}}
	nothing := func(context.Context, server.Datagram) (outcome.Outcome, server.Pending) {
		return outcome.Offered, nil
	}
	if o, _ := tracer.Serve(nothing)(t.Context(), solicit); o != outcome.Offered {
		t.Errorf("outcome %v", o)
	}
	ended, end := context.WithCancel(t.Context())
	end()
	if err := tracer.Run(ended); err != nil {
		t.Fatal(err)
	}
	got.mu.Lock()
	defer got.mu.Unlock()
	whole := got.spans["dhcp4 DISCOVER"]
	if whole == nil || got.spans["dhcp6 SOLICIT"] == nil || len(got.spans) != 4 {
		t.Fatalf("spans: %v", got.spans)
	}
	word := ""
	for _, a := range whole.GetAttributes() {
		if a.GetKey() == "dhcp.outcome" {
			word = a.GetValue().GetStringValue()
		}
	}
	if word != outcome.Acknowledged.String() {
		t.Errorf("the outcome is told as %q", word)
	}
	for _, part := range []string{"commit", "send"} {
		if s := got.spans[part]; string(s.GetParentSpanId()) != string(whole.GetSpanId()) {
			t.Errorf("%s is no part of the exchange: %v", part, s)
		}
	}
	if s := got.spans["commit"].GetStatus(); s.GetCode() != tracev1.Status_STATUS_CODE_ERROR {
		t.Errorf("a commit that failed is told as %v", s)
	}
}
