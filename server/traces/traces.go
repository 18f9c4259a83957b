// Package traces sends a share of the exchanges to an OpenTelemetry collector, each with the time that it
// waited for the log and for the wire. It wraps ports of the spine, which knows nothing of it.
//
// This package is a shell.
package traces

import (
	"context"
	"encoding/hex"
	"fmt"
	"log/slog"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracegrpc"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"port67/server"
	"port67/server/answering"
	"port67/server/dhcp4"
	"port67/server/dhcp6"
	"port67/server/outcome"
	"port67/server/wire4"
	"port67/server/wire6"
	"port67/storage"
)

// Options say where traces go and what they say of the node.
type Options struct {
	Endpoint string  // URL of the collector's gRPC port; http is without TLS
	Share    float64 // of the exchanges, 0 to 1
	Node     string
	Version  string
	Log      *slog.Logger
}

// Tracer makes spans. Those that the collector does not take are lost: nobody waits for it.
type Tracer struct {
	provider *sdk.TracerProvider
	tracer   trace.Tracer
	log      *slog.Logger
}

// flushMax is how long a node that ends waits for the collector to take the last spans.
const flushMax = 2 * time.Second

// New returns a tracer. It does not wait for the collector, which may come later.
func New(ctx context.Context, o Options) (*Tracer, error) {
	exporter, err := otlptracegrpc.New(ctx, otlptracegrpc.WithEndpointURL(o.Endpoint))
	if err != nil {
		return nil, fmt.Errorf("traces: %s: %w", o.Endpoint, err)
	}
	provider := sdk.NewTracerProvider(
		sdk.WithBatcher(exporter), sdk.WithSampler(sdk.TraceIDRatioBased(o.Share)),
		sdk.WithResource(resource.NewSchemaless(
			attribute.String("service.name", "port67d"), attribute.String("service.instance.id", o.Node),
			attribute.String("service.version", o.Version),
		)))
	return &Tracer{provider: provider, tracer: provider.Tracer("port67"), log: o.Log}, nil
}

// Run ends with ctx, after the last spans have gone out.
func (t *Tracer) Run(ctx context.Context) error {
	<-ctx.Done()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), flushMax)
	defer cancel()
	if err := t.provider.Shutdown(ctx); err != nil {
		t.log.Warn("cannot send the last traces to the collector", "error", err)
	}
	return nil
}

// Serve is how a datagram is served.
type Serve func(context.Context, server.Datagram) outcome.Outcome

// Serve returns serve with a span around each datagram that is chosen.
func (t *Tracer) Serve(serve Serve) Serve {
	return func(ctx context.Context, in server.Datagram) outcome.Outcome {
		protocol, look, word := "dhcp4", wire4.Look, word4
		if in.Ingress.Dst.Is6() {
			protocol, look, word = "dhcp6", wire6.Look, word6
		}
		ctx, span := t.tracer.Start(ctx, protocol, trace.WithSpanKind(trace.SpanKindServer))
		if !span.IsRecording() {
			return serve(ctx, in)
		}
		defer span.End()
		seen := look(in.Payload)
		if seen.Kind.Type != 0 {
			span.SetName(protocol + " " + word(seen.Kind.Type))
		}
		span.SetAttributes(
			attribute.String("dhcp.client", hex.EncodeToString(seen.Client)),
			attribute.String("dhcp.giaddr", seen.Relay.String()),
			attribute.String("network.interface.name", in.Ingress.Interface),
		)
		outcome := serve(ctx, in)
		span.SetAttributes(attribute.String("dhcp.outcome", outcome.String()))
		return outcome
	}
}

func word4(kind uint8) string { return dhcp4.MessageType(kind).Word() }
func word6(kind uint8) string { return dhcp6.MessageType(kind).Word() }

// Proposer returns p with a span for the time that an exchange waits for the log.
func (t *Tracer) Proposer(p server.Proposer) server.Proposer { return proposer{p, t.tracer} }

type proposer struct {
	server.Proposer
	tracer trace.Tracer
}

func (p proposer) Propose(ctx context.Context, c storage.Command) (storage.Result, error) {
	ctx, end := begin(ctx, p.tracer, "commit", attribute.String("port67.command", fmt.Sprintf("%T", c)))
	r, err := p.Proposer.Propose(ctx, c)
	end(err)
	return r, err
}

// Senders put replies of both protocols on the wire.
type Senders interface {
	server.Sender4
	server.Sender6
}

// Sender returns s with a span for the time that a reply takes to the wire.
func (t *Tracer) Sender(s Senders) Senders { return sender{s, t.tracer} }

type sender struct {
	Senders
	tracer trace.Tracer
}

func (s sender) Send4(ctx context.Context, payload []byte, to answering.Dest) error {
	ctx, end := begin(ctx, s.tracer, "send")
	err := s.Senders.Send4(ctx, payload, to)
	end(err)
	return err
}

func (s sender) Send6(ctx context.Context, payload []byte, to answering.Dest) error {
	ctx, end := begin(ctx, s.tracer, "send")
	err := s.Senders.Send6(ctx, payload, to)
	end(err)
	return err
}

// begin starts a span within that of ctx, if that one is recorded.
func begin(ctx context.Context, t trace.Tracer, name string, about ...attribute.KeyValue,
) (within context.Context, end func(error)) {
	if !trace.SpanFromContext(ctx).IsRecording() {
		return ctx, func(error) {}
	}
	ctx, span := t.Start(ctx, name, trace.WithAttributes(about...))
	return ctx, func(err error) {
		if err != nil {
			span.SetStatus(codes.Error, err.Error())
		}
		span.End()
	}
}
