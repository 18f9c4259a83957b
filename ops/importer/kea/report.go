package kea

import (
	"cmp"
	"slices"
	"strings"

	"port67/ops/importer"
)

// remark is a future report entry about a node.
type remark struct {
	at      *node
	element string
	keywordResult
	inside bool // the remark concerns an implied part of at; the rest of at is unaffected
}

func (t *translator) say(n *node, v importer.Verdict, why, todo string) {
	t.tell(n, keywordResult{verdict: v, why: why, todo: todo})
}

// tell is say for an entry of a table.
func (t *translator) tell(n *node, w keywordResult) {
	if n == nil {
		return
	}
	n.told = true
	n.whole = n.whole || w.verdict == importer.Imported && w.why != "" // The node is not needed.
	t.remarks = append(t.remarks, remark{at: n, element: n.element, keywordResult: w})
}

// taken reports nodes as imported with the same meaning. Nil nodes are skipped.
func (t *translator) taken(nodes ...*node) {
	for _, n := range nodes {
		t.say(n, importer.Imported, "", "")
	}
}

func (t *translator) changed(n *node, why, todo string) { t.say(n, importer.Changed, why, todo) }

// instead reports a node as changed, and withdraws earlier remarks that reported it as imported.
func (t *translator) instead(n *node, why string) {
	if n != nil {
		n.untaken = len(t.remarks)
	}
	t.changed(n, why, "")
}

// omit reports a node as not imported, and withdraws earlier remarks about the node and its descendants.
func (t *translator) omit(n *node, why, todo string) { t.revoke(n, left(why, todo)) }

// setAside is omit for a node that changes no answer.
func (t *translator) setAside(n *node, why, todo string) { t.revoke(n, aside(why, todo)) }

func (t *translator) revoke(n *node, w keywordResult) {
	if n != nil {
		n.revoked = len(t.remarks)
	}
	t.tell(n, w)
}

// remarkOn reports, at the position of n, a change to something that Kea implies but the file does not
// contain.
func (t *translator) remarkOn(n *node, element, why string) {
	if n == nil {
		return
	}
	t.implied(n, element, altered(why, ""))
}

// leftIn reports that something that n implies was not imported.
func (t *translator) leftIn(n *node, element, why string) { t.implied(n, element, left(why, "")) }

// implied reports something that n implies, and that has no node of its own.
func (t *translator) implied(n *node, element string, w keywordResult) {
	t.remarks = append(t.remarks, remark{at: n, element: element, keywordResult: w, inside: true})
}

// keepComment appends the comment of n to a line of our file, and also its user context if that contains only
// scalar values. line is the content of that line, without a leading dash.
func (t *translator) keepComment(n *node, line string) {
	var words []string
	if c := n.get("comment"); c != nil && c.form == isText && c.text != "" {
		words = append(words, c.text)
		t.say(c, importer.Imported, "kept as a comment after "+line, "")
	}
	context := n.get("user-context")
	plain := func(m member) bool { return !m.value.told && m.value.form != isObject && m.value.form != isList }
	if context != nil && !context.told && len(context.members) > 0 &&
		!slices.ContainsFunc(context.members, func(m member) bool { return !plain(m) }) {
		for _, m := range context.members {
			if m.key == "comment" {
				words = append(words, m.value.text)
			} else {
				words = append(words, m.key+": "+m.value.text)
			}
		}
		t.say(context, importer.Imported, "kept as a comment after "+line, "")
	}
	if len(words) > 0 {
		t.out.Report.Note(line, strings.Join(words, "; "))
	}
}

// reportRest reports every node that has no remark yet as not imported, so that nothing is dropped silently.
func (t *translator) reportRest(n *node) {
	switch {
	case n.told:
		t.reportUnread(n)
	case n.form == isObject && len(n.members) > 0:
		for _, m := range n.members {
			if m.value.told {
				t.reportUnread(m.value)
			} else {
				t.unknown(m.key, m.value)
			}
		}
	case n.form == isList && len(n.items) > 0:
		for _, i := range n.items {
			t.reportRest(i)
		}
	case n.form == isObject || n.form == isList:
		t.taken(n) // The object or list is empty.
	default:
		t.omit(n, "the importer does not know this setting",
			"look it up in Kea's manual, and check whether you need it")
	}
}

// reportUnread reports the members that the translation of an object has not read, although the object has a
// remark. An object of which no member was read has been judged as a whole.
func (t *translator) reportUnread(n *node) {
	if n.whole || t.classesFirst {
		return
	}
	for _, i := range n.items {
		t.reportUnread(i)
	}
	if !slices.ContainsFunc(n.members, func(m member) bool { return m.value.asked }) {
		return
	}
	for _, m := range n.members {
		switch {
		case m.value.empty(), m.key == "user-context" && m.value.asked:
		case m.value.asked || m.value.told:
			t.reportUnread(m.value)
		case keywords[m.key].todo == inYAML: // A comment is no reason to fail a strict import.
			t.changed(m.value, keywords[m.key].why, inYAML)
		default:
			t.unknown(m.key, m.value)
		}
	}
}

