package devices

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/alarms"
	"port67/server/admin/api"
	"port67/server/boot"
	"port67/server/dhcp/outcome"
	"port67/server/diag/explain"
	"port67/server/diag/waiting"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/reservation/blocked"
)

// quarantineAdvice says why addresses of a device are out of service.
func (s *Service) quarantineAdvice(d *device, now lease.Instant) (advice []string) {
	var declined []string
	for i := range d.has[:len(d.out.GetLeases())] {
		l := &d.has[i]
		if l.StatusAt(now) != lease.Declined {
			continue
		}
		var byOperator bool
		s.Cluster.Read(func(v storage.View) { byOperator = blocked.QuarantinedByOperator(v, l) })
		switch {
		case byOperator:
			advice = append(advice, fmt.Sprintf("An operator has quarantined %v. To put the address back into "+
				"service, run dhcpctl lease clear-declined %[1]v.", l.Addr))
		case !l.Client.IsClient():
			advice = append(advice, fmt.Sprintf("%v is out of service, because a host has used it without a lease. "+
				"Give that host another address, and then run dhcpctl lease clear-declined %[1]v.", l.Addr))
		default:
			declined = append(declined, l.Addr.String())
		}
	}
	if len(declined) > 0 { // The cluster ignores further DECLINEs, so the device may not use a bound address.
		advice = append(advice, "The device declined "+strings.Join(declined, ", ")+", because another host "+
			"answered. Find that host. If the device declines every address, look for a host with proxy ARP on "+
			"its link.")
	}
	return advice
}

// advise returns what to do about a device, in one paragraph per problem. would holds the forecasts, by
// whether they are for IPv6.
func (d *device) advise(would map[bool]*adminv1.ExplainResponse, conf *config.Compiled) (advice []string) {
	bound := map[bool]bool{} // by whether the lease is for IPv6
	for _, l := range d.out.GetLeases() {
		if l.GetStatus() == adminv1.LeaseStatus_LEASE_STATUS_BOUND {
			bound[strings.Contains(l.GetAddress(), ":")] = true
		}
	}
	squats := slices.ContainsFunc(d.has, func(l lease.Lease) bool { return !l.Client.IsClient() })
	if len(d.last)+len(bound) == 0 && d.identifiers[0].kind != byPlace && d.out.GetBlock() == nil && !squats {
		advice = append(advice, "Restart the device. If still no message arrives, check its switch, VLAN and "+
			"relay agent.")
	}
	for _, m := range d.last {
		// A device with an address in one IP version needs no lease in the other version.
		if len(bound) > 0 && m.Outcome == outcome.Informed && !m.WantsOnlyTemporary() {
			continue
		}
		text := adviseOn(m, would[m.IsIPv6()], conf, bound[m.IsIPv6()])
		if m.Outcome == outcome.Filtered && d.out.GetBlock() != nil {
			text = "The device is blocked. If it should be served, unblock it."
			if prefix := d.out.GetBlock().GetHardwarePrefix(); prefix != "" {
				text = "The device is blocked by its vendor prefix. If it should be served, unblock " + prefix + "."
			}
		}
		sameVersion := func(l lease.Lease) bool { return l.Bits == 0 && l.Addr.Is6() == m.IsIPv6() }
		if m.Outcome == outcome.UnknownLink && waiting.HasLostSubnet(conf, d.has, sameVersion) {
			text = "The subnet of its lease has been removed: " + alarms.LostSubnetRemedy +
				". Otherwise the device needs a new subnet on its link."
		}
		switch {
		case text == "", d.blocked[m.IsIPv6()] && m.Outcome.LacksAddress():
			continue
		case len(d.last) > 1 && m.IsIPv6():
			text = "DHCPv6: " + text
		case len(d.last) > 1:
			text = "DHCPv4: " + text
		}
		advice = append(advice, text)
	}
	for _, step := range would[false].GetSteps() {
		if step.GetTopic() == explain.InUseTopic {
			advice = append(advice, "On "+would[false].GetNode()+" "+step.GetText()+". If an address was set by "+
				"hand, exclude or reserve it.")
		}
	}
	for _, o := range would[false].GetOptions() {
		if o.GetNoRoom() {
			advice = append(advice, fmt.Sprintf("Option %d (%s) does not fit into the %d octets of the reply: %s.",
				o.GetCode(), o.GetName(), would[false].GetSizeMax(), alarms.OmissionRemedy))
		}
	}
	return advice
}

