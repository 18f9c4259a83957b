package logcodec

import (
	raftlogv1 "port67/proto/raftlog/v1"
	"port67/storage"
	"port67/storage/lease"
	"port67/storage/receiver"
)

// receiverCommand encodes the commands for event receivers.
func receiverCommand(m *raftlogv1.Command, c storage.Command) {
	switch c := c.(type) {
	case storage.NoteReceivers:
		notes := &raftlogv1.NoteReceivers{}
		for i := range c.Receivers {
			notes.Receivers = append(notes.Receivers, receiverNote(&c.Receivers[i]))
		}
		m.Kind = &raftlogv1.Command_NoteReceivers{NoteReceivers: notes}
	case storage.PutReceiverKey:
		k := &c.Key
		m.Kind = &raftlogv1.Command_PutReceiverKey{PutReceiverKey: &raftlogv1.PutReceiverKey{
			Receiver: []byte(k.Receiver), Secrets: k.Secrets, Authorization: []byte(k.Authorization),
			Authority: k.Authority,
		}}
	case storage.DeleteReceiverKey:
		m.Kind = &raftlogv1.Command_DeleteReceiverKey{DeleteReceiverKey: &raftlogv1.DeleteReceiverKey{
			Receiver: []byte(c.Receiver),
		}}
	case storage.ResumeReceiver:
		m.Kind = &raftlogv1.Command_ResumeReceiver{ResumeReceiver: &raftlogv1.ResumeReceiver{
			Receiver: []byte(c.Receiver),
		}}
	}
}

func receiverNote(r *receiver.Receiver) *raftlogv1.Receiver {
	out := &raftlogv1.Receiver{
		Name: []byte(r.Name), Index: r.Index, Ordinal: r.Ordinal, Lapsed: int64(r.Lapsed),
		AlarmsTold: r.Place.Alarms, Why: []byte(r.Why), Since: int64(r.Since), Stopped: r.Stopped,
		Dropped: r.Dropped,
	}
	for _, a := range r.Alarms {
		out.Alarms = append(out.Alarms, &raftlogv1.Alarm{Subject: []byte(a.Subject), Text: []byte(a.Text)})
	}
	return out
}

// receiverCommand decodes the commands for event receivers. It returns nil if m is of another kind.
func (d *decoder) receiverCommand(m *raftlogv1.Command) storage.Command {
	switch k := m.Kind.(type) {
	case *raftlogv1.Command_NoteReceivers:
		d.check("NoteReceivers", k.NoteReceivers)
		c := storage.NoteReceivers{}
		for _, r := range k.NoteReceivers.Receivers {
			c.Receivers = append(c.Receivers, d.receiverNote(r))
		}
		return c
	case *raftlogv1.Command_PutReceiverKey:
		c := k.PutReceiverKey
		d.check("PutReceiverKey", c)
		return storage.PutReceiverKey{Key: receiver.Key{
			Receiver: string(c.Receiver), Secrets: c.Secrets, Authorization: string(c.Authorization),
			Authority: c.Authority,
		}}
	case *raftlogv1.Command_DeleteReceiverKey:
		d.check("DeleteReceiverKey", k.DeleteReceiverKey)
		return storage.DeleteReceiverKey{Receiver: string(k.DeleteReceiverKey.Receiver)}
	case *raftlogv1.Command_ResumeReceiver:
		d.check("ResumeReceiver", k.ResumeReceiver)
		return storage.ResumeReceiver{Receiver: string(k.ResumeReceiver.Receiver)}
	}
	return nil
}

func (d *decoder) receiverNote(m *raftlogv1.Receiver) receiver.Receiver {
	d.check("Receiver", m)
	r := receiver.Receiver{
		Name: string(m.Name),
		Place: receiver.Place{
			Index: m.Index, Ordinal: m.Ordinal, Lapsed: lease.Instant(m.Lapsed), Alarms: m.AlarmsTold,
		},
		Why: string(m.Why), Since: lease.Instant(m.Since), Stopped: m.Stopped, Dropped: m.Dropped,
	}
	for _, a := range m.Alarms {
		d.check("Alarm", a)
		r.Alarms = append(r.Alarms, receiver.Alarm{Subject: string(a.Subject), Text: string(a.Text)})
	}
	return r
}
