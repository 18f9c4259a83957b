package admintest

import (
	"fmt"
	"testing"

	"port67/storage"
	"port67/storage/lease"
)

// Crowd returns a cluster with n leases (at most 65,000), starting at 10.80.0.1. The clients are named
// device-0, device-1 and so on. The first hardware address is 0a:67:00:00:00:00.
func Crowd(t testing.TB, n int) *Cluster {
	t.Helper()
	c := New(t)
	const source = "subnets:\n  - prefix: 10.80.0.0/16\n    pools: [10.80.0.1-10.80.255.254]\n"
	conf, err := Parse(source)
	must(t, err)
	must(t, granted([]storage.Result{c.Configure(conf, source)}))
	commands := make([]storage.Command, n)
	for i := range commands {
		hw := []byte{0x0a, 0x67, 0, 0, byte(i >> 8), byte(i)}
		who := storage.Client{
			Key: lease.HardwareKey(1, hw), HType: 1, CHAddr: string(hw), Hostname: fmt.Sprintf("device-%d", i),
		}
		commands[i] = Bind(who, "10.80.0.0/16", fmt.Sprintf("10.80.%d.%d", (i+1)>>8, (i+1)&255))
	}
	must(t, granted(c.Apply(commands...)))
	return c
}
