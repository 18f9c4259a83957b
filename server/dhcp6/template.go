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
	if !e.NeedsMachine() && !s.oldLabels {
		return e
	}
	machine := s.Machine(m)
	e = s.Config.Fill(e, s.Classes, machine, true)
	if s.oldLabels {
		sub, pool := s.placeOf(machine.Address)
		e, _ = s.Config.WithoutLabelled(e, sub, pool, s.Classes, machine, true)
	}
	return e
}

// Skipped returns the templates that are missing from the reply m, because a placeholder has no value.
func (s *Sender) Skipped(m *Message) []config.SkippedTemplate {
	return s.filled(s.settings(s.Machine(m).Address), m).Skipped
}
