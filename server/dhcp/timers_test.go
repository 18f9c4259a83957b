package dhcp

import (
	"testing"

	"port67/storage/config"
	"port67/storage/lease"
)

func TestTimers_RFC2131_4_4_5(t *testing.T) {
	for _, c := range []struct {
		name           string
		valid          lease.Seconds
		p1, p2         config.Permille
		wantT1, wantT2 lease.Seconds
	}{
		{"V4-076 the usual", 3600, 500, 875, 1800, 3150},
		{"V4-076 rounded down", 61, 500, 875, 30, 53},
		{"V4-076 T1 not before T2", 3600, 900, 875, 0, 3150},
		{"V4-076 T2 not before the end", 3600, 500, 1000, 1800, 0},
		{"V4-076 neither before the end", 3600, 1000, 1000, 0, 0},
		{"V4-076 too short for any", 1, 500, 875, 0, 0},
		{"V4-075 without end", lease.Infinite, 500, 875, 0, 0},
		{"no overflow", lease.Infinite - 1, 500, 875, 2147483647, 3758096382},
	} {
		if t1, t2 := timers(c.valid, c.p1, c.p2, 0); t1 != c.wantT1 || t2 != c.wantT2 {
			t.Errorf("%s: Of(%d) = %d, %d, want %d, %d", c.name, c.valid, t1, t2, c.wantT1, c.wantT2)
		}
	}
}

// A timer that is set as a duration is exact for any lease time. If it does not fit, the fraction applies
// instead.
func TestTimers_Spans(t *testing.T) {
	for _, c := range []struct {
		name                  string
		valid, after1, after2 lease.Seconds
		wantT1, wantT2        lease.Seconds
	}{
		{"a quarter of an hour of thirty days", 2592000, 900, 0, 900, 2268000},
		{"both", 4000, 999, 2001, 999, 2001},
		{"a short lease", 600, 900, 1200, 300, 525},
		{"T1 just before T2", 1030, 900, 0, 450, 901},
		{"T1 ten seconds before T2", 1040, 900, 0, 900, 910},
		{"T2 just after the share of T1", 1998, 0, 1000, 500, 1000},
		{"a lease without room for ten seconds", 20, 0, 0, 10, 17},
		{"T1 beyond T2", 1000, 900, 0, 500, 875},
		{"T2 alone, before the share of T1", 4000, 0, 1000, 500, 1000},
		{"without end", lease.Infinite, 900, 1200, 0, 0},
	} {
		e := &config.Effective{T1: 500, T2: 875, T1After: c.after1, T2After: c.after2}
		if t1, t2 := Timers(c.valid, e, 0); t1 != c.wantT1 || t2 != c.wantT2 {
			t.Errorf("%s: T1 %d and T2 %d, want %d and %d", c.name, t1, t2, c.wantT1, c.wantT2)
		}
	}
}

// V4-078: each client's timers are shifted by its own share, which is the same at every renewal.
func TestShareOf(t *testing.T) {
	var least, most lease.Seconds = 3600, 0
	for i := range 10_000 {
		k := lease.ClientIDKey([]byte{0, byte(i >> 8), byte(i)})
		share := ShareOf(k, 100)
		t1, t2 := timers(3600, 500, 875, share)
		if t1 < 1619 || t1 > 1980 || t2 < 2834 || t2 > 3465 || t1 >= t2 || ShareOf(k, 100) != share {
			t.Fatalf("client %d: T1 %d T2 %d, want 1800 and 3150 within a tenth", i, t1, t2)
		}
		least, most = min(least, t1), max(most, t1)
	}
	if least > 1630 || most < 1970 {
		t.Errorf("T1 from %d to %d, want most of 1620 to 1980 in use", least, most)
	}
	if t1, t2 := timers(3600, 500, 875, ShareOf("anybody", 0)); t1 != 1800 || t2 != 3150 {
		t.Errorf("off: T1 %d T2 %d, want 1800 and 3150", t1, t2)
	}
	if t1, t2 := timers(3600, 500, 950, 100_000); t1 != 1800 || t2 != 3420 {
		t.Errorf("a share beyond the end: T1 %d T2 %d, want it not followed", t1, t2)
	}
	if t1, t2 := timers(lease.Infinite-1, 500, 909, 100_000); t1 >= t2 || t2 >= lease.Infinite-1 {
		t.Errorf("the longest lease: T1 %d T2 %d, want no overflow", t1, t2)
	}
}