// unknown reports a member according to the keyword table, or else descends into it. Part of a user context
// may already have been read for a hook library.
func (t *translator) unknown(key string, n *node) {
	why, known := keywords[key]
	if strings.HasPrefix(key, "ddns-") || key == "dhcp-ddns" {
		switch w, written := updateWords[key]; {
		case t.noUpdates:
			why = needless(noUpdates)
		case written && len(t.draft.zones) > 0:
			why = w
		case t.classesFirst || t.ddns != nil: // No other file is missing.
			why = left("no subnet writes client names to a zone", "set ddns in the subnets, and ddns-zones")
		}
		why.concern = importer.ForOthers
	}
	n.whole = known
	switch {
	case !known:
		t.reportRest(n)
	case n.empty() && !t.turnsOff(key, n):
		t.taken(n)
	case key == "user-context" && slices.ContainsFunc(n.members, func(m member) bool { return m.value.told }):
		for _, m := range n.members {
			if !m.value.told {
				t.tell(m.value, why)
			}
		}
	default:
		t.tell(n, why)
	}
}

// finish builds the report in file order, without the remarks about parts of omitted elements.
func (t *translator) finish() {
	gone, updates := make(map[*node]bool), make(map[*node]bool)
	var valid []remark
	for i, r := range t.remarks {
		if i < r.at.revoked || i < r.at.untaken && r.verdict == importer.Imported {
			continue
		}
		valid = append(valid, r)
		if r.verdict == importer.Omitted && !r.inside {
			gone[r.at] = true
		}
	}
	t.remarks = valid
	for _, root := range t.roots {
		t.count(root, gone, false)
		updates[root.get("DhcpDdns")] = true
	}
	slices.SortStableFunc(t.remarks, func(a, b remark) int { return a.at.position - b.at.position })
	for _, r := range t.remarks {
		if partOf(r.at, gone) {
			continue
		}
		if updates[r.at] || partOf(r.at, updates) {
			r.concern = importer.ForOthers
		}
		t.out.Report.SayFor(r.concern, importer.Place{
			File: r.at.file, Line: r.at.line, Column: r.at.column,
			Element: cmp.Or(t.within(r.element), "the file"),
		}, r.verdict, r.why, r.todo)
	}
}

// within returns an element's name without the path of the object that holds the configuration.
func (t *translator) within(element string) string {
	for _, around := range t.around {
		if rest, ok := strings.CutPrefix(element, around); ok && around != "" {
			return rest
		}
	}
	return element
}

// counted maps the lists whose objects the report counts to their kinds.
var counted = map[string]importer.Kind{
	"subnet4": importer.Subnet, "subnet6": importer.Subnet, "pools": importer.Range, "pd-pools": importer.Range,
	"reservations":   importer.Reservation,
	"client-classes": importer.Class, "option-data": importer.Option,
}

// count records the subnets, ranges and other counted elements in n, and whether they were imported. gone
// holds the omitted nodes, and lost is set if n is inside such a node.
func (t *translator) count(n *node, gone map[*node]bool, lost bool) {
	for _, m := range n.members {
		kind, inside := counted[m.key], lost || gone[m.value]
		for _, i := range m.value.items {
			if kind != 0 && i.form == isObject {
				at := importer.Place{File: i.file, Line: i.line, Column: i.column}
				t.out.Report.Had(kind, at, !inside && !gone[i])
			}
			t.count(i, gone, inside || gone[i])
		}
		t.countBootFiles(n, m, gone, inside)
		t.count(m.value, gone, inside)
	}
}

// countBootFiles records the boot files that a member sets, in the header field or as an option.
func (t *translator) countBootFiles(level *node, m member, gone map[*node]bool, lost bool) {
	had := func(n *node, file string) {
		if !lost && !gone[n] && !strings.Contains(file, "://") {
			t.impliedBootServer(level, n)
		}
		t.out.Report.Had(importer.BootFile, importer.Place{File: n.file, Line: n.line, Column: n.column},
			!lost && !gone[n])
	}
	if m.key == "boot-file-name" && m.value.text != "" {
		had(m.value, m.value.text)
	}
	if m.key != "option-data" {
		return
	}
	space, name, code := dhcp4Space, "boot-file-name", "67"
	if partOf(m.value, map[*node]bool{t.root6: true}) {
		space, name, code = dhcp6Space, "bootfile-url", "59"
	}
	for _, o := range m.value.items {
		named := textOf(o, "name") == name || o.get("code") != nil && o.get("code").text == code
		if named && cmp.Or(textOf(o, "space"), space) == space && textOf(o, "data") != "" {
			had(o, dataText(o))
		}
	}
}

