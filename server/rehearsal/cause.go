package rehearsal

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp4/wire4"
	"port67/server/dhcp6/wire6"
	"port67/server/diag/explain"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option/opt4"
)

// Cause is the reason for a difference.
type Cause struct {
	// Keyword is one of the Cause constants, or the keyword of an outcome.
	Keyword     string
	Why, Remedy string
	// Subnet is the subnet of the client's address, if there is one. Class is the class that the client would
	// need, if that is the cause.
	Subnet netip.Prefix
	Class  string
}

// The keywords of causes that are not outcomes.
const (
	CauseOutsidePools  = "outside_pools"      // the address is in no pool and is not reserved
	CauseClassMismatch = "class_mismatch"     // a class would provide the address or the value
	CauseReservedOther = "reserved_for_other" // the address is reserved for another client
	CauseReserved      = "reserved"           // the client has a reservation for another address
	CauseHeld          = "held_by_other"      // the address is leased under another identity
	CauseServed        = "served"             // a client that had no answer or no address gets one
	CauseNotSet        = "not_set"            // no setting applies to the client
	CauseOtherValue    = "other_value"        // the configuration has another value
	CauseUnsupported   = "unsupported"        // no configuration gives the old answer
)

// Observation is a message with the answer that it got before, and the answer of the Stage.
type Observation struct {
	Client        string // the name under which the client is counted and shown
	Message       *Message
	Before, After *Answer
	// Known is the cause of the differences, if the caller knows it. It may be nil.
	Known *Cause
}

// explain runs the message again without any effect, and returns the client's classes as well. It is slow, so
// it runs once for each group of differences.
func (s *Stage) explain(m *Message) (*explain.Explanation, []string) {
	if m.IsIPv6() {
		x := s.server.Explain6(context.Background(), s.datagram(m))
		return &x.Explanation, x.Decision.Classes
	}
	x := s.server.Explain4(context.Background(), s.datagram(m))
	return x, x.Trace.Decision.Classes
}

// lost returns the first address of the earlier answer that the later answer does not have.
func (o *Observation) lost() netip.Addr {
	for _, l := range o.Before.Leases {
		if !slices.Contains(o.After.Leases, l) {
			return l.Addr
		}
	}
	return o.After.RunsOut
}

// hadPrefix reports whether the earlier answer has prefixes, and no address.
func (o *Observation) hadPrefix() bool {
	isAddress := func(l Lease) bool { return l.Bits == 0 }
	return o.Before.HasAddress() && !slices.ContainsFunc(o.Before.Leases, isAddress)
}

// only returns o with the leases of one IA, or o itself if x is zero.
func (o *Observation) only(x ia) *Observation {
	if !x.valid {
		return o
	}
	part := *o
	part.Before = o.Before.only(x)
	part.After = o.After.only(x)
	if !part.After.HasAddress() { // The outcome describes the other IAs.
		part.After.Outcome = outcome.ExhaustedTold
	}
	return &part
}

// subnetOf returns the subnet of the first address of a, or nil.
func (s *Stage) subnetOf(a *Answer) *config.CompiledSubnet {
	if !a.HasAddress() {
		return nil
	}
	sub, _ := s.View().Config().SubnetOf(a.Leases[0].Addr)
	return sub
}

// addressCause returns why the client does not get its address, or any address. It only looks up the state,
// so that it can run for every client. Clients with equal causes form a group.
func (s *Stage) addressCause(o *Observation) Cause {
	a, ended := o.lost(), o.After.Outcome
	sub, known := s.View().Config().SubnetOf(a)
	var c Cause
	if known {
		c.Subnet = sub.Home().Prefix
	}
	switch {
	case o.Known != nil:
		c = *o.Known
	case o.Before.Kind == Silence || o.Before.Kind == Refusal || !a.IsValid() && o.After.HasAddress():
		if to := s.subnetOf(o.After); to != nil {
			c.Subnet = to.Home().Prefix
		}
		c.Keyword, c.Why = CauseServed, "The configuration admits the client, and an address is free."
		c.Remedy = "If the client must not be served, restrict the pools to classes, or list its class under deny."
	case s.futureCause(&c, o, sub):
	case o.After.Kind == Silence && !ended.LacksAddress() && ended != outcome.DeniedOffLink, !a.IsValid():
		c.Keyword, c.Why, c.Remedy = ended.String(), ended.Meaning(), ended.Advice()
	case !known && o.hadPrefix():
		c.Keyword = CauseOutsidePools
		c.Why = "The prefix is in no pool, and is not reserved."
		c.Remedy = "Add a pool that contains the prefix, or reserve the prefix for the client."
	case !known:
		c.Keyword, c.Why = outcome.UnknownLink.String(), "The client's address is in no subnet."
		c.Remedy = "Add the subnet to the configuration."
	default:
		s.entitlementCause(&c, o, sub, a)
	}
	return c
}

