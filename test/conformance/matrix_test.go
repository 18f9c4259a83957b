//go:build conformance

package conformance

import (
	"path/filepath"
	"testing"
)

// Every vector is played to every server, and the differences are written to docs/conformance.md.
func TestMatrix(t *testing.T) {
	wrong, err := match(t).Write(t.Context(), filepath.Join("..", "..", "docs", "conformance.md"))
	if err != nil {
		t.Fatal(err)
	}
	for _, w := range wrong {
		t.Error(w)
	}
}