// adviseOn returns what to do about the last message of a device, or "". bound is true if the device has a
// lease in the message's IP version, and x is the forecast for that version, or nil.
func adviseOn(m *api.LastMessage, x *adminv1.ExplainResponse, conf *config.Compiled, bound bool) string {
	switch {
	case m.WantsOnlyTemporary():
		return "Configure the DHCPv6 client of the device to request an ordinary address (IA_NA). Temporary " +
			"addresses are obsolete in DHCPv6 (RFC 9915)."
	case m.LacksPrefix():
		return prefixAdvice(m, x, conf)
	case m.Outcome == outcome.Offered:
		path := "DHCP snooping on the switches, and the firewall of the device"
		if m.Relay.IsValid() {
			path = "the route from the nodes to " + m.Relay.String() + ", the firewalls on that route, and DHCP " +
				"snooping on the switches"
		}
		return "If the device keeps asking, the offers probably do not reach it. Check " + path + "."
	case m.Leases[0].Addr.IsValid() && bound, m.Outcome == outcome.Declined, m.Outcome == outcome.Confirmed:
		return ""
	case servedWithoutQuorum(m):
		return "Nothing. The device has a short lease from a node without a quorum, which the cluster stores at " +
			"its next renewal."
	case m.Leases[0].Addr.IsValid() && time.Since(m.Time) < time.Duration(m.Leases[0].Time)*time.Second:
		return "The lease has ended in the cluster, but the device may use " +
			lease.FormatUnit(m.Leases[0].Addr, m.Leases[0].Bits) + " until it renews. To end that use now, restart " +
			"the device."
	case m.Leases[0].Addr.IsValid():
		return "The device has not asked again since its lease ended. If the device is running, restart it, and " +
			"check its switch, VLAN and relay agent."
	}
	switch m.Outcome {
	case outcome.OtherServer:
		return otherServerAdvice(m, conf)
	case outcome.Released:
		return "Devices release their addresses when they shut down. If the device is running, restart its " +
			"DHCP client."
	case outcome.Informed:
		if m.IsIPv6() {
			return "If the device should get an address by DHCPv6, set the managed flag (M) in the router " +
				"advertisements on its link. Some devices, such as Android phones, never request an address."
		}
		return "The device has an address that it did not get from the cluster. If it should get a lease, " +
			"configure it to obtain its address by DHCP."
	case outcome.AddressesInUse:
		if !m.Own {
			return m.Outcome.Advice() + " Run this command on " + m.Node + " to see who answers for the addresses."
		}
	case outcome.Denied:
		return "The device starts over by itself, and asks for another address. If new addresses are refused " +
			"too, look for a second device with the same identifier."
	case outcome.Exhausted, outcome.ExhaustedTold, outcome.NoOpenPool, outcome.NoOpenPoolTold, outcome.Filtered,
		outcome.UnknownLink, outcome.UnknownRelay, outcome.UntrustedRelay, outcome.OverLimit, outcome.NoConfig,
		outcome.Recovering, outcome.RecoveringTold:
		return adviseByForecast(m, x, conf)
	}
	return m.Outcome.Advice()
}

// adviseByForecast is adviseOn for the outcomes that follow from the configuration and the leases. Both may
// have changed since the message, so the advice is based on what the device would get now.
func adviseByForecast(m *api.LastMessage, x *adminv1.ExplainResponse, conf *config.Compiled) string {
	switch {
	case x == nil:
		return m.Outcome.Advice()
	case x.GetAddress() != "":
		return "The cause is gone: the device would get " + x.GetAddress() + " now. Wait until it asks again, or " +
			"restart it."
	case x.GetOutcome() != m.Outcome.String():
		return "If the device asked now, the outcome would be different. " + x.GetOutcomeMeaning() + " " +
			x.GetOutcomeAdvice()
	case m.Outcome == outcome.RecoveringTold: // The pools need no change.
	case m.Outcome.LacksAddress() && m.WantsPrefix && !m.WantsAddress:
		return prefixAdvice(m, x, conf)
	case m.Outcome == outcome.UnknownLink && !m.Relay.IsValid():
		return "If the device should be served, add a subnet for the interface " + m.Interface + " of " +
			m.Node + "."
	case m.Outcome == outcome.UnknownLink:
		return subnetAdvice(m, conf)
	}
	return cmp.Or(classAdvice(m.Outcome, x, conf), x.GetOutcomeAdvice())
}

