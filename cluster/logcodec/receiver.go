package logcodec

import (
	raftlogv1 "port67/proto/raftlog/v1"
	"port67/storage/lease"
	"port67/storage/receiver"
)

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
