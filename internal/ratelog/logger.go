package ratelog

import (
	"context"
	"log/slog"
)

// Limit returns a logger that writes each cause at most once per minute, for records at level from and above.
// It writes the repetitions at level debug. The cause consists of the message and the first attribute. That
// attribute is ignored if it is an error or a number, because these can differ for the same cause.
func Limit(to *slog.Logger, from slog.Level) *slog.Logger {
	return slog.New(&handler{Handler: to.Handler(), from: from, limiter: new(Limiter)})
}

type handler struct {
	slog.Handler
	from    slog.Level
	limiter *Limiter
}

// Handle is part of slog.Handler.
func (h *handler) Handle(ctx context.Context, r slog.Record) error {
	if r.Level < h.from {
		return h.Handler.Handle(ctx, r)
	}
	leftOut, due := h.limiter.Due(Cause{r.Message, placeOf(r)}, r.Time)
	if !due {
		r.Level = slog.LevelDebug
		if !h.Enabled(ctx, r.Level) {
			return nil
		}
	} else if leftOut > 0 {
		r = r.Clone()
		r.AddAttrs(slog.Uint64("left_out", leftOut))
	}
	return h.Handler.Handle(ctx, r)
}

// WithAttrs is part of slog.Handler.
func (h *handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return &handler{h.Handler.WithAttrs(attrs), h.from, h.limiter}
}

// WithGroup is part of slog.Handler.
func (h *handler) WithGroup(name string) slog.Handler {
	return &handler{h.Handler.WithGroup(name), h.from, h.limiter}
}

// placeOf returns the first attribute of r, unless it is an error or a number.
func placeOf(r slog.Record) (place string) {
	r.Attrs(func(a slog.Attr) bool {
		switch v := a.Value.Resolve(); v.Kind() {
		case slog.KindString:
			place = v.String()
		case slog.KindAny:
			if _, is := v.Any().(error); !is {
				place = v.String()
			}
		}
		return false
	})
	return place
}
