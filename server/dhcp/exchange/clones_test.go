package exchange

import (
	"fmt"
	"testing"
	"time"

	"port67/storage/lease"
)

// TestClones_V4_085_W_040: a hardware address that returns after another one indicates several machines at any
// speed, and so does the fifth hardware address in a row. Fewer changes indicate new network cards.
func TestClones_V4_085_W_040(t *testing.T) {
	const second = time.Second
	for _, tt := range []struct {
		name  string
		heard string        // hardware addresses, one after the other
		every time.Duration // between them
		want  int           // how often the alarm is raised
	}{
		{"one machine", "aaaaaaaa", second, 0},
		{"a new card", "aaaabbbb", second, 0},
		{"three new cards", "abcd", second, 0},
		{"there and back", "aba", second, 1},
		{"there and back slowly", "aba", 3600 * second, 1},
		{"two machines for long", "abababab", second, 6},
		{"three machines", "abcabc", second, 3},
		{"many machines", "abcdefg", second, 3},
		{"clock set back", "abab", -second, 0},
	} {
		c, at, alarms := NewClones(65_536), time.Unix(1_000_000, 0), 0
		for _, hw := range tt.heard {
			if _, ok := c.Observe(lease.ClientIDKey([]byte("vm")), "floor", []byte{byte(hw)}, at); ok {
				alarms++
			}
			c.Observe(lease.ClientIDKey([]byte("another")), "floor", []byte{1}, at)
			at = at.Add(tt.every)
		}
		if alarms != tt.want {
			t.Errorf("%s: %d alarms, want %d", tt.name, alarms, tt.want)
		}
	}
}

// The table does not grow. A flood of identifiers evicts the least recently seen entries.
func TestClones_V4_085_Bounded(t *testing.T) {
	c, at := NewClones(65_536), time.Unix(1_000_000, 0)
	for i := range 100_000 {
		if _, ok := c.Observe(lease.ClientIDKey(fmt.Append(nil, i)), "floor", []byte{1}, at.Add(time.Duration(i))); ok {
			t.Fatalf("client %d was heard once and is taken for several machines", i)
		}
	}
}

// A clone that starts later finds the address of the first in use, and declines it.
func TestClones_V4_085_Declined(t *testing.T) {
	vm, at := lease.ClientIDKey([]byte("vm")), time.Unix(1_000_000, 0)
	for _, tt := range []struct {
		name    string
		heard   string // hardware addresses, one per hour
		link    string // where the address is declined
		decline time.Duration
		want    bool
	}{
		{"a clone", "ab", "floor", time.Second, true},
		{"one machine", "aa", "floor", time.Second, false},
		{"a conflict with another host", "ab", "floor", time.Hour, false},
		{"on another link", "ab", "cellar", time.Second, false},
		{"never heard", "", "floor", time.Second, false},
	} {
		c, now := NewClones(65_536), at
		for _, hw := range tt.heard {
			now = now.Add(time.Hour)
			if _, ok := c.Observe(vm, "floor", []byte{byte(hw)}, now); ok {
				t.Errorf("%s: an alarm before an address was declined", tt.name)
			}
		}
		now = now.Add(tt.decline)
		if _, got := c.ObserveDecline(vm, tt.link, now); got != tt.want {
			t.Errorf("%s: %v, want %v", tt.name, got, tt.want)
		}
		if _, ok := c.ObserveDecline(vm, tt.link, now); ok {
			t.Errorf("%s: a second alarm for the same", tt.name)
		}
	}
}