// entitlementCause fills in why the client cannot have address a of sub.
func (s *Stage) entitlementCause(c *Cause, o *Observation, sub *config.CompiledSubnet, a netip.Addr) {
	_, reserved := sub.ReservationAt(a)
	pool, pooled := sub.PoolOf(a)
	guard := sub.Classes
	if pooled {
		guard = slices.Concat(pool.Classes, guard)
	}
	moved := false
	if to := s.subnetOf(o.After); to != nil && !o.After.RunsOut.IsValid() {
		_, moved = to.ReservationAt(o.After.Leases[0].Addr)
	}
	switch {
	case moved:
		c.Keyword, c.Why = CauseReserved, "The client has a reservation for another address."
		c.Remedy = "If the client must keep its address, correct the reservation."
	case reserved && s.awaitsReserved(o, sub.Link, a):
		c.Keyword = CauseReserved
		c.Why = "The client has a reservation for another address, which is not free yet."
		c.Remedy = "To swap addresses, switch both devices off, apply the change, and then run " +
			"dhcpctl lease delete ADDRESS --force for each."
	case reserved:
		c.Keyword = CauseReservedOther
		c.Why = "The address is reserved, and the reservation does not match the client."
		c.Remedy = "If the reservation is meant for this client, correct its identifier."
	case sub.Excludes(a):
		c.Keyword = CauseOutsidePools
		c.Why = fmt.Sprintf("The address is excluded from the pools of subnet %v, and is not reserved.", c.Subnet)
		c.Remedy = "If the client must keep its address, remove the address from exclude, or reserve it."
	case !pooled:
		c.Keyword = CauseOutsidePools
		c.Why = fmt.Sprintf("The address is in no pool of subnet %v, and is not reserved.", c.Subnet)
		c.Remedy = "Enlarge the pool so that it contains the address, or reserve the address for the client."
	case len(guard) > 0 && !s.heldByOther(o, a):
		c.Keyword, c.Class = CauseClassMismatch, strings.TrimPrefix(guard[0], "not-")
		c.Why = fmt.Sprintf("Pool %v is only for the classes %s, and the client does not qualify.", pool.Range,
			strings.Join(guard, ", "))
		c.Remedy = "Correct the test of the class, or the classes of the pool."
	case !o.After.HasAddress():
		c.Keyword, c.Why, c.Remedy = o.After.Outcome.String(), o.After.Outcome.Meaning(), o.After.Outcome.Advice()
	case s.heldByOther(o, a):
		c.Keyword, c.Why = CauseHeld, "The address is leased under another client identifier."
		c.Remedy = "If one device uses several identifiers, set identity.match for its subnet."
	case !s.Secures(a):
		c.Keyword, c.Why = CauseNoLease, "The client has no lease of the address, and the address is not reserved."
		c.Remedy = "If the client must keep its address, reserve the address."
	default:
		c.Keyword, c.Why = CauseOtherValue, "The configuration gives the client another address."
		c.Remedy = "Check the classes of the shared network, and the periods of the subnet and its pools."
	}
}

