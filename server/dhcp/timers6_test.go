package dhcp

import (
	"testing"

	"port67/storage/config"
	"port67/storage/configfile"
	"port67/storage/lease"
)

// effective6 returns the settings of an IPv6 subnet that has the keys of inner, below the keys of outer.
func effective6(t *testing.T, outer, inner string) *config.Effective {
	t.Helper()
	text := "{" + outer + "subnets: [{" + inner + "prefix: '2001:db8::/64'}]}"
	conf, problems := configfile.Decode("dhcp.yaml", []byte(text))
	if len(problems) > 0 {
		t.Fatalf("%s: %v", text, problems)
	}
	compiled, invalid := config.Compile(conf)
	if len(invalid) > 0 {
		t.Fatalf("%s: %v", text, invalid)
	}
	return compiled.Subnets()[0].Effective
}

// In DHCPv6, t1 and t2 have the same forms as in DHCPv4. Only the default of t2 differs.
func TestOf6_RFC9915_21_4(t *testing.T) {
	for _, c := range []struct {
		name           string
		outer, inner   string
		preferred      lease.Seconds
		share          int64
		wantT1, wantT2 lease.Seconds
	}{
		{"the defaults", "", "", 3000, 0, 1500, 2400},
		{"percentages", "", "t1: 30%, t2: 60%, ", 3000, 0, 900, 1800},
		{"t1 as a duration", "", "t1: 10m, ", 3000, 0, 600, 2400},
		{"t2 as a duration", "", "t2: 35m, ", 3000, 0, 1500, 2100},
		{"both as durations", "", "t1: 10m, t2: 20m, ", 3000, 0, 600, 1200},
		{"inherited durations", "t1: 10m, t2: 20m, ", "", 3000, 0, 600, 1200},
		{"a percentage replaces an outer duration", "t2: 35m, ", "t2: 90%, ", 3000, 0, 1500, 2700},
		{"t2 before the percentage of t1", "", "t2: 20m, ", 3000, 0, 600, 1200},
		{"t1 just before t2", "", "t1: 10m, ", 752, 0, 300, 601},
		{"durations that do not fit", "", "t1: 10m, t2: 20m, ", 500, 0, 250, 400},
		{"an outer percentage if t2 does not fit", "t2: 70%, ", "t2: 35m, ", 1000, 0, 500, 700},
		{"the spread of percentages", "", "", 3000, 100_000, 1650, 2640},
		{"the spread of durations", "", "t1: 10m, t2: 20m, ", 3000, -100_000, 540, 1080},
	} {
		t1, t2 := Timers6(c.preferred, effective6(t, c.outer, c.inner), c.share)
		if t1 != c.wantT1 || t2 != c.wantT2 {
			t.Errorf("%s: got T1 %d and T2 %d, want %d and %d", c.name, t1, t2, c.wantT1, c.wantT2)
		}
	}
}
