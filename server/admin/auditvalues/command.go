// Package auditvalues derives the old and new values of an audit record from a command and the state that the
// command is about to change.
//
//	command.go        finds the objects that a command changes
//	configuration.go  the differences between two configurations
//	reservation.go    the fields of a reservation outside the configuration
//	values.go         the fields of accounts, tokens, keys and leases
//
// The node that is called derives the values from the command and its own copy of the state, and sends them
// in Audited. The values of a configuration come from the tables of keys, and those of a reservation from its
// table of fields. Apply only stores the text, and fills in the addresses that it has chosen. If Apply
// derived the values, every node would compare large configurations while clients wait, and every new wording
// would need a feature level. The price is that a change without an expected revision records an outdated old
// value if another change overtakes it.
//
// A single value is cut at 1 KiB. Passwords, keys, and everything after the host in the URL of a receiver or
// a source are hidden. So are labels that look like secrets.
//
// This package is a shell.
package auditvalues

import (
	"crypto/rand"
	"net/netip"
	"strconv"

	"port67/storage"
	"port67/storage/access"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/receiver"
	"port67/storage/reservation"
)

// Reader calls a function with the state locked.
type Reader func(func(storage.View))

// Of returns what c would change. It compares large objects without the lock.
func Of(read Reader, c storage.Command) access.Stored {
	var d access.Diff
	var conf *config.Config
	var book *reservation.Book
	read(func(v storage.View) {
		if v.Config() != nil {
			conf = v.Config().Config
		}
		book = v.Reservations().Copy()
		addAccess(&d, v, c)
		addKeys(&d, v, c)
		addLeases(&d, v, c)
	})
	switch c := c.(type) {
	case storage.SetConfig:
		addConfig(&d, conf, &c)
	case storage.ChangeReservations:
		addRecords(&d, conf, book, c.Changes)
	}
	return access.Stored{Text: d.Encode(), Restricted: d.Salt != ""}
}

// addAccess adds the change of an account or a token. Only administrators may list these, so d gets a salt.
func addAccess(d *access.Diff, v storage.View, c storage.Command) {
	book := v.Accounts()
	switch c := c.(type) {
	case storage.PutAccount:
		old, had := book.Account(c.Account.Name)
		add(d, "account "+c.Account.Name, only(had, accountValues(&old)), accountValues(&c.Account))
	case storage.DeleteAccount:
		old, had := book.Account(c.Name)
		add(d, "account "+c.Name, only(had, accountValues(&old)), nil)
		for _, t := range book.Tokens() {
			if t.Account == c.Name && !t.Session {
				add(d, "token "+t.ID(), tokenValues(&t), nil)
			}
		}
	case storage.AddAPIToken:
		add(d, "token "+c.Token.ID(), nil, tokenValues(&c.Token))
	case storage.RevokeAPIToken:
		old, had := book.Token(c.Hash)
		add(d, "token "+old.ID(), only(had, tokenValues(&old)), nil)
	default:
		return
	}
	d.Salt = rand.Text()
}

// addKeys adds the change of a key, of a source, or of the feature level.
func addKeys(d *access.Diff, v storage.View, c storage.Command) {
	switch c := c.(type) {
	case storage.PutZoneKey:
		old, had := v.ZoneKey(c.Key.Name)
		add(d, "zone key "+c.Key.Name, only(had, zoneKeyValues(&old)), zoneKeyValues(&c.Key))
	case storage.DeleteZoneKey:
		old, had := v.ZoneKey(c.Name)
		add(d, "zone key "+c.Name, only(had, zoneKeyValues(&old)), nil)
	case storage.PutReceiverKey:
		old, had := v.ReceiverKey(c.Key.Receiver)
		merged := receiver.Table{Keys: v.ReceiverKeys()} // The command has only the new parts of the key.
		merged.PutKey(c.Key)
		next, _ := merged.Key(c.Key.Receiver)
		add(d, "receiver key "+c.Key.Receiver, only(had, receiverKeyValues(&old)), receiverKeyValues(&next))
	case storage.DeleteReceiverKey:
		old, had := v.ReceiverKey(c.Receiver)
		add(d, "receiver key "+c.Receiver, only(had, receiverKeyValues(&old)), nil)
	case storage.PutSourceKey:
		old, none := v.Source(c.Name).Key, storage.SourceKey{}
		add(d, "source key "+c.Name, only(old != none, sourceKeyValues(&old)),
			only(c.Key != none, sourceKeyValues(&c.Key)))
	case storage.PauseSource:
		Switch(d, "source "+c.Name, "paused", v.Source(c.Name).Paused, c.Paused)
	case storage.NoteSync:
		Switch(d, "sync", "known", v.Part(c.Part).Sync() != storage.SyncState{}, !c.Forget)
	case storage.SetLevel:
		level := func(n uint32) []value { return []value{{name: "feature level", text: strconv.Itoa(int(n))}} }
		add(d, "cluster", level(v.Level()), level(c.Level))
	}
}

// addLeases adds an operator's change of leases.
func addLeases(d *access.Diff, v storage.View, c storage.Command) {
	becomes := func(a netip.Addr, status lease.Status) {
		l, _ := v.Lease(a)
		l.Addr = a
		add(d, leaseName(&l), []value{{name: "status", text: l.StatusAt(v.Clock()).String()}},
			[]value{{name: "status", text: status.String()}})
	}
	switch c := c.(type) {
	case storage.ReleaseLease:
		becomes(c.Addr, lease.Released)
	case storage.Decline:
		becomes(c.Addr, lease.Declined)
	case storage.Conflict:
		becomes(c.Addr, lease.Declined)
	case storage.DeleteLease:
		if l, had := v.Lease(c.Addr); had {
			DeletedLease(d, &l, v.Clock())
		}
	case storage.ClearDeclined:
		for l := range v.Declined(netip.Addr{}) {
			switch {
			case c.Addr.IsValid() && c.Addr != l.Addr:
			case d.Full():
				d.Omitted++
			default:
				Switch(d, leaseName(&l), "in quarantine", true, false)
			}
		}
	}
}
