package logcodec

import (
	"fmt"
	"math"
	"net/netip"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	raftlogv1 "port67/proto/raftlog/v1"
	"port67/storage"
	"port67/storage/access"
	"port67/storage/config"
	"port67/storage/lease"
)

// decoder keeps the first error, so that fields can be read in one expression. After an error its results
// have no meaning.
type decoder struct {
	level   uint32 // the feature level that the writer requires
	err     error
	known   *preparedConfig // may be nil
	learned *preparedConfig // receives a decoded configuration; may be nil
	// compileFor is the feature level for which configurations are compiled; 0: they are not compiled.
	compileFor uint32
	onCompiled func(*config.Compiled) // may be nil
}

func (d *decoder) corrupt(format string, args ...any) {
	if d.err == nil {
		d.err = fmt.Errorf("%w: %s", ErrCorrupt, fmt.Sprintf(format, args...))
	}
}

func (d *decoder) unknown(what string) {
	if d.err == nil {
		d.err = &UnknownKindError{What: what, Level: d.level}
	}
}

// check refuses a message with fields that this release does not know. If it ignored them, its state would
// differ from that of nodes that know them.
func (d *decoder) check(what string, m proto.Message) {
	b := m.ProtoReflect().GetUnknown()
	if len(b) == 0 {
		return
	}
	if number, _, n := protowire.ConsumeTag(b); n > 0 {
		d.unknown(fmt.Sprintf("%s with field %d", what, number))
		return
	}
	d.corrupt("%s with a field that cannot be read", what)
}

// command has one case for each kind of the contract.
func (d *decoder) command(m *raftlogv1.Command) storage.Command {
	if unknown := m.ProtoReflect().GetUnknown(); len(unknown) > 0 {
		number, _, _ := protowire.ConsumeTag(unknown)
		d.unknown(fmt.Sprintf("command of kind %d", number))
		return nil
	}
	switch k := m.Kind.(type) {
	case *raftlogv1.Command_Offer, *raftlogv1.Command_Bind, *raftlogv1.Command_Extend,
		*raftlogv1.Command_Release, *raftlogv1.Command_Decline, *raftlogv1.Command_Conflict:
		return d.clientCommand(m)
	case *raftlogv1.Command_SetConfig, *raftlogv1.Command_DeleteLease, *raftlogv1.Command_ReleaseLease,
		*raftlogv1.Command_TakeLease, *raftlogv1.Command_ClearDeclined, *raftlogv1.Command_AdvanceTime,
		*raftlogv1.Command_EndRecovery, *raftlogv1.Command_BeginRecovery, *raftlogv1.Command_ForgetOldMembers,
		*raftlogv1.Command_SetTicket,
		*raftlogv1.Command_EndWaits, *raftlogv1.Command_ConfirmRestore, *raftlogv1.Command_NoteFile:
		return d.operatorCommand(m)
	case *raftlogv1.Command_SetBuckets:
		d.check("SetBuckets", k.SetBuckets)
		return d.buckets(k.SetBuckets)
	case nil:
		d.corrupt("command without a kind")
		return nil
	}
	return d.clusterCommand(m)
}

func (d *decoder) clientCommand(m *raftlogv1.Command) storage.Command {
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
	}
	return nil
}

func (d *decoder) operatorCommand(m *raftlogv1.Command) storage.Command {
	switch k := m.Kind.(type) {
	case *raftlogv1.Command_SetConfig:
		return d.setConfig(k.SetConfig)
	case *raftlogv1.Command_SetTicket:
		d.check("SetTicket", k.SetTicket)
		tookOver := storage.TakeOver{Node: storage.NodeID(k.SetTicket.GetTookOver()), Wall: k.SetTicket.GetWall()}
		return storage.SetTicket{Ticket: string(k.SetTicket.GetTicket()), TookOver: tookOver}
	case *raftlogv1.Command_NoteFile:
		d.check("NoteFile", k.NoteFile)
		return storage.NoteFile{Author: string(k.NoteFile.GetAuthor()), Revision: k.NoteFile.GetRevision()}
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
	}
	return nil
}

