// Package traces sends a sample of the exchanges to an OpenTelemetry collector, each with the time that it
// spent on committing and sending. It wraps the interfaces of package server, which does not depend on it.
//
// The exporter honours the environment variables OTEL_EXPORTER_OTLP_HEADERS and
// OTEL_EXPORTER_OTLP_CERTIFICATE.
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
	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp4"
	"port67/server/dhcp4/wire4"
	"port67/server/dhcp6"
	"port67/server/dhcp6/wire6"
	"port67/storage"
)

// Options configure the collector and the attributes that identify the node.
type Options struct {
	Endpoint string  // URL of the collector's gRPC port; the scheme http disables TLS
	Share    float64 // fraction of the exchanges to trace, from 0 to 1
	Node     string
	Version  string
	Log      *slog.Logger
}

// Tracer creates spans. It never waits for the collector, so spans that the collector does not accept are
// dropped and counted.
type Tracer struct {
	provider *sdk.TracerProvider
	tracer   trace.Tracer
	backlog  *backlog
	log      *slog.Logger
}

// flushMax is the time that a stopping node waits for the collector to accept the last spans.
const flushMax = 2 * time.Second

// New returns a Tracer. It does not wait for the collector, which may start later.
func New(ctx context.Context, o Options) (*Tracer, error) {
	exporter, err := otlptracegrpc.New(ctx, otlptracegrpc.WithEndpointURL(o.Endpoint))
	if err != nil {
		return nil, fmt.Errorf("traces: %s: %w", o.Endpoint, err)
	}
	backlog := newBacklog(exporter)
	provider := sdk.NewTracerProvider(
		sdk.WithSpanProcessor(backlog), sdk.WithSampler(sdk.TraceIDRatioBased(o.Share)),
		sdk.WithResource(resource.NewSchemaless(
			attribute.String("service.name", "port67d"), attribute.String("service.instance.id", o.Node),
			attribute.String("service.version", o.Version),
		)))
	return &Tracer{provider: provider, tracer: provider.Tracer("port67"), backlog: backlog, log: o.Log}, nil
}

// Dropped returns the number of spans that the collector did not accept in time.
func (t *Tracer) Dropped() uint64 { return t.backlog.dropped.Load() }

// Err returns the reason why the collector did not get the last spans, or nil.
func (t *Tracer) Err() error { return t.backlog.health.Err() }

// Run waits until ctx ends, and then flushes the remaining spans.
func (t *Tracer) Run(ctx context.Context) error {
	<-ctx.Done()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), flushMax)
	defer cancel()
	if err := t.provider.Shutdown(ctx); err != nil {
		t.log.Warn("cannot send the last traces to the collector", "error", err)
	}
	return nil
}

// Serve wraps serve with a span for each sampled datagram, and one for the time that it waits for the log.
func (t *Tracer) Serve(serve server.Begin) server.Begin {
	return func(ctx context.Context, in server.Datagram) (outcome.Outcome, server.Pending) {
		protocol, look, word := "dhcp4", wire4.Look, word4
		if in.Ingress.Dst.Is6() {
			protocol, look, word = "dhcp6", wire6.Look, word6
		}
		ctx, span := t.tracer.Start(ctx, protocol, trace.WithSpanKind(trace.SpanKindServer))
		if !span.IsRecording() {
			return serve(ctx, in)
		}
		seen := look(in.Payload)
		if seen.Kind.Type != 0 {
			span.SetName(protocol + " " + word(seen.Kind.Type))
		}
		span.SetAttributes(
			attribute.String("dhcp.client", hex.EncodeToString(seen.Client)),
			attribute.String("dhcp.giaddr", seen.Relay.String()),
			attribute.String("network.interface.name", in.Ingress.Interface),
		)
		o := outcome.Panicked // unless serve returns
		var p server.Pending
		defer func() {
			if p == nil {
				endExchange(span, o)
			}
		}()
		o, p = serve(ctx, in)
		if p == nil {
			return o, nil
		}
		c, _ := p.Proposal()
		_, committed := begin(ctx, t.tracer, "commit", attribute.String("port67.command", fmt.Sprintf("%T", c)))
		return 0, pending{p, span, committed}
	}
}

// endExchange ends the span of an exchange.
func endExchange(span trace.Span, o outcome.Outcome) {
	span.SetAttributes(attribute.String("dhcp.outcome", o.String()))
	span.End()
}

// pending is a sampled exchange that waits for the log.
type pending struct {
	server.Pending
	span      trace.Span
	committed func(error) // ends the span of the commit
}

func (p pending) Store(r storage.Result, err error) {
	p.committed(err)
	p.Pending.Store(r, err)
}

func (p pending) Finish(ctx context.Context) outcome.Outcome {
	o := outcome.Panicked // unless Finish returns
	defer func() { endExchange(p.span, o) }()
	o = p.Pending.Finish(trace.ContextWithSpan(ctx, p.span))
	return o
}

func word4(kind uint8) string { return dhcp4.MessageType(kind).Word() }
func word6(kind uint8) string { return dhcp6.MessageType(kind).Word() }

// Senders sends the replies of both protocols.
type Senders interface {
	server.Sender4
	server.Sender6
}

// Sender wraps s with a span for the time that sending a reply takes.
func (t *Tracer) Sender(s Senders) Senders { return sender{s, t.tracer} }

type sender struct {
	Senders
	tracer trace.Tracer
}

func (s sender) Send4(ctx context.Context, payload []byte, to dhcp.Dest) error {
	ctx, end := begin(ctx, s.tracer, "send")
	err := s.Senders.Send4(ctx, payload, to)
	end(err)
	return err
}

func (s sender) Send6(ctx context.Context, payload []byte, to dhcp.Dest) error {
	ctx, end := begin(ctx, s.tracer, "send")
	err := s.Senders.Send6(ctx, payload, to)
	end(err)
	return err
}

// begin starts a child span if the span in ctx is being recorded.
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
