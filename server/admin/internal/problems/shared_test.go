package problems

import (
	"testing"

	"port67/storage/lease"
)

func TestSharedSeverity_OneDeviceWakesNobody(t *testing.T) {
	const card = "\x02\x67\x00\x00\x00\x05"
	bare := lease.HardwareKey(1, []byte(card))
	usual := lease.ClientIDKey([]byte("\x01" + card))
	guest := lease.ClientIDKey([]byte("guest"))
	for _, c := range []struct {
		first, second lease.Key
		wakes         bool
	}{{bare, usual, false}, {usual, bare, false}, {guest, guest, false}, {bare, guest, true}, {guest, usual, true}} {
		var s SharedAddress
		s.Machines[0].Client = c.first
		s.Machines[1].Client = c.second
		if got := sharedSeverity(&s); (got == critical) != c.wakes {
			t.Errorf("%v and %v: got %v, want critical: %t", c.first, c.second, got, c.wakes)
		}
	}
}
