package disk

import (
	"errors"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// heldUp returns the log of a leader, on a disk whose writes wait for the test.
func heldUp(t *testing.T) (log *Log, begun chan struct{}, gate chan error) {
	t.Helper()
	f := create(t, t.TempDir())
	begun, gate = make(chan struct{}, 16), make(chan error, 16)
	log, err := f.Log(func() error { begun <- struct{}{}; return <-gate }, hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { close(gate); _ = log.Close() })
	log.SendAhead(func() bool { return true })
	return log, begun, gate
}

// A leader's entries can be sent before they are stored. Writes of the term and the vote wait for these
// entries.
func TestLog_SendAhead_G22(t *testing.T) {
	log, begun, gate := heldUp(t)
	for i := range uint64(3) {
		if err := log.StoreLog(entry(i + 1)); err != nil {
			t.Fatal(err)
		}
		if i == 0 {
			<-begun
		}
	}
	var sent raft.Log
	if err := log.GetLog(3, &sent); err != nil || sent.Index != 3 {
		t.Errorf("entry 3 cannot be sent: %v", err)
	}
	if got := log.Stored(); got != 0 {
		t.Errorf("stored up to %d while the first write lasts", got)
	}
	promised := make(chan error, 1)
	go func() { promised <- log.SetUint64([]byte("CurrentTerm"), 2) }()
	gate <- nil
	if err := log.WaitStored(1); err != nil {
		t.Error(err)
	}
	<-begun // The other two entries are one write, and the term comes after it.
	if got := log.Stored(); got != 1 {
		t.Errorf("stored up to %d, want 1", got)
	}
	select {
	case <-promised:
		t.Error("the term was stored before the entries of the last one")
	default:
	}
	gate <- nil
	<-begun
	if last, err := log.store.LastIndex(); err != nil || last != 3 {
		t.Errorf("before the term there is %d in the log, want 3: %v", last, err)
	}
	gate <- nil
	if err := <-promised; err != nil {
		t.Error(err)
	}
}

// After the first error nothing is stored, and waiting callers get the error.
func TestLog_SendAhead_G4(t *testing.T) {
	log, begun, gate := heldUp(t)
	if err := log.StoreLog(entry(1)); err != nil {
		t.Fatal(err)
	}
	<-begun
	broken := errors.New("input/output error")
	gate <- broken
	<-log.Failed()
	for what, err := range map[string]error{
		"the entry": log.WaitStored(1), "the next": log.StoreLog(entry(2)), "a vote": log.SetUint64([]byte("LastVoteTerm"), 2),
	} {
		if !errors.Is(err, broken) {
			t.Errorf("%s: %v, want to hear of the error", what, err)
		}
	}
	if got := log.Stored(); got != 0 {
		t.Errorf("stored up to %d", got)
	}
}
