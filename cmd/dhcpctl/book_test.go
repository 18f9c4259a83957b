//go:build linux

package main

import (
	"testing"

	"port67/test/bulk"
	"port67/test/doctest"
)

// Every dhcpctl command in the operator's pages is valid.
func TestBook_AreUnderstood(t *testing.T) {
	bulk.Postpone(t)
	all, err := doctest.Commands("../..", "dhcpctl")
	if err != nil || len(all) == 0 {
		t.Fatalf("%d commands, %v", len(all), err)
	}
	for _, c := range all {
		if err := doctest.Check(commandTree(), c); err != nil {
			t.Errorf("%s: dhcpctl %q: %v", c.Place, c.Words, err)
		}
	}
}

// TestHelp checks that docs/dhcpctl.md matches the help texts, so that changes to them are reviewed.
func TestHelp(t *testing.T) {
	if err := doctest.Reference(commandTree(), "../../docs", updating()); err != nil {
		t.Error(err)
	}
}
