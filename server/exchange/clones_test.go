package exchange

import (
	"fmt"
	"testing"
	"time"

	"port67/storage/lease"
)

// TestClones_V4_085_W_040: three changes of the hardware address within a minute indicate several machines.
// Fewer or slower changes indicate one machine with a new or a second network card.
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
		{"there and back", "aba", second, 0},
		{"two machines", "abab", second, 1},
		{"two machines for long", "abababababab", second, 3},
		{"three machines", "abcabc", second, 1},
		{"too slow", "abababab", 31 * second, 0},
		{"just in time", "abab", 30 * second, 1},
		{"clock set back", "abab", -second, 0},
	} {
		c, at, alarms := NewClones(65_536), time.Unix(1_000_000, 0), 0
		for _, hw := range tt.heard {
			if c.Note(lease.ClientIDKey([]byte("vm")), "floor", 1, []byte{byte(hw)}, at) {
				alarms++
			}
			c.Note(lease.ClientIDKey([]byte("another")), "floor", 1, []byte{1}, at)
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
		if c.Note(lease.ClientIDKey(fmt.Append(nil, i)), "floor", 1, []byte{1}, at.Add(time.Duration(i))) {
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
			if c.Note(vm, "floor", 1, []byte{byte(hw)}, now) {
				t.Errorf("%s: an alarm before an address was declined", tt.name)
			}
		}
		now = now.Add(tt.decline)
		if got := c.Declined(vm, tt.link, now); got != tt.want {
			t.Errorf("%s: %v, want %v", tt.name, got, tt.want)
		}
		if c.Declined(vm, tt.link, now) {
			t.Errorf("%s: a second alarm for the same", tt.name)
		}
	}
}
