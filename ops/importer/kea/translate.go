package kea

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"port67/ops/importer"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option/opt4"
)

// root translates the whole file. Classes and definitions are translated before the parts that depend on
// them.
func (t *translator) root(file, obj *node) {
	d := t.draft
	d.root, t.ids = obj, make(map[uint32]bool)
	modernize(obj)
	t.written = obj.get("server-tag") != nil && obj.get("statistic-default-sample-age") != nil &&
		obj.get("parked-packet-limit") != nil
	t.optionDefs(obj)
	if file != obj { // A configuration converted from another server has no outer object.
		t.oldLogging(file)
	}
	t.noUpdates = !(&protocolRoot{file, obj}).updates()
	l := t.settingsOf(obj, &d.settings, t.firstLevel())
	t.policies(obj)
	t.suffix = l.suffix
	t.matchClientID(obj, &d.settings, &l, false)
	t.defaults(obj, &l)
	if !l.global {
		d.global = new(bool)
	}
	t.daemon(obj)
	t.hooks(obj)
	t.hooked = len(itemsOf(obj, "hooks-libraries")) > 0
	t.allocator(obj, &l, "in every subnet that does not override it")
	t.clientClasses(obj, l)
	t.flexIdentifier(obj)
	t.options(obj, &d.settings)
	t.byClass(obj, &d.settings, l)
	t.globals = t.objects(obj, "reservations")
	for _, n := range t.objects(obj, "shared-networks") {
		t.network(n, l)
	}
	for _, n := range t.objects(obj, t.subnets()) {
		t.subnet(n, nil, l)
	}
	t.orderByID()
	t.uniqueHosts()
	if !t.classesFirst {
		t.reportOverlaps()
		t.completeLifetimes()
	}
	t.links()
	t.excludeLastOctets()
	t.globalReservations()
	if t.ipv6 {
		t.delegate()
		t.defaultPreference(obj)
	}
	if t.ipv6 && len(itemsOf(obj, "subnet6"))+len(itemsOf(obj, "shared-networks")) == 0 {
		t.leftIn(obj, "Dhcp6.subnet6", "the file has no subnets, but clients get options only on links with a "+
			"known prefix: add subnets: [{prefix: …}] for each link")
	}
	if !t.classesFirst {
		t.demoteClassOptions()
		t.flattenSuboptions()
		t.ipv6Only()
	}
}

// ipv6Only turns on ipv6-only where Kea offers no address to clients that request option 108: if the option
// is set in a subnet or shared network. A subnet that admits all clients decides for its shared network.
func (t *translator) ipv6Only() {
	find := func(s *settings) int {
		return slices.IndexFunc(s.Options, func(o config.Option) bool { return o.Code == opt4.V6OnlyPreferred })
	}
	turnOn := func(s *settings, at *node, where string) {
		s.IPv6Only = new(true)
		s.note("ipv6-only", at.get("option-data"))
		t.remarkOn(at, at.element, "ipv6-only was turned on for the "+where+": clients that request "+
			"v6-only-preferred get no address, as in Kea since version 2.7.1")
	}
	for _, n := range t.draft.networks {
		if find(&n.settings) >= 0 {
			turnOn(&n.settings, n.at, "shared network")
		}
	}
	for _, s := range t.draft.subnets {
		switch i, n := find(&s.settings), s.network; {
		case i < 0 || n != nil && n.IPv6Only != nil:
		case n != nil && len(s.classes) == 0 && n.at.get("subnet4") != nil:
			n.Options = append(n.Options, s.Options[i])
			turnOn(&n.settings, s.at, "shared network")
		default:
			turnOn(&s.settings, s.at, "subnet")
		}
	}
}

// defaults sets Kea's defaults explicitly where they differ from ours.
func (t *translator) defaults(obj *node, l *level) {
	s := &t.draft.settings
	if s.Lease.Default == nil {
		v := seconds(keaLifetime)
		l.lifetime = config.LeaseTimes{Default: v, Min: v, Max: v}
		s.Lease.Default, s.Lease.Min, s.Lease.Max = v, v, v
		s.note("lease", obj)
		t.remarkOn(obj, "valid-lifetime", "not set: Kea's default of 7200 s was set explicitly")
	}
	if t.ipv6 {
		return
	}
	if s.Authoritative == nil {
		s.Authoritative = new(bool)
		t.remarkOn(obj, "authoritative",
			"not set: Kea's default of false was set explicitly; the default here is true")
	}
	if obj.get("match-client-id") == nil {
		t.remarkOn(obj, "match-client-id", "not set: "+keaMatch+"; "+keaMatchTodo)
	}
}

