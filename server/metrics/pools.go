package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"port67/server"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/shortage"
)

// pools holds the metrics of the configured subnets and pools.
type pools struct{ leases, size, used, free, bound, randomMAC, declined, factor gauge }

func newPools() pools {
	of := func(name, help string) gauge { return newGauge("pool_"+name, help, "subnet", "pool") }
	return pools{
		leases: newGauge("subnet_leases", "Leases in the subnet, by status: bound, declined, or resting "+
			"(offered, released or expired).", "subnet", "status"),
		size: of("addresses", "Addresses in the pool, or prefixes that it delegates, not counting reserved and "+
			"excluded ones and those of nodes. The value is capped at the pool's limit."),
		used: of("used_addresses", "Addresses of the pool that are booked, on offer in the log, or declined."),
		free: of("free_addresses", "Addresses of the pool that a new client can get now. The value is 0 while "+
			"the pool waits for the end of a recovery."),
		bound: of("bound_addresses",
			"Addresses of the pool that are bound to a client, including those in the grace period after a "+
				"booking."),
		randomMAC: of("random_mac_addresses",
			"Addresses of the pool that are bound to clients with random hardware addresses."),
		declined: of("declined_addresses",
			"Addresses of the pool that are out of service because another device uses them."),
		factor: of("booking_factor_ratio",
			"Length of new bookings as a multiple of the lease time. The value is 1 if 85% or more of the "+
				"pool is in use. Clients that have just arrived can get less."),
	}
}

func (p *pools) all() []gauge {
	return []gauge{p.leases, p.size, p.used, p.free, p.bound, p.randomMAC, p.declined, p.factor}
}

// collect releases the state's lock after each subnet and each pool, so that a large configuration does not
// delay packets. Two values may therefore be from different moments.
func (p *pools) collect(to chan<- prometheus.Metric, reader server.Reader) {
	var c *config.Compiled
	reader.Read(func(v storage.View) { c = v.Config() })
	if c == nil {
		return
	}
	for _, l := range c.Links {
		for _, s := range l.Subnets {
			if !s.Delegates {
				p.collectSubnet(to, reader, s)
			}
			for _, pool := range s.Pools {
				p.collectPool(to, reader, pool)
			}
		}
	}
}

func (p *pools) collectSubnet(to chan<- prometheus.Metric, reader server.Reader, s *config.CompiledSubnet) {
	prefix := s.Prefix
	var use lease.Usage
	reader.Read(func(v storage.View) {
		use = v.Usage(lease.Range{First: prefix.Masked().Addr(), Last: config.LastAddr(prefix)})
		for _, d := range s.Delegating() {
			use = use.Add(v.PoolUsage(d.Pools[0]))
		}
	})
	p.leases.send(to, float64(use.Bound), prefix.String(), "bound")
	p.leases.send(to, float64(use.Declined), prefix.String(), "declined")
	p.leases.send(to, float64(use.Known-use.Bound-use.Declined), prefix.String(), "resting")
}

func (p *pools) collectPool(to chan<- prometheus.Metric, reader server.Reader, pool *config.CompiledPool) {
	var use lease.Usage
	var percent, free uint64
	var closed bool
	reader.Read(func(v storage.View) {
		use, closed = shortage.Usage(v, pool), v.ClosedUntil(pool) != 0
		percent = v.BookingFactor(pool)
	})
	labels := []string{pool.Subnet.Home().Prefix.String(), pool.Range.String()}
	p.size.send(to, float64(use.Size), labels...)
	p.used.send(to, float64(use.Held), labels...)
	if !closed {
		free = use.Size - min(use.Size, use.Held)
	}
	p.free.send(to, float64(free), labels...)
	p.bound.send(to, float64(use.Bound), labels...)
	p.randomMAC.send(to, float64(use.MadeUp), labels...)
	p.declined.send(to, float64(use.Declined), labels...)
	p.factor.send(to, float64(percent)/100, labels...)
}
