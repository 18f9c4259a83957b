package doctor

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"port67/server/diag/checks"
)

// checkFirewall checks whether nftables accepts messages from clients. It tests every served interface
// against every chain on the path to the server's socket.
func checkFirewall(f *Facts, r *checks.Report) {
	if f.Machine == nil {
		r.Fine("not checked: no node is expected on this machine")
		return
	}
	if f.servesElsewhere() {
		r.Fine(notOnThisMachine)
		return
	}
	checkReversePath(f, r)
	if f.Machine.RulesetError != "" {
		r.Add(checks.Warning, "run dhcpctl doctor as root, with nft installed", "not checked: %s",
			f.Machine.RulesetError)
		return
	}
	rules, err := parseRuleset(f.Machine.Ruleset)
	if err != nil {
		r.Add(checks.Warning,
			"check nft list ruleset yourself", "cannot read the nftables rules: %v", err)
		return
	}
	rules.addIptables(&dhcp4, f.Machine.Iptables)
	rules.addIptables(&dhcp6, f.Machine.IP6tables)
	judgeRules(rules, &dhcp4, f.served(false), r)
	if len(f.Nodes) > 0 && f.Nodes[0].GetBoot().GetPath() != "" {
		judgeRules(rules, &tftp, f.served(false), r)
	}
	if !f.WantsIPv6() {
		r.Fine("nftables accepts messages to UDP port 67")
		return
	}
	judgeRules(rules, &dhcp6, f.served(true), r)
	r.Fine("nftables accepts messages to UDP ports 67 and 547")
}

// served returns the interfaces on which DHCPv4 or DHCPv6 clients are served. If no node could be queried, it
// returns one empty name.
func (f *Facts) served(six bool) []string {
	var all []string
	for _, n := range f.Nodes {
		for _, i := range n.GetInterfaces() {
			if !slices.Contains(all, i.GetName()) && (!six || f.SpeaksIPv6(i)) {
				all = append(all, i.GetName())
			}
		}
	}
	if all == nil && len(f.Nodes) == 0 {
		return []string{""}
	}
	return all
}

// judgeRules reports the chains that drop client messages of protocol p.
func judgeRules(rules *ruleset, p *protocol, served []string, r *checks.Report) {
	reported := map[string]bool{}
	for _, name := range served {
		for _, c := range rules.chains {
			if c.sees(p, name) != no {
				judgeChain(rules, c, &packet{p, name}, reported, r)
			}
		}
	}
}

// judgeChain reports a finding if chain c drops, or may drop, a client's first message. reported holds the
// causes that were already reported.
func judgeChain(rules *ruleset, c *chain, p *packet, reported map[string]bool, r *checks.Report) {
	way := walk{rules: rules, p: p}
	fate := way.through(c, 0)
	where := c.fullName()
	if fate&fatePass != 0 && c.Policy == "drop" {
		fate = fate&^fatePass | fateDrop
		way.dropped = append(way.dropped, "no rule of chain "+where+" accepts them")
	}
	if fate&fateDrop == 0 {
		return
	}
	if c.sees(p.protocol, p.ifname) == perhaps {
		fate |= fatePass
		way.doubts = append(way.doubts, "the devices of chain "+where)
	}
	how := strings.Join(way.dropped[:1], "")
	if reported[how] {
		return
	}
	reported[how] = true
	if p.protocol == &tftp { // The request's addresses are unknown, so only a certain drop is reported.
		if fate == fateDrop {
			r.Add(checks.Warning, rules.remedy(c, p.protocol), "nftables drops requests for boot files to UDP "+
				"port 69: %s", how)
		}
		return
	}
	if fate != fateDrop { // The message may also be accepted.
		r.Add(checks.Warning,
			"check nft list chain "+where+"; dhcpctl capture shows whether messages arrive",
			"not understood: %s; unless it applies, nftables drops messages from clients to UDP port %s: %s",
			strings.Join(way.doubts, ", "), p.port, how)
		return
	}
	r.Add(checks.Problem, rules.remedy(c, p.protocol),
		"nftables drops messages from clients to UDP port %s: %s", p.port, how)
}

