package logcodec

import (
	"fmt"
	"net/netip"

	raftlogv1 "port67/proto/raftlog/v1"
	"port67/storage"
)

// encodeCommand has one case for each kind of command. A kind without a case cannot be proposed.
func encodeCommand(c storage.Command, known *preparedConfig) (*raftlogv1.Command, error) {
	e := &encoder{known: known}
	m := &raftlogv1.Command{}
	switch c := c.(type) {
	case storage.Offer, storage.Bind, storage.Extend, storage.Release, storage.Decline,
		storage.Conflict:
		e.clientCommand(m, c)
	case storage.DeleteLease, storage.ReleaseLease, storage.TakeLease, storage.ClearDeclined,
		storage.AdvanceTime, storage.EndRecovery, storage.SetConfig, storage.BeginRecovery,
		storage.SetTicket,
		storage.ForgetOldMembers, storage.EndWaits, storage.ConfirmRestore, storage.NoteFile:
		e.operatorCommand(m, c)
	default:
		e.clusterCommand(m, c)
	}
	if e.err != nil {
		return nil, e.err
	}
	return m, nil
}

// encoder remembers the first error, so that fields can be written in one expression.
type encoder struct {
	err   error
	known *preparedConfig // may be nil
}

func (e *encoder) fail(err error) {
	if e.err == nil {
		e.err = err
	}
}

func (e *encoder) clientCommand(m *raftlogv1.Command, c storage.Command) {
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
	}
}

