package readtext

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// The Set keeps a named file open, so a lease that stayed would block the generator.
func TestSet_LeavesNoLease(t *testing.T) {
	name := write(t, filepath.Join(t.TempDir(), "main"), "text\n")
	s := Set{AsksForWriters: true}
	defer s.Reset()
	_, err := s.Named(name, Foreign)
	must(t, err)
	if got := s.BeingWritten(); got != "" {
		t.Errorf("got %q, want no file that is being written", got)
	}
	must(t, syscall.Kill(os.Getpid(), syscall.SIGIO)) // The process must survive the signal of a lease.
	f, err := os.OpenFile(name, os.O_WRONLY|syscall.O_NONBLOCK, 0)
	must(t, err)
	defer f.Close()
	_, err = s.Named(name, Foreign)
	must(t, err)
	if got := s.BeingWritten(); got != name {
		t.Errorf("got %q, want %q", got, name)
	}
}
