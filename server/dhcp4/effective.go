package dhcp4

import (
	"net/netip"

	"port67/storage/config"
)

// settings returns the effective settings for the client on its link, at the address that it names.
func (s *Sender) settings() *config.Effective {
	subnet := s.place.subnet
	if subnet == nil {
		return s.Config.Global
	}
	if sub, ok := s.Config.SubnetOf(s.named); ok && sub.Link == s.place.link {
		subnet = sub
	}
	pool, _ := subnet.PoolOf(s.named)
	res, _ := s.reservation(s.place.link)
	return s.Config.EffectiveFor(subnet, pool, res, s.Classes)
}

// settingsFor returns the settings for the client at a. If a is invalid, it uses the link's first pool that
// is open to the client, or else the client's subnet.
func (c *chooser) settingsFor(a netip.Addr) *config.Effective {
	s, pool := c.firstOpen()
	if sub, ok := c.Config.SubnetOf(a); ok {
		s = sub
		pool, _ = s.PoolOf(a)
	}
	res, _ := c.reservation(c.place.link)
	return c.Config.EffectiveFor(s, pool, res, c.Classes)
}

// firstOpen returns the first pool of the link that is open to the client, and its subnet; if there is none,
// nil and the client's subnet.
func (c *chooser) firstOpen() (*config.CompiledSubnet, *config.CompiledPool) {
	for _, s := range c.place.link.Subnets {
		for _, p := range s.Pools {
			if s.Open(c.Classes) && p.Open(c.Classes) {
				return s, p
			}
		}
	}
	return c.place.subnet, nil
}
