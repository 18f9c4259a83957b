// Package explain describes how this node would answer a message, and why: for dhcpctl explain, the
// console, and the warnings in the log. Package server makes the decision in a dry run; this package only
// puts it into sentences.
//
//	explain.go   the result of the dry run, and the classes of the client
//	words.go     the steps that led to the outcome
//	boot.go      where the fields for network boot come from
//	template.go  the values for templates, and the templates that are skipped
//	ipv6.go      the same for DHCPv6
//	name.go      the client's name in the DNS
//	options.go   the addresses that were considered, and where the options of the reply come from
//
// This package is pure.
package explain

import (
	"cmp"
	"errors"
	"net/netip"
	"slices"
	"time"

	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp/turn"
	"port67/server/dhcp4"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option/opt4"
	"port67/storage/shortage"
)

// Explanation is the result of a dry run: how this node would answer a message, and why. Its methods describe
// it in words.
type Explanation struct {
	// Query is the message. It is zero if the datagram is not a DHCP message.
	Query   dhcp4.Query
	Ingress dhcp.Ingress
	Outcome outcome.Outcome
	// Err holds human-readable details of the outcome, or nil.
	Err error
	// Trace records the steps of the decision.
	Trace dhcp4.Trace
	// Payload is the reply, and To its destination. Without a reply, Payload is nil.
	Payload []byte
	To      dhcp.Dest
	// Dropped are the codes of the options for which the reply has no room.
	Dropped []uint8
	// Turn says when this node would answer, and Wait is the time that it would wait for other nodes.
	Turn turn.Verdict
	Wait time.Duration
	// Command is the command that this node would propose to the cluster, or nil. Result is its expected result.
	Command storage.Command
	Result  storage.Result
	// Extends is true if the booking would be extended after the reply.
	Extends bool
	// Earlier is the last real search of this node that has passed over an address for the client.
	Earlier Search

	Self storage.NodeID
	// Owner is the node that owns the bucket of the client.
	Owner storage.NodeID
	// Names maps node IDs to node names.
	Names map[storage.NodeID]string
	// Clock is the cluster time of the dry run, and Revision is the revision of the configuration.
	Clock    lease.Instant
	Revision uint64
	Config   *config.Compiled
	// Recovery is the end of the recovery after a restore, as in storage.View, or 0 if there is no recovery.
	Recovery lease.Instant
	// Leases are the present and former leases of the client's keys on its link.
	Leases []lease.Lease
	// Pools lists the pools of the client's link.
	Pools []PoolUse
	// Name describes the DNS name that the client would get, or why it would get none. It is empty if the client
	// gets no address.
	Name string
	// Shortage describes the addresses that are available to the client. It is nil if the link is unknown.
	Shortage *shortage.Shortage
}

// Search describes the addresses that a node has passed over for a client at one time.
type Search struct {
	Time  time.Time
	First dhcp4.PassedOver
	Count int
}

// PoolUse is the usage of a pool, and whether it is open to the client.
type PoolUse struct {
	Pool *config.CompiledPool
	Open bool
	Use  lease.Usage
}

// Look fills in the state's data about the client, its link and the nodes.
func (x *Explanation) Look(v storage.View, key lease.Key) {
	x.Clock, x.Revision, x.Config, x.Recovery = v.Clock(), v.Revision(), v.Config(), v.Recovery()
	x.Owner, _ = v.BucketOwner(key.Bucket())
	x.Names = make(map[storage.NodeID]string)
	for _, n := range v.Nodes() {
		x.Names[n.ID] = n.Name
	}
	if x.Trace.Subnet == nil {
		return
	}
	link := x.Trace.Subnet.Link
	keys := []lease.Key{key}
	if r := x.Trace.Reservation; r != nil {
		keys = append(keys, r.Keys...)
	}
	for _, k := range keys {
		for _, l := range v.Held(k) {
			if link.Contains(l.Addr) && !slices.ContainsFunc(x.Leases, func(o lease.Lease) bool {
				return o.Addr == l.Addr
			}) {
				x.Leases = append(x.Leases, l)
			}
		}
	}
	classes := x.Trace.Decision.Classes
	short := shortage.Of(v, link, shortage.Client{
		Reservation: x.Trace.Reservation, Classes: classes, Without: x.Outcome.LacksAddress(),
	})
	x.Shortage = &short
	if q := &x.Query; x.Address().IsValid() {
		x.Name = nameInDNS(v, storage.Client{
			Key: key, HType: q.HType, CHAddr: string(q.Hardware()), Hostname: q.Hostname(), Unnamed: q.Unnamed(),
		}, x.Address(), x.Trace.Decision.Boots(), keys...)
	}
	x.lookAtPools(v, link, classes)
}

