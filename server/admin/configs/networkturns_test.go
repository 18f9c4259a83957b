package configs

import (
	"runtime"
	"sync/atomic"
	"testing"
)

// With one processor, a computation that gives turns lets another goroutine receive. Without turns, the loop
// ends long before Go interrupts it.
func TestNetworkTurns(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	var pipes [2]networkTurns
	for i := range pipes {
		var err error
		if pipes[i], err = newNetworkTurns(); err != nil {
			t.Fatal(err)
		}
		defer pipes[i].close()
	}
	turns, socket := pipes[0], pipes[1]
	var received atomic.Bool
	go func() {
		n, _ := socket.r.Read(make([]byte, 1))
		received.Store(n == 1)
	}()
	runtime.Gosched() // The receiver begins to wait.
	if _, err := socket.w.Write([]byte{67}); err != nil {
		t.Fatal(err)
	}
	for i := 0; i < 10_000 && !received.Load(); i++ {
		turns.give()
	}
	if !received.Load() {
		t.Error("the message was not received")
	}
}
