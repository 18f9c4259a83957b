// Package receiver holds the replicated data about event receivers: the delivery position and the current
// error of each receiver, and the keys that it shares with the cluster.
//
// The configuration lists the receivers. The leader sends them the events and records their positions in the
// log, so that the next leader resumes from there.
//
//	receiver.go  the state and the key of one receiver
//	table.go     all receivers
//
// This package is pure.
package receiver

import (
	"fmt"

	"port67/storage/lease"
)

// Place is the delivery position of a receiver. Events from the log have a log position. Other events are
// tracked in separate fields.
type Place struct {
	Index   uint64 // the log entry of the last event, and the event's ordinal within it
	Ordinal uint32
	// Lapsed is the time up to which lease expiries have been delivered.
	Lapsed lease.Instant
	// Alarms is the number of alarm starts and ends that have been delivered.
	Alarms uint64
}

// WholeEntry is the Ordinal of a Place after all events of its entry.
const WholeEntry = ^uint32(0)

// before reports whether p is before q in the log.
func (p Place) before(q Place) bool {
	return p.Index < q.Index || p.Index == q.Index && p.Ordinal < q.Ordinal
}

// Alarm is an alarm that a receiver was notified of. The receiver is also notified when the alarm ends.
type Alarm struct{ Subject, Text string }

// Receiver is the state of one receiver.
type Receiver struct {
	Name string // as in the configuration
	Place
	Alarms []Alarm // sorted by subject
	// Why explains to operators why the receiver does not accept events, and Since is when that began. Why is
	// empty while delivery works.
	Why   string
	Since lease.Instant
	// Stopped is true if the receiver has asked for no more events. An operator can resume the delivery.
	Stopped bool
	// Dropped is the number of events that were not delivered, because the receiver refused them or no node
	// had them any more.
	Dropped uint64
}

// Key holds the credentials that the cluster shares with a receiver. Empty fields are unset.
type Key struct {
	Receiver string // the receiver's name in the configuration
	// Secrets sign webhooks, newest first. The previous secret also signs, so that a receiver can switch to
	// the new one at any time.
	Secrets [][]byte
	// Authorization is the value of the Authorization header.
	Authorization string
	// Authority holds PEM certificates, one of which must have signed the receiver's certificate.
	Authority []byte
}

// The limits of a Key. The limits of a secret come from the Standard Webhooks specification.
const (
	SecretLenMin = 24
	SecretLenMax = 64

	secretsMax          = 2
	authorizationLenMax = 4096
	authorityLenMax     = 64 << 10
)

// Wrong returns why k is invalid, or "" if it is valid.
func (k *Key) Wrong() string {
	switch {
	case k.Receiver == "":
		return "the receiver is missing: specify its name from event-receivers in the configuration"
	case len(k.Secrets) > secretsMax:
		return "too many secrets"
	case len(k.Authorization) > authorizationLenMax:
		return fmt.Sprintf("the authorization has %d bytes: at most %d are allowed",
			len(k.Authorization), authorizationLenMax)
	case len(k.Authority) > authorityLenMax:
		return fmt.Sprintf("the certificates have %d bytes: at most %d are allowed; only the issuer of the "+
			"receiver's certificate is needed", len(k.Authority), authorityLenMax)
	}
	for _, r := range k.Authorization {
		if r < ' ' || r > '~' {
			return "the authorization contains a line break or another character that is not allowed in a header"
		}
	}
	for _, s := range k.Secrets {
		if len(s) < SecretLenMin || len(s) > SecretLenMax {
			return fmt.Sprintf("the secret has %d bytes: it must have %d to %d", len(s), SecretLenMin, SecretLenMax)
		}
	}
	return ""
}
