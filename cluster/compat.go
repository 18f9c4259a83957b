package cluster

import "port67/internal/condition"

// clientConditionOf returns Options.Condition, or an adapter for Options.Unfit. Both may be nil.
func clientConditionOf(typed func() condition.Member, unfit func() string) func() condition.Member {
	if typed != nil {
		return typed
	}
	return func() (c condition.Member) {
		if unfit == nil {
			return c
		}
		if why := unfit(); why != "" {
			c = c.With(condition.Blocked, why)
		}
		return c
	}
}
