package stories

import (
	"math"
	"net/netip"
	"time"

	"port67/test/oracle"
)

// sweptWithin is the time in which a healthy cluster acts on identity.old-device-gone.
const sweptWithin = 5 * time.Second

// successor returns a device with a new card, which takes the place of c.
func (c *client) successor() *client {
	next := c.w.newClient(c.link)
	next.six = c.six
	next.port = c.port
	return next
}

// restarted returns the device c as it starts after a stop, without its leases.
func (c *client) restarted() *client {
	next := c.successor()
	next.card = c.card
	return next
}

// switchOff stops a resident without a release, so that a declaration that it is gone is true.
func (c *client) switchOff() {
	c.w.tell(func(j *oracle.Judge) {
		c.off.Store(true)
		for host := firstHost; host < firstHost+hosts; host++ {
			a := officeAddr(c.six, host)
			j.Left(c.w.now(), c.card.String(), netip.PrefixFrom(a, a.BitLen()))
		}
	})
}

func (c *client) switchOn() {
	c.w.clients.Store(c.card.String(), c)
	go c.live(math.MaxInt)
}

// replaceAll gives each resident a new card, which must get its reserved address long before an old booking
// ends. The changes must be paused.
func (o *office) replaceAll() error {
	o.mu.Lock()
	for i, c := range o.done.residents {
		o.pending.residents[i] = c.successor()
	}
	o.mu.Unlock()
	o.carryOut()
	return o.converge(patience)
}
