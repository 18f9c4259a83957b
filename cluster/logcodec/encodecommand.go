package logcodec

import (
	"fmt"

	raftlogv1 "port67/proto/raftlog/v1"
	"port67/storage"
)

// encodeCommand has one case for each kind of command. A kind without a case cannot be proposed.
func encodeCommand(c storage.Command, known *preparedConfig) (*raftlogv1.Command, error) {
	e := &encoder{known: known}
	m := &raftlogv1.Command{}
	switch c := c.(type) {
	case storage.Offer:
		m.Kind = &raftlogv1.Command_Offer{Offer: &raftlogv1.Offer{
			Client: client(c.Client), Link: []byte(c.Link), Wish: e.unit(c.Wish, c.Bits),
			Asked: e.unit(c.Asked, c.Bits),
		}}
	case storage.Bind:
		m.Kind = &raftlogv1.Command_Bind{Bind: &raftlogv1.Bind{
			Client: client(c.Client), Link: []byte(c.Link), Addr: e.unit(c.Addr, c.Bits),
			Mode: uint32(c.Mode), AskedLease: uint32(c.AskedLease), VendorClass: []byte(c.VendorClass),
		}}
	case storage.Extend:
		m.Kind = &raftlogv1.Command_Extend{Extend: &raftlogv1.Extend{
			Addr: e.unit(c.Addr, c.Bits), Key: []byte(c.Key), AskedLease: uint32(c.AskedLease),
			Classes: list(c.Classes), RelayInfo: []byte(c.RelayInfo), VendorClass: []byte(c.VendorClass),
			Htype: uint32(c.HType), Chaddr: []byte(c.CHAddr), Xid: c.XID, OnlyEvent: c.OnlyEvent,
			Booted: int64(c.Booted),
		}}
	case storage.Release:
		m.Kind = &raftlogv1.Command_Release{Release: &raftlogv1.Release{
			Addr: e.unit(c.Addr, c.Bits), Key: []byte(c.Key), Htype: uint32(c.HType), Chaddr: []byte(c.CHAddr),
			Xid: c.XID, Heard: int64(c.Heard), Knew: int64(c.Knew),
		}}
	case storage.Decline:
		m.Kind = &raftlogv1.Command_Decline{Decline: &raftlogv1.Decline{
			Addr: e.addr(c.Addr), Key: []byte(c.Key), Held: c.Held, ByOperator: c.ByOperator,
			Htype: uint32(c.HType), Chaddr: []byte(c.CHAddr), Heard: int64(c.Heard), Knew: int64(c.Knew),
		}}
	case storage.Conflict:
		m.Kind = &raftlogv1.Command_Conflict{Conflict: &raftlogv1.Conflict{
			Addr: e.addr(c.Addr), Chaddr: []byte(c.CHAddr),
		}}
	case storage.SetConfig:
		m.Kind = &raftlogv1.Command_SetConfig{SetConfig: e.setConfig(c)}
	case storage.SetTicket:
		m.Kind = &raftlogv1.Command_SetTicket{SetTicket: &raftlogv1.SetTicket{
			Ticket: []byte(c.Ticket), TookOver: []byte(c.TookOver.Node), Wall: c.TookOver.Wall,
		}}
	case storage.NoteFile:
		m.Kind = &raftlogv1.Command_NoteFile{NoteFile: &raftlogv1.NoteFile{
			Author: []byte(c.Author), Revision: c.Revision, Part: []byte(c.Part),
		}}
	case storage.DeleteLease:
		m.Kind = &raftlogv1.Command_DeleteLease{DeleteLease: &raftlogv1.DeleteLease{
			Addr: e.unit(c.Addr, c.Bits), Force: c.Force, Author: []byte(c.Author), Client: []byte(c.Client),
			SeenStatus: uint32(c.Seen.Status), SeenStart: int64(c.Seen.Start), SeenLast: int64(c.Seen.Last),
		}}
	case storage.ReleaseLease:
		m.Kind = &raftlogv1.Command_ReleaseLease{ReleaseLease: &raftlogv1.ReleaseLease{
			Addr: e.unit(c.Addr, c.Bits), Author: []byte(c.Author), Client: []byte(c.Client),
		}}
	case storage.TakeLease:
		m.Kind = &raftlogv1.Command_TakeLease{TakeLease: &raftlogv1.TakeLease{
			Client: client(c.Client), Addr: e.unit(c.Addr, c.Bits), Left: uint32(c.Left), Told: uint32(c.AckedTime),
			Age: uint32(c.Age), Declined: c.Declined, Author: []byte(c.Author),
		}}
	case storage.ClearDeclined:
		m.Kind = &raftlogv1.Command_ClearDeclined{ClearDeclined: &raftlogv1.ClearDeclined{
			Addr: e.addr(c.Addr), Author: []byte(c.Author),
		}}
	case storage.AdvanceTime:
		m.Kind = &raftlogv1.Command_AdvanceTime{AdvanceTime: &raftlogv1.AdvanceTime{
			By: uint32(c.By), Author: []byte(c.Author),
		}}
	case storage.EndRecovery:
		m.Kind = &raftlogv1.Command_EndRecovery{EndRecovery: &raftlogv1.EndRecovery{
			Author: []byte(c.Author), Probe: c.Probe, TookOver: c.TookOver,
		}}
	case storage.BeginRecovery:
		m.Kind = &raftlogv1.Command_BeginRecovery{BeginRecovery: &raftlogv1.BeginRecovery{
			Term: c.Term, Since: int64(c.Since), Wall: c.Wall,
		}}
	case storage.EndWaits:
		m.Kind = &raftlogv1.Command_EndWaits{EndWaits: &raftlogv1.EndWaits{Through: c.Through}}
	case storage.ConfirmRestore:
		m.Kind = &raftlogv1.Command_ConfirmRestore{ConfirmRestore: &raftlogv1.ConfirmRestore{
			Credentials: c.Credentials, Labels: c.Labels,
		}}
	case storage.ForgetOldMembers:
		m.Kind = &raftlogv1.Command_ForgetOldMembers{ForgetOldMembers: &raftlogv1.ForgetOldMembers{}}
	case storage.Tick:
		m.Kind = &raftlogv1.Command_Tick{Tick: &raftlogv1.Tick{}}
	case storage.SetBuckets:
		m.Kind = &raftlogv1.Command_SetBuckets{SetBuckets: buckets(c)}
	case storage.Found:
		m.Kind = &raftlogv1.Command_Found{Found: &raftlogv1.Found{
			ClusterId: []byte(c.ClusterID), CaCert: c.CACert, CaKey: c.CAKey, Node: e.node(c.Node),
		}}
	case storage.PutNode:
		m.Kind = &raftlogv1.Command_PutNode{PutNode: &raftlogv1.PutNode{Node: e.node(c.Node)}}
	case storage.RemoveNode:
		remove := &raftlogv1.RemoveNode{Id: []byte(c.ID), Sought: c.Sought}
		m.Kind = &raftlogv1.Command_RemoveNode{RemoveNode: remove}
	case storage.ReplaceNode:
		m.Kind = &raftlogv1.Command_ReplaceNode{ReplaceNode: &raftlogv1.ReplaceNode{
			Old: []byte(c.Old), Node: e.node(c.Node), Outdone: c.Outdone,
		}}
	case storage.DrainNode:
		m.Kind = &raftlogv1.Command_DrainNode{DrainNode: &raftlogv1.DrainNode{
			Id: []byte(c.ID), Drained: c.Drained, Cause: uint32(c.Cause),
		}}
	case storage.AddToken:
		m.Kind = &raftlogv1.Command_AddToken{AddToken: &raftlogv1.AddToken{
			Hash: c.Hash[:], Expires: int64(c.Expires), Makers: list(c.Makers),
		}}
	case storage.UseToken:
		m.Kind = &raftlogv1.Command_UseToken{UseToken: &raftlogv1.UseToken{
			Hash: c.Hash[:], Node: e.node(c.Node),
		}}
	case storage.Audited:
		e.audited(m, c)
	case storage.Batch:
		e.batch(m, c)
	case storage.PutAccount:
		a := &c.Account
		p := &raftlogv1.PutAccount{
			Expected: c.Expected, Name: []byte(a.Name), Role: uint32(a.Role), Password: []byte(a.Password),
			Disabled: a.Disabled, Version: a.Version,
		}
		for _, s := range a.Subnets {
			p.Subnets = append(p.Subnets, &raftlogv1.Prefix{Addr: e.addr(s.Addr()), Bits: uint32(s.Bits())})
		}
		for _, part := range a.Parts {
			p.Parts = append(p.Parts, []byte(part))
		}
		m.Kind = &raftlogv1.Command_PutAccount{PutAccount: p}
	case storage.DeleteAccount:
		m.Kind = &raftlogv1.Command_DeleteAccount{DeleteAccount: &raftlogv1.DeleteAccount{Name: []byte(c.Name)}}
	case storage.AddAPIToken:
		t := &c.Token
		m.Kind = &raftlogv1.Command_AddApiToken{AddApiToken: &raftlogv1.AddAPIToken{
			Hash: t.Hash[:], Account: []byte(t.Account), Name: []byte(t.Name), Role: uint32(t.Role),
			Session: t.Session, Created: int64(t.Created), Expires: int64(t.Expires),
		}}
		if t.Authority != [32]byte{} {
			m.GetAddApiToken().Authority = t.Authority[:]
		}
		if t.Parent != [32]byte{} {
			m.GetAddApiToken().Parent = t.Parent[:]
		}
	case storage.RevokeAPIToken:
		m.Kind = &raftlogv1.Command_RevokeApiToken{RevokeApiToken: &raftlogv1.RevokeAPIToken{Hash: c.Hash[:]}}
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
			Part:    []byte(c.Part),
		}}
	case storage.ChangeReservations:
		m.Kind = &raftlogv1.Command_ChangeReservations{ChangeReservations: changeReservations(c)}
	case storage.Conclude:
		m.Kind = &raftlogv1.Command_Conclude{Conclude: &raftlogv1.Conclude{Failed: c.Failed}}
	case storage.ChangeAuthority:
		m.Kind = &raftlogv1.Command_ChangeAuthority{ChangeAuthority: changeAuthority(c)}
	case storage.SetLevel:
		m.Kind = &raftlogv1.Command_SetLevel{SetLevel: &raftlogv1.SetLevel{Level: c.Level}}
	case storage.Checkpoint:
		m.Kind = &raftlogv1.Command_Checkpoint{Checkpoint: &raftlogv1.Checkpoint{
			Index: c.Index, Digest: c.Digest[:], Wall: c.Wall,
		}}
	default:
		e.fail(fmt.Errorf("command %T: cannot be stored in the log", c))
	}
	if e.err != nil {
		return nil, e.err
	}
	return m, nil
}
