package admintest

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"port67/server/dhcp/outcome"
	"port67/storage"
	"port67/storage/lease"
)

const (
	// The past of an old site consists of periods, each with its own configuration, router and machines.
	periods, periodLen = 40, 45 * 24 * time.Hour
	// rebuilds and audited are the numbers of machines named laptop, and of audited changes, in each period.
	rebuilds, audited = 30, 260
)

// Old returns the cluster of Sample after five years of use. Its answers about the present must be those of
// Sample. The past has left:
//
//   - 1,200 ended leases named laptop, at lower addresses, in a subnet that no longer exists;
//   - an ended IPv6 address and prefix of 40 of these machines;
//   - an ended lease for every address of the pools, with the names of the sample's devices;
//   - a full table of last messages on n1, from relay agents that no longer exist;
//   - a full audit trail and a full list of revisions;
//   - 40 removed nodes named n3.
func Old() (*Cluster, error) {
	c := &Cluster{state: storage.New(), now: lease.Genesis, leader: Self}
	first := member(1, storage.Level)
	err := granted(c.Apply(first, storage.SetLevel{Level: storage.Level}, member(2, storage.Level)))
	for period := 0; period < periods && err == nil; period++ {
		err = c.live(period)
	}
	if err := errors.Join(err, granted(c.Apply(member(3, storage.Level)))); err != nil {
		return nil, err
	}
	return withSample(c)
}

// live plays one period of the past.
func (c *Cluster) live(period int) error {
	router := fmt.Sprint("10.67.9.", 1+period)
	source := strings.Replace(Source, "[10.67.0.1]", "["+router+"]", 1) +
		"  - {prefix: 10.66.0.0/16, pools: [10.66.0.1-10.66.99.99]}\n" + Source6
	conf, err := Parse(source)
	if err != nil {
		return err
	}
	if err := granted([]storage.Result{c.Configure(conf, source)}); err != nil {
		return err
	}
	for n := period; n < 100; n += periods {
		err = errors.Join(err, c.visit(uint8(100+n), router, [4]byte{10, 67, 1, byte(n)}))
	}
	err = errors.Join(err, c.visit(uint8(200+period), "10.68.0.250", [4]byte{10, 68, 0, byte(10 + period%10)}))

	commands := slices.Repeat([]storage.Command{storage.Audited{Command: storage.Tick{}}}, audited)
	for n := range rebuilds {
		hw := []byte{0x06, 0x67, 0, 0, byte(period), byte(n)}
		who := storage.Client{Key: lease.HardwareKey(1, hw), HType: 1, CHAddr: string(hw), Hostname: "laptop"}
		commands = append(commands, Bind(who, "10.66.0.0/16", fmt.Sprintf("10.66.%d.%d", period, 1+n)))
		if n == 0 {
			duid := append([]byte{0, 3, 0, 1}, hw...)
			who.Key = lease.AddressesKey(1, duid)
			commands = append(commands, Bind6(who, fmt.Sprintf("2001:db8:67::1:%x/128", period)))
			who.Key = lease.PrefixesKey(1, duid)
			commands = append(commands, Bind6(who, fmt.Sprintf("2001:db8:1001:%x00::/56", period)))
		}
	}
	third := member(3, storage.Level).(storage.PutNode)
	third.Node.ID = storage.NodeID(fmt.Sprint("former-", period))
	by := lease.Seconds(periodLen / time.Second)
	commands = append(commands, third, storage.RemoveNode{ID: third.Node.ID}, storage.AdvanceTime{By: by})
	err = errors.Join(err, granted(c.Apply(commands...)))
	c.now = c.now.Add(by)
	return err
}

// visit lets former machine n get an address through a relay agent. Its message has the current time, because
// advance-time does not move the system clock.
func (c *Cluster) visit(n uint8, relay string, a [4]byte) error {
	name := []string{"printer", "printer", "camera", "laptop"}[n%4]
	request := Relayed(n, relay, "\x35\x03", "\x36\x0a\x43\x00\x02", "\x32"+string(a[:]), "\x37\x03\x0f",
		"\x0c"+name)
	request[28] = 0x0a // The hardware addresses of Client stay unused.
	if o := c.Receive("n1", time.Now(), relay, request); o != outcome.Acknowledged {
		return fmt.Errorf("former lease of %v: %v", netip.AddrFrom4(a), o)
	}
	return nil
}
