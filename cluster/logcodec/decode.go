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

func (d *decoder) batch(c *raftlogv1.Joint) storage.Command {
	d.check("Joint", c)
	var out storage.Batch
	for _, part := range c.Commands {
		switch part.GetKind().(type) {
		case *raftlogv1.Command_Joint, *raftlogv1.Command_Audited:
			d.corrupt("batch that contains a nested command")
			return out
		}
		out.Commands = append(out.Commands, d.command(part))
	}
	return out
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