// awaitsReserved reports whether the DHCPv4 client of o has a reservation on link for another address than a,
// and that address is booked for another client, or waits for one.
func (s *Stage) awaitsReserved(o *Observation, link *config.Link, a netip.Addr) bool {
	q, ok := s.dhcp4Of(o.Message)
	if !ok {
		return false
	}
	card := lease.HardwareKey(q.HType, wire4.CHAddr(o.Message.Payload))
	id := s.View().Config().IdentityOf(senderOf(o.Message), card, "", nil)
	r, ok := link.ReservationFor(&id)
	return ok && r.Address != a && link.Contains(r.Address) &&
		(s.heldByOther(o, r.Address) || len(s.View().WaitsOf(r.Reservation)) > 0)
}

// heldByOther reports whether address a is booked for a client other than the sender of the message.
func (s *Stage) heldByOther(o *Observation, a netip.Addr) bool {
	l, ok := s.View().Lease(a)
	return ok && l.FreeFrom() > s.View().Clock() && !l.Client.Is(senderOf(o.Message))
}

// detail adds to an address cause what only an explanation knows.
func (s *Stage) detail(c *Cause, o *Observation) {
	x, classes := s.explain(o.Message)
	switch {
	case c.Keyword == CauseClassMismatch:
		c.Why += inClasses(classes)
	case o.After.HasAddress(), o.Known != nil:
	case c.Keyword == x.Outcome.String():
		c.Why = cmp.Or(sentence(x.Reason()), c.Why)
		c.Remedy = sentence(x.Remedy())
	case o.hadPrefix() && o.After.Outcome.LacksAddress():
		c.Why += " No pool provides another prefix."
	case x.Outcome.LacksAddress() || o.After.Outcome.LacksAddress():
		c.Why += " The pools are too small to provide another address."
	}
}

// inClasses returns a sentence that lists the classes of the example client.
func inClasses(classes []string) string {
	return " The example is in these classes: " + cmp.Or(strings.Join(classes, ", "), "none") + "."
}

// sentence returns s with a capital letter and a full stop.
func sentence(s string) string {
	if s == "" {
		return ""
	}
	return strings.ToUpper(s[:1]) + strings.TrimSuffix(s[1:], ".") + "."
}

// settingCause returns why a setting differs.
func (s *Stage) settingCause(o *Observation, d *Difference) Cause {
	if o.Known != nil {
		return *o.Known
	}
	switch {
	case d.What == WhatRenewal:
		return s.addressCause(o)
	case d.What == WhatTemporary:
		return Cause{
			Keyword: CauseUnsupported, Why: "Port67 assigns no temporary addresses, because IA_TA is obsolete.",
			Remedy: "Configure the client to request an ordinary address, or to generate its temporary addresses.",
		}
	case isFQDN(o.After.IPv6, d.code) && d.Before != "" && d.After != "":
		return Cause{
			Keyword: CauseOtherValue, Why: "The servers tell the client different DNS names, which it may adopt.",
			Remedy: "If the client needs the old name, reserve that host name, and set ddns.domain for its subnet.",
		}
	case isFQDN(o.After.IPv6, d.code) && o.After.IPv6 && len(o.Before.option(d.code)) > 0:
		name, _ := dhcp.HostnameFromLabels(o.Before.option(d.code)[1:]) // The first octet has the flags.
		return Cause{
			Keyword: CauseNotSet, Why: "The client sends no name, and the old server tells it one.",
			Remedy: "If the client needs the name, set always-send6: [client-fqdn] for its subnet. If it has no " +
				"reserved name yet, set hostname: " + name + " in its reservation.",
		}
	}
	c := s.configuredCause(o, d)
	// A mask must not contradict its subnet.
	if d.code == opt4.SubnetMask && !o.After.IPv6 && c.Remedy == d.keepValue() {
		c.Remedy = "If the client needs the old mask, correct the prefix of its subnet."
	}
	return c
}