func (d *decoder) clusterCommand(m *raftlogv1.Command) storage.Command {
	switch k := m.Kind.(type) {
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
	}
	return d.accessCommand(m)
}

func (d *decoder) audited(c *raftlogv1.Audited) storage.Command {
	d.check("Audited", c)
	out := storage.Audited{Origin: access.Origin{
		Author: string(c.Author), Role: access.Role(d.octet("role", c.Role)), Source: string(c.Source),
		Method: string(c.Method), Subject: string(c.Subject), Wall: c.Wall,
	}}
	out.Diff.Text = string(c.Diff)
	out.Diff.Restricted = c.DiffRestricted
	if _, nested := c.Command.GetKind().(*raftlogv1.Command_Audited); nested || c.Command == nil {
		d.corrupt("audited command without a valid inner command")
		return out
	}
	out.Command = d.command(c.Command)
	return out
}

func (d *decoder) joint(c *raftlogv1.Joint) storage.Command {
	d.check("Joint", c)
	var out storage.Batch
	for _, part := range c.Commands {
		switch part.GetKind().(type) {
		case *raftlogv1.Command_Joint, *raftlogv1.Command_Audited:
			d.corrupt("joint command that contains a nested command")
			return out
		}
		out.Commands = append(out.Commands, d.command(part))
	}
	return out
}

func (d *decoder) accessCommand(m *raftlogv1.Command) storage.Command {
	switch k := m.Kind.(type) {
	case *raftlogv1.Command_Audited:
		return d.audited(k.Audited)
	case *raftlogv1.Command_Joint:
		return d.joint(k.Joint)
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
	}
	if k, ok := m.Kind.(*raftlogv1.Command_ChangeReservations); ok {
		return d.changeReservations(k.ChangeReservations)
	}
	if c := d.receiverCommand(m); c != nil {
		return c
	}
	if c := d.sourceCommand(m); c != nil {
		return c
	}
	return d.zoneCommand(m)
}

func (d *decoder) client(m *raftlogv1.Client) storage.Client {
	if m == nil {
		d.corrupt("command without a client")
		return storage.Client{}
	}
	d.check("Client", m)
	return storage.Client{
		Key: lease.Key(m.Key), HType: d.octet("htype", m.Htype), CHAddr: string(m.Chaddr),
		Hostname: string(m.Hostname), Classes: words(m.Classes), RelayInfo: string(m.RelayInfo),
		Firmware: m.Firmware, XID: m.Xid, Varies: m.Varies, Unnamed: m.Unnamed, Succeeds: m.Succeeds,
		Clone: m.Clone, OfferInUse: m.OfferInUse,
	}
}

// config reads a configuration. If the configuration is intact but cannot be read, a release with more
// settings wrote it. A node that would ignore these settings must not serve.
func (d *decoder) config(b []byte) *config.Config {
	if b == nil {
		return nil
	}
	c, err := config.Unmarshal(b)
	if err != nil {
		d.unknown(fmt.Sprintf("configuration (%v)", err))
	}
	return c
}

func (d *decoder) node(m *raftlogv1.Node) storage.Node {
	if m == nil {
		d.corrupt("command without a node")
		return storage.Node{}
	}
	d.check("Node", m)
	n := storage.Node{
		ID: storage.NodeID(m.Id), Name: string(m.Name), PeerAddr: string(m.PeerAddr),
		AdminAddr: string(m.AdminAddr), Level: m.Level, Version: string(m.Version),
		Drained: m.Drained, Removed: m.Removed, Was: storage.NodeID(m.Was), Replaced: lease.Instant(m.Replaced),
		Room: string(m.Room), Witness: m.Witness,
	}
	for _, a := range m.Addresses {
		n.Addresses = append(n.Addresses, d.addr(a))
	}
	for _, a := range m.Addresses6 {
		n.Addresses6 = append(n.Addresses6, d.addr(a))
	}
	return n
}

