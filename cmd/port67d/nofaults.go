//go:build !faults

package main

import "port67/cluster"

// breakable returns o as it is. Only a port67d that is built with the tag faults, as the chaos lab does, can be
// broken on purpose (design/testing.md#fault-injection): no setting of one that is not can do it.
func breakable(o cluster.Options) cluster.Options { return o }
