package logcodec_test

import (
	"port67/internal/feature"
	"port67/storage/config"
)

// withFilledMaximums returns c as a node proposes it at a feature level, or nil if c cannot be stored.
func withFilledMaximums(c *config.Config, level uint32) *config.Config {
	if level < feature.DefaultAsMax {
		c, _ = c.WithMaximums()
	}
	return c
}