func (e *encoder) operatorCommand(m *raftlogv1.Command, c storage.Command) {
	switch c := c.(type) {
	case storage.SetConfig:
		m.Kind = &raftlogv1.Command_SetConfig{SetConfig: e.setConfig(c)}
	case storage.SetTicket:
		m.Kind = &raftlogv1.Command_SetTicket{SetTicket: &raftlogv1.SetTicket{
			Ticket: []byte(c.Ticket), TookOver: []byte(c.TookOver.Node), Wall: c.TookOver.Wall,
		}}
	case storage.NoteFile:
		m.Kind = &raftlogv1.Command_NoteFile{NoteFile: &raftlogv1.NoteFile{
			Author: []byte(c.Author), Revision: c.Revision,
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
	}
}

func (e *encoder) clusterCommand(m *raftlogv1.Command, c storage.Command) {
	switch c := c.(type) {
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
		e.joint(m, c)
	case storage.PutAccount, storage.DeleteAccount, storage.AddAPIToken, storage.RevokeAPIToken:
		e.accessCommand(m, c)
	case storage.LeadZones, storage.NoteRecords, storage.PutZoneKey, storage.DeleteZoneKey, storage.RetryNames:
		e.zoneCommand(m, c)
	case storage.NoteReceivers, storage.PutReceiverKey, storage.DeleteReceiverKey, storage.ResumeReceiver:
		receiverCommand(m, c)
	case storage.NoteSource, storage.PauseSource, storage.PutSourceKey, storage.NoteSync:
		sourceCommand(m, c)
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
}

func (e *encoder) audited(m *raftlogv1.Command, c storage.Audited) {
	if _, ok := c.Command.(storage.Audited); ok {
		e.fail(fmt.Errorf("command %T: must not be nested", c))
		return
	}
	inner, err := encodeCommand(c.Command, e.known)
	if err != nil {
		e.fail(err)
		return
	}
	o := &c.Origin
	m.Kind = &raftlogv1.Command_Audited{Audited: &raftlogv1.Audited{
		Author: []byte(o.Author), Role: uint32(o.Role), Source: []byte(o.Source), Method: []byte(o.Method),
		Subject: []byte(o.Subject), Wall: o.Wall, Command: inner,
		Diff: []byte(c.Diff.Text), DiffRestricted: c.Diff.Restricted,
	}}
}

func (e *encoder) joint(m *raftlogv1.Command, c storage.Batch) {
	joint := &raftlogv1.Joint{}
	for _, part := range c.Commands {
		switch part.(type) {
		case storage.Batch, storage.Audited:
			e.fail(fmt.Errorf("command %T: must not contain a %T", c, part))
			return
		}
		inner, err := encodeCommand(part, nil)
		if err != nil {
			e.fail(err)
			return
		}
		joint.Commands = append(joint.Commands, inner)
	}
	m.Kind = &raftlogv1.Command_Joint{Joint: joint}
}

func (e *encoder) accessCommand(m *raftlogv1.Command, c storage.Command) {
	switch c := c.(type) {
	case storage.PutAccount:
		a := &c.Account
		p := &raftlogv1.PutAccount{
			Expected: c.Expected, Name: []byte(a.Name), Role: uint32(a.Role), Password: []byte(a.Password),
			Disabled: a.Disabled, Version: a.Version,
		}
		for _, s := range a.Subnets {
			p.Subnets = append(p.Subnets, &raftlogv1.Prefix{Addr: e.addr(s.Addr()), Bits: uint32(s.Bits())})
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
	}
}

func (e *encoder) config(c storage.SetConfig) []byte {
	if c.Config == nil {
		return nil
	}
	b, err := c.Config.Marshal()
	if err != nil {
		e.fail(fmt.Errorf("configuration: %w", err))
	}
	if b == nil {
		b = []byte{}
	}
	return b
}

func (e *encoder) node(n storage.Node) *raftlogv1.Node {
	m := &raftlogv1.Node{
		Id: []byte(n.ID), Name: []byte(n.Name), PeerAddr: []byte(n.PeerAddr), AdminAddr: []byte(n.AdminAddr),
		Level: n.Level, Version: []byte(n.Version), Drained: n.Drained, Removed: n.Removed,
		Was: []byte(n.Was), Replaced: int64(n.Replaced), Room: []byte(n.Room), Witness: n.Witness,
	}
	for _, a := range n.Addresses {
		m.Addresses = append(m.Addresses, e.addr(a))
	}
	for _, a := range n.Addresses6 {
		m.Addresses6 = append(m.Addresses6, e.addr(a))
	}
	return m
}

// addr returns the octets of a, or none for the zero Addr. It refuses a zone, which is meaningful on only one
// node.
func (e *encoder) addr(a netip.Addr) []byte {
	if a.Zone() != "" {
		e.fail(fmt.Errorf("address %s: has a zone", a))
	}
	return a.AsSlice()
}

// unit returns the octets of a and, if bits is not 0, the length of the prefix that begins there.
func (e *encoder) unit(a netip.Addr, bits uint8) []byte {
	b := e.addr(a)
	if bits != 0 {
		b = append(b, bits)
	}
	return b
}

func encodeResult(r storage.Result) (*raftlogv1.Result, error) {
	e := &encoder{}
	m := &raftlogv1.Result{
		Refusal: uint32(r.Refusal), Told: uint32(r.AckedTime), Known: r.Known, Authoritative: r.Authoritative,
		Revision: r.Revision, Detail: []byte(r.Detail),
		Lease: &raftlogv1.Lease{
			Addr: e.unit(r.Lease.Addr, r.Lease.Bits), Client: []byte(r.Lease.Client), Status: uint32(r.Lease.Status),
			Booked: int64(r.Lease.Booked), Reusable: int64(r.Lease.Reusable),
			Withheld: int64(r.Lease.Withheld), Start: int64(r.Lease.Start),
			Last: int64(r.Lease.Last), Told: uint32(r.Lease.AckedTime), Htype: uint32(r.Lease.HType),
			Chaddr: []byte(r.Lease.CHAddr), Hostname: []byte(r.Lease.Hostname),
			RelayInfo: []byte(r.Lease.RelayInfo), Bootp: r.Lease.BOOTP,
			Counted: []byte(r.Lease.Counted), Class: []byte(r.Lease.Class), Firmware: r.Lease.Firmware,
			Varies: r.Lease.Varies, Unnamed: r.Lease.Unnamed, Restored: uint32(r.Lease.Restored),
			ByReservation: r.Lease.Reserved,
			Xid:           r.Lease.XID, ReleaseXid: r.Lease.ReleaseXID, Terms: uint32(r.Lease.Terms),
			FirmUntil: int64(r.Lease.FirmUntil), SharedUntil: int64(r.Lease.SharedUntil),
			Earlier: []byte(r.Lease.Earlier), Claimed: int64(r.Lease.Claimed), Moved: r.Lease.Moved,
			VendorClass: []byte(r.Lease.VendorClass),
		},
	}
	for _, one := range r.Reserved {
		m.Reserved = append(m.Reserved, &raftlogv1.ReservationResult{
			Number: one.Number, Address: e.addr(one.Address),
		})
	}
	for i := range r.Parts {
		part, err := encodeResult(r.Parts[i])
		if err != nil {
			return nil, err
		}
		m.Parts = append(m.Parts, part)
	}
	return m, e.err
}

func client(c storage.Client) *raftlogv1.Client {
	return &raftlogv1.Client{
		Key: []byte(c.Key), Htype: uint32(c.HType), Chaddr: []byte(c.CHAddr), Hostname: []byte(c.Hostname),
		Classes: list(c.Classes), RelayInfo: []byte(c.RelayInfo), Firmware: c.Firmware,
		Xid: c.XID, Varies: c.Varies, Unnamed: c.Unnamed, Succeeds: c.Succeeds, Clone: c.Clone,
		OfferInUse: c.OfferInUse,
	}
}

func list(words []string) [][]byte {
	var out [][]byte
	for _, w := range words {
		out = append(out, []byte(w))
	}
	return out
}

func buckets(c storage.SetBuckets) *raftlogv1.SetBuckets {
	m := &raftlogv1.SetBuckets{Epoch: c.Epoch, Owners: make([]uint32, len(c.Owners))}
	place := map[storage.NodeID]uint32{"": 0}
	for b, id := range c.Owners {
		if _, ok := place[id]; !ok {
			m.Nodes = append(m.Nodes, []byte(id))
			place[id] = uint32(len(m.Nodes))
		}
		m.Owners[b] = place[id]
	}
	return m
}
