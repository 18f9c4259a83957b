package memlimit_test

import (
	"fmt"
	"strings"
	"testing"

	"port67/internal/memlimit"
)

func TestBudget_IsShared(t *testing.T) {
	b := memlimit.Budget{Memory: func() int64 { return 800 << 20 }}
	reserve := func(mebibytes int64, want string) (release func()) {
		t.Helper()
		ctx, release := b.Open(t.Context())
		if got := fmt.Sprint(memlimit.Reserve(ctx, "it", mebibytes<<20)); !strings.Contains(got, want) {
			t.Errorf("%d MiB: got %s, want %s", mebibytes, got, want)
		}
		return release
	}
	first := reserve(400, "<nil>")
	reserve(400, "try again")
	reserve(750, "MiB available: give the node more memory")
	first()
	reserve(600, "<nil>")
	b.Memory = func() int64 { return 0 }
	reserve(1, "<nil>")
}
