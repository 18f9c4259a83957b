package admin

import (
	"bytes"
	"io"
	"testing"

	"port67/internal/memlimit"
)

func TestBudgetedBody_EndsWhenTheMemoryIsUsedUp(t *testing.T) {
	const size = 8 << 20
	for memory, fits := range map[int64]bool{1 << 40: true, 1 << 20: false} {
		budget := memlimit.Budget{Memory: func() int64 { return memory }}
		ctx, release := budget.Open(t.Context())
		body := &budgetedBody{ReadCloser: io.NopCloser(bytes.NewReader(make([]byte, size))), ctx: ctx}
		read, err := io.Copy(io.Discard, body)
		release()
		if (err == nil) != fits || (read == size) != fits {
			t.Errorf("with %d bytes of memory: read %d bytes, %v; want the whole body: %v", memory, read, err, fits)
		}
	}
}
