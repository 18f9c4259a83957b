package alarms

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
	"port67/server"
	"port67/server/admin/alarms/alarmid"
	"port67/server/dhcp/outcome"
	"port67/server/diag/waiting"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/shortage"
)

const foreignRemedy = "find the device with that address on the clients' link or in the relay agent's " +
	"list of servers, and turn its DHCP server off; if it is legitimate, add it to known-servers"

// LostSubnetRemedy says what to do about a device whose subnet has been removed.
const LostSubnetRemedy = "if that was a mistake, restore the subnet; " +
	"dhcpctl audit list shows the recent changes"

// unservedReport describes the clients that get no address for one cause.
type unservedReport struct {
	*server.UnservedClients
	// reason is the same for all clients and at all times. detail may be empty.
	reason, detail, remedy string
	suggested              netip.Prefix // the probable prefix of a link without a subnet; may be invalid
	// severity follows from the waiting devices. It is unspecified for the clients of another server.
	severity adminv1.AlarmSeverity
}

// UnservedReports describes the clients that get no address from this node.
func (ev *Evaluator) UnservedReports() (out []unservedReport) {
	all := ev.DHCP.UnservedClients()
	victims := waiting.ByCause(ev.victimsIn(nil))
	for i := range all {
		r := unservedReport{UnservedClients: &all[i]}
		if r.Outcome != outcome.OtherServer {
			r.severity = severityFor(victims[waiting.Cause(r.UnservedCause)])
		}
		ev.Cluster.Read(r.describe)
		if r.reason != "" {
			out = append(out, r)
		}
	}
	return out
}

// describe sets the texts of r. The reason stays empty if the clients are meant to get no address.
func (r *unservedReport) describe(v storage.View) {
	u := r.UnservedClients
	r.remedy = u.Outcome.Remedy()
	switch u.Outcome {
	case outcome.Exhausted:
		r.reason, r.detail, r.remedy = "no free address", u.Shortage.What(), u.Shortage.Remedy()
		if u.Shortage.Open == 0 {
			r.reason, r.detail = "its reserved address is not free", ""
			r.remedy = "dhcpctl device, with the device's hardware address, says what blocks the address, and how " +
				"to free it"
		} else if u.Prefixes {
			r.reason = "no free prefix"
		}
	case outcome.Recovering:
		r.reason = "its pool is closed while the cluster recovers after a restore or a take-over"
	case outcome.NoOpenPool:
		r.describeClosedPools(v)
	case outcome.OverLimit:
		r.reason = DescribeLimit(v.Config(), u.Confirming.Classes, u.Prefixes)
		r.remedy = u.Outcome.Advice()
		if u.Prefixes {
			r.remedy += " A router that has an address gets its prefix only at its next renewal, " +
				"so the alarm lasts until then."
		}
	case outcome.UnknownLink:
		if !u.Addr.IsValid() {
			r.reason = "the subnet of its lease has been removed"
			r.remedy = LostSubnetRemedy
			return
		}
		r.reason = "no subnet contains " + u.Addr.String()
		r.remedy = "add a subnet for the link, or restore its subnet if that was removed by mistake. If its " +
			"clients should not be served, remove the nodes from the relay agent's list of servers"
		if r.suggested = SuggestPrefix(v.Config(), u.Addr); r.suggested.IsValid() {
			r.remedy = "check the prefix length on the relay agent, probably " + r.suggested.String() + ", and " +
				r.remedy
		}
	case outcome.OtherServer:
		r.reason = "it chose the DHCP server " + u.Addr.String() + ", which is not part of this cluster"
		r.remedy = foreignRemedy
	case outcome.UnknownRelay:
		r.reason = "the relay agent is not in the subnet's list of relays"
	case outcome.UntrustedRelay:
		r.reason = "the relay agent is not listed under relay-trust"
	case outcome.AddressesInUse:
		r.reason = "the free addresses are in use"
	case outcome.NoIdentifier:
		r.reason = "the node has no address that it can use as its server identifier"
	case outcome.SendFailed:
		r.reason = "the reply could not be sent"
	case outcome.Declined:
		r.reason = "it declines every address, because another device seems to use the address"
		r.remedy = "look for a router or firewall on the link that answers ARP or neighbour solicitations for " +
			"all addresses (proxy ARP); dhcpctl lease list --status declined shows the addresses"
	default:
		meaning, _, _ := strings.Cut(strings.TrimSuffix(u.Outcome.Meaning(), "."), ". ")
		r.reason = strings.ToLower(meaning[:1]) + meaning[1:]
		r.remedy = strings.TrimSpace("dhcpctl device " + u.Confirming.Client + " shows the details. " +
			u.Outcome.Advice())
	}
}

