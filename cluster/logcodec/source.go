package logcodec

import (
	raftlogv1 "port67/proto/raftlog/v1"
	"port67/storage"
	"port67/storage/lease"
)

// sourceCommand encodes the commands for reservation sources and for dhcpctl sync.
func sourceCommand(m *raftlogv1.Command, c storage.Command) {
	switch c := c.(type) {
	case storage.NoteSource:
		s := &c.Status
		m.Kind = &raftlogv1.Command_NoteSource{NoteSource: &raftlogv1.NoteSource{
			Name: []byte(c.Name), Failed: c.Failed, Records: s.Records, Refused: s.Refused, Ended: s.Ended,
			Problems: []byte(s.Problems), Losses: s.Losses, Digest: []byte(s.Digest), Trouble: []byte(s.Trouble),
		}}
	case storage.PauseSource:
		m.Kind = &raftlogv1.Command_PauseSource{PauseSource: &raftlogv1.PauseSource{
			Name: []byte(c.Name), Paused: c.Paused,
		}}
	case storage.PutSourceKey:
		m.Kind = &raftlogv1.Command_PutSourceKey{PutSourceKey: &raftlogv1.PutSourceKey{
			Name: []byte(c.Name), Origin: []byte(c.Key.Origin), Authorization: []byte(c.Key.Authorization),
			Authority: []byte(c.Key.Authority),
		}}
	case storage.NoteSync:
		m.Kind = &raftlogv1.Command_NoteSync{NoteSync: &raftlogv1.NoteSync{
			Host:    []byte(c.Run.Host),
			Trouble: []byte(c.Run.Trouble),
			Every:   uint32(c.Run.Every),
			Trial:   c.Run.Trial,
			Forget:  c.Forget,
		}}
	}
}

// sourceCommand decodes the commands for reservation sources and for dhcpctl sync. It returns nil if m is of
// another kind.
func (d *decoder) sourceCommand(m *raftlogv1.Command) storage.Command {
	switch k := m.Kind.(type) {
	case *raftlogv1.Command_NoteSource:
		c := k.NoteSource
		d.check("NoteSource", c)
		return storage.NoteSource{Name: string(c.Name), Failed: c.Failed, Status: storage.SourceStatus{
			Records: c.Records, Refused: c.Refused, Ended: c.Ended, Problems: string(c.Problems),
			Losses: c.Losses, Digest: string(c.Digest), Trouble: string(c.Trouble),
		}}
	case *raftlogv1.Command_PauseSource:
		d.check("PauseSource", k.PauseSource)
		return storage.PauseSource{Name: string(k.PauseSource.Name), Paused: k.PauseSource.Paused}
	case *raftlogv1.Command_PutSourceKey:
		c := k.PutSourceKey
		d.check("PutSourceKey", c)
		return storage.PutSourceKey{Name: string(c.Name), Key: storage.SourceKey{
			Origin: string(c.Origin), Authorization: string(c.Authorization), Authority: string(c.Authority),
		}}
	case *raftlogv1.Command_NoteSync:
		c := k.NoteSync
		d.check("NoteSync", c)
		run := storage.SyncRun{
			Host:    string(c.Host),
			Trouble: string(c.Trouble),
			Every:   lease.Seconds(c.Every),
			Trial:   c.Trial,
		}
		return storage.NoteSync{Run: run, Forget: c.Forget}
	}
	return nil
}