// daemon translates the settings of the server as a whole.
func (t *translator) daemon(obj *node) {
	if v, n := t.uint(obj, "decline-probation-period"); n != nil {
		t.draft.decline.Quarantine = lease.Seconds(*v)
		switch {
		case t.written && *v == keaQuarantine:
			t.draft.decline.Quarantine = 0
			t.taken(n)
		case *v == 0 || *v > 366*86400:
			t.draft.decline.Quarantine = 0
			t.omit(n, fmt.Sprintf("%d s is not between 1 s and 366 days, so the default of 24 h applies", *v),
				"set decline.quarantine")
		default:
			t.taken(n)
		}
	}
	t.interfaces(obj.get("interfaces-config"))
	t.database(obj.get("lease-database"))
	t.loggers(obj.get("loggers"))
	t.identifiers(obj.get("host-reservation-identifiers"))
	t.serverID(obj)
	t.compatibility(obj.get("compatibility"))
	for _, key := range []string{"4o6-subnet", "dhcp4o6-port"} {
		if n := obj.get(key); n != nil && n.text != "0" {
			t.omit(n, by4o6, "")
		}
	}
}

// interfaces reports which interfaces to list in the node file.
func (t *translator) interfaces(n *node) {
	if n == nil {
		return
	}
	var names []string
	if list := n.get("interfaces"); list != nil && list.form == isList {
		for _, w := range t.words(list) {
			name, addr, found := strings.Cut(w, "/")
			if found && t.ipv6 {
				t.draft.Unicast = config.UnicastAnswer
				t.draft.note("unicast", list)
				t.remarkOn(list, list.element,
					name+"/"+addr+" was converted to unicast: answer, so clients can send to a node's own address")
			} else if found {
				t.remarkOn(list, list.element, "nodes listen on all addresses of "+name+", not only on "+addr)
			}
			names = append(names, name)
		}
		todo := "in node.yaml of each node, set interfaces: [" + strings.Join(names, ", ") + "]"
		for _, name := range names {
			if name == "*" {
				todo = "omit interfaces from node.yaml to use all interfaces that are up and have an address"
			}
		}
		if len(names) == 0 {
			todo = "in node.yaml of each node, set interfaces: [NAME, …], or omit the key to use all interfaces " +
				"that have an address"
		}
		t.setAside(list, "interfaces are configured on each node", todo)
	}
	for _, m := range n.members {
		switch m.key {
		case "interfaces":
		case "dhcp-socket-type":
			if m.value.text == "udp" {
				t.setAside(m.value, "nodes use raw sockets, if permitted, to answer clients that have no address",
					"to use only UDP, run the daemon without CAP_NET_RAW")
				continue
			}
			t.taken(m.value)
		case "outbound-interface", "re-detect", "service-sockets-max-retries", "service-sockets-retry-wait-time",
			"service-sockets-require-all":
			t.tell(m.value, keywordNeedless)
		}
	}
}

var keywordNeedless = needless("sockets are opened and reopened automatically")

// database reports how to import the leases.
func (t *translator) database(n *node) {
	if n == nil {
		return
	}
	n.whole = true
	kind, _ := t.text(n, "type")
	file, _ := t.text(n, "name")
	version := "4"
	if t.ipv6 {
		version = "6"
	}
	if persist := n.get("persist"); kind == "memfile" && persist != nil && !persist.yes {
		t.changed(n, importer.NoLeaseFile, "reserve the addresses that clients must keep")
		return
	}
	if kind == "memfile" {
		t.out.LeaseFile = cmp.Or(t.out.LeaseFile, file)
		file = cmp.Or(file, "/var/lib/kea/kea-leases"+version+".csv")
		t.changed(n, "leases are stored in the cluster's log",
			"import the leases: dhcpctl import kea --leases "+file)
		return
	}
	t.omit(n, "leases in a database of type "+kind+" are not read",
		"export the leases: kea-admin lease-dump "+kind+" -"+version+" -o leases.csv, then dhcpctl import kea "+
			"--leases leases.csv")
}

// oldLogging reports the top-level objects other than Dhcp4 according to the keyword table.
func (t *translator) oldLogging(file *node) {
	for _, m := range file.members {
		if w, ok := keywords[m.key]; ok {
			t.tell(m.value, w)
		}
	}
}