// remedy returns the command that makes chain c accept protocol p.
func (s *ruleset) remedy(c *chain, p *protocol) string {
	const lasting = "; also add it to your firewall configuration"
	peers := [2]string{} // A firewall that blocks port 67 probably blocks the cluster port too.
	if p == &dhcp4 {
		peers = [2]string{" --add-port=6701/tcp", " && ufw allow 6701/tcp"}
	} else if p == &tftp {
		peers = [2]string{" --add-port=6780/tcp", " && ufw allow 6780/tcp"}
	}
	switch {
	case c.Table == "firewalld": // firewalld does not allow other programs to change its table.
		return "firewall-cmd --permanent --add-port=" + p.port + "/udp" + peers[0] + " && firewall-cmd --reload, " +
			"with --zone if the interface is not in the default zone"
	case slices.ContainsFunc(s.chains, func(c *chain) bool { return strings.HasPrefix(c.Name, "ufw") }):
		return "ufw allow " + p.port + "/udp" + peers[1]
	case c.iptables:
		return p.tool + " -I " + c.Name + " -p udp --dport " + p.port + " -j ACCEPT" + lasting
	}
	return "nft insert rule " + c.fullName() + " udp dport " + p.port + " accept" + lasting
}

// fates is the set of possible results for a message in a chain. There are several if the result depends on a
// rule that doctor does not understand.
type fates uint8

const (
	fatePass   fates = 1 << iota // the message reaches the end of the chain, or a return
	fateAccept                   // the rest of the base chain is skipped
	fateDrop
)

// truth is the three-valued result of a condition.
type truth int

const (
	no truth = iota
	perhaps
	yes
)

// verdict is the action of a rule on a matching message.
type verdict struct {
	word   string // accept, drop, reject, jump, goto or return; any other value continues with the next rule
	target string
}

// jumpDepthMax is the kernel's limit on nested jumps.
const jumpDepthMax = 16

// walk traces a message through a base chain and the chains that it jumps to (nft(8), verdict statement).
type walk struct {
	rules *ruleset
	p     *packet
	// dropped lists the rules that drop the message, and doubts the expressions that were not understood.
	dropped, doubts []string
}

// through follows the message through one chain.
func (w *walk) through(c *chain, depth int) fates {
	var all fates
	for _, r := range w.rules.of(c) {
		v, applies, doubt := r.judge(w.rules, w.p)
		if applies == no {
			continue
		}
		fate, ends := w.apply(c, v, depth)
		if applies == perhaps && (ends || fate&^fatePass != 0) {
			w.doubts = append(w.doubts, doubt)
			ends = false
		}
		all |= fate &^ fatePass
		if ends {
			return all | fate
		}
	}
	return all | fatePass
}

// apply returns the possible results of a verdict, and whether the verdict certainly ends the chain.
func (w *walk) apply(c *chain, v verdict, depth int) (fate fates, ends bool) {
	switch v.word {
	case "accept":
		return fateAccept, true
	case "drop", "reject":
		w.dropped = append(w.dropped, "a rule with the verdict "+v.word+" in chain "+c.fullName())
		return fateDrop, true
	case "return":
		return fatePass, true
	case "jump", "goto":
		if depth == jumpDepthMax {
			return fatePass, false
		}
		fate = w.through(&chain{Family: c.Family, Table: c.Table, Name: v.target}, depth+1)
		// After a goto, evaluation returns to the last jump, not to this chain.
		return fate, v.word == "goto" || fate&fatePass == 0
	}
	return fatePass, false
}

// packet is a client's first message, as a firewall sees it.
type packet struct {
	*protocol
	ifname string // the incoming interface; empty if unknown
}

// protocol describes DHCPv4 or DHCPv6 as a firewall sees it.
type protocol struct {
	port   string // destination port of client messages
	family string // table family that filters the protocol, in addition to inet
	tool   string // iptables or ip6tables
	// fields holds the values that a client's first message has in the fields that rules can match.
	fields map[string]string
	// absent lists the protocols whose headers the message does not contain. A rule that matches on one of them
	// never applies.
	absent []string
}

