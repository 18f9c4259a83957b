package logcodec

import (
	raftlogv1 "port67/proto/raftlog/v1"
	"port67/storage"
	"port67/storage/lease"
	"port67/storage/zone"
)

func (d *decoder) noteRecords(m *raftlogv1.NoteRecords) storage.Command {
	d.check("NoteRecords", m)
	c := storage.NoteRecords{Term: m.Term}
	for _, r := range m.Records {
		d.check("ZoneRecord", r)
		c.Records = append(c.Records, zone.Record{
			Addr: d.addr(r.Addr), Name: string(r.Name), Client: lease.Key(r.Client),
			Forward: zone.Status(d.octet("status", r.Forward)), Reverse: zone.Status(d.octet("status", r.Reverse)),
			Refused: zone.Reason(d.octet("reason", r.Refused)), Written: lease.Instant(r.Written),
		})
	}
	for _, t := range m.Troubles {
		d.check("ZoneTrouble", t)
		c.Troubles = append(c.Troubles, zone.Trouble{
			Zone: string(t.Zone), Since: lease.Instant(t.Since), Why: string(t.Why),
		})
	}
	return c
}