// configuredCause returns why a setting differs that the configuration can set.
func (s *Stage) configuredCause(o *Observation, d *Difference) Cause {
	x, classes := s.explain(o.Message)
	c := Cause{Keyword: CauseOtherValue, Why: "The configuration has another value.", Remedy: d.keepValue()}
	sub := cmp.Or(s.subnetOf(o.After), x.Trace.Subnet)
	if sub != nil {
		c.Subnet = sub.Home().Prefix
	}
	if asked := decisiveRequest(o, x); asked != 0 && d.What == WhatLeaseTime {
		c.Why = "The client asks for " + config.FormatSeconds(asked) + ", so lease.default does not apply."
		c.Remedy = "To keep the old lease time, use it as " + limitFor(o, asked) + "."
		return c
	}
	var line explain.OptionLine
	fieldCodes := map[string]uint16{WhatServerName: opt4.TFTPServer, WhatBootFile: opt4.BootFile}
	code := cmp.Or(d.code, fieldCodes[d.What])
	if !o.After.IPv6 && (d.code != 0 || code != 0 && d.After == "") {
		for _, l := range x.Options() {
			if uint16(l.Code) == code {
				line = l
			}
		}
	}
	switch c.Class = s.classWith(o, d, x, classes); {
	case gainsDefaultRoute(o, d.code, x.Trace.Effective):
		c.Why, c.Class = "Port67 adds a default route, because clients with these routes ignore routers.", ""
		c.Remedy = "If the client must not get a default route, set add-default-to-121 to off."
	case c.Class != "":
		c.Keyword = CauseClassMismatch
		c.Why = fmt.Sprintf("Class %s has the old value, but its test does not match the client.", c.Class) +
			inClasses(classes)
		c.Remedy = "Correct the test of the class."
	case d.After == "" && d.code == opt4.Hostname && line.Value == "" && namesAddress(d.Before, o.Before):
		c.Keyword, c.Why = CauseUnsupported, "The old server makes a name from the address, and Port67 does not."
		c.Remedy = "If the client needs the name, add a reservation with hostname."
	case d.After == "" && d.code == opt4.VendorClass && strings.HasPrefix(line.Value, "PXEClient") &&
		o.After.option(opt4.VendorOptions) == nil:
		c.Keyword = CauseNotSet
		c.Why = "Port67 sends this value only with option 43, because firmware would otherwise ask the node for " +
			"its boot file on port 4011."
		c.Remedy = "Set next-server and boot-file-name, or name the boot server in option 43."
	case d.What == WhatNextServer && d.After == "" && o.Before.BootFile == "" && !o.Before.nextNode &&
		string(o.Before.NextServer.AsSlice()) == o.Before.Server:
		c.Keyword = CauseNotSet
		c.Why = "The old server names itself without a boot file, and the client may choose a file itself."
		c.Remedy = "If " + d.Before + " delivers files to the client, set next-server to that address."
	case d.After == "" && line.NoRoom:
		c.Keyword, c.Why = CauseNotSet, "The option is not sent: "+line.Why+"."
		c.Remedy = "If the client needs the option, list other options under never-send."
	case d.After == "" && line.Value != "" && !line.Sent:
		c.Keyword, c.Why = CauseNotSet, "The option is not sent: "+line.Why+"."
		c.Remedy = "If the client needs the option, list it under always-send and not under never-send."
	case d.After == "":
		c.Keyword, c.Why = CauseNotSet, "The configuration does not set "+d.What+" for the client."
	case d.What == WhatServerName && d.Before == "" && o.After.ServerName == o.After.field(WhatNextServer):
		c.Why = "A node repeats the next server in option 66 if the client asks for that option."
	case line.From != "":
		c.Why = "The value comes from " + line.From + "."
	}
	if d.Before == "" && c.Class == "" {
		c.Remedy = d.withhold(o.After, x.Trace.Effective)
	}
	return c
}

// decisiveRequest returns the lease time that a DHCPv4 client has asked for, if the request explains the new
// answer, and otherwise 0.
func decisiveRequest(o *Observation, x *explain.Explanation) lease.Seconds {
	if o.After.IPv6 || x.Trace.Effective == nil {
		return 0
	}
	data, _ := x.Query.Options.Get(opt4.LeaseTime)
	if len(data) != 4 {
		return 0
	}
	asked := lease.Seconds(binary.BigEndian.Uint32(data))
	if x.Trace.Effective.LeaseTime(asked) != o.After.LeaseTime {
		return 0
	}
	return asked
}

