//go:build conformance

package conformance

import (
	"path/filepath"
	"testing"
)

// The result of every vector is written to docs/conformance.md.
func TestMatrix(t *testing.T) {
	wrong, err := match(t).Write(t.Context(), filepath.Join("..", "..", "docs", "conformance.md"))
	if err != nil {
		t.Fatal(err)
	}
	for _, w := range wrong {
		t.Error(w)
	}
}