func (d *decoder) buckets(m *raftlogv1.SetBuckets) storage.Command {
	c := storage.SetBuckets{Epoch: m.Epoch}
	if len(m.Owners) != len(c.Owners) {
		d.corrupt("%d bucket owners, not %d", len(m.Owners), len(c.Owners))
		return c
	}
	for b, place := range m.Owners {
		switch {
		case place == 0:
		case uint64(place) <= uint64(len(m.Nodes)):
			c.Owners[b] = storage.NodeID(m.Nodes[place-1])
		default:
			d.corrupt("bucket %d belongs to node %d of %d", b, place, len(m.Nodes))
		}
	}
	return c
}

func (d *decoder) result(m *raftlogv1.Result) storage.Result {
	d.check("Result", m)
	r := storage.Result{
		Refusal: storage.Refusal(d.octet("refusal", m.Refusal)), AckedTime: lease.Seconds(m.Told), Known: m.Known,
		Authoritative: m.Authoritative, Revision: m.Revision, Detail: string(m.Detail),
	}
	l := m.Lease
	if l == nil {
		d.corrupt("result without a lease")
		return r
	}
	d.check("Lease", l)
	a, bits := d.unit(l.Addr)
	r.Lease = lease.Lease{
		Addr: a, Bits: bits, Client: lease.Key(l.Client), Status: lease.Status(d.octet("status", l.Status)),
		Booked: lease.Instant(l.Booked), Reusable: lease.Instant(l.Reusable), Withheld: lease.Instant(l.Withheld),
		Start: lease.Instant(l.Start),
		Last:  lease.Instant(l.Last), AckedTime: lease.Seconds(l.Told), HType: d.octet("htype", l.Htype),
		CHAddr: string(l.Chaddr), Hostname: string(l.Hostname), RelayInfo: string(l.RelayInfo),
		BOOTP: l.Bootp, Counted: string(l.Counted), Class: string(l.Class), Firmware: l.Firmware,
		Varies: l.Varies, Unnamed: l.Unnamed, Restored: lease.Restored(d.octet("restored", l.Restored)),
		XID: l.Xid, ReleaseXID: l.ReleaseXid, Terms: lease.Terms(d.octet("terms", l.Terms)),
		FirmUntil: lease.Instant(l.FirmUntil), SharedUntil: lease.Instant(l.SharedUntil),
		Earlier: lease.Machines(l.Earlier), Reserved: l.ByReservation,
		Claimed: lease.Instant(l.Claimed), Moved: l.Moved, VendorClass: string(l.VendorClass),
	}
	for _, one := range m.Reserved {
		d.check("ReservationResult", one)
		r.Reserved = append(r.Reserved, storage.ReservationResult{Number: one.Number, Address: d.addr(one.Address)})
	}
	for _, part := range m.Parts {
		if len(part.Parts) > 0 {
			d.corrupt("nested result that has parts")
			return r
		}
		r.Parts = append(r.Parts, d.result(part))
	}
	return r
}

func (d *decoder) addr(b []byte) netip.Addr {
	a, ok := netip.AddrFromSlice(b)
	if !ok && len(b) != 0 {
		d.corrupt("address of %d octets", len(b))
	}
	return a
}

// unit returns an address and, for a prefix, the prefix length.
func (d *decoder) unit(b []byte) (a netip.Addr, bits uint8) {
	if n := len(b) - 1; n >= 0 && n%2 == 0 {
		if bits = b[n]; bits == 0 {
			d.corrupt("prefix of length 0")
		}
		b = b[:n]
	}
	return d.addr(b), bits
}

func (d *decoder) octet(name string, v uint32) uint8 {
	if v > math.MaxUint8 {
		d.corrupt("%s %d does not fit in an octet", name, v)
	}
	return uint8(v)
}

func (d *decoder) hash(b []byte) (h [32]byte) {
	if len(b) != len(h) {
		d.corrupt("hash of %d octets", len(b))
		return h
	}
	return [32]byte(b)
}

func words(list [][]byte) []string {
	var out []string
	for _, w := range list {
		out = append(out, string(w))
	}
	return out
}
