package logcodec

import (
	"fmt"

	raftlogv1 "port67/proto/raftlog/v1"
	"port67/storage"
	"port67/storage/lease"
	"port67/storage/zone"
)

// zoneCommand encodes the commands for DNS zones.
func (e *encoder) zoneCommand(m *raftlogv1.Command, c storage.Command) {
	switch c := c.(type) {
	case storage.LeadZones:
		m.Kind = &raftlogv1.Command_LeadZones{LeadZones: &raftlogv1.LeadZones{Node: []byte(c.Node)}}
	case storage.NoteRecords:
		note := &raftlogv1.NoteRecords{Term: c.Term}
		for i := range c.Records {
			r := &c.Records[i]
			note.Records = append(note.Records, &raftlogv1.ZoneRecord{
				Addr: e.addr(r.Addr), Name: []byte(r.Name), Client: []byte(r.Client), Forward: uint32(r.Forward),
				Reverse: uint32(r.Reverse), Refused: uint32(r.Refused), Written: int64(r.Written),
			})
		}
		for i := range c.Troubles {
			t := &c.Troubles[i]
			note.Troubles = append(note.Troubles, &raftlogv1.ZoneTrouble{
				Zone: []byte(t.Zone), Since: int64(t.Since), Why: []byte(t.Why),
			})
		}
		m.Kind = &raftlogv1.Command_NoteRecords{NoteRecords: note}
	case storage.PutZoneKey:
		k := &c.Key
		m.Kind = &raftlogv1.Command_PutZoneKey{PutZoneKey: &raftlogv1.PutZoneKey{
			Name: []byte(k.Name), Algorithm: []byte(k.Algorithm), Secret: k.Secret, Principal: []byte(k.Principal),
			Kdc: []byte(k.KDC),
		}}
	case storage.DeleteZoneKey:
		m.Kind = &raftlogv1.Command_DeleteZoneKey{DeleteZoneKey: &raftlogv1.DeleteZoneKey{Name: []byte(c.Name)}}
	case storage.RetryNames:
		m.Kind = &raftlogv1.Command_RetryNames{RetryNames: &raftlogv1.RetryNames{Name: []byte(c.Name)}}
	}
}

func (d *decoder) zoneCommand(m *raftlogv1.Command) storage.Command {
	switch k := m.Kind.(type) {
	case *raftlogv1.Command_LeadZones:
		d.check("LeadZones", k.LeadZones)
		return storage.LeadZones{Node: storage.NodeID(k.LeadZones.Node)}
	case *raftlogv1.Command_NoteRecords:
		return d.noteRecords(k.NoteRecords)
	case *raftlogv1.Command_PutZoneKey:
		c := k.PutZoneKey
		d.check("PutZoneKey", c)
		return storage.PutZoneKey{Key: zone.Key{
			Name: string(c.Name), Algorithm: string(c.Algorithm), Secret: c.Secret, Principal: string(c.Principal),
			KDC: string(c.Kdc),
		}}
	case *raftlogv1.Command_DeleteZoneKey:
		d.check("DeleteZoneKey", k.DeleteZoneKey)
		return storage.DeleteZoneKey{Name: string(k.DeleteZoneKey.Name)}
	case *raftlogv1.Command_RetryNames:
		d.check("RetryNames", k.RetryNames)
		return storage.RetryNames{Name: string(k.RetryNames.Name)}
	}
	d.unknown(fmt.Sprintf("command %T", m.Kind))
	return nil
}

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
