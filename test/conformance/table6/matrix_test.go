//go:build conformance

package table6

import (
	"path/filepath"
	"testing"
)

// Every vector is played to every server, and the results are written to docs/conformance.md and to build.
func TestMatrix(t *testing.T) {
	wrong, err := match(t).Write(t.Context(), filepath.Join("..", "..", ".."))
	if err != nil {
		t.Fatal(err)
	}
	for _, w := range wrong {
		t.Error(w)
	}
}