// partOf reports whether an ancestor of n is in gone.
func partOf(n *node, gone map[*node]bool) bool {
	for p := n.parent; p != nil; p = p.parent {
		if gone[p] {
			return true
		}
	}
	return false
}

// keywordResult is the report entry for a keyword that has no translation.
type keywordResult struct {
	verdict importer.Verdict
	why     string
	todo    string
	concern importer.Concern
}

func needless(why string) keywordResult { return keywordResult{verdict: importer.Imported, why: why} }

func altered(why, todo string) keywordResult {
	return keywordResult{importer.Changed, why, todo, importer.ForClients}
}

func left(why, todo string) keywordResult {
	return keywordResult{importer.Omitted, why, todo, importer.ForClients}
}

// aside is left for a keyword that changes no answer.
func aside(why, todo string) keywordResult {
	return keywordResult{importer.Omitted, why, todo, importer.ForOthers}
}

// Texts that occur more than once in the table.
const (
	noUpdates     = "this file does not enable DNS updates"
	noDDNS        = "the DNS servers are in the configuration of kea-dhcp-ddns"
	stayDDNS      = "also pass that file, usually /etc/kea/kea-dhcp-ddns.conf"
	noHook        = "Kea's hook libraries cannot be loaded"
	inYAML        = "add it as a comment in the YAML file"
	by4o6         = "DHCPv4 over DHCPv6 is not supported"
	pingCheckHook = "libdhcp_ping_check"
	perThread     = "threads need no configuration"
)

// keywords holds the report entry for every keyword that has no translation, at any level. To extend the
// importer, add a translation for a keyword and remove the keyword here.
var keywords = map[string]keywordResult{
	// Globals.
	"dhcp-queue-control":             needless("a full queue drops the oldest packets"),
	"packet-queue-size":              needless("a full queue drops the oldest packets"),
	"multi-threading":                needless(perThread),
	"thread-pool-size":               needless(perThread),
	"statistic-default-sample-count": needless("metrics are counters; the monitoring system stores the samples"),
	"statistic-default-sample-age":   needless("metrics are counters; the monitoring system stores the samples"),
	"server-tag":                     needless("all nodes share one configuration"),
	"config-control": left(
		"the configuration is replicated in the cluster, not read from a database",
		"export the configuration to the file",
	),
	"config-databases": left(
		"the configuration is replicated in the cluster, not read from a database",
		"export the configuration to the file",
	),
	"hosts-database": left(
		"reservations in a database are not read",
		"export them to the file: kea-shell reservation-get-all",
	),
	"hosts-databases": left(
		"reservations in a database are not read",
		"export them to the file: kea-shell reservation-get-all",
	),
	"control-socket": aside(
		"the admin API replaces it",
		"set admin.socket in node.yaml; see dhcpctl --help",
	),
	"control-sockets": aside(
		"the admin API replaces it",
		"set admin.listen and admin.socket in node.yaml",
	),
	"ip-reservations-unique":           needless("an address is reserved for only one host or location"),
	"early-global-reservations-lookup": left("reservations are looked up after the link is known", ""),
	"reservations-lookup-first":        needless("reservations take precedence over pools"),
	"expired-leases-processing": needless(
		"leases expire by the cluster's clock and do not have to be reclaimed"),
	"sanity-checks":       needless("leases are checked when they are imported"),
	"parked-packet-limit": needless("the number of exchanges in progress is always limited"),
	"allocator": aside(
		"the allocation order is set per subnet", "set allocation in the subnet",
	),
	"offer-lifetime":      aside("an offered address is always held for 120 s", ""),
	"cache-threshold":     needless("renewals within the booking are answered without writing to the log"),
	"cache-max-age":       needless("renewals within the booking are answered without writing to the log"),
	"stash-agent-options": needless("relay agent information is kept for renewals"),
	"store-extended-info": needless("relay agent information is stored with the lease"),

	// DNS.
	"dhcp-ddns":                     left(noDDNS, stayDDNS),
	"ddns-send-updates":             left(noDDNS, stayDDNS),
	"ddns-override-no-update":       left(noDDNS, stayDDNS),
	"ddns-override-client-update":   left(noDDNS, stayDDNS),
	"ddns-replace-client-name":      left(noDDNS, stayDDNS),
	"ddns-generated-prefix":         left(noDDNS, stayDDNS),
	"ddns-qualifying-suffix":        left(noDDNS, stayDDNS),
	"ddns-update-on-renew":          left(noDDNS, stayDDNS),
	"ddns-use-conflict-resolution":  left(noDDNS, stayDDNS),
	"ddns-conflict-resolution-mode": left(noDDNS, stayDDNS),
	"ddns-ttl":                      left(noDDNS, stayDDNS),
	"ddns-ttl-percent":              left(noDDNS, stayDDNS),
	"ddns-ttl-min":                  left(noDDNS, stayDDNS),
	"ddns-ttl-max":                  left(noDDNS, stayDDNS),
	"hostname-char-set":             needless("host names from clients are sanitised"),
	"hostname-char-replacement":     needless("host names from clients are sanitised"),

	// Networks, subnets, pools.
	"interface-id": aside("this applies only to DHCPv6", ""),
	"rapid-commit": aside("this applies only to DHCPv6", ""),
	"pd-allocator": needless("prefixes are spread over their pool, based on the client's identity"),
	"mac-sources": altered(
		"the hardware address is taken from the relay agent (RFC 6939), the frame, the "+
			"client's address or its DUID; this list cannot be changed", "",
	),
	"relay-supplied-options": left("option 65 is the only relay-supplied option that is passed on to "+
		"clients (RFC 6422)", "set the other options in options6 of the subnet"),
	"data-directory":   needless("each node has its own data folder"),
	"pool-id":          needless("pools are identified by their range"),
	"ignore-iaid":      altered("a client gets a lease for each IAID that it sends", ""),
	"4o6-interface":    left(by4o6, ""),
	"4o6-interface-id": left(by4o6, ""),
	"4o6-subnet":       left(by4o6, ""),
	"dhcp4o6-port":     needless(by4o6),

	// Anywhere.
	"user-context": aside("the configuration has no key for this", inYAML),
	"comment":      aside("the configuration has no key for this", inYAML),
	"metadata":     aside("the configuration has no key for this", inYAML),

	// Top-level objects of older releases and of other daemons.
	"Logging":       aside("logging is configured on each node", "set log.level and log.format in node.yaml"),
	"Control-agent": aside("the admin API replaces it", ""),
	"Netconf":       aside("the admin API replaces it", ""),
}

