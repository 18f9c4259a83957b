package alarms

import (
	"testing"

	"port67/storage/lease"
)

func TestSharedSeverity_OneDeviceWakesNobody(t *testing.T) {
	const card = "\x02\x67\x00\x00\x00\x05"
	bare := lease.HardwareKey(1, []byte(card))
	guest := lease.ClientIDKey([]byte("guest"))
	const other = "\x02\x67\x00\x00\x00\x06"
	for _, c := range []struct {
		first, second lease.Key
		cards         [2]string
		wakes         bool
	}{
		{bare, guest, [2]string{card, card}, false},
		{guest, guest, [2]string{card, other}, false},
		{bare, guest, [2]string{card, other}, true},
		{lease.DUIDKey([]byte("one")), lease.DUIDKey([]byte("two")), [2]string{card, card}, false},
		{lease.DUIDKey([]byte("one")), lease.DUIDKey([]byte("two")), [2]string{}, true},
	} {
		var s SharedAddress
		s.Machines[0].Client = c.first
		s.Machines[0].CHAddr = c.cards[0]
		s.Machines[1].Client = c.second
		s.Machines[1].CHAddr = c.cards[1]
		if got := sharedSeverity(&s); (got == critical) != c.wakes {
			t.Errorf("%v and %v: got %v, want critical: %t", c.first, c.second, got, c.wakes)
		}
	}
}
