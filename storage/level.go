package storage

import (
	"fmt"

	"port67/internal/feature"
	"port67/storage/access"
	"port67/storage/config"
)

// The command finalize --level N succeeds if N is already in force, so scripts can repeat it.
// Without --level, having nothing to finalize is an error, because the operator expected a change.

// Level is the highest feature level that this software can read. An entry is written only when every member
// can read it (safety: a version fence), and Apply changes its behaviour only when every member supports the
// change. Package internal/feature lists the features of each level.
const Level uint32 = feature.Latest

// before reports whether the cluster does not have feature f yet, so that the rule from before f applies.
// Today's rule stands in line, and the old rule is the exception (design/cluster.md#feature-levels).
func (s *State) before(f uint32) bool { return s.level < f }

// commandLevels has a row for each kind of command, and a row for each field or value that came later than
// its kind. A command needs the highest level of all rows that match it, so the order of the rows does not
// matter. The keys of a configuration name their feature in config.Key.Since.
var commandLevels = append(levelsOfKinds(), []levelRow{
	{feature.IPv6, "IPv6", forIA},
	when(feature.LargeConfigs, "a text of more than 4 MiB", SetConfig.large),
	whenClient(feature.VaryingIDs, "a varying client identifier", func(c Client) bool { return c.Varies }),
	whenClient(feature.Names, "a client that wants no name", func(c Client) bool { return c.Unnamed }),
	when(feature.Arrivals, "an arrival", func(c Release) bool { return c.XID != 0 || c.Heard|c.Knew != 0 }),
	when(feature.Arrivals, "an arrival", func(c Decline) bool { return c.Heard|c.Knew != 0 }),
	when(feature.RecoveryProbes, "probing after a recovery", func(c EndRecovery) bool { return c.Probe }),

	whenClient(feature.Clients, "an IA that replaces another IA", func(c Client) bool { return c.Succeeds }),
	when(feature.Restore, "the wall time of a checkpoint", func(c Checkpoint) bool { return c.Wall != 0 }),

	when(feature.Authorities, "the authority of a client certificate",
		func(c AddAPIToken) bool { return c.Token.Authority != [32]byte{} }),
	when(feature.Makers, "the parent of a login",
		func(c AddAPIToken) bool { return c.Token.Parent != [32]byte{} }),
	when(feature.Makers, "the makers of a join token", func(c AddToken) bool { return len(c.Makers) > 0 }),
	when(feature.Sources, "a reservation source", ChangeReservations.bySource),
	when(feature.FirmLeases, "a conditional deletion", func(c DeleteLease) bool { return c.Seen != Stage{} }),
	when(feature.Rooms, "a room or a witness", func(c Found) bool { return c.Node.placed() }),
	when(feature.Rooms, "a room or a witness", func(c PutNode) bool { return c.Node.placed() }),
	when(feature.Rooms, "a room or a witness", func(c UseToken) bool { return c.Node.placed() }),
	when(feature.Rooms, "a room or a witness", func(c ReplaceNode) bool { return c.Node.placed() }),
	when(feature.NodeAddresses6, "a node with IPv6", func(c Found) bool { return c.Node.hasIPv6() }),
	when(feature.NodeAddresses6, "a node with IPv6", func(c PutNode) bool { return c.Node.hasIPv6() }),
	when(feature.NodeAddresses6, "a node with IPv6", func(c UseToken) bool { return c.Node.hasIPv6() }),
	when(feature.NodeAddresses6, "a node with IPv6", func(c ReplaceNode) bool { return c.Node.hasIPv6() }),

	when(feature.TakeOverRecovery, "the search for old nodes", func(c RemoveNode) bool { return c.Sought }),

	when(feature.Recoveries, "the return after a take-over",
		func(c EndRecovery) bool { return c.TookOver != 0 }),
	when(feature.DrainCauses, "the cause of a drain", func(c DrainNode) bool { return c.Cause != 0 }),
	when(feature.Dates, "a renewal that is only recorded", func(c Extend) bool { return c.OnlyEvent }),

	when(feature.NameClaims, "a claim to a name", func(c Extend) bool { return c.Booted != 0 }),

	whenClient(feature.Cards, "a clone", func(c Client) bool { return c.Clone }),
	whenClient(feature.HeldMoves, "an offer that is in use", func(c Client) bool { return c.OfferInUse }),
	when(feature.Cards, "a quarantine for all cards", func(c Decline) bool { return c.ByOperator }),

	when(feature.VendorClasses, "a vendor class", func(c Bind) bool { return c.VendorClass != "" }),
	when(feature.VendorClasses, "a vendor class", func(c Extend) bool { return c.VendorClass != "" }),

	when(feature.Minorities, "a new member after a take-over", func(c ReplaceNode) bool { return c.Outdone }),
	when(feature.Parts, "a part", SetConfig.usesParts),
	when(feature.Parts, "a part", func(c NoteFile) bool { return c.Part != "" }),
	when(feature.Parts, "a part", func(c NoteSync) bool { return c.Part != "" }),
	when(feature.Parts, "an account with parts", func(c PutAccount) bool { return len(c.Account.Parts) > 0 }),
}...)

