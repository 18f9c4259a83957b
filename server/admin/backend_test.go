package admin_test

import (
	"testing"

	"port67/storage"
	"port67/storage/configfile"
)

// The log accepts every configuration that is small enough for the file reader.
func TestSourceLenMax(t *testing.T) {
	if configfile.SourceLenMax != storage.SourceLenMax {
		t.Errorf("%d octets in a file, %d in the log", configfile.SourceLenMax, storage.SourceLenMax)
	}
}