// DescribeLimit says that a limit refuses an address or a prefix, and names the limits that are configured
// for a client in the classes.
func DescribeLimit(c *config.Compiled, classes []string, prefix bool) string {
	text := "it gets no address, because a limit is reached"
	if prefix {
		text = "it gets no prefix, because a limit on addresses and prefixes together is reached"
	}
	if c == nil || c.Quotas == nil {
		return text
	}
	var limits []string
	add := func(name string, most uint32) {
		if most > 0 {
			limits = append(limits, fmt.Sprintf("%s is %d", name, most))
		}
	}
	add("bindings-per-circuit", c.Quotas.PerCircuit)
	add("bindings-per-remote-id", c.Quotas.PerRemoteID)
	for _, name := range classes {
		add("the limit of class "+name, c.Quotas.OfClass(name))
	}
	if len(limits) == 0 {
		return text
	}
	return text + " (" + strings.Join(limits, ", ") + ")"
}

// about returns the reason and the remedy for one attempt. Each failed reply has its own.
func (r *unservedReport) about(a *server.Attempt) (reason, remedy string) {
	if a.InUse != nil {
		return r.reason + ": " + a.InUse.Describe(), r.remedy
	}
	if a.Failure == nil {
		return r.reason, r.remedy
	}
	return r.reason + ": " + a.Failure.Error(), a.Failure.Fault.Remedy()
}

// lacksPrefixPool reports whether the clients are routers on a link that delegates no prefixes.
func (r *unservedReport) lacksPrefixPool() bool {
	return r.Outcome == outcome.NoOpenPool && r.Prefixes && r.Shortage.Pools == 0
}

// describeClosedPools describes clients for which no pool is open. The reason stays empty for strangers on
// a link that has only reservations.
func (r *unservedReport) describeClosedPools(v storage.View) {
	if r.lacksPrefixPool() {
		r.reason = "it wants a delegated prefix, but the link has no prefix pool"
		r.remedy = "if routers on the link should get prefixes, add a pool such as " + PrefixPoolExample +
			". Otherwise no action is needed: some phones and home automation hubs " +
			"ask for a prefix, and work without one"
		if r.severity > notice {
			r.reason = "it has had a delegated prefix here, but the link has no prefix pool now"
			r.remedy = "if that was a mistake, restore the pool; dhcpctl audit list shows the recent changes"
		}
		return
	}
	if r.Shortage.Pools == 0 {
		if !slices.ContainsFunc(r.Subnets, func(s *config.CompiledSubnet) bool {
			return s.Delegates || len(s.Reservations)+v.Reservations().Within(s.Prefix) > 0
		}) {
			r.reason, r.remedy = "the link has no pools and no reservations", r.Shortage.Remedy()
		}
		if r.severity > notice {
			r.reason = "it has had an address here, but has no reservation now, and the link has no pool"
			r.remedy = "restore the reservations or the pool; dhcpctl audit list shows the recent changes"
		}
		return
	}
	classes := slices.DeleteFunc(slices.Clone(r.Last.Classes), func(name string) bool {
		_, _, dated := config.DatedClass(name)
		return dated
	})
	if r.reason = "no pool is open to its classes"; r.Prefixes {
		r.reason = "no prefix pool is open to its classes"
	}
	if len(classes) < len(r.Last.Classes) {
		r.reason += " at this time"
	}
	if r.Shortage.Dated != "" {
		r.remedy = r.Shortage.Remedy()
	}
	all := shortage.Of(v, r.Subnets[0].Link, shortage.Client{Prefixes: r.Prefixes})
	r.detail = fmt.Sprintf("its classes: %s; free for other clients: %d of %d", strings.Join(classes, ", "),
		all.Free, all.Size)
}

