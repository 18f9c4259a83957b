package textfile

import "testing"

// A configuration can include thousands of small files, so a plain file must not cost the buffers of a decoder.
func TestLenient_APlainFileIsCopiedOnce(t *testing.T) {
	file := []byte("include \"common\";\n")
	if got := testing.AllocsPerRun(10, func() { _, _ = Lenient(file) }); got > 1 {
		t.Errorf("got %v allocations, want 1", got)
	}
}