// hooks holds the report entry for each of Kea's standard hook libraries. name is part of the file name.
var hooks = []struct {
	name string
	word keywordResult
}{
	{"libdhcp_ha", altered(
		"the cluster replaces the high-availability pair", "add nodes with port67d join",
	)},
	{"libdhcp_lease_cmds", needless("replaced by dhcpctl lease")},
	{"libdhcp_stat_cmds", needless("replaced by metrics and dhcpctl subnet list")},
	{"libdhcp_subnet_cmds", needless("replaced by dhcpctl config")},
	{"libdhcp_class_cmds", needless("replaced by dhcpctl config")},
	{"libdhcp_cb_cmds", needless("replaced by dhcpctl config")},
	{"libdhcp_host_cmds", left(
		"reservations that the hook stores in a database are not read",
		"export them to the file first",
	)},
	{"libdhcp_host_cache", needless("reservations are always kept in memory")},
	{"libdhcp_mysql", left("the cluster does not use a database", "export the leases: kea-admin lease-dump")},
	{"libdhcp_pgsql", left("the cluster does not use a database", "export the leases: kea-admin lease-dump")},
	{pingCheckHook, altered(
		"converted to probe; addresses are also probed before they are needed", "")},
	{"libdhcp_flex_option", left("option values cannot be computed",
		"set the options per class, pool or reservation")},
	{"libdhcp_limits", altered(
		"address-limit of each class was converted to limit; see the entries for the classes",
		"for rate limits, see limits in the configuration reference",
	)},
	{"libdhcp_legal_log", aside(
		"the log of address assignments is configured on each node",
		"in node.yaml of at least two nodes, set lease-log: {folder: /var/log/port67}",
	)},
	{"libdhcp_lease_query", aside(
		"leasequery access is configured once for the whole cluster",
		"list the requesters in leasequery.requesters",
	)},
	{"libdhcp_ddns_tuning", left("host names cannot be computed", "reserve host names")},
	{"libdhcp_radius", left("RADIUS is not supported", "")},
	{"libdhcp_rbac", left("access is controlled by the roles of accounts",
		"create the accounts: dhcpctl user add NAME --role viewer")},
	{"libdhcp_run_script", aside("the nodes do not run scripts",
		"let your script read the output of dhcpctl events")},
	{"libdhcp_perfmon", needless("replaced by metrics")},
	{"libdhcp_bootp", altered(
		"BOOTP clients get an address only if they have a reservation",
		"set bootp: {dynamic: on} where other BOOTP clients should also get an address, which they keep "+
			"permanently",
	)},
}