// SuggestPrefix returns the usual prefix around a, /24 or /64, or a longer prefix if the usual one overlaps a
// subnet. The result is invalid if a cannot be the address of a link.
func SuggestPrefix(c *config.Compiled, a netip.Addr) netip.Prefix {
	bits := 24
	if a.Is6() {
		bits = 64
	}
	for ; a.IsGlobalUnicast() && bits <= a.BitLen()-2; bits++ {
		p := netip.PrefixFrom(a, bits).Masked()
		if !slices.ContainsFunc(c.Subnets(), func(s *config.CompiledSubnet) bool { return s.Prefix.Overlaps(p) }) {
			return p
		}
	}
	return netip.Prefix{}
}

// place returns the name of the link. If the link is unknown, it returns its address or the interface.
func (r *unservedReport) place() string {
	if r.Addr.IsValid() {
		return cmp.Or(r.Link, r.Addr.String())
	}
	return cmp.Or(r.Link, r.Confirming.Interface)
}

// asked describes an attempt, as in "02:67:00:00:00:01 asked 40 s ago through 10.70.0.1 (cameras)".
func (r *unservedReport) asked(a *server.Attempt, when string) string {
	text := a.Client + " asked " + when + " on " + a.Interface
	if a.Relay.IsValid() {
		text = a.Client + " asked " + when + " through " + a.Relay.String()
	}
	if len(r.Subnets) == 0 {
		return text
	}
	at := slices.IndexFunc(r.Subnets, func(s *config.CompiledSubnet) bool { return s.Prefix.Contains(a.Relay) })
	return text + " (" + cmp.Or(r.Subnets[max(at, 0)].Name, r.Link) + ")"
}

// alarmBeginning describes the attempt that confirmed the cause. An alarm whose text changes is raised again,
// so the text names neither the latest client nor an age.
func (r *unservedReport) alarmBeginning() string {
	return r.asked(&r.Confirming, "at "+r.Confirming.Time.UTC().Format(time.DateTime)+" UTC") + ": "
}

// UnservedClientsOf converts reports for the API.
func UnservedClientsOf(list []unservedReport) (out []*adminv1.UnservedClients) {
	for i := range list {
		r := &list[i]
		age := max(time.Since(r.Last.Time), 0)
		when := humanize.DurationInOneUnit(age) + " ago"
		reason, remedy := r.about(&r.Last)
		u := &adminv1.UnservedClients{
			Outcome: r.Outcome.String(), Link: r.Link, Client: r.Last.Client, Age: durationpb.New(age),
			MessageCount: r.Messages, Text: r.asked(&r.Last, when) + ": " + reason, Remedy: remedy,
			Prefixes: r.Prefixes,
		}
		if r.detail != "" {
			u.Text += "; " + r.detail
		}
		for _, s := range r.Subnets {
			if !s.Delegates {
				u.Subnets = append(u.Subnets, s.Prefix.String())
			}
		}
		if r.Shortage != nil {
			u.Pools = RangesOf(r.Shortage)
		}
		if r.Link == "" && r.Addr.IsValid() {
			u.LinkAddress = r.Addr.String()
		} else if r.Addr.IsValid() && r.Outcome != outcome.Exhausted {
			u.Server = r.Addr.String()
		}
		if r.suggested.IsValid() {
			u.SuggestedPrefix = r.suggested.String()
		}
		out = append(out, u)
	}
	return out
}

