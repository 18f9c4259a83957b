package storage

import (
	"encoding/binary"

	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/receiver"
)

// receiverNotesMax is the maximum number of receivers in one NoteReceivers.
const receiverNotesMax = 64

type (
	// NoteReceivers stores the progress and the problems of event receivers. Progress that is behind the stored
	// progress changes nothing. This and the following commands need feature level 3.
	NoteReceivers struct{ Receivers []receiver.Receiver }

	// PutReceiverKey stores the fields that are set in Key, and keeps the other fields of an existing key.
	PutReceiverKey struct{ Key receiver.Key }

	// DeleteReceiverKey deletes the key of a receiver.
	DeleteReceiverKey struct{ Receiver string }

	// ResumeReceiver resumes delivery to a receiver that asked for no more events, from where delivery stopped.
	ResumeReceiver struct{ Receiver string }
)

func (NoteReceivers) command()     {}
func (PutReceiverKey) command()    {}
func (DeleteReceiverKey) command() {}
func (ResumeReceiver) command()    {}

// changeReceivers applies the commands for event receivers.
func (s *State) changeReceivers(c Command) Result {
	if r, beyond := Beyond(c, s.level); beyond {
		return r
	}
	switch c := c.(type) {
	case NoteReceivers:
		if len(c.Receivers) > receiverNotesMax {
			return refuse(Internal, "too many receivers at once")
		}
		for _, r := range c.Receivers {
			s.receivers.Note(r)
		}
	case PutReceiverKey:
		if why := s.receivers.PutKey(c.Key); why != "" {
			return refuse(BadKey, why)
		}
	case DeleteReceiverKey:
		s.receivers.DeleteKey(c.Receiver)
	case ResumeReceiver:
		if !s.receivers.Resume(c.Receiver) {
			return refuse(NoSuchReceiver,
				"there is no receiver "+c.Receiver+" under event-receivers in the configuration")
		}
	}
	s.receiversDigest.changed()
	return Result{}
}

// followReceivers updates the receivers for a configuration that is about to take effect. A new receiver gets
// the events from then on.
func (s *State) followReceivers(updated *config.Config) {
	if len(updated.Receivers) == 0 && len(s.receivers.Receivers) == 0 {
		return
	}
	at := make(map[string]string)
	if s.config != nil {
		for i := range s.config.Config.Receivers {
			r := &s.config.Config.Receivers[i]
			at[r.Name] = r.Target()
		}
	}
	var names, moved []string
	for i := range updated.Receivers {
		r := &updated.Receivers[i]
		names = append(names, r.Name)
		if at[r.Name] != r.Target() {
			moved = append(moved, r.Name)
		}
	}
	s.receivers.Follow(names, moved, s.receiverStart())
	s.receiversDigest.changed()
}

// receiverStart returns the position of a new receiver, which is after all events of the current entry.
func (s *State) receiverStart() receiver.Place {
	return receiver.Place{Index: s.index, Ordinal: receiver.WholeEntry, Lapsed: s.clock}
}

// Receivers returns the progress of the event receivers, sorted by name. The caller must not modify it.
func (v View) Receivers() []receiver.Receiver { return v.s.receivers.Receivers }

// ReceiverKey returns the key of an event receiver. The caller must not modify it.
func (v View) ReceiverKey(name string) (receiver.Key, bool) { return v.s.receivers.Key(name) }

// ReceiverKeys returns the keys of all event receivers, sorted by receiver. The caller must not modify them.
func (v View) ReceiverKeys() []receiver.Key { return v.s.receivers.Keys }

// appendReceivers appends the state of the receivers. Like appendZones, it includes the secrets.
func appendReceivers(b []byte, t *receiver.Table) []byte {
	b = binary.AppendUvarint(b, uint64(len(t.Receivers)))
	for i := range t.Receivers {
		r := &t.Receivers[i]
		b = binary.AppendUvarint(appendText(b, r.Name), r.Index)
		b = binary.AppendUvarint(b, uint64(r.Ordinal))
		b = binary.AppendVarint(b, int64(r.Lapsed))
		b = binary.AppendUvarint(b, r.Place.Alarms)
		b = binary.AppendUvarint(b, uint64(len(r.Alarms)))
		for _, a := range r.Alarms {
			b = appendText(appendText(b, a.Subject), a.Text)
		}
		b = binary.AppendVarint(appendText(b, r.Why), int64(r.Since))
		b = binary.AppendUvarint(appendBool(b, r.Stopped), r.Dropped)
	}
	b = binary.AppendUvarint(b, uint64(len(t.Keys)))
	for i := range t.Keys {
		k := &t.Keys[i]
		b = binary.AppendUvarint(appendText(b, k.Receiver), uint64(len(k.Secrets)))
		for _, secret := range k.Secrets {
			b = appendText(b, secret)
		}
		b = appendText(appendText(b, k.Authorization), k.Authority)
	}
	return b
}

func (p *parser) receivers() (t receiver.Table) {
	for range p.count() {
		r := receiver.Receiver{Name: p.text(), Place: receiver.Place{
			Index: p.uvarint(), Ordinal: uint32(p.uvarint()), Lapsed: lease.Instant(p.varint()), Alarms: p.uvarint(),
		}}
		for range p.count() {
			r.Alarms = append(r.Alarms, receiver.Alarm{Subject: p.text(), Text: p.text()})
		}
		r.Why, r.Since, r.Stopped, r.Dropped = p.text(), lease.Instant(p.varint()), p.bool(), p.uvarint()
		t.Receivers = append(t.Receivers, r)
	}
	for range p.count() {
		k := receiver.Key{Receiver: p.text()}
		for range p.count() {
			k.Secrets = append(k.Secrets, p.octets())
		}
		k.Authorization, k.Authority = p.text(), p.octets()
		t.Keys = append(t.Keys, k)
	}
	return t
}
