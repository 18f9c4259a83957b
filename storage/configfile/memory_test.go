package configfile

import (
	"runtime"
	"testing"
)

func TestMemory(t *testing.T) {
	inUse := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.GC() // The buffers that earlier tests left in a sync.Pool survive one collection.
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	text := large(300)
	before := inUse()
	c, _ := Decode("", text)
	used := inUse() - before
	runtime.KeepAlive(c)
	t.Logf("the configuration has %d bytes", used)
	if got, _ := Memory(string(text)); got < used*2/3 || got > 2*used {
		t.Errorf("got an estimate of %d bytes, but the configuration has %d", got, used)
	}
}