// RangesOf returns the ranges of the pools that a shortage affects.
func RangesOf(s *shortage.Shortage) (out []string) {
	for _, p := range s.OpenPools() {
		out = append(out, p.Range.String())
	}
	return out
}

// addShortage adds the alarms about the pools that lack addresses. r and described are the clients that have
// met the shortage, and may be nil.
func addShortage(alarms raised, short *shortage.Shortage, r *unservedReport,
	described *adminv1.UnservedClients,
) {
	if short.Waits() {
		alarms.add(recoveryAlarm(0))
		return
	}
	for _, p := range short.OpenPools() {
		kind := subnetFull
		if isPartial(short, p) {
			kind = poolFull
		}
		subject, name := poolSubject(short, p)
		a := kind.of(name, &Alarm{
			Subject: subject, Text: short.Brief(), Remedy: short.Remedy(), Subnet: p.Subnet.Home().Prefix.String(),
			Details: short.What(),
		})
		if r != nil {
			a.Details, a.Remedy, a.Outcome = described.GetText(), described.GetRemedy(), described.GetOutcome()
			a.Text, a.Client, a.DeviceCount = r.alarmBeginning()+a.GetText(), r.Last.Client, counted(r.Devices)
			a.Severity = max(warning, cmp.Or(r.severity, critical))
		}
		alarms.add(a)
	}
}

// recoveryAlarm returns the one alarm for all pools that wait for the end of a recovery.
func recoveryAlarm(devices int) *Alarm {
	return recovering.of("", &Alarm{
		Subject: "recovery", Remedy: outcome.Recovering.Remedy(), DeviceCount: counted(devices),
		Text: "new clients get no address from pools that wait for the end of a recovery",
	})
}

// addUnserved adds the alarms about clients that get no address. An alarm about full pools has the same
// subject as the alarm that every node derives from the state, and replaces that alarm.
func (ev *Evaluator) addUnserved(alarms raised, reports []unservedReport) {
	shortages, described, closedOut := sync.OnceValue(ev.shortages), UnservedClientsOf(reports), 0
	for i := range reports {
		r, at := &reports[i], -1
		if r.Outcome == outcome.Exhausted && r.Shortage.Open > 0 {
			at = slices.IndexFunc(shortages(), func(short *shortage.Shortage) bool {
				return slices.Contains(short.OpenPools(), r.Shortage.OpenPools()[0])
			})
		}
		switch {
		case r.Outcome == outcome.Recovering:
			closedOut += r.Devices
			alarms.add(recoveryAlarm(closedOut))
		case at >= 0:
			addShortage(alarms, shortages()[at], r, described[i])
		case r.Outcome == outcome.Exhausted && r.Shortage.Open > 0: // The last addresses may be on offer.
			addShortage(alarms, r.Shortage, r, described[i])
		case r.lacksPrefixPool(): // Phones and home automation hubs ask for prefixes on ordinary links.
			a := noPrefixPool.of(r.place(), &Alarm{
				Subject: "prefixes on " + r.place(), Text: r.reason, Details: described[i].GetText(), Remedy: r.remedy,
			})
			a.Severity = max(notice, r.severity)
			alarms.add(a)
		default:
			reason, remedy := r.about(&r.Confirming)
			described[i].Remedy = remedy
			a := &Alarm{
				Subject: linkSubject(r.place(), r.Outcome), Text: r.alarmBeginning() + reason,
				DeviceCount: counted(r.Devices),
			}
			name := r.place()
			if r.Outcome == outcome.OtherServer {
				a.Subject = alarmid.ServerSubject(r.Addr)
			} else if len(r.Subnets) > 0 && !r.Addr.IsValid() {
				name = some(SubnetsOn(r.Subnets[0].Link))
			}
			linkAlarm(r.Outcome, name, described[i], a)
			a.Severity = cmp.Or(r.severity, a.GetSeverity())
			alarms.add(a)
		}
	}
}