// subnetAdvice says what to do about a relay agent whose link has no subnet.
func subnetAdvice(m *api.LastMessage, conf *config.Compiled) string {
	text := "If the device should be served, add a subnet for the link of the relay agent " + m.Relay.String()
	if p := alarms.SuggestPrefix(conf, m.Relay); p.IsValid() &&
		m.RelayInfo == "" { // Option 82 may name the link.
		return text + ", probably " + p.String() + ". Check the prefix length on the relay agent."
	}
	return text + ". dhcpctl doctor suggests a prefix."
}

// prefixAdvice says what to do about a router that gets no prefix. x is its forecast, or nil.
func prefixAdvice(m *api.LastMessage, x *adminv1.ExplainResponse, conf *config.Compiled) string {
	for _, step := range x.GetSteps() {
		if step.GetTopic() == limitTopic {
			return "When the device asks, " + step.GetText() + ". " + outcome.OverLimit.Advice()
		}
	}
	link, known := conf.Link(m.Link)
	if known && slices.ContainsFunc(link.Subnets, func(s *config.CompiledSubnet) bool { return s.Delegates }) {
		return "Check whether the prefix pools of " + m.Link + " are open to the router and have a free prefix: " +
			"dhcpctl explain shows both."
	}
	return "If the device is a router that should get a prefix, add a prefix pool to " + m.Link + ", as in " +
		alarms.PrefixPoolExample + "."
}

// classAdvice names the classes that keep a client from getting an address. It returns "" if classes are not
// the cause of o.
func classAdvice(o outcome.Outcome, x *adminv1.ExplainResponse, conf *config.Compiled) string {
	var names []string
	switch o {
	case outcome.Filtered:
		names = ignoringClasses(x, conf.Config)
		if len(names) > 0 {
			return "The device is in the class " + strings.Join(names, ", ") + ", whose clients are not answered. " +
				"If the device should be served, change the test of the class, or remove the class from deny and " +
				"turn ignore off."
		}
	case outcome.NoOpenPool, outcome.NoOpenPoolTold:
		for _, p := range x.GetPools() {
			if len(p.GetClasses()) > 0 {
				names = append(names, p.GetRange()+" is for "+strings.Join(p.GetClasses(), ", "))
			}
		}
		if len(names) > 0 {
			return "The pool " + strings.Join(names, "; ") + ". If the device should be served, change the classes " +
				"of a pool, add a pool for the device, or reserve an address."
		}
	}
	return ""
}

// ignoringClasses returns the classes of a client whose members are not answered. x may be nil.
func ignoringClasses(x *adminv1.ExplainResponse, c *config.Config) (names []string) {
	for _, member := range x.GetClasses() {
		name := member.GetName()
		ignores := func(class config.Class) bool { return class.Name == name && class.Ignore }
		if member.GetVerdict() != "true" {
			continue
		}
		if slices.ContainsFunc(c.Classes, ignores) || slices.Contains(c.Deny, name) {
			names = append(names, name)
		}
	}
	return names
}

// The DUID types that contain a hardware address, and the positions of that address (RFC 9915 §11).
const (
	duidLLT, duidLLTHardwareAt = "00:01:00:01:", 3 * 8
	duidLL, duidLLHardwareAt   = "00:03:00:01:", 3 * 4
)

// otherServerAdvice says what to do about a device that chose another server.
func otherServerAdvice(m *api.LastMessage, conf *config.Compiled) string {
	where := "on the link of the device"
	if m.Relay.IsValid() {
		where += " or in the list of servers of the relay agent " + m.Relay.String()
	}
	if !m.IsIPv6() {
		if a, _ := netip.ParseAddr(m.Server); slices.Contains(conf.Config.KnownServers, a) {
			return m.Server + " is listed under known-servers. Look up the lease of the device on that server."
		}
		return "Find the DHCP server " + m.Server + " " + where + ", and turn it off. Then restart the device. " +
			"If the server is legitimate, add it to known-servers."
	}
	text := "If there should be no other DHCPv6 server, find the server " + where + ", and turn it off."
	switch duid := m.ServerDUID(); {
	case strings.HasPrefix(duid, duidLLT) && len(duid) > duidLLTHardwareAt:
		text += " Its DUID contains the hardware address " + duid[duidLLTHardwareAt:] + "."
	case strings.HasPrefix(duid, duidLL):
		text += " Its DUID contains the hardware address " + duid[duidLLHardwareAt:] + "."
	}
	return text
}

