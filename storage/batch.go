package storage

import (
	"slices"

	"port67/internal/feature"
)

// Batch holds the commands for several IAs of one client message (RFC 8415 §18.2). It is one command, so that
// a crash cannot leave half of it, and one reply reports what one entry committed. It is not all or nothing,
// because each IA has its own status: the commands are applied in order, each as if it were alone, and
// Result.Parts has one result for each.
type Batch struct {
	Commands []Command // Offer, Bind, Release and Decline only
}

// BatchCommandsMax is the maximum number of commands in a Batch: two for each of up to 16 IAs in a message.
const BatchCommandsMax = 32

// batch carries out a Batch.
func (s *State) batch(c Batch) Result {
	if s.before(feature.IPv6) {
		return refuse(WrongLevel, needsLevel)
	}
	strange := slices.ContainsFunc(c.Commands, func(part Command) bool { return !joins(part) })
	if len(c.Commands) == 0 || len(c.Commands) > BatchCommandsMax || strange {
		return refuse(Internal,
			"joint: no commands, too many commands, or a command that does not come from a client's message")
	}
	r := Result{Parts: make([]Result, len(c.Commands))}
	for i, part := range c.Commands {
		r.Parts[i] = s.apply(part)
	}
	if s.before(feature.SingleEvents) {
		return r
	}
	markRepeats(c.Commands, r.Parts)
	return r
}

// markRepeats marks the results of Binds that grant the same lease as an earlier command. A renewal asks for
// its lease and for a replacement, which is usually that lease again.
func markRepeats(commands []Command, parts []Result) {
	for i := range parts {
		if _, binds := commands[i].(Bind); !binds || parts[i].Refusal != Granted || parts[i].Repeated {
			continue
		}
		l := &parts[i].Lease
		parts[i].Repeated = slices.ContainsFunc(parts[:i], func(earlier Result) bool {
			return earlier.Refusal == Granted && earlier.Lease.Addr == l.Addr && earlier.Lease.Client == l.Client
		})
	}
}

// joins reports whether c can be in a Batch.
func joins(c Command) bool {
	switch c.(type) {
	case Offer, Bind, Release, Decline:
		return true
	}
	return false
}

// Flat returns an entry and its results with each Batch replaced by its commands, for callers that need the
// effects and not the grouping. Without a Batch, it returns its arguments unchanged.
func Flat(e Entry, results []Result) (Entry, []Result) {
	isBatch := func(c Command) bool { _, ok := Bare(c).(Batch); return ok }
	if !slices.ContainsFunc(e.Commands, isBatch) {
		return e, results
	}
	flat, parts := Entry{At: e.At}, []Result(nil)
	for i, c := range e.Commands {
		j, ok := Bare(c).(Batch)
		switch {
		case !ok:
			flat.Commands, parts = append(flat.Commands, c), append(parts, results[i])
		case len(results[i].Parts) == len(j.Commands): // Otherwise the Batch was refused as a whole.
			flat.Commands = append(flat.Commands, j.Commands...)
			parts = append(parts, results[i].Parts...)
		}
	}
	return flat, parts
}
