package alarms

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

const (
	// sharedSinglyMax is the maximum number of shared addresses of a subnet that are reported one by one.
	sharedSinglyMax = 3
	// SharedFindingsMax is the maximum number of findings about shared addresses, and of addresses in one.
	SharedFindingsMax = 10

	// The kinds of a shared address.
	SharedClones   = "clones"
	SharedTakeover = "takeover"
)

// SharedAddress is an address that two machines use, with the facts that its description needs.
type SharedAddress struct {
	storage.SharedAddress
	unit   string // the address, or the delegated prefix
	subnet netip.Prefix
	remedy string
}

// seen returns the evidence of clones that this node and the nodes in reports have outside the log.
func (ev *Evaluator) seen(reports map[storage.NodeID]*NodeReport) []storage.SharedAddress {
	all := ev.DHCP.SeenShared()
	for _, id := range slices.Sorted(maps.Keys(reports)) {
		if r := reports[id]; r != nil {
			all = append(all, r.Shared...)
		}
	}
	return all
}

// SharedAddresses returns the addresses that several machines use now, in ascending order. reports are those
// of the other nodes, and may be nil.
func (ev *Evaluator) SharedAddresses(reports map[storage.NodeID]*NodeReport) (out []SharedAddress) {
	var now lease.Instant
	ev.Cluster.Read(func(v storage.View) { now = v.Clock() })
	now, seen := ev.EstimateClock(now), ev.seen(reports)
	ev.Cluster.Read(func(v storage.View) {
		list := v.SharedAddresses(now, seen...)
		for i := range list {
			s := &list[i]
			l, _ := v.Lease(s.Addr)
			sub, _ := v.Config().SubnetOf(s.Addr)
			out = append(out, SharedAddress{*s, lease.FormatUnit(l.Addr, l.Bits), sub.Prefix, sharedRemedy(s, sub)})
		}
	})
	return out
}

// sharedRemedy says how to separate the machines of s, an address in sub.
func sharedRemedy(s *storage.SharedAddress, sub *config.CompiledSubnet) string {
	const (
		newID = "give each machine its own identifier: on all machines but one, run `rm -f /etc/machine-id " +
			"/var/lib/dbus/machine-id /var/lib/dhcp/dhclient*.leases /var/lib/dhcpcd/duid " +
			"/var/lib/dhcpcd/*.lease* && systemd-machine-id-setup`, and reboot them. If the configuration of " +
			"their DHCP client sets an identifier, change that, too."
		cards   = " If this is one machine that alternates between docks or network cards, nothing needs to be done"
		restart = ". If `dhcpctl lease show ADDRESS` names the wrong machine, switch that machine off, run " +
			"`dhcpctl lease delete ADDRESS --force`, and restart the DHCP client of the other machine"
	)
	a, b, id := &s.Machines[0], &s.Machines[1], &sub.Link.Identity
	r, reserved := sub.ReservationAt(s.Addr)
	switch {
	case s.Clones() && (a.CHAddr == "" || b.CHAddr == ""):
		return newID + cards
	case s.Clones() && id.Match == config.MatchBoth:
		return "restart the DHCP clients of the machines, or wait until they renew: each machine then gets its " +
			"own address"
	case s.Clones():
		return newID + " Or set `identity: {match: distinct-by-mac}` for the link." + cards
	case reserved && r.OneDevice:
		return "connect only one device at the place of the reservation, or turn off one-device in the " +
			"reservation" + restart
	case a.Client.DUID() != "" && a.Client.DUID() == b.Client.DUID():
		return "the machines send the same DUID, so " + strings.TrimSuffix(newID, ".")
	case a.CHAddr != b.CHAddr:
		return "list the identifiers of only one machine in the reservation" + restart
	case reserved && len(r.Hardware) > 0 && !a.Client.IsIA() && id.Match != config.MatchHardware:
		return "give each machine its own hardware address, or make the reservation match only the `client-id` " +
			"of one machine" + restart + ". If this is one machine with two DHCP clients, stop one client"
	case id.Match == config.MatchHardware,
		id.Match == config.MatchHardwareToo && a.Client.IsHardware() != b.Client.IsHardware():
		return "give each machine its own hardware address, or set `identity: {match: strict}` for the link" +
			restart
	case a.Client.IsIA() && id.CardHandover:
		return "give each machine its own hardware address, or set `identity: {card-handover: off}` for the link" +
			restart
	}
	return "give each machine its own hardware address, or set `identity: {firmware-handover: off}` for the " +
		"link" + restart
}

// Kind returns SharedClones or SharedTakeover.
func (s *SharedAddress) Kind() string {
	if s.Clones() {
		return SharedClones
	}
	return SharedTakeover
}

// Has reports whether one of the machines is client k.
func (s *SharedAddress) Has(k lease.Key) bool {
	return s.Machines[0].Client == k || s.Machines[1].Client == k
}

