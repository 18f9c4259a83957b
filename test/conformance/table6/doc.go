// Package table6 is the DHCPv6 counterpart of package conformance: a table of test messages and expected
// replies, keyed by the rules V6-… of docs/protocol.md, and played in the same three ways. It encodes and
// parses messages with another library than the product, so that a bug in the product's codec is not repeated
// here.
//
// Start with vector.go. The table is in the files table*_test.go. The clients' messages are built in edit.go,
// and the replies are checked in check.go. The subjects are in core.go (in-process) and wire.go.
//
// This package is test machinery.
package table6