// linkSubject returns the subject of the alarm about a link whose clients get no address.
func linkSubject(place string, o outcome.Outcome) string {
	return "link " + place + " (" + o.String() + ")"
}

// linkAlarm completes a as the alarm about the clients u, whose messages end in o. name is the name of their
// link.
func linkAlarm(o outcome.Outcome, name string, u *adminv1.UnservedClients, a *Alarm) *Alarm {
	a.Remedy, a.Client, a.Details, a.Outcome = u.GetRemedy(), u.GetClient(), u.GetText(), u.GetOutcome()
	a.LinkAddress, a.SuggestedPrefix = u.GetLinkAddress(), u.GetSuggestedPrefix()
	if len(u.GetSubnets()) > 0 {
		a.Subnet = u.GetSubnets()[0]
	}
	kind := linkUnserved
	switch o {
	case outcome.UnknownLink:
		kind = unknownLink
	case outcome.UnknownRelay, outcome.UntrustedRelay:
		kind = relayRefused
	case outcome.NoOpenPool:
		kind = noOpenPool
	case outcome.OtherServer:
		kind, name = foreignServer, u.GetServer()
	}
	return kind.of(name, a)
}

// PrefixPoolExample shows the form of a prefix pool in the configuration.
const PrefixPoolExample = "{range: 2001:db8:1000::/48, length: 56}"

const (
	notice   = adminv1.AlarmSeverity_ALARM_SEVERITY_NOTICE
	warning  = adminv1.AlarmSeverity_ALARM_SEVERITY_WARNING
	critical = adminv1.AlarmSeverity_ALARM_SEVERITY_CRITICAL
)

// victimsIn combines the waiting devices of this node with those in the reports of other nodes.
func (ev *Evaluator) victimsIn(reports map[storage.NodeID]*NodeReport) []waiting.Device {
	devices := ev.DHCP.WaitingDevices()
	for _, r := range reports {
		if r != nil {
			devices = slices.Concat(devices, r.Waiting)
		}
	}
	return devices
}

// AskVictims asks all running nodes for their waiting devices.
func (ev *Evaluator) AskVictims(ctx context.Context) []waiting.Device {
	st := ev.Cluster.Status()
	return ev.victimsIn(ev.AskPeers(ctx, &st))
}

// CountVictims returns the number of devices without an address, given the reports of the other nodes.
func (ev *Evaluator) CountVictims(reports map[storage.NodeID]*NodeReport) int {
	return len(waiting.Distinct(ev.victimsIn(reports)))
}

// victimsByCause groups the waiting devices of this node, and those that other nodes have last reported.
func (ev *Evaluator) victimsByCause() map[waiting.Cause]waiting.Group {
	var reports map[storage.NodeID]*NodeReport
	if last := ev.alarms.reports.Load(); last != nil {
		reports = *last
	}
	return waiting.ByCause(ev.victimsIn(reports))
}

// severityFor returns the severity that the waiting devices of a cause deserve.
func severityFor(g waiting.Group) adminv1.AlarmSeverity {
	switch {
	case g.IsOutage():
		return critical
	case g.IsSuspicious():
		return warning
	}
	return notice
}

// weigh gives the alarms about refused devices the devices of all nodes, because the relay agents of a link
// may reach different nodes.
func (r raised) weigh(victims map[waiting.Cause]waiting.Group) {
	for cause, g := range victims {
		a := r[linkSubject(cmp.Or(cause.Link, cause.Addr.String()), cause.Outcome)]
		full := r[alarmid.SubnetSubject(cause.Link)]
		if cause.Outcome == outcome.Exhausted && kindOf(full) == subnetFull {
			a = full
		}
		if a != nil && !cause.Prefixes {
			a.DeviceCount = counted(max(g.Len(), int(a.GetDeviceCount())))
			a.Severity = max(a.GetSeverity(), severityFor(g))
		}
	}
}
