package logcodec

import (
	"fmt"
	"net/netip"

	raftlogv1 "port67/proto/raftlog/v1"
	"port67/storage"
)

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

func (e *encoder) batch(m *raftlogv1.Command, c storage.Batch) {
	batch := &raftlogv1.Joint{}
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
		batch.Commands = append(batch.Commands, inner)
	}
	m.Kind = &raftlogv1.Command_Joint{Joint: batch}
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
