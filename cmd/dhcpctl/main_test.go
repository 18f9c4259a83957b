package main

import (
	"slices"
	"testing"
)

func TestTrimAddresses(t *testing.T) {
	got := trimAddresses([]string{
		"lease", "show", "\u00a010.67.1.5 ", "--subnet=10.67.0.0/16\t", " 02-67-00-00-00-05", "--comment", "two words ",
	})
	want := []string{
		"lease", "show", "10.67.1.5", "--subnet=10.67.0.0/16", "02-67-00-00-00-05", "--comment", "two words ",
	}
	if !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}
