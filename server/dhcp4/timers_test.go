package dhcp4

import (
	"cmp"
	"testing"

	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option/opt4"
)

// The client's default replaces a timer that is not sent (RFC 2131 §4.4.5).
func TestSentTimers_StayApart(t *testing.T) {
	for name, e := range map[string]config.Effective{
		"the defaults":      {T1: 500, T2: 875},
		"t1 as a duration":  {T1: 500, T2: 950, T1After: 700},
		"t2 as a duration":  {T1: 500, T2: 875, T2After: 700},
		"close percentages": {T1: 800, T2: 810},
	} {
		for _, omitted := range []uint8{0, opt4.T1, opt4.T2} {
			e.NeverSend = [256]bool{}
			e.NeverSend[omitted] = true
			for _, shortened := range []bool{false, true} {
				for valid := lease.Seconds(60); valid < 2000; valid++ {
					sent1, sent2 := sentTimers(valid, &e, "client", shortened)
					t1 := cmp.Or(sent1, valid/2)
					t2 := cmp.Or(sent2, valid*7/8)
					if max(t1, t2)-min(t1, t2) < 9 || t2 >= valid {
						t.Fatalf("%s, without option %d, shortened %t: a lease of %d s has T1 %d and T2 %d",
							name, omitted, shortened, valid, t1, t2)
					}
				}
			}
		}
	}
}
