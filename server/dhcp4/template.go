package dhcp4

import (
	"net/netip"

	"port67/storage/config"
)

// Machine returns the values of the placeholders for the client at a.
func (s *Sender) Machine(a netip.Addr) *config.Machine {
	var dst netip.Addr
	if addressed(s.ingress) {
		dst = s.ingress.Dst
	}
	r, _ := s.reservation(s.place.link)
	return &config.Machine{
		Node: s.ingress.BootAddr(false, dst, a, s.Config.IsSharedIdentifier), Address: a,
		HType: s.query.HType, Hardware: string(s.query.Hardware()), Key: s.Key, Reservation: r,
	}
}

// fill fills in the templates of g for the client at a, and removes what a restore withholds.
func (s *Sender) fill(g *grant, a netip.Addr) {
	if !g.NeedsMachine() && !s.oldLabels {
		return
	}
	m := s.Machine(a)
	if s.query.Type == Inform && a != s.query.CIAddr { // a only stands for the subnet.
		m.Address = netip.Addr{}
	}
	g.Effective = s.Config.Fill(g.Effective, s.Classes, m, false)
	if s.oldLabels {
		pool, _ := g.subnet.PoolOf(a)
		if rest, removed := s.Config.WithoutLabelled(g.Effective, g.subnet, pool, s.Classes, m, false); removed {
			g.unwithheld = g.Effective
			g.Effective = rest
		}
	}
}