// sourceAdvice names the refused rows of a device or, if none is known, the sources that may be the reason
// why its reservation is missing or out of date. It does not quote rows of other devices.
func (s *Service) sourceAdvice(d *device, conf *config.Compiled) []string {
	var rows, doubts []string
	for _, r := range alarms.SourceReports(s.Backend) {
		name, status := r.Source.Name, &r.State.Status
		row, known := s.Records.RefusedRow(name, status, func(cells *config.Reservation) bool {
			return d.isIdentifiedBy(reservationIdentifiers(cells))
		})
		// If this node has applied the last table, the trouble in the status is about the refused rows.
		troubled := r.Trouble != "" && (!known || status.Losses > 0 || r.Trouble != status.Trouble)
		owns := slices.ContainsFunc(d.out.GetReservations(), func(x *adminv1.Reservation) bool {
			return x.GetSource() == name
		})
		lacks := len(d.out.GetReservations()) == 0 && d.mayBeIn(r.Source, conf)
		bound := len(d.has) > 0 && d.out.GetLeases()[0].GetStatus() == adminv1.LeaseStatus_LEASE_STATUS_BOUND
		switch {
		case row != nil:
			rows = append(rows, fmt.Sprintf("Row %d of the source %s is for this device, and is refused: %s. "+
				"Correct the inventory.", row.GetRow(), name, row.GetProblems()[0].GetText()))
		case owns && troubled:
			doubts = append(doubts, fmt.Sprintf("The reservation of the device may be out of date, because the "+
				"source %s is in trouble: see dhcpctl source show %[1]s.", name))
		case lacks && (troubled || !known && status.Refused > 0 && !bound):
			doubts = append(doubts, fmt.Sprintf("If the source %s should reserve an address for the device, see "+
				"dhcpctl source show %[1]s, because some rows of the source may not be applied.", name))
		}
	}
	if len(rows) > 0 {
		return append(rows, d.scriptAdvice(conf)...)
	}
	return append(doubts, d.scriptAdvice(conf)...)
}

// scriptAdvice names the values that scripts refuse, and the labels that a source withholds. Only these
// labels are empty, because an empty cell gives no label (design/configuration.md#outdated-rows).
func (d *device) scriptAdvice(conf *config.Compiled) (advice []string) {
	for i := range d.records {
		for _, why := range boot.RefusedValues(conf, &d.records[i]) {
			advice = append(advice, "The device cannot get "+why+".")
		}
	}
	for _, r := range d.out.GetReservations() {
		for _, key := range slices.Sorted(maps.Keys(r.GetLabels())) {
			if r.GetSource() != "" && r.GetLabels()[key] == "" {
				advice = append(advice, fmt.Sprintf("The device gets no boot script that needs the label %q, because "+
					"its row in the source %s is refused or missing, or waits to be accepted: see dhcpctl source "+
					"show %[2]s.", key, r.GetSource()))
			}
		}
	}
	return advice
}

// isIdentifiedBy reports whether the device has one of the identifiers.
func (d *device) isIdentifiedBy(ids []deviceIdentifier) bool {
	return slices.ContainsFunc(ids, func(id deviceIdentifier) bool { return slices.Contains(d.identifiers, id) })
}

// mayBeIn reports whether a source may reserve addresses on a link of the device, or no link is known.
func (d *device) mayBeIn(source *config.Source, conf *config.Compiled) bool {
	var subnets []*config.CompiledSubnet
	for _, f := range d.out.GetForecasts() {
		prefix, _ := netip.ParsePrefix(f.GetSubnet())
		if sub, ok := conf.Subnet(prefix); ok {
			subnets = append(subnets, sub.Link.Subnets...)
		}
	}
	return len(source.Subnets) == 0 || len(subnets) == 0 ||
		slices.ContainsFunc(subnets, func(sub *config.CompiledSubnet) bool {
			return slices.ContainsFunc(source.Subnets, sub.Prefix.Overlaps)
		})
}