// machines names both machines, and says why they have the same address. The order of the names does not
// depend on which machine has renewed last.
func (s *SharedAddress) machines() string {
	var names []string
	for i := range s.Machines {
		m := &s.Machines[i]
		name := config.FormatHardware([]byte(m.CHAddr))
		if m.LinkLocal.IsValid() {
			name = m.LinkLocal.String()
		}
		switch {
		case name == "" && s.Clones():
			name = "a machine without a known hardware address"
		case name == "":
			name = m.Client.String()
		case !s.Clones() && !m.Client.IsHardware():
			name += " (" + m.Client.String() + ")"
		}
		names = append(names, name)
	}
	both := min(names[0], names[1]) + " and " + max(names[0], names[1])
	if s.Clones() {
		return both + " send the same identifier, " + s.Machines[0].Client.String()
	}
	return both + " were both running after one had taken over the lease of the other"
}

// Describe converts s for the API.
func (s *SharedAddress) Describe() *adminv1.SharedAddress {
	text := "two machines have used "
	if s.Clones() {
		text = "two machines use "
	} else if s.mayBeOneDevice() {
		text = "two DHCP clients with one hardware address have used "
	}
	return &adminv1.SharedAddress{
		Kind: s.Kind(), Address: s.unit, Count: 1, Remedy: strings.ReplaceAll(s.remedy, "ADDRESS", s.unit),
		Text: text + s.unit + ": " + s.machines(),
	}
}

// GroupShared describes list in at most SharedFindingsMax entries and a summary of the rest. Many addresses
// with the same subnet and remedy form one entry.
func GroupShared(list []SharedAddress) (out []*adminv1.SharedAddress) {
	type cause struct {
		subnet netip.Prefix
		remedy string
	}
	var order []cause
	groups := map[cause][]*SharedAddress{}
	for i := range list {
		c := cause{list[i].subnet, list[i].remedy}
		if groups[c] == nil {
			order = append(order, c)
		}
		groups[c] = append(groups[c], &list[i])
	}
	var rest []*SharedAddress
	for _, c := range order {
		switch g := groups[c]; {
		case len(g) <= sharedSinglyMax && len(out)+len(g) <= SharedFindingsMax:
			for _, s := range g {
				out = append(out, s.Describe())
			}
		case len(out) < SharedFindingsMax && len(g) > 1:
			out = append(out, describeGroup(g, "addresses in "+c.subnet.String()))
		default:
			rest = append(rest, g...)
		}
	}
	if len(rest) == 1 {
		return append(out, rest[0].Describe())
	} else if len(rest) > 1 {
		return append(out, describeGroup(rest, "more addresses"))
	}
	return out
}

// describeGroup describes several shared addresses. what is the noun that follows their number.
func describeGroup(g []*SharedAddress, what string) *adminv1.SharedAddress {
	out := g[0].Describe()
	out.Remedy = g[0].remedy
	var units []string
	for i, s := range g {
		if i < SharedFindingsMax {
			units = append(units, s.unit)
		} else if i == SharedFindingsMax {
			units = append(units, "…")
		}
		if s.Kind() != out.GetKind() {
			out.Kind = ""
		}
		if s.remedy != out.GetRemedy() {
			out.Remedy = ""
		}
	}
	out.Count = uint32(len(g))
	out.Text = fmt.Sprintf("several machines use each of %s %s: %s. On %s, %s", humanize.Count(len(g)), what,
		strings.Join(units, ", "), g[0].unit, g[0].machines())
	out.Remedy = cmp.Or(out.GetRemedy(), "the remedies differ") + ". dhcpctl device ADDRESS shows the " +
		"machines and the remedy for each address"
	return out
}

// addShared adds the alarms for list. Their texts name no machine, because an alarm whose text changes is
// raised again, and three or more clones take turns.
func addShared(alarms raised, list []SharedAddress) {
	groups := map[netip.Prefix][]*SharedAddress{}
	for i := range list {
		groups[list[i].subnet] = append(groups[list[i].subnet], &list[i])
	}
	for subnet, g := range groups {
		if len(g) > sharedSinglyMax {
			d := describeGroup(g, "addresses in "+subnet.String())
			a := addressesShared.of(subnet.String(), &Alarm{
				Subject: "shared addresses in " + subnet.String(), Remedy: d.GetRemedy(), Details: d.GetText(),
				Text: "several machines use each of them; dhcpctl doctor shows the machines and the remedy",
			})
			a.Severity = sharedSeverity(g...)
			alarms.add(a)
			continue
		}
		for _, s := range g {
			d := s.Describe()
			a := addressShared.of(s.unit, &Alarm{
				Subject: "shared address " + s.unit, Remedy: d.GetRemedy(), Address: s.unit, Details: d.GetText(),
				Text: "several machines use it; dhcpctl device " + s.unit + " shows the machines and the remedy",
			})
			a.Severity = sharedSeverity(s)
			alarms.add(a)
		}
	}
}

// sharedSeverity returns the severity of an alarm about shared addresses.
func sharedSeverity(list ...*SharedAddress) adminv1.AlarmSeverity {
	if slices.ContainsFunc(list, func(s *SharedAddress) bool { return !s.mayBeOneDevice() }) {
		return critical
	}
	return warning
}

// mayBeOneDevice reports whether a single device could have sent the same messages: a laptop that alternates
// between docks, or a host that sends two identifiers from one card.
func (s *SharedAddress) mayBeOneDevice() bool {
	card := s.Machines[0].CHAddr
	return s.Clones() || card != "" && card == s.Machines[1].CHAddr
}
