// Package bulk lets a test with many seeds, many variants or much data play a sample under go test -short, as
// in make test. make ci runs each package whose tests import this package again, at full size.
//
// A sample omits variants, never features: every feature of the product has a test that runs under -short.
//
// This package is test machinery.
package bulk

import (
	"hash/crc32"
	"testing"
)

// Postponed is the reason for skipping a test that is not in the sample.
const Postponed = "make test plays a sample of the bulk tests; make ci plays them whole"

// Size returns full, or sample in a short run.
func Size[T any](full, sample T) T {
	if testing.Short() {
		return sample
	}
	return full
}

// Postpone skips a test in a short run. It is for tests that prove nothing at a smaller size.
func Postpone(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip(Postponed)
	}
}

// OneIn lets a short run play about one in n of the tests that call it. Their names decide which.
func OneIn(t testing.TB, n uint32) {
	t.Helper()
	if crc32.ChecksumIEEE([]byte(t.Name()))%n != 0 {
		Postpone(t)
	}
}
