package ddns

import (
	"net/netip"
	"strings"

	"port67/storage/config"
)

// Update returns the message for the current step. It is empty if the step is a query.
func (c *Course) Update() Message {
	switch c.Step {
	case Create:
		var m Message
		for _, t := range []Type{TypeA, TypeAAAA, TypeCNAME, TypeNS, TypeDHCID} {
			if t != TypeDHCID || c.Zone.DHCID {
				m.Needs = append(m.Needs, RR{Name: c.Name, Type: t, Class: ClassNone})
			}
		}
		m.Changes = c.records()
		return m
	case Replace:
		m := Message{Needs: c.replaceable()}
		m.Changes = append(m.Changes, RR{Name: c.Name, Type: typeOf(c.Addr), Class: ClassAny})
		if c.Zone.DHCID {
			m.Changes = append(m.Changes, RR{Name: c.Name, Type: TypeDHCID, Class: ClassAny})
		}
		m.Changes = append(m.Changes, c.records()...)
		return m
	case Remove:
		m := Message{Changes: []RR{
			{Name: c.Name, Type: typeOf(c.Addr), Class: ClassNone, Data: string(c.Addr.AsSlice())},
		}}
		if c.Zone.DHCID {
			m.Needs = []RR{c.dhcid(0)}
		}
		return m
	case Clear:
		return Message{
			Needs: []RR{
				c.dhcid(0),
				{Name: c.Name, Type: TypeA, Class: ClassNone},
				{Name: c.Name, Type: TypeAAAA, Class: ClassNone},
			},
			Changes: []RR{{Name: c.Name, Type: TypeDHCID, Class: ClassAny}},
		}
	case Point:
		return Message{Changes: []RR{
			{Name: c.Pointer, Type: TypePTR, Class: ClassAny},
			{Name: c.Pointer, Type: TypePTR, Class: ClassIN, TTL: c.TTL, Data: wire(c.Name)},
		}}
	case Unpoint:
		return Message{Changes: []RR{{Name: c.Pointer, Type: TypePTR, Class: ClassNone, Data: wire(c.Name)}}}
	default:
		return Message{}
	}
}

// records returns the records that the name should have for the address's family.
func (c *Course) records() []RR {
	var out []RR
	for _, a := range append([]netip.Addr{c.Addr}, c.Beside...) {
		out = append(out, RR{Name: c.Name, Type: typeOf(a), Class: ClassIN, TTL: c.TTL, Data: string(a.AsSlice())})
	}
	if c.Zone.DHCID {
		out = append(out, c.dhcid(c.TTL))
	}
	return out
}

func (c *Course) dhcid(ttl uint32) RR {
	return RR{Name: c.Name, Type: TypeDHCID, Class: ClassIN, TTL: ttl, Data: DHCID(c.Owner, c.Name)}
}

// replaceable returns the prerequisites under which the client may take an existing name (RFC 4703 §5.3). An
// alias is always excluded, because servers silently ignore an address record that is added to an alias.
func (c *Course) replaceable() []RR {
	needs := []RR{
		{Name: c.Name, Type: TypeAny, Class: ClassAny},
		{Name: c.Name, Type: TypeCNAME, Class: ClassNone},
	}
	switch {
	case c.overwrites(), !c.Zone.DHCID:
		needs = append(needs, RR{Name: c.Name, Type: TypeNS, Class: ClassNone}) // an apex or a delegation
		for _, t := range []Type{TypeA, TypeAAAA} {
			needs = append(needs, c.unchanged(t)...)
		}
	case c.Zone.Conflict == config.ConflictFirst || c.Refresh:
		needs = append(needs, c.dhcid(0))
	default:
		needs = append(needs, RR{Name: c.Name, Type: TypeDHCID, Class: ClassAny})
	}
	return needs
}

// unchanged returns prerequisites that hold if the records of a type are still those that were queried.
func (c *Course) unchanged(t Type) (needs []RR) {
	for _, a := range c.seen {
		if typeOf(a) == t {
			needs = append(needs, RR{Name: c.Name, Type: t, Class: ClassIN, Data: string(a.AsSlice())})
		}
	}
	if needs == nil {
		needs = []RR{{Name: c.Name, Type: t, Class: ClassNone}}
	}
	return needs
}

// probeName is the name that a probe removes. No client has it, because host names contain no underscore.
const probeName = "_port67-check"

// Probe returns an update that tests whether a server accepts updates for z. It removes records that do not
// exist, so the zone and its serial number do not change.
func Probe(z *config.Zone) (m Message) {
	types := []Type{TypeA}
	if strings.HasSuffix(z.Name, ".arpa") {
		types = []Type{TypePTR}
	} else if z.DHCID {
		types = append(types, TypeDHCID)
	}
	for _, t := range types {
		m.Changes = append(m.Changes, RR{Name: probeName + "." + z.Name, Type: t, Class: ClassAny})
	}
	return m
}
