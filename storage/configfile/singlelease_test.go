package configfile

import (
	"reflect"
	"strings"
	"testing"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/lease"
)

func TestDecode_SingleLeaseTime(t *testing.T) {
	const site = `{<top>
classes: [{<class> name: lab, test: "true"}],
shared-networks: [{<network> name: hall, subnets: [10.1.0.0/24]}],
subnets: [{<subnet> prefix: 10.1.0.0/24, by-class: [{<by> classes: [lab], boot-file-name: a}],
  pools: [{<pool> range: 10.1.0.10-10.1.0.20}],
  reservations: [{<host> hardware: "02:67:00:00:00:01", hostname: desk}]}]}`
	type at = map[string]string
	for _, test := range []struct {
		leases at
		want   string // for a client that asks for a second, for nothing, and for ever
	}{
		{at{"top": "2h"}, "5m 2h 2h"},
		{at{"network": "2h"}, "5m 2h 2h"},
		{at{"by": "9d"}, "5m 216h 216h"},
		{at{"pool": "30s"}, "30s 30s 30s"},
		{at{"top": "2h", "host": "infinite"}, "5m infinite infinite"},
		{at{"top": "{max: 2h}", "subnet": "8h"}, "5m 8h 8h"},
		{at{"top": "2h", "subnet": "{default: 8h}"}, "5m 8h 8h"},
		{at{"top": "2h", "subnet": "{default: 1m}"}, "1m 1m 2h"},
		{at{"top": "2h", "subnet": "{max: 8h}"}, "5m 2h 8h"},
		{at{"subnet": "2h", "class": "{default: 8h}"}, "5m 8h 8h"},
		{at{"pool": "2h", "host": "{default: 8h}"}, "5m 8h 8h"},
		{at{"subnet": "{min: 30m}", "class": "10m"}, "10m 10m 10m"},
	} {
		text := site
		for _, level := range []string{"top", "class", "network", "subnet", "by", "pool", "host"} {
			line := ""
			if value := test.leases[level]; value != "" {
				line = "lease: " + value + ","
			}
			text = strings.Replace(text, "<"+level+">", line, 1)
		}
		c, problems := Decode("", []byte(text))
		if c == nil {
			t.Errorf("%v: %v", test.leases, problems)
			continue
		}
		if level, _ := c.Level(); level != feature.SingleLease {
			t.Errorf("%v: got level %d, want %d", test.leases, level, feature.SingleLease)
		}
		written, _ := Encode(c)
		if again, _ := Decode("", written); !reflect.DeepEqual(again, c) {
			t.Errorf("%v: the written text has another meaning:\n%s", test.leases, written)
		}
		compiled, _ := config.Compile(c)
		sub := compiled.Subnets()[0]
		e := compiled.EffectiveFor(sub, sub.Pools[0], sub.Reserved[0], []string{"lab"})
		told := func(asked lease.Seconds) string { return config.FormatSeconds(e.LeaseTime(asked)) }
		if got := told(1) + " " + told(0) + " " + told(lease.Infinite); got != test.want {
			t.Errorf("%v: got %s, want %s", test.leases, got, test.want)
		}
	}
}