// dhcp4 describes a DISCOVER.
var dhcp4 = protocol{
	port: "67", family: "ip", tool: "iptables",
	fields: map[string]string{
		"udp dport": "67", "udp sport": "68", "th dport": "67", "th sport": "68",
		"ip saddr": "0.0.0.0", "ip daddr": "255.255.255.255", "ip protocol": "udp", "ip version": "4",
		"meta l4proto": "udp", "meta nfproto": "ipv4", "meta protocol": "ip", "meta pkttype": "broadcast",
		"meta mark": "0", "ct state": "new", "ct mark": "0", "ct status": "", "ct direction": "original",
		"ether type": "ip", "ether daddr": "ff:ff:ff:ff:ff:ff", "fib daddr type": "broadcast",
		"meta iiftype":       "ether",
		"socket transparent": "0",
	},
	absent: append([]string{"ip6"}, others...),
}

// tftp describes a request for a boot file over IPv4. Its addresses and its source port are unknown.
var tftp = protocol{
	port: "69", family: "ip", tool: "iptables",
	fields: map[string]string{
		"udp dport": "69", "th dport": "69", "ip protocol": "udp", "ip version": "4",
		"meta l4proto": "udp", "meta nfproto": "ipv4", "meta protocol": "ip", "meta pkttype": "host",
		"meta mark": "0", "ct state": "new", "ct mark": "0", "ct status": "", "ct direction": "original",
		"ether type": "ip", "fib daddr type": "local", "meta iiftype": "ether", "socket transparent": "0",
	},
	absent: dhcp4.absent,
}

// dhcp6 describes a SOLICIT.
var dhcp6 = protocol{
	port: "547", family: "ip6", tool: "ip6tables",
	fields: map[string]string{
		"udp dport": "547", "udp sport": "546", "th dport": "547", "th sport": "546",
		"ip6 saddr": "fe80::67", "ip6 daddr": "ff02::1:2", "ip6 nexthdr": "udp", "ip6 version": "6",
		"meta l4proto": "udp", "meta nfproto": "ipv6", "meta protocol": "ip6", "meta pkttype": "multicast",
		"meta mark": "0", "ct state": "new", "ct mark": "0", "ct status": "", "ct direction": "original",
		"ether type": "ip6", "ether daddr": "33:33:00:01:00:02", "fib daddr type": "multicast",
		"meta iiftype":       "ether",
		"socket transparent": "0",
	},
	absent: append([]string{"ip"}, others...),
}

// others lists the protocols that occur in neither DHCPv4 nor DHCPv6 messages.
var others = []string{"tcp", "icmp", "icmpv6", "sctp", "dccp", "esp", "ah", "igmp", "arp", "exthdr"}

// synonyms maps alternative spellings of values to the spelling in protocol.fields.
var synonyms = map[string]string{
	"17": "udp", "bootps": "67", "bootpc": "68", "dhcpv6-server": "547", "dhcpv6-client": "546", "0x0": "0",
	"0x00000000": "0", "2": "ipv4", "10": "ipv6", "0x0800": "ip", "2048": "ip", "0x86dd": "ip6", "34525": "ip6",
	"tftp": "69",
}

// value returns the value of a field of the message. known is false if the value cannot be determined.
func (p *packet) value(field string) (value string, known bool) {
	switch field {
	case "meta iifname", "meta iif":
		return p.ifname, p.ifname != ""
	}
	value, known = p.fields[field]
	return value, known
}

// equals reports whether value matches named, a value in a rule that may end in a wildcard.
func equals(value, named string) bool {
	if s, ok := synonyms[named]; ok && s == value || value == named {
		return true
	}
	prefix, wild := strings.CutSuffix(named, "*")
	return wild && strings.HasPrefix(value, prefix)
}

// within reports whether value, a number or an address, is between low and high inclusive.
func within(value, low, high string) bool {
	if v, err := netip.ParseAddr(value); err == nil {
		l, errLow := netip.ParseAddr(low)
		h, errHigh := netip.ParseAddr(high)
		return errLow == nil && errHigh == nil && l.Compare(v) <= 0 && v.Compare(h) <= 0
	}
	var v, l, h int
	if n, err := fmt.Sscan(value+" "+low+" "+high, &v, &l, &h); n != 3 || err != nil {
		return false
	}
	return l <= v && v <= h
}