// limitFor returns the key that turns a requested lease time into the old answer.
func limitFor(o *Observation, asked lease.Seconds) string {
	if was := o.Before.LeaseTime; was > asked || was == asked && o.After.LeaseTime > asked {
		return "lease.min"
	}
	return "lease.max"
}

// withhold returns the remedy for an additional setting of an answer. The remedy concerns only the clients
// with the difference, because the old server may have sent the setting to other clients.
func (d *Difference) withhold(a *Answer, e *config.Effective) string {
	what, code := d.What, d.code
	if what == WhatServerName && e != nil && e.ServerName == "" {
		what, code = "tftp-server-name", opt4.TFTPServer
	}
	if code != 0 && !a.IPv6 && !sets(e, code) { // The server derives the option.
		return "If the client must not get " + what + ", list it under never-send in the client's reservation or " +
			"class, so that other clients keep it."
	}
	return "If the client must not get " + what + ", restrict the setting to the clients that need it."
}

// keepValue returns the usual remedy for a setting.
func (d *Difference) keepValue() string {
	return fmt.Sprintf("To keep the value, set %s to %s.", d.What, d.Before)
}

// sets reports whether e has a value for a DHCPv4 option.
func sets(e *config.Effective, code uint16) bool {
	if e == nil {
		return false
	}
	_, ok := e.Option(uint8(code))
	return ok
}

// namesAddress reports whether a host name contains the address of a, as in Kea's myhost-10-67-0-5.
func namesAddress(name string, a *Answer) bool {
	return a.HasAddress() && strings.Contains(name, strings.ReplaceAll(a.Leases[0].Addr.String(), ".", "-"))
}

// gainsDefaultRoute reports whether an option with routes differs only by the default route that the server
// adds to the configured routes.
func gainsDefaultRoute(o *Observation, code uint16, e *config.Effective) bool {
	was, is := o.Before.option(code), o.After.option(code)
	return (code == opt4.Routes || code == opt4.MSRoutes) && !o.After.IPv6 &&
		e != nil && e.Layout.AddDefaultTo121 &&
		len(was) > 0 && len(is) == len(was)+5 && bytes.HasPrefix(is, was) && is[len(was)] == 0
}

// classWith returns a class that the client is not in, and in which it would get the old value. It returns ""
// if there is no such class.
func (s *Stage) classWith(o *Observation, d *Difference, x *explain.Explanation, classes []string,
) string {
	conf, g := s.View().Config(), x.Trace.Granted
	if g.Subnet == nil || d.Before == "" {
		return ""
	}
	has := func(e *config.Effective) bool {
		switch d.What {
		case WhatLeaseTime:
			return e.LeaseTime(0) == o.Before.LeaseTime
		case WhatBootFile:
			data, _ := e.Option(opt4.BootFile)
			return e.BootFile == d.Before || string(data) == d.Before
		case WhatServerName:
			data, _ := e.Option(opt4.TFTPServer)
			return e.ServerName == d.Before || string(data) == d.Before
		case WhatNextServer:
			return e.NextServer == o.Before.NextServer
		}
		data, ok := e.Option(uint8(d.code))
		return ok && optionValue(conf.Config.Definitions(), false, []Option{{d.code, data}}) == d.Before
	}
	if has(conf.EffectiveFor(g.Subnet, g.Pool, g.Reservation, classes)) {
		return ""
	}
	for _, name := range conf.Named {
		with := []string{classes[0]}
		for _, n := range conf.Named { // A client's classes are in this order.
			if n == name || slices.Contains(classes, n) {
				with = append(with, n)
			}
		}
		if has(conf.EffectiveFor(g.Subnet, g.Pool, g.Reservation, with)) {
			return name
		}
	}
	return ""
}

// senderOf returns the key of the sender of m, or "" if m is malformed.
func senderOf(m *Message) lease.Key {
	if m.IsIPv6() {
		q, _ := wire6.Parse(m.Payload)
		return lease.DUIDKey(q.ClientID)
	}
	q, _ := wire4.Parse(m.Payload)
	key, _ := q.ClientKey()
	return key
}
