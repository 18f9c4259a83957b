package dhcp6

import (
	"net/netip"

	"port67/storage/config"
)

// Machine returns the values of the placeholders for the client that gets the reply m.
func (s *Sender) Machine(m *Message) *config.Machine {
	var a netip.Addr
	for _, ia := range m.IAs {
		for _, l := range ia.Leases {
			if l.Bits == 0 && l.Valid > 0 && !a.IsValid() {
				a = l.Addr
			}
		}
	}
	r, _ := s.reservation()
	out := &config.Machine{
		Node: s.ingress.BootAddr(true, s.ingress.Dst, a, s.Config.IsSharedIdentifier), Address: a,
		HType: s.htype, Hardware: s.hardware, Key: s.Key, Reservation: r,
	}
	if out.Hardware == "" {
		out.Hardware = s.Config.HardwareInDUID(s.Key.DUID())
	}
	return out
}

// filled returns e with its templates filled in for the client that gets the reply m, and without what a
// restore withholds.
func (s *Sender) filled(e *config.Effective, m *Message) *config.Effective {
	e, _ = s.fill(e, m)
	return e
}

// fill is filled, and also reports whether a restore withholds an option.
func (s *Sender) fill(e *config.Effective, m *Message) (_ *config.Effective, withholds bool) {
	if !e.NeedsMachine() && !s.oldLabels {
		return e, false
	}
	machine := s.Machine(m)
	e = s.Config.Fill(e, s.Classes, machine, true)
	if !s.oldLabels {
		return e, false
	}
	sub, pool := s.placeOf(machine.Address)
	return s.Config.WithoutLabelled(e, sub, pool, s.Classes, machine, true)
}

// Omissions returns the templates that are missing from the reply m because a placeholder has no value, and
// reports whether a restore withholds an option.
func (s *Sender) Omissions(m *Message) (skipped []config.SkippedTemplate, withholds bool) {
	e, withholds := s.fill(s.settings(s.Machine(m).Address), m)
	return e.Skipped, withholds
}
