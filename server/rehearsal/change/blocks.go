package change

import (
	"iter"
	"maps"
	"net/netip"
	"reflect"
	"slices"

	"port67/server/diag/lastseen"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/config/blocklist"
	"port67/storage/lease"
	"port67/storage/reservation"
)

// Devices is the set of devices that a change can affect. nil stands for all devices.
type Devices map[blocklist.Identifier]bool

// AffectedDevices returns the devices that next blocks or unblocks, if it differs from old in nothing but
// blocks. A block is true only for its own device, so no other client can notice such a change. For any other
// change, and for the block of a vendor prefix, AffectedDevices returns nil. old may be nil.
func AffectedDevices(old, next *config.Config) Devices {
	if old == nil {
		return nil
	}
	wasBlocks, was := splitBlocks(*old)
	isBlocks, is := splitBlocks(*next)
	if reflect.DeepEqual(wasBlocks, isBlocks) || !same(was, is) {
		return nil
	}
	before, after := blocklist.All(old), blocklist.All(next)
	changed := Devices{}
	maps.Copy(changed, before)
	maps.Copy(changed, after)
	maps.DeleteFunc(changed, func(id blocklist.Identifier, _ bool) bool { return before[id] == after[id] })
	for id := range changed { //lint:sorted any prefix gives the same result
		if id.IsPrefix {
			return nil
		}
	}
	return changed
}

// splitBlocks returns the blocks of c, and c without them.
func splitBlocks(c config.Config) (blocks []config.Class, rest *config.Config) {
	all := c.Classes
	c.Classes = nil
	for i := range all {
		if blocklist.Is(&all[i]) {
			blocks = append(blocks, all[i])
		} else {
			c.Classes = append(c.Classes, all[i])
		}
	}
	return blocks, &c
}

// Has reports whether the client with a key and a hardware address is one of the devices.
func (d Devices) Has(client lease.Key, hardware string) bool {
	return d == nil || d[blocklist.Identifier{Value: hardware}] ||
		d[blocklist.Identifier{Value: lease.GUIDOf(client, hardware)}] ||
		d[blocklist.Identifier{IsDUID: true, Value: client.DUID()}]
}

// withDUIDs returns d with the DUIDs in the DHCPv6 messages of the devices. A DHCPv6 lease belongs to a DUID,
// and may have been stored with another card, or with none.
func (d Devices) withDUIDs(messages []Message) Devices {
	if d == nil {
		return nil
	}
	var parser lastseen.Parser
	all := maps.Clone(d)
	for _, m := range messages {
		sender := parser.Details(m.Message)
		if m.IsIPv6() && sender.Client != "" && d.Has(sender.Client, sender.Hardware) {
			all[blocklist.Identifier{IsDUID: true, Value: sender.Client.DUID()}] = true
		}
	}
	return all
}

// reserves reports whether a reservation may be for one of the devices.
func (d Devices) reserves(r *config.Reservation) bool {
	return d == nil ||
		slices.ContainsFunc(r.Hardware, func(card []byte) bool { return d.Has("", string(card)) }) ||
		slices.ContainsFunc(r.ClientID, func(id []byte) bool { return d.Has(lease.ClientIDKey(id), "") }) ||
		slices.ContainsFunc(r.DUID, func(duid []byte) bool { return d.Has(lease.DUIDKey(duid), "") })
}

// records yields the records of the devices, which must not be nil.
func (d Devices) records(all *reservation.Book) iter.Seq[reservation.Record] {
	var wanted reservation.Wanted
	for id := range d { //lint:sorted Find sorts its result
		if id.IsDUID {
			wanted.DUIDs = append(wanted.DUIDs, id.Value)
		} else {
			wanted.Hardware = append(wanted.Hardware, id.Value)
		}
	}
	if found, indexed := all.Find(wanted); indexed {
		return slices.Values(found)
	}
	return all.All(0)
}

// Signatures returns signatures of which each lease of the devices has one. d must not be nil.
func (d Devices) Signatures() *lease.Signatures {
	all := new(lease.Signatures)
	for id := range d { //lint:sorted signatures are a set
		all.Add(lease.OctetsSignature(id.Value))
	}
	return all
}

// leases yields the leases of the devices, and perhaps others, by ascending address.
func (d Devices) leases(v storage.View) iter.Seq[lease.Lease] {
	if d == nil {
		return v.Leases(netip.Addr{})
	}
	return lease.Sifted(v.SiftLeases, d.Signatures(), netip.Addr{})
}

// searchedMax is the maximum number of devices in a query, because each message is compared with each device.
const searchedMax = 50

// Query returns a query that finds the remembered messages of the devices.
func (d Devices) Query() *lastseen.Query {
	q := &lastseen.Query{All: true}
	if len(d) > searchedMax {
		return q
	}
	for id := range d { //lint:sorted the order of the identifiers does not affect a search
		if id.IsDUID {
			q.Clients = append(q.Clients, lease.DUIDKey([]byte(id.Value)))
		} else {
			q.Hardware = append(q.Hardware, id.Value)
		}
	}
	return q
}
