package ddns

import (
	"net/netip"
	"slices"

	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/zone"
)

// Action is the kind of a Change.
type Action uint8

// The actions. The first two apply to the forward zone, the others to the reverse zone.
const (
	AddForward Action = iota + 1
	RemoveForward
	AddReverse
	RemoveReverse
)

// Change is the addition or removal of an address's name in one zone.
type Change struct {
	Config *config.Compiled // for its pools and reservations
	Zone   *config.Zone
	Action Action
	Name   string
	Addr   netip.Addr
	// Beside lists the other addresses of the same family to which the name should resolve.
	Beside []netip.Addr
	// Ours lists all addresses that the cluster may already have written for the name.
	Ours []netip.Addr
	// Owner is the client whose DHCID record marks the name.
	Owner lease.Key
	// Refresh is true if the client has had the name for a while. A refresh never takes the name from another
	// owner.
	Refresh bool
	// Pointer is the name of the PTR record, for the reverse actions.
	Pointer string
	TTL     uint32
}

// Step is the next message of a Change, or its final result.
type Step uint8

// The steps, followed by the results.
const (
	Look    Step = iota + 1 // query the name's addresses; only if no DHCID decides about the name
	Create                  // add a new name
	Replace                 // update an existing name
	Ask                     // query whether the name has a DHCID record
	Remove                  // remove the address from the name
	Clear                   // remove the DHCID record if it is the name's last record
	Point                   // write the PTR record
	Unpoint                 // remove the PTR record

	Stands // result: the record is in the zone
	Gone   // result: the record is absent, or is not ours any more
	Taken  // result: another client has the name
	Static // result: the name was not written by a DHCP server, or belongs to a static address
)

// Code is the response code of a DNS server.
type Code uint16

// The response codes that concern names rather than servers or zones (RFC 2136 §2.2).
const (
	NoError  Code = 0
	NXDomain Code = 3 // the name does not exist
	YXDomain Code = 6 // the name exists
	YXRRSet  Code = 7 // records exist that must not exist
	NXRRSet  Code = 8 // required records do not exist
)

// OfName reports whether c is about the names in a message.
func (c Code) OfName() bool {
	return c == NoError || c == NXDomain || c == YXDomain || c == YXRRSet || c == NXRRSet
}

// Answer is a server's response to an update or a query.
type Answer struct {
	Code Code
	// Found holds the queried records of the name, in ClassIN. A record of TypeCNAME means that the name is
	// an alias.
	Found []RR
}

// addresses returns the addresses in the A and AAAA records of a.
func (a Answer) addresses() (out []netip.Addr) {
	for _, r := range a.Found {
		if at, ok := netip.AddrFromSlice([]byte(r.Data)); ok && (r.Type == TypeA || r.Type == TypeAAAA) {
			out = append(out, at)
		}
	}
	return out
}

// Course tracks the progress of a Change. All its messages are idempotent, so they may be sent again.
type Course struct {
	Change
	Step Step

	created, replaced bool // these steps were tried
	looks             int  // the number of answers to Look
	// seen holds the addresses in the last answer to Look.
	seen []netip.Addr
}

// Begin returns the Course of a Change, before its first message.
func Begin(c Change) Course {
	out := Course{Change: c}
	switch c.Action {
	case AddForward:
		switch {
		case c.overwrites():
			out.Step = c.beginOverwrite()
		case !c.Zone.DHCID:
			out.Step = Look
		case len(c.Ours) > 0:
			out.Step = Replace
		default:
			out.Step = Create
		}
	case RemoveForward:
		out.Step = Remove
	case AddReverse:
		out.Step = Point
	case RemoveReverse:
		out.Step = Unpoint
	}
	return out
}

// Done reports whether there is nothing more to send.
func (c *Course) Done() bool { return c.Step >= Stands }

// Refused returns the reason why the name cannot be written to the zone, or 0.
func (c *Course) Refused() zone.Reason {
	switch c.Step {
	case Taken:
		return zone.Taken
	case Static:
		return zone.Static
	default:
		return 0
	}
}

// Questions returns the record types to query, or nil if the step is an update.
func (c *Course) Questions() []Type {
	switch c.Step {
	case Look:
		return []Type{TypeA, TypeAAAA}
	case Ask:
		return []Type{TypeDHCID}
	default:
		return nil
	}
}

// After returns the Course after the answer to its step.
func (c Course) After(a Answer) Course {
	switch c.Step {
	case Look:
		c.looks++
		c.seen = a.addresses()
		c.Step = c.afterLook(a)
	case Create:
		c.Step = c.afterCreate(a.Code)
		c.created = true
	case Replace:
		c.Step = c.afterReplace(a.Code)
		c.replaced = true
	case Ask:
		c.Step = Static
		if slices.ContainsFunc(a.Found, func(r RR) bool { return r.Type == TypeDHCID }) {
			c.Step = Taken
		}
	case Remove:
		c.Step = Gone // Also if a prerequisite failed: the name is not ours any more.
		if a.Code == NoError && c.Zone.DHCID {
			c.Step = Clear
		}
	case Point:
		c.Step = Stands
	case Clear, Unpoint:
		c.Step = Gone
	}
	return c
}

func (c *Course) afterLook(a Answer) Step {
	if c.overwrites() {
		return c.afterOverwriteLook(a)
	}
	for _, r := range a.Found {
		at, ok := netip.AddrFromSlice([]byte(r.Data))
		if r.Type == TypeCNAME || !ok || !slices.Contains(c.Ours, at) {
			return Static
		}
	}
	if len(a.Found) == 0 {
		return Create
	}
	return Replace
}

func (c *Course) afterCreate(code Code) Step {
	switch {
	case code == NoError:
		return Stands
	case c.overwrites():
		return c.lookAgain()
	case !c.replaced && c.Zone.DHCID:
		return Replace
	default:
		return c.clash()
	}
}

func (c *Course) afterReplace(code Code) Step {
	switch {
	case code == NoError:
		return Stands
	case c.overwrites() && code != NXDomain:
		return c.lookAgain()
	case code == NXDomain, code == NXRRSet && !c.created && c.Zone.DHCID:
		// The name has been removed in the meantime, or has lost its DHCID record.
		return Create
	case code == YXRRSet:
		return Static // An alias.
	default:
		return c.clash()
	}
}

// clash returns the step that determines why the client cannot have the name.
func (c *Course) clash() Step {
	if c.Zone.DHCID {
		return Ask
	}
	return Static
}
