package config

import (
	"bytes"
	"slices"

	"port67/storage/option/opt4"
)

// anyLabelValue stands for the unknown value of a label. It is valid as a text, a name and an address.
const anyLabelValue = "192.0.2.1"

// configuresNetwork reports whether a client needs a DHCPv4 option to use its network: the mask, routers,
// routes, name and time servers, names, the MTU, and the wait of an IPv6-only client.
func configuresNetwork(code uint8) bool {
	return slices.Contains([]uint8{1, 3, 6, 12, 15, 26, 28, 33, 42, 108, 119, 121, 249}, code)
}

// configuresNetwork6 is configuresNetwork for DHCPv6: name and time servers, the search list, and the
// tunnels for IPv4.
func configuresNetwork6(code uint16) bool {
	return slices.Contains([]uint16{23, 24, 31, 56, 64, 94, 95, 96}, code)
}

// WithoutLabelled returns the filled settings e of machine m without the boot file and the options that would
// differ if m had other labels, and reports whether it has removed any. A missing label can start an
// installation too, so no other value takes their place. The options that configure the network stay. sub and
// pool may be nil.
func (c *Compiled) WithoutLabelled(e *Effective, sub *CompiledSubnet, pool *CompiledPool, classes []string,
	m *Machine, six bool,
) (*Effective, bool) {
	out := *e
	out.Options = slices.Clone(e.Options)
	out.Options6 = e.Options6.copied()
	out.Options6.Options = slices.Clone(out.Options6.Options)
	removed := false
	isReserved := m.Reservation != nil && m.Reservation.Address == m.Address // The guard of a pool is no bar.
	compare := func(others []string, machine *Machine) {
		var other *Effective
		switch {
		case sub != nil && sub.Open(classes) != sub.Open(others):
			other = c.EffectiveFor(nil, nil, nil, others)
		case pool != nil && !isReserved && pool.Open(classes) != pool.Open(others):
			other = c.EffectiveFor(sub, nil, m.Reservation, others)
		default:
			other = c.EffectiveFor(sub, pool, m.Reservation, others)
		}
		other = c.Fill(other, others, machine, six)
		if six {
			removed = out.keepCommon6(other) || removed
		} else {
			removed = out.keepCommon(other) || removed
		}
	}
	bare := slices.Clip(slices.DeleteFunc(slices.Clone(classes), c.IsLabel))
	unlabelled, labelled := *m, *m
	unlabelled.everyLabel = new("")
	labelled.everyLabel = new(anyLabelValue)
	compare(bare, &unlabelled)
	compare(bare, &labelled)
	for _, name := range c.labelled { //lint:sorted the result is an intersection
		compare(append(bare, name), &labelled)
	}
	return &out, removed
}

// keepCommon removes the boot file and the DHCPv4 options of e that other lacks, and reports whether there
// were any.
func (e *Effective) keepCommon(other *Effective) (removed bool) {
	bootDiffers := e.NextServer != other.NextServer || e.ServerName != other.ServerName ||
		e.BootFile != other.BootFile
	if bootDiffers {
		var none Effective
		removed = e.NextServer.IsValid() || e.ServerName != "" || e.BootFile != ""
		e.NextServer = none.NextServer
		e.ServerName = ""
		e.BootFile = ""
	}
	before := len(e.Options)
	e.Options = slices.DeleteFunc(e.Options, func(o Option) bool {
		isBoot := o.Code == opt4.TFTPServer || o.Code == opt4.BootFile
		isCommon := slices.ContainsFunc(other.Options, func(p Option) bool {
			return p.Code == o.Code && bytes.Equal(p.Data, o.Data)
		})
		return bootDiffers && isBoot || !isCommon && !configuresNetwork(o.Code)
	})
	return removed || len(e.Options) < before
}

// keepCommon6 is keepCommon for DHCPv6.
func (e *Effective) keepCommon6(other *Effective) bool {
	theirs := other.Options6.copied().Options
	before := len(e.Options6.Options)
	e.Options6.Options = slices.DeleteFunc(e.Options6.Options, func(o Option6) bool {
		return !configuresNetwork6(o.Code) && !slices.ContainsFunc(theirs, func(p Option6) bool {
			return p.Code == o.Code && slices.EqualFunc(p.Data, o.Data, bytes.Equal)
		})
	})
	return len(e.Options6.Options) < before
}

// LabelsChooseOptions reports whether WithoutLabelled can remove a setting of a reserved machine in sub.
func (c *Compiled) LabelsChooseOptions(sub *CompiledSubnet) bool {
	a := sub.Prefix.Addr()
	m := &Machine{
		Node: a, Address: a, HType: 1, Hardware: "\x02\x00\x00\x00\x00\x01",
		Reservation: &CompiledReservation{
			Reservation: &Reservation{Hostname: "host"}, Name: "host", Subnet: sub, Effective: sub.Effective,
		},
		everyLabel: new(anyLabelValue),
	}
	for _, pool := range append([]*CompiledPool{nil}, sub.Pools...) {
		for _, class := range append([]string{Known}, c.Named...) {
			classes := slices.Compact([]string{Known, class})
			e := c.Fill(c.EffectiveFor(sub, pool, m.Reservation, classes), classes, m, a.Is6())
			if _, removed := c.WithoutLabelled(e, sub, pool, classes, m, a.Is6()); removed {
				return true
			}
		}
	}
	return false
}
