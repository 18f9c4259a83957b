//go:build !faults

package main

import "port67/cluster"

// breakable returns o unchanged. Faults can be injected only into a port67d that is built with the tag
// faults, as in the chaos lab (design/testing.md#fault-injection). No setting enables them in a normal build.
func breakable(o cluster.Options) cluster.Options { return o }
