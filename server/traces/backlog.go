package traces

import (
	"context"
	"sync/atomic"

	sdk "go.opentelemetry.io/otel/sdk/trace"

	"port67/internal/outputhealth"
)

// waitingMax is the maximum number of spans that wait for the collector.
const waitingMax = sdk.DefaultMaxQueueSize

// backlog counts the spans that wait for the collector, and the spans that are lost. It limits the queue of
// the library, because the library drops spans without telling their number.
type backlog struct {
	sdk.SpanProcessor
	waiting atomic.Int64
	dropped atomic.Uint64
	health  outputhealth.Health
}

func newBacklog(to sdk.SpanExporter) *backlog {
	b := new(backlog)
	b.SpanProcessor = sdk.NewBatchSpanProcessor(countingExporter{to, b}, sdk.WithMaxQueueSize(waitingMax))
	return b
}

// OnEnd is part of sdk.SpanProcessor.
func (b *backlog) OnEnd(s sdk.ReadOnlySpan) {
	if b.waiting.Add(1) > waitingMax {
		b.waiting.Add(-1)
		b.dropped.Add(1)
		return
	}
	b.SpanProcessor.OnEnd(s)
}

// countingExporter takes the spans that it exports out of a backlog.
type countingExporter struct {
	sdk.SpanExporter
	backlog *backlog
}

// ExportSpans is part of sdk.SpanExporter.
func (e countingExporter) ExportSpans(ctx context.Context, spans []sdk.ReadOnlySpan) error {
	err := e.SpanExporter.ExportSpans(ctx, spans)
	e.backlog.health.End(err)
	e.backlog.waiting.Add(-int64(len(spans)))
	if err != nil {
		e.backlog.dropped.Add(uint64(len(spans)))
	}
	return err
}