// loggers reports which log level to set in the node file.
func (t *translator) loggers(n *node) {
	if n == nil || n.form != isList {
		return
	}
	for _, l := range n.items {
		severity, _ := t.text(l, "severity")
		word := strings.ToLower(severity)
		if word == "fatal" || word == "none" {
			word = "error"
		}
		word = cmp.Or(word, "info")
		t.setAside(l, "logging is configured on each node",
			"in node.yaml of each node, set log: {level: "+word+"}")
	}
}

// identifiers records the identifiers by which reservations are matched, in order.
func (t *translator) identifiers(n *node) {
	all := []string{"hw-address", "duid", "circuit-id", "client-id"}
	if t.ipv6 {
		all = []string{"hw-address", "duid"}
	}
	if t.classesFirst {
		all = append(all, "remote-id")
	}
	t.draft.lookedFor = all
	if n != nil && n.form == isList {
		t.draft.lookedFor = nil
		for _, i := range n.items {
			switch {
			case i.text == "auto":
				t.draft.lookedFor = append(t.draft.lookedFor, all...)
				t.taken(i)
			case byIdentifier(i.text) == "":
				t.omit(i, "the importer does not know this identifier", "correct the value")
			default:
				t.draft.lookedFor = append(t.draft.lookedFor, i.text)
				t.taken(i)
			}
		}
	}
}

// hooks reports what replaces each hook library.
func (t *translator) hooks(obj *node) {
	for _, n := range t.objects(obj, "hooks-libraries") {
		file, _ := t.text(n, "library")
		base := path.Base(file)
		if strings.HasPrefix(base, flexIDHook) {
			continue // Translated later, when the classes are known.
		}
		w := left(noHook+", and the importer does not know "+base, "check whether you need its function")
		for _, h := range hooks {
			if strings.HasPrefix(base, h.name) {
				w = h.word
				t.pair = t.pair || h.name == "libdhcp_ha"
				t.limited = t.limited || h.name == "libdhcp_limits"
				if h.name == pingCheckHook {
					t.pings = true
					s := &t.draft.settings
					on := true
					s.Probe = config.Probe{ICMP: &on, TimeoutMillis: keaReplyTimeout}
					t.pingCheck(n.get("parameters"), s)
				}
				break
			}
		}
		t.tell(n, w)
		if list := n.get("parameters").get("high-availability"); list != nil {
			list.whole = true
			t.peers(list)
		}
	}
}

// keaReplyTimeout is the default timeout of Kea's ping check hook, in milliseconds.
const keaReplyTimeout = 100

// pingCheckIn translates the ping check settings in the user context of a subnet or shared network.
func (t *translator) pingCheckIn(n *node, s *settings) {
	p := n.get("user-context").get("ping-check")
	if !t.pings || p == nil || p.form != isObject {
		return
	}
	t.pingCheck(p, s)
	p.told = true
	for _, m := range p.members {
		t.reportRest(m.value)
	}
}

// pingCheck translates the ping check settings of one level.
func (t *translator) pingCheck(p *node, s *settings) {
	if on, at := t.bool(p, "enable-ping-check"); at != nil {
		s.Probe.ICMP = on
		t.taken(at)
	}
	if v, at := t.uint(p, "reply-timeout"); at != nil {
		s.Probe.TimeoutMillis = min(max(*v, 10), 500)
		if s.Probe.TimeoutMillis == *v {
			t.taken(at)
		} else {
			t.changed(at, fmt.Sprintf("changed to %d ms, because the timeout must be between 10 and 500 ms",
				s.Probe.TimeoutMillis), "")
		}
	}
	if v, at := t.uint(p, "min-ping-requests"); at != nil {
		if *v == 1 {
			t.taken(at)
		} else {
			t.changed(at, "only one echo request is sent", "")
		}
	}
	if _, at := t.uint(p, "ping-cltt-secs"); at != nil {
		t.changed(at,
			"the address of a previous client is probed as soon as the lease and the grace period have ended", "")
	}
	if _, at := t.uint(p, "ping-channel-threads"); at != nil {
		t.tell(at, needless(perThread))
	}
}

// peers records the HA scopes.
func (t *translator) peers(list *node) {
	for _, ha := range list.items {
		peers := ha.get("peers")
		if peers == nil {
			continue
		}
		for _, p := range peers.items {
			if name := p.get("name"); name != nil {
				t.scopes = append(t.scopes, "HA_"+name.text)
			}
		}
	}
}
