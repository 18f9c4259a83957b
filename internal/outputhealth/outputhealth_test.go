package outputhealth

import (
	"errors"
	"io"
	"testing"
)

func TestHealth(t *testing.T) {
	var h Health
	want := func(when string, err error) {
		t.Helper()
		if got := h.Err(); !errors.Is(got, err) {
			t.Errorf("%s: got %v, want %v", when, got, err)
		}
	}
	want("before the first write", nil)
	if first, second := h.End(io.ErrShortWrite), h.End(io.ErrShortWrite); !first || second {
		t.Errorf("two failures are reported as first: %v and %v, want true and false", first, second)
	}
	h.Begin()
	want("during the next attempt", io.ErrShortWrite)
	h.begun = h.begun.Add(-2 * hungAfter)
	want("while it hangs", errHung)
	h.End(nil)
	want("after a success", nil)
}
