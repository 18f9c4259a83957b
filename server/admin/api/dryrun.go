package api

import (
	"context"

	"port67/storage"
	"port67/storage/config"
)

// Submit proposes a command like Propose. With validateOnly it changes nothing, and returns the error that
// Propose would return for the current state (design/admin.md#dry-runs).
func (b Backend) Submit(ctx context.Context, subject string, c storage.Command, validateOnly bool,
) (r storage.Result, err error) {
	if !validateOnly {
		return b.Propose(ctx, subject, c)
	}
	if set, ok := c.(storage.SetConfig); ok {
		c = b.compiled(set)
	}
	if err := b.Read(ctx, false, func(v storage.View) { r = v.DryRun(c) }); err != nil {
		return r, err
	}
	if r.Refusal != storage.Granted {
		return r, ErrRefusal(subject, r)
	}
	return r, nil
}

// compiled compiles c before the state is locked, because the log would wait for a large configuration. After
// an error it returns c unchanged, so that the dry run reports the error.
func (b Backend) compiled(c storage.SetConfig) storage.SetConfig {
	text, err := c.Config.Marshal()
	if err != nil {
		return c
	}
	stored, err := config.Unmarshal(text)
	if err != nil {
		return c
	}
	var level uint32
	b.Cluster.Read(func(v storage.View) { level = v.Level() })
	c.Config = stored
	return c.Compiled(text, level)
}
