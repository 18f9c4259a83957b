// Package outcome defines the keywords for how an exchange with a client ends, for all protocols. They appear
// in logs, metrics and explanations. Code that decides about a message returns an Outcome if the client gets
// no answer, and 0 if the exchange continues.
//
//	outcome.go words.go  the outcomes, and what each means for an operator
//	irregularity.go      defects of messages that are served anyway
//	limit.go             the rate limits that can drop a message
//	sendfault.go         the reasons why a reply does not leave the node
//
// A client gets the outcome no_open_pool if no pool is open to it, and "exhausted" if its open pools are
// full, even if the pools of other classes are not. Only the second case is solved by more addresses, and the
// first is often intended.
//
// If one of a client's pools is closed after a restore, the outcome is "recovering", because more addresses
// would not help. Apply still refuses such a client as exhausted, so the answering node corrects the outcome
// afterwards, and nodes of all releases reach the same state.
//
// This package is pure.
package outcome

import (
	"fmt"
	"strings"
)

// Outcome is the result of an exchange. Its keyword is used in logs, as a metric label and as a heading in
// docs/outcomes.md. The constants below are the only outcomes. The zero Outcome means that the exchange has
// not ended.
type Outcome uint8

// The outcomes. A further outcome goes to the end, so that the other outcomes keep their values.
const (
	Offered Outcome = iota + 1
	Acknowledged
	Renewed
	RenewedWithoutQuorum
	Denied
	Informed
	Confirmed
	Released
	Declined
	AddressNotNeeded
	LeaseQueryAnswered
	AnsweredByBOOTP

	HandledElsewhere
	OtherServer
	UnicastIgnored
	Filtered
	Duplicate
	BOOTPUnserved
	ShortRequest
	NoBootFile
	RateLimited
	TooEarly

	Exhausted
	ExhaustedTold
	AddressesInUse
	UnknownLink
	UnknownRelay
	UntrustedRelay
	RelayInfoAlone
	NoConfig
	NoIdentifier
	OutOfTouch
	NoQuorum
	Uncertain
	Overloaded
	TooOld

	OverLimit
	HolderWaits
	UnknownClient
	DeniedOffLink
	RefusedUnheard
	TooManyDeclines
	Reconfigured

	NoIdentity
	NothingAsked
	NotHolder
	WrongSource
	OffLink
	NotForServers
	TooManyHops
	Malformed

	AnsweredByRARP
	LeftToOthers
	NotReserved
	ReservedElsewhere
	ReservedButHeld
	TooMany

	LeaseQueryNotRelayed
	LeaseQueryNotAllowed
	LeaseQueryUnclear
	LeaseQueryNotReady
	LeaseQueryAborted
	LeaseQueryBehind

	RenewedWhenAsked
	AskedInVain
	CannotBeAsked

	SendFailed
	Panicked

	NoOpenPool
	NoOpenPoolTold
	Recovering
	RecoveringTold
	ServedAlone
	NewIdentity
)

// String returns the keyword of o, in snake case.
func (o Outcome) String() string {
	if o == 0 || int(o) >= len(outcomes) {
		return fmt.Sprintf("outcome_%d", uint8(o))
	}
	return outcomes[o].word
}

// All returns all outcomes, in the order in which docs/outcomes.md describes them.
func All() []Outcome {
	all := make([]Outcome, 0, len(outcomes)-1)
	for o := range len(outcomes) - 1 {
		switch o := Outcome(o + 1); o {
		case ExhaustedTold:
			all = append(all, o, NoOpenPool, NoOpenPoolTold, Recovering, RecoveringTold)
		case OutOfTouch:
			all = append(all, o, NewIdentity)
		case RenewedWithoutQuorum:
			all = append(all, o, ServedAlone)
		case NoOpenPool, NoOpenPoolTold, Recovering, RecoveringTold, ServedAlone, NewIdentity:
		default:
			all = append(all, o)
		}
	}
	return all
}

// Meaning returns the description of o.
func (o Outcome) Meaning() string { return outcomes[o].is }

// Remedy returns what an operator should do about o.
func (o Outcome) Remedy() string {
	if o.NeedsNothing() {
		return strings.TrimSpace("Nothing. " + o.Advice())
	}
	return o.Advice()
}

// Advice returns the remedy without the statement that nothing has to be done. It may be empty.
func (o Outcome) Advice() string { return outcomes[o].do }

// NeedsNothing reports whether o requires no action, provided that the configuration is as intended.
func (o Outcome) NeedsNothing() bool {
	switch o {
	case Offered, Acknowledged, Renewed, Confirmed, Informed, Released, AddressNotNeeded,
		LeaseQueryAnswered, AnsweredByBOOTP, HandledElsewhere, UnicastIgnored, Filtered, BOOTPUnserved,
		ShortRequest, TooEarly, OverLimit, HolderWaits, DeniedOffLink, Reconfigured, AnsweredByRARP,
		LeftToOthers, NotReserved, LeaseQueryNotReady, RenewedWhenAsked, CannotBeAsked:
		return true
	}
	return false
}

// LacksAddress reports whether a client was left without an address because no pool has one for it.
func (o Outcome) LacksAddress() bool {
	return o == Exhausted || o == ExhaustedTold || o == NoOpenPool || o == NoOpenPoolTold ||
		o == Recovering || o == RecoveringTold
}

// NeedsAttention reports whether an operator should investigate at once when an exchange ends in o,
// regardless of what the client sent.
func (o Outcome) NeedsAttention() bool {
	switch o {
	case Exhausted, ExhaustedTold, AddressesInUse, UnknownLink, UnknownRelay, NoConfig, NoIdentifier, OutOfTouch,
		NoQuorum, RenewedWithoutQuorum, TooManyDeclines, ReservedButHeld, OverLimit, SendFailed, NoOpenPool,
		NoOpenPoolTold, Recovering, RecoveringTold, ServedAlone, NewIdentity, UntrustedRelay:
		return true
	}
	return false
}
