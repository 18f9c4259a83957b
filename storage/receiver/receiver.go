// Package receiver is what the cluster remembers of those to whom it sends events: how far each of them was
// told, what is wrong with it, and the keys that it shares with the cluster.
//
// The configuration says which receivers there are. Whoever leads tells them what happens, and notes how far
// they are in the log, so that the next leader goes on from there.
//
//	receiver.go  what is known of one receiver; its key
//	table.go     all of them
//
// This package is pure.
package receiver

import (
	"fmt"

	"port67/storage/lease"
)

// Place is how far a receiver was told what happened. The events of the log have a place there; those that
// are none of its entries are counted beside it.
type Place struct {
	Index   uint64 // the entry of the log in which the last event is, and which of its events that is
	Ordinal uint32
	// Lapsed is up to when leases that expired were told.
	Lapsed lease.Instant
	// Alarms is how many beginnings and ends of alarms were told.
	Alarms uint64
}

// WholeEntry is the Ordinal of a Place behind all events of its entry.
const WholeEntry = ^uint32(0)

// before says whether p is before q in the log.
func (p Place) before(q Place) bool {
	return p.Index < q.Index || p.Index == q.Index && p.Ordinal < q.Ordinal
}

// Alarm is one that a receiver knows of: it is told when it is over, too.
type Alarm struct{ Subject, Text string }

// Receiver is what is known of one receiver.
type Receiver struct {
	Name string // as in the configuration
	Place
	Alarms []Alarm // by subject
	// Why says for people why it does not take events, and Since from when on; empty if it does.
	Why   string
	Since lease.Instant
	// Stopped says that it wants no events any more. An operator lets it have them again.
	Stopped bool
	// Dropped is how many events it was not told, because it refused them or nobody knew them any more.
	Dropped uint64
}

// Key is what the cluster shares with a receiver. A field that is empty says nothing.
type Key struct {
	Receiver string // its name in the configuration
	// Secrets sign webhooks, the newest first. The one before signs as well, so that a receiver can change to
	// the new one at any time.
	Secrets [][]byte
	// Authorization is sent in the header of this name.
	Authorization string
	// Authority has the certificates, in PEM, by one of which the receiver's own is signed.
	Authority []byte
}

// The bounds of a Key. Those of a secret are from the specification Standard Webhooks.
const (
	SecretLenMin = 24
	SecretLenMax = 64

	secretsMax          = 2
	authorizationLenMax = 4096
	authorityLenMax     = 64 << 10
)

// Wrong says what is wrong with k; empty if nothing is.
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
