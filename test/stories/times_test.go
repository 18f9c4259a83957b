package stories

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"port67/server/dhcp/classify"
	"port67/storage/config"
)

// ownTimes are the lease times below the subnets of the office. A time of 0 is not written.
type ownTimes struct {
	pool4, pool6, prefixes time.Duration
	class                  time.Duration
	reservations           [residents]time.Duration // Only those in the file can have a lease time.
}

// drawTimes draws the lease times of a plan. None exceeds the longest time, which the stories wait for.
func (o *office) drawTimes(p *plan) {
	one := func() time.Duration { return []time.Duration{0, 0, o.lease / 3, o.lease}[o.chance.IntN(4)] }
	p.lease = []time.Duration{o.lease, o.lease / 3}[o.chance.IntN(2)]
	p.own = ownTimes{pool4: one(), pool6: one(), prefixes: one(), class: one()}
	for i := range residents {
		if inFile(i) && o.chance.IntN(2) == 0 {
			p.own.reservations[i] = one()
		}
	}
}

// leaseKey returns the last key of a mapping that has a lease time of its own, or "".
func leaseKey(d time.Duration) string {
	if d == 0 {
		return ""
	}
	return fmt.Sprintf(", lease: {default: %s, max: %[1]s}", seconds(d))
}

// classText returns the class of every fourth card in the office, if it has a lease time.
func (p *plan) classText() string {
	if p.own.class == 0 {
		return ""
	}
	test := fmt.Sprintf(`pkt.hardware.matches("^00:67:00:%02x:.*[048c]$")`, officeLink)
	return fmt.Sprintf("classes: [{name: timed, test: %q%s}]\n", test, leaseKey(p.own.class))
}

func TestPlan_OwnTimesApply(t *testing.T) {
	w := &world{lease: "1d", exit: func(v verdict) { t.Fatal(v.Failure) }}
	w.office = w.newOffice(time.Minute, nil)
	p := w.office.done
	p.own = ownTimes{pool4: 11 * time.Second, pool6: 12 * time.Second, prefixes: 13 * time.Second}
	p.own.class = 14 * time.Second
	p.own.reservations[1] = 15 * time.Second
	p.own.reservations[7] = 16 * time.Second
	c, source := w.config(p)
	compiled, problems := config.Compile(c)
	if compiled == nil {
		t.Fatalf("%v\n%s", problems, source)
	}
	classes, problems := classify.New(compiled)
	if classes == nil {
		t.Fatalf("%v\n%s", problems, source)
	}
	other := p.residents[0]
	inClass := p.residents[3]
	for _, test := range []struct {
		client  *client
		address netip.Addr
		want    time.Duration
	}{
		{other, officeAddr(false, p.first), p.own.pool4},
		{other, officeAddr(true, p.first), p.own.pool6},
		{other, netip.MustParseAddr("2001:db8:1000::"), p.own.prefixes},
		{inClass, officeAddr(false, p.first), p.own.class},
		{p.residents[1], officeAddr(false, p.reserved[1]), p.own.reservations[1]},
		{p.residents[7], officeAddr(true, p.reserved[7]), p.own.reservations[7]},
		{p.residents[5], officeAddr(false, p.reserved[5]), p.lease},
	} {
		subnet, _ := compiled.SubnetOf(test.address)
		pool, _ := subnet.PoolOf(test.address)
		reservation, _ := subnet.ReservationAt(test.address)
		names, _ := classes.Of(&classify.Packet{HType: 1, HLen: 6, CHAddr: test.client.card}, false)
		told := compiled.EffectiveFor(subnet, pool, reservation, names).LeaseTime(0)
		if got := time.Duration(told) * time.Second; got != test.want {
			t.Errorf("%v gets %v for %v, want %v", test.client.card, test.address, got, test.want)
		}
	}
}
