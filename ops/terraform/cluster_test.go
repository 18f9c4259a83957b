package main

import (
	"testing"

	"port67/client/failover"
)

// Other nodes may well answer while one is cut off.
func TestInWords_NamesAMissingQuorum(t *testing.T) {
	if summary, _ := describeError(failover.ErrLeft); summary != "The node has no quorum" {
		t.Errorf("got %q", summary)
	}
}