// lookAtPools records the usage of each pool of a link, and whether the pool is open to a client with the
// given classes.
func (x *Explanation) lookAtPools(v storage.View, link *config.Link, classes []string) {
	for _, sub := range link.Subnets {
		for _, p := range sub.Pools {
			x.Pools = append(x.Pools, PoolUse{p, sub.Open(classes) && p.Open(classes), v.PoolUsage(p)})
		}
	}
}

// node returns the name of a node, or its ID if it has no name.
func (x *Explanation) node(id storage.NodeID) string {
	return cmp.Or(x.Names[id], string(id))
}

// Address returns the address that the reply assigns to the client, or the zero Addr.
func (x *Explanation) Address() netip.Addr {
	m := &x.Trace.Message
	switch {
	case x.Payload == nil || !x.Trace.Replied, m.YIAddr.IsUnspecified():
		return netip.Addr{}
	}
	return m.YIAddr
}

// ClassLine is a class, and whether the client is in it.
type ClassLine struct {
	Name string
	// Verdict is true, false, error (treated as false), undecided or unused. An unused class is not evaluated,
	// because nothing in the configuration depends on it.
	Verdict string
	Why     string // the error message, if the test failed
}

// Classes returns every class of the configuration, and whether the client is in it. It is empty if the
// message was dropped before the classes were evaluated.
func (x *Explanation) Classes() []ClassLine {
	d := &x.Trace.Decision
	if d.Config == nil || len(d.Classes) == 0 {
		return nil
	}
	verdict := func(name string) ClassLine {
		switch why, failed := testError(d.ClassErrors, name); {
		case slices.Contains(d.Classes, config.Undecided(name)):
			return ClassLine{name, "undecided", why}
		case failed:
			return ClassLine{name, "error", why}
		case slices.Contains(d.Classes, name):
			return ClassLine{name, "true", ""}
		}
		return ClassLine{name, "false", ""}
	}
	out := []ClassLine{{d.Classes[0], "true", ""}}
	for _, name := range d.Config.Named {
		out = append(out, verdict(name))
	}
	for i := range d.Config.Config.Classes {
		name := d.Config.Config.Classes[i].Name
		if slices.Contains(d.Config.Named, name) {
			continue
		}
		line := ClassLine{name, "unused", ""}
		if why, failed := testError(d.ClassErrors, name); failed {
			line = ClassLine{name, "error", why}
		}
		out = append(out, line)
	}
	return out
}

// testError returns the error of the test of a class (package classify), if it failed.
func testError(errs []error, class string) (string, bool) {
	for _, err := range errs {
		if e, ok := errors.AsType[*config.ClassError](err); ok && e.Class == class {
			return e.Err.Error(), true
		}
	}
	return "", false
}

// Asked returns the address that the client requests or uses, or "".
func (x *Explanation) Asked() string {
	if a, ok := x.Query.Options.Get(opt4.RequestedAddress); ok && len(a) == 4 {
		return netip.AddrFrom4([4]byte(a)).String()
	}
	if x.Query.CIAddr.IsUnspecified() {
		return ""
	}
	return x.Query.CIAddr.String()
}
