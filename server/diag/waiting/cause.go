package waiting

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"port67/server/dhcp/outcome"
	"port67/storage"
	"port67/storage/config"
)

// Cause is a link, and a reason why clients there get no address from this node.
type Cause struct {
	// Outcome is the same for clients that were told and for clients that got no answer. It is Offered for
	// clients that ask again after an offer or an ACK.
	Outcome outcome.Outcome
	// Link is the name of the link. It is empty if the relay agent or its link was not accepted.
	Link string
	// Addr is the foreign server for OtherServer, and the address by which the relay agent names the link if
	// Link is empty. For Exhausted, it begins the first pool of clients to which only some pools are open.
	Addr netip.Addr
	// Prefixes is true if the clients are routers that get no prefix.
	Prefixes bool
}

// class says which of the devices with an outcome are a reason for an alarm.
type class uint8

const (
	// unexpected outcomes count for all devices that keep asking. Every outcome that is not listed is
	// unexpected, so a new outcome cannot be silent.
	unexpected class = iota
	// measured outcomes are a fault that the node has found itself, so one device is enough.
	measured
	// unprovided outcomes are intended for strangers, but not for devices that have had a lease there.
	unprovided
	// intended outcomes follow from a rule that names the device.
	intended
	// clusterwide outcomes follow from the condition of the cluster, which has alarms of its own.
	clusterwide
)

func classOf(o outcome.Outcome) class {
	switch o {
	case outcome.Exhausted, outcome.Recovering, outcome.AddressesInUse, outcome.NoIdentifier, outcome.SendFailed:
		return measured
	case outcome.NoOpenPool, outcome.UnknownLink, outcome.UnknownRelay, outcome.UntrustedRelay,
		outcome.BOOTPUnserved, outcome.ShortRequest, outcome.NoBootFile:
		return unprovided
	case outcome.Filtered:
		return intended
	case outcome.OutOfTouch, outcome.NoQuorum, outcome.Uncertain, outcome.NewIdentity, outcome.NoConfig:
		return clusterwide
	}
	return unexpected
}

// refusesLink reports whether o refuses every message that takes the same way, whoever its client is.
func refusesLink(o outcome.Outcome) bool {
	return o == outcome.UnknownLink || o == outcome.UnknownRelay || o == outcome.UntrustedRelay ||
		o == outcome.RelayInfoAlone
}

// Grants reports whether the reply of o gives its client an address.
func Grants(o outcome.Outcome) bool {
	switch o {
	case outcome.Acknowledged, outcome.Renewed, outcome.RenewedWithoutQuorum, outcome.ServedAlone,
		outcome.AnsweredByBOOTP:
		return true
	}
	return false
}

// countedAs returns the outcome of the Cause for o.
func countedAs(o outcome.Outcome) outcome.Outcome {
	switch o {
	case outcome.ExhaustedTold:
		return outcome.Exhausted
	case outcome.NoOpenPoolTold:
		return outcome.NoOpenPool
	case outcome.RecoveringTold:
		return outcome.Recovering
	}
	if Grants(o) {
		return outcome.Offered
	}
	return o
}

// GivesAddresses reports whether a link has a pool or a reservation.
func GivesAddresses(v storage.View, link *config.Link) bool {
	return slices.ContainsFunc(link.Subnets, func(s *config.CompiledSubnet) bool {
		inside := func(r config.Reservation) bool { return s.Prefix.Contains(r.Address) }
		return len(s.Pools)+len(s.Reserved) > 0 || v.Reservations().Within(s.Prefix) > 0 ||
			slices.ContainsFunc(v.Config().Config.Reservations, inside)
	})
}

// isOversight reports whether the configuration has addresses for the strangers of an unprovided cause, but
// refuses their relay agent, or their pool has just reached its until.
func isOversight(v storage.View, c Cause, classes []string, now time.Time) bool {
	link, linked := v.Config().Link(c.Link)
	if sub, ok := v.Config().SubnetOf(c.Addr); ok && !linked {
		link, linked = sub.Link, true
	}
	switch {
	case !linked:
		return false
	case c.Outcome == outcome.NoOpenPool:
		return hasJustClosed(link, c.Prefixes, classes, config.Moment(now.Unix()))
	}
	return (c.Outcome == outcome.UnknownRelay || c.Outcome == outcome.UntrustedRelay) && GivesAddresses(v, link)
}

// hasJustClosed reports whether a pool of addresses, or of prefixes, has been open to a client until a recent
// date.
func hasJustClosed(link *config.Link, prefixes bool, classes []string, now config.Moment) bool {
	isDated := func(name string) bool {
		_, _, dated := config.DatedClass(name)
		return dated
	}
	for _, s := range link.Subnets {
		for _, p := range s.Pools {
			for _, until := range [...]config.Moment{s.Until, p.Until} {
				if s.Delegates != prefixes || until > now || until <= now-knownFor {
					continue
				}
				then := append(slices.DeleteFunc(slices.Clone(classes), isDated), link.DatedClassesAt(until-1)...)
				if s.Open(then) && p.Open(then) {
					return true
				}
			}
		}
	}
	return false
}

// ownPool returns Cause.Addr for a client whose pools are full.
func ownPool(conf *config.Compiled, c Cause, classes []string) (first netip.Addr) {
	link, linked := conf.Link(c.Link)
	if !linked {
		return first
	}
	partial := false
	for _, s := range link.Subnets {
		for _, p := range s.Pools {
			switch {
			case s.Delegates != c.Prefixes:
			case s.Open(classes) && p.Open(classes):
				first = cmp.Or(first, p.Range.First)
			default:
				partial = true
			}
		}
	}
	if !partial {
		return netip.Addr{}
	}
	return first
}
