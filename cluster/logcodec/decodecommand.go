package logcodec

import (
	"fmt"
	"net/netip"

	"google.golang.org/protobuf/encoding/protowire"

	raftlogv1 "port67/proto/raftlog/v1"
	"port67/storage"
	"port67/storage/access"
	"port67/storage/lease"
	"port67/storage/receiver"
	"port67/storage/zone"
)

// command has one case for each kind of command.
func (d *decoder) command(m *raftlogv1.Command) storage.Command {
	if unknown := m.ProtoReflect().GetUnknown(); len(unknown) > 0 {
		number, _, _ := protowire.ConsumeTag(unknown)
		d.unknown(fmt.Sprintf("command of kind %d", number))
		return nil
	}
	switch k := m.Kind.(type) {
	case *raftlogv1.Command_Offer:
		c := k.Offer
		d.check("Offer", c)
		out := storage.Offer{Client: d.client(c.Client), Link: string(c.Link)}
		var bits uint8
		out.Wish, out.Bits = d.unit(c.Wish)
		if out.Asked, bits = d.unit(c.Asked); out.Bits != bits {
			d.corrupt("offer with prefixes of two lengths")
		}
		return out
	case *raftlogv1.Command_Bind:
		c := k.Bind
		d.check("Bind", c)
		a, bits := d.unit(c.Addr)
		return storage.Bind{
			Client: d.client(c.Client), Link: string(c.Link), Addr: a, Bits: bits,
			Mode: storage.Mode(d.octet("mode", c.Mode)), AskedLease: lease.Seconds(c.AskedLease),
			VendorClass: string(c.VendorClass),
		}
	case *raftlogv1.Command_Extend:
		c := k.Extend
		d.check("Extend", c)
		a, bits := d.unit(c.Addr)
		return storage.Extend{
			Addr: a, Bits: bits, Key: lease.Key(c.Key), AskedLease: lease.Seconds(c.AskedLease),
			Classes: words(c.Classes), RelayInfo: string(c.RelayInfo), VendorClass: string(c.VendorClass),
			HType: d.octet("htype", c.Htype), CHAddr: string(c.Chaddr), XID: c.Xid, OnlyEvent: c.OnlyEvent,
			Booted: lease.Instant(c.Booted),
		}
	case *raftlogv1.Command_Release:
		c := k.Release
		d.check("Release", c)
		a, bits := d.unit(c.Addr)
		return storage.Release{
			Addr: a, Bits: bits, Key: lease.Key(c.Key),
			HType: d.octet("htype", c.Htype), CHAddr: string(c.Chaddr), XID: c.Xid,
			Heard: lease.Instant(c.Heard), Knew: lease.Instant(c.Knew),
		}
	case *raftlogv1.Command_Decline:
		c := k.Decline
		d.check("Decline", c)
		return storage.Decline{
			Addr: d.addr(c.Addr), Key: lease.Key(c.Key), Held: c.Held, ByOperator: c.ByOperator,
			HType: d.octet("htype", c.Htype), CHAddr: string(c.Chaddr),
			Heard: lease.Instant(c.Heard), Knew: lease.Instant(c.Knew),
		}
	case *raftlogv1.Command_Conflict:
		c := k.Conflict
		d.check("Conflict", c)
		return storage.Conflict{Addr: d.addr(c.Addr), CHAddr: string(c.Chaddr)}
	case *raftlogv1.Command_SetConfig:
		return d.setConfig(k.SetConfig)
	case *raftlogv1.Command_SetTicket:
		d.check("SetTicket", k.SetTicket)
		tookOver := storage.TakeOver{Node: storage.NodeID(k.SetTicket.GetTookOver()), Wall: k.SetTicket.GetWall()}
		return storage.SetTicket{Ticket: string(k.SetTicket.GetTicket()), TookOver: tookOver}
	case *raftlogv1.Command_NoteFile:
		c := k.NoteFile
		d.check("NoteFile", c)
		return storage.NoteFile{Part: string(c.GetPart()), Author: string(c.GetAuthor()), Revision: c.GetRevision()}
	case *raftlogv1.Command_DeleteLease:
		c := k.DeleteLease
		d.check("DeleteLease", c)
		a, bits := d.unit(c.Addr)
		return storage.DeleteLease{
			Addr: a, Bits: bits, Force: c.Force, Author: string(c.Author), Client: lease.Key(c.Client),
			Seen: storage.Stage{
				Status: lease.Status(d.octet("status", c.SeenStatus)),
				Start:  lease.Instant(c.SeenStart), Last: lease.Instant(c.SeenLast),
			},
		}
	case *raftlogv1.Command_ReleaseLease:
		c := k.ReleaseLease
		d.check("ReleaseLease", c)
		a, bits := d.unit(c.Addr)
		return storage.ReleaseLease{
			Addr: a, Bits: bits, Author: string(c.Author), Client: lease.Key(c.Client),
		}
	case *raftlogv1.Command_TakeLease:
		c := k.TakeLease
		d.check("TakeLease", c)
		a, bits := d.unit(c.Addr)
		return storage.TakeLease{
			Client: d.client(c.Client), Addr: a, Bits: bits, Left: lease.Seconds(c.Left),
			AckedTime: lease.Seconds(c.Told), Age: lease.Seconds(c.Age), Declined: c.Declined,
			Author: string(c.Author),
		}
	case *raftlogv1.Command_ClearDeclined:
		c := k.ClearDeclined
		d.check("ClearDeclined", c)
		return storage.ClearDeclined{Addr: d.addr(c.Addr), Author: string(c.Author)}
	case *raftlogv1.Command_AdvanceTime:
		c := k.AdvanceTime
		d.check("AdvanceTime", c)
		return storage.AdvanceTime{By: lease.Seconds(c.By), Author: string(c.Author)}
	case *raftlogv1.Command_EndRecovery:
		d.check("EndRecovery", k.EndRecovery)
		return storage.EndRecovery{
			Author: string(k.EndRecovery.Author), Probe: k.EndRecovery.Probe, TookOver: k.EndRecovery.TookOver,
		}
	case *raftlogv1.Command_BeginRecovery:
		c := k.BeginRecovery
		d.check("BeginRecovery", c)
		return storage.BeginRecovery{Term: c.Term, Since: lease.Instant(c.Since), Wall: c.Wall}
	case *raftlogv1.Command_EndWaits:
		d.check("EndWaits", k.EndWaits)
		return storage.EndWaits{Through: k.EndWaits.GetThrough()}
	case *raftlogv1.Command_ConfirmRestore:
		c := k.ConfirmRestore
		d.check("ConfirmRestore", c)
		return storage.ConfirmRestore{Credentials: c.GetCredentials(), Labels: c.GetLabels()}
	case *raftlogv1.Command_ForgetOldMembers:
		d.check("ForgetOldMembers", k.ForgetOldMembers)
		return storage.ForgetOldMembers{}
	case *raftlogv1.Command_Tick:
		d.check("Tick", k.Tick)
		return storage.Tick{}
	case *raftlogv1.Command_Found:
		c := k.Found
		d.check("Found", c)
		return storage.Found{
			ClusterID: string(c.ClusterId), CACert: c.CaCert, CAKey: c.CaKey, Node: d.node(c.Node),
		}
	case *raftlogv1.Command_PutNode:
		d.check("PutNode", k.PutNode)
		return storage.PutNode{Node: d.node(k.PutNode.Node)}
	case *raftlogv1.Command_RemoveNode:
		d.check("RemoveNode", k.RemoveNode)
		return storage.RemoveNode{ID: storage.NodeID(k.RemoveNode.Id), Sought: k.RemoveNode.Sought}
	case *raftlogv1.Command_ReplaceNode:
		c := k.ReplaceNode
		d.check("ReplaceNode", c)
		return storage.ReplaceNode{Old: storage.NodeID(c.Old), Node: d.node(c.Node), Outdone: c.Outdone}
	case *raftlogv1.Command_DrainNode:
		d.check("DrainNode", k.DrainNode)
		cause := storage.DrainCause(d.octet("cause", k.DrainNode.Cause))
		return storage.DrainNode{ID: storage.NodeID(k.DrainNode.Id), Drained: k.DrainNode.Drained, Cause: cause}
	case *raftlogv1.Command_AddToken:
		d.check("AddToken", k.AddToken)
		return storage.AddToken{
			Hash: d.hash(k.AddToken.Hash), Expires: lease.Instant(k.AddToken.Expires),
			Makers: words(k.AddToken.Makers),
		}
	case *raftlogv1.Command_UseToken:
		d.check("UseToken", k.UseToken)
		return storage.UseToken{Hash: d.hash(k.UseToken.Hash), Node: d.node(k.UseToken.Node)}
	case *raftlogv1.Command_Conclude:
		d.check("Conclude", k.Conclude)
		return storage.Conclude{Failed: k.Conclude.Failed}
	case *raftlogv1.Command_ChangeAuthority:
		return d.changeAuthority(k.ChangeAuthority)
	case *raftlogv1.Command_SetLevel:
		d.check("SetLevel", k.SetLevel)
		return storage.SetLevel{Level: k.SetLevel.Level}
	case *raftlogv1.Command_Checkpoint:
		d.check("Checkpoint", k.Checkpoint)
		return storage.Checkpoint{
			Index: k.Checkpoint.Index, Digest: d.hash(k.Checkpoint.Digest), Wall: k.Checkpoint.Wall,
		}
	case *raftlogv1.Command_Audited:
		return d.audited(k.Audited)
	case *raftlogv1.Command_Joint:
		return d.batch(k.Joint)
	case *raftlogv1.Command_PutAccount:
		c := k.PutAccount
		d.check("PutAccount", c)
		a := access.Account{
			Name: string(c.Name), Role: access.Role(d.octet("role", c.Role)), Password: string(c.Password),
			Disabled: c.Disabled, Version: c.Version,
		}
		for _, s := range c.Subnets {
			d.check("Prefix", s)
			a.Subnets = append(a.Subnets, netip.PrefixFrom(d.addr(s.Addr), int(d.octet("prefix", s.Bits))))
		}
		for _, part := range c.Parts {
			a.Parts = append(a.Parts, string(part))
		}
		return storage.PutAccount{Expected: c.Expected, Account: a}
	case *raftlogv1.Command_DeleteAccount:
		d.check("DeleteAccount", k.DeleteAccount)
		return storage.DeleteAccount{Name: string(k.DeleteAccount.Name)}
	case *raftlogv1.Command_AddApiToken:
		c := k.AddApiToken
		d.check("AddAPIToken", c)
		t := access.Token{
			Hash: d.hash(c.Hash), Account: string(c.Account), Name: string(c.Name),
			Role: access.Role(d.octet("role", c.Role)), Session: c.Session,
			Created: lease.Instant(c.Created), Expires: lease.Instant(c.Expires),
		}
		if len(c.Authority) > 0 {
			t.Authority = d.hash(c.Authority)
		}
		if len(c.Parent) > 0 {
			t.Parent = d.hash(c.Parent)
		}
		return storage.AddAPIToken{Token: t}
	case *raftlogv1.Command_RevokeApiToken:
		d.check("RevokeAPIToken", k.RevokeApiToken)
		return storage.RevokeAPIToken{Hash: d.hash(k.RevokeApiToken.Hash)}
	case *raftlogv1.Command_SetBuckets:
		d.check("SetBuckets", k.SetBuckets)
		return d.buckets(k.SetBuckets)
	case *raftlogv1.Command_ChangeReservations:
		return d.changeReservations(k.ChangeReservations)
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
		return storage.NoteSync{Part: string(c.Part), Run: run, Forget: c.Forget}
	case nil:
		d.corrupt("command without a kind")
	default:
		d.unknown(fmt.Sprintf("command %T", m.Kind))
	}
	return nil
}