// levelRow gives a feature level to the commands that match. what names the feature in a refusal.
type levelRow struct {
	level   uint32
	what    string
	matches func(Command) bool
}

func levelsOfKinds() (rows []levelRow) {
	for _, k := range commandKinds {
		rows = append(rows, k.levelRow)
	}
	return rows
}

// when returns the row for the commands of type C that use a feature.
func when[C Command](level uint32, what string, uses func(C) bool) levelRow {
	return levelRow{level, what, func(c Command) bool { _, ok := c.(C); return ok && uses(c.(C)) }}
}

// whenClient returns the row for the commands whose Client uses a feature.
func whenClient(level uint32, what string, uses func(Client) bool) levelRow {
	return levelRow{level, what, func(c Command) bool {
		switch c := c.(type) {
		case Offer:
			return uses(c.Client)
		case Bind:
			return uses(c.Client)
		case TakeLease:
			return uses(c.Client)
		}
		return false
	}}
}

// forIA reports whether c is for an IA or a prefix. An IPv6 address alone needs no higher level, because no
// client can have it below feature.IPv6.
func forIA(c Command) bool {
	switch c := c.(type) {
	case Offer:
		return c.Client.Key.IsIA() || c.Bits > 0
	case Bind:
		return c.Client.Key.IsIA() || c.Bits > 0
	case TakeLease:
		return c.Client.Key.IsIA() || c.Bits > 0
	case Extend:
		return c.Key.IsIA() || c.Bits > 0
	case Release:
		return c.Key.IsIA() || c.Bits > 0
	case Decline:
		return c.Key.IsIA()
	case DeleteLease:
		return c.Client.IsIA() || c.Bits > 0
	case ReleaseLease:
		return c.Client.IsIA() || c.Bits > 0
	}
	return false
}

// requirement is a feature level, and the feature that needs it. It only rises.
type requirement struct {
	level uint32
	what  string
}

func (n *requirement) raise(level uint32, what string) {
	if level > n.level {
		*n = requirement{level, what}
	}
}

// requirementOf returns the highest level among all features that c and its parts use, but at least
// floor. A high floor saves the tests of most rows.
func requirementOf(c Command, floor uint32) (n requirement) {
	audited, _ := c.(Audited)
	c = Bare(c)
	for _, row := range commandLevels {
		if row.level > n.level && row.matches(c) {
			n.raise(max(row.level, floor), row.what)
		}
	}
	if n.level == 0 {
		return requirement{^uint32(0), "an unknown kind of command"}
	}
	if audited.Diff != (access.Stored{}) {
		n.raise(feature.AuditDiffs, "an audit record with old and new values")
	}
	switch c := c.(type) {
	case SetConfig:
		if a := c.Ahead; a != nil && a.of == c.Config {
			n.raise(a.needs.level, a.needs.what)
		} else if c.Config != nil {
			n.raise(c.Config.Level())
		}
	case ChangeReservations:
		r := new(config.Reservation)
		for i := range c.Changes {
			r.Load(&c.Changes[i].Record)
			n.raise(r.Level(), "a field of this reservation")
			if len(c.Changes[i].Record.Options) > 0 {
				n.raise(feature.RecordOptions, "an option of a reservation outside the configuration")
			}
			if len(c.Changes[i].Record.Extras) > 0 {
				n.raise(feature.AddedHosts, "a setting of a reservation outside the configuration")
			}
		}
	case Batch:
		for _, part := range c.Commands {
			of := requirementOf(part, floor)
			n.raise(of.level, of.what)
		}
	}
	return n
}

// MinLevel returns the feature level that a member needs to read c, or the maximum uint32 for an unknown
// kind.
func MinLevel(c Command) uint32 { return requirementOf(c, 0).level }

// Beyond returns the Result of c if not all members of a cluster at that feature level can read c. Such a
// command is not written to the log (P16).
func Beyond(c Command, level uint32) (r Result, yes bool) {
	n := requirementOf(c, level)
	if n.level <= max(level, feature.First) {
		return Result{}, false
	}
	return refuse(WrongLevel, fmt.Sprintf("%s needs feature level %d, but the cluster is at %d: upgrade all "+
		"nodes to this release, then run dhcpctl cluster upgrade finalize", n.what, n.level, level)), true
}

// Beyond is the function Beyond for c.
func (c SetConfig) Beyond(level uint32) (r Result, yes bool) { return Beyond(c, level) }

// large reports whether the text of c is too long for the releases below feature.LargeConfigs.
func (c SetConfig) large() bool { return len(c.Source) > sourceLenMaxLevel2 }
