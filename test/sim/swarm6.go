package sim

import (
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv6"
	"github.com/insomniacslk/dhcp/iana"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// ipv6Level is the first feature level that supports DHCPv6.
const ipv6Level = 3

// machinesMax is the maximum number of DHCPv6 machines.
const machinesMax = 8

// makeMachines creates the DHCPv6 machines. Some are two cards of one host, with one DUID.
func (c *cluster) makeMachines() {
	if !c.uefi && (c.o.IPv4Only || c.w.oneIn(4)) {
		return
	}
	c.w.after(c.w.between(time.Minute, 2*time.Minute), c.edit6)
	if c.w.oneIn(4) {
		c.squatters6 = 1 + c.w.chance.IntN(4)
	}
	for i := range 1 + c.w.chance.IntN(machinesMax) {
		m := c.makeMachine(i)
		m.quirks6 = quirks6{
			renumbers: c.w.oneIn(8), overstays: c.w.oneIn(8), rapid: c.w.oneIn(3), hidden: c.w.oneIn(3),
			mute: c.w.oneIn(4), muddled: c.w.oneIn(8), switched: c.w.oneIn(4),
			wishes: []int{0, 0, 56, 58, 60}[c.w.chance.IntN(5)],
		}
		m.reinstalls, m.netboots = c.w.oneIn(6), c.w.oneIn(6)
		if c.uefi {
			m.netboots, m.renumbers, m.reinstalls = true, c.w.oneIn(3), c.w.oneIn(3)
		}
		if c.guests && i%2 == 1 {
			m.moveIn(c.machines[i-1])
		}
		if m.hidden {
			m.local = netip.AddrFrom16([16]byte{0xfe, 0x80, 8: 0x40, 15: byte(i)})
		}
		if m.renumbers {
			// Firmware asks for one address and nothing else.
		} else if i > 0 && !c.guests && m.plain() && c.machines[i-1].plain() && c.w.oneIn(4) {
			m.duid, m.own = c.machines[i-1].duid, c.machines[i-1].own
		} else if !c.w.oneIn(3) {
			m.ias = append(m.ias, &ia{m: m, iaid: m.ias[0].iaid, router: true})
		}
		m.later(c.w.between(5*time.Second, 60*time.Second), func() { m.restart(selecting) })
	}
}

// plain reports whether the machine always runs the same system.
func (m *machine) plain() bool { return !m.changes() && !m.netboots }

// makeMachine creates machine i, a host without quirks that requests an address.
func (c *cluster) makeMachine(i int) *machine {
	id := c.o.Devices + i
	hw := net.HardwareAddr{0, 0x67, 6, 0, byte(i >> 8), byte(i)}
	m := &machine{
		actor: actor{
			c: c, site: c.sites[c.w.chance.IntN(len(c.sites))], ppm: c.w.ppm(),
			absent: slices.Contains(c.o.Absent, id),
		},
		id: id, hw: hw, duid: &dhcpv6.DUIDLL{HWType: iana.HWTypeEthernet, LinkLayerAddr: hw},
		local: netip.AddrFrom16([16]byte{0xfe, 0x80, 8: 2, 0x67, 6, 0xff, 0xfe, 0, byte(i >> 8), byte(i)}),
	}
	m.own = m.duid
	m.ias = []*ia{{m: m, iaid: [4]byte{0, byte(i >> 8), byte(i), 1}}}
	c.machines = append(c.machines, m)
	return m
}

// config6 adds the DHCPv6 subnets. Between configurations, their pools appear, disappear and move, even to
// other links, and delegate prefixes of different lengths. So machines hold leases that overlap the
// boundaries of the current pools.
func (c *cluster) config6(out *config.Config) {
	areas := c.w.chance.Perm(len(c.sites))
	for i, s := range c.sites {
		if c.strict && c.w.oneIn(8) {
			continue // The subnet is not in this configuration.
		}
		sub := config.Subnet{Prefix: s.prefix6(), EarlyReuse: c.reusesEarly()}
		if !c.w.oneIn(8) {
			first := s.nth6(c.w.chance.IntN(3))
			last := s.nth6(2 + c.w.chance.IntN(len(c.machines)+1))
			sub.Pools = append(sub.Pools, config.Pool{Range: config.AddrRange{First: first, Last: last}})
		}
		var delegated netip.Prefix
		if !c.w.oneIn(6) {
			delegated = c.sites[areas[i]].area6()
			if c.w.oneIn(4) {
				delegated = netip.PrefixFrom(delegated.Addr(), delegated.Bits()+1)
			}
			sub.Pools = append(sub.Pools, config.Pool{
				Range:  config.AddrRange{First: delegated.Addr(), Last: config.LastAddr(delegated)},
				Length: uint8(delegated.Bits() + c.w.chance.IntN(4)),
			})
		}
		if delegated.Bits() > s.area6().Bits() { // The other half of the area gets a length of its own.
			rest := netip.PrefixFrom(config.LastAddr(delegated).Next(), delegated.Bits())
			sub.Pools = append(sub.Pools, config.Pool{
				Range:  config.AddrRange{First: rest.Addr(), Last: config.LastAddr(rest)},
				Length: uint8(rest.Bits() + c.w.chance.IntN(4)),
			})
		}
		if c.w.oneIn(3) || c.guests || c.uefi {
			sub.Reservations = c.reservations6(s, delegated)
		}
		if c.w.oneIn(4) {
			sub.Allocation = config.AllocationLowest
		}
		out.Subnets = append(out.Subnets, sub)
	}
}

// edit6 repeatedly changes only the DHCPv6 part of the configuration, until the faults end. Only such edits
// cause overlaps between old and new prefixes.
func (c *cluster) edit6() {
	if c.faults != nil && c.faults.over {
		return
	}
	c.operate(func(v storage.View) storage.Command {
		if v.Level() < ipv6Level || v.Config() == nil {
			return nil
		}
		next := *v.Config().Config
		next.Subnets = slices.DeleteFunc(slices.Clone(next.Subnets), func(s config.Subnet) bool {
			return s.Prefix.Addr().Is6()
		})
		c.config6(&next)
		c.giveOwnTimes(&next, true)
		return storage.SetConfig{Expected: v.Revision(), Config: &next, Author: "sim"}
	})
	c.w.after(c.w.between(20*time.Second, 2*time.Minute), c.edit6)
}

// reservedBits is the length of reserved prefixes. The smallest pool has room for one per machine.
const reservedBits = 60

// reservations6 draws reservations for some machines: addresses of a link, and prefixes if the link delegates
// any.
func (c *cluster) reservations6(s *site, delegated netip.Prefix) (out []config.Reservation) {
	for i, m := range c.machines {
		if !c.w.oneIn(3) && !c.uefi || i > 0 && m.own == c.machines[i-1].own || m.host != nil {
			continue
		}
		var r config.Reservation
		if c.w.oneIn(2) {
			r.DUID = [][]byte{m.own.ToBytes()}
		} else {
			r.Hardware = [][]byte{m.hw}
		}
		if delegated.IsValid() && c.w.oneIn(2) {
			b := delegated.Addr().As16()
			b[7] = byte(i << (64 - reservedBits))
			r.Prefix = netip.PrefixFrom(netip.AddrFrom16(b), reservedBits)
		}
		if !r.Prefix.IsValid() || c.w.oneIn(2) {
			r.Address = s.nth6(i)
		}
		out = append(out, r)
	}
	return out
}

// foreignLease6 returns a command that imports a machine's lease from another server.
func (c *cluster) foreignLease6() storage.Command {
	s, told := c.sites[c.w.chance.IntN(len(c.sites))], lease.Seconds(1+c.w.chance.IntN(1000))
	duid := []byte{0, 3, 0, 1, 2, 0x67, 7, 0, 0, byte(c.w.chance.IntN(4))}
	take := storage.TakeLease{Left: told, AckedTime: told}
	if c.w.oneIn(2) {
		take.Client.Key, take.Addr = lease.AddressesKey(1, duid), s.nth6(c.w.chance.IntN(len(c.machines)+2))
		return take
	}
	p := c.somePrefix(s)
	take.Client.Key, take.Addr, take.Bits = lease.PrefixesKey(1, duid), p.Addr(), uint8(p.Bits())
	return take
}

// somePrefix returns a prefix that some configuration may delegate at s.
func (c *cluster) somePrefix(s *site) netip.Prefix {
	b := s.area6().Addr().As16()
	b[7] = byte(c.w.chance.IntN(256))
	return netip.PrefixFrom(netip.AddrFrom16(b), s.area6().Bits()+c.w.chance.IntN(5)).Masked()
}
