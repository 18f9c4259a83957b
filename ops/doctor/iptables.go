package doctor

import (
	"slices"
	"strings"
)

// addIptables adds the output of iptables-save or ip6tables-save to the ruleset, and replaces the tables of
// the same name. This is needed because nft lists some iptables matches without their arguments. Each rule is
// converted to its nft equivalent.
func (s *ruleset) addIptables(p *protocol, text string) {
	table := ""
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		switch {
		case strings.HasPrefix(line, "*"):
			table = line[1:]
			s.chains = slices.DeleteFunc(s.chains, func(c *chain) bool {
				return c.Family == p.family && c.Table == table
			})
		case strings.HasPrefix(line, ":"):
			words := strings.Fields(line[1:])
			if len(words) < 2 {
				continue
			}
			c := &chain{Family: p.family, Table: table, Name: words[0], Type: "filter", iptables: true}
			if strings.HasSuffix(table, "nat") {
				c.Type = "nat"
			}
			if words[1] != "-" { // Only built-in chains have a policy.
				c.Hook, c.Policy = strings.ToLower(words[0]), strings.ToLower(words[1])
			}
			s.chains = append(s.chains, c)
			delete(s.rules, c.fullName())
		case strings.HasPrefix(line, "-A "):
			r := &rule{Family: p.family, Table: table}
			r.fromIptables(split(line[3:]))
			place := p.family + " " + table + " " + r.Chain
			s.rules[place] = append(s.rules[place], r)
		}
	}
}

// split splits a rule into words. A word that contains spaces is in quotation marks.
func split(line string) (out []string) {
	for line = strings.TrimSpace(line); line != ""; line = strings.TrimSpace(line) {
		if quoted, ok := strings.CutPrefix(line, `"`); ok {
			end := strings.Index(strings.ReplaceAll(quoted, `\"`, "__"), `"`)
			if end < 0 {
				return append(out, quoted)
			}
			out, line = append(out, quoted[:end]), quoted[end+1:]
			continue
		}
		word, rest, _ := strings.Cut(line, " ")
		out, line = append(out, word), rest
	}
	return out
}

// iptablesFields maps the options of iptables(8) and iptables-extensions(8) to the nft fields that they
// match.
var iptablesFields = map[string][2]string{
	"-i": {"meta", "iifname"}, "-p": {"meta", "l4proto"}, "-s": {"ip", "saddr"}, "-d": {"ip", "daddr"},
	"--dport": {"udp", "dport"}, "--sport": {"udp", "sport"}, "--dports": {"udp", "dport"},
	"--sports": {"udp", "sport"}, "--ctstate": {"ct", "state"}, "--state": {"ct", "state"},
	"--pkt-type": {"meta", "pkttype"}, "--dst-type": {"fib", "daddr"}, "--src-type": {"fib", "saddr"},
	"--mark": {"meta", "mark"}, "--ctstatus": {"ct", "status"},
}

// silentOptions do not affect whether a rule matches a single message. The limit options are included because
// a single message never exceeds a rate.
var silentOptions = []string{
	"--comment", "--limit", "--limit-burst", "--reject-with", "--log-prefix", "--log-level", "--nflog-group",
	"--nflog-prefix", "--set", "--name", "--mask", "--rsource", "--set-xmark", "--log-ip-options",
	"--log-tcp-options", "--log-uid", "--limit-iface-in",
}

// nonTerminating lists the targets after which evaluation continues with the next rule.
var nonTerminating = []string{
	"LOG", "NFLOG", "ULOG", "MARK", "CONNMARK", "CT", "TRACE", "TOS", "DSCP", "TCPMSS", "CLASSIFY", "CHECKSUM",
	"SET", "AUDIT", "TTL", "NOTRACK", "CONNSECMARK", "SECMARK",
}

// fromIptables fills r from the words of an iptables rule. The first word is the chain.
func (r *rule) fromIptables(words []string) {
	r.Chain, words = words[0], words[1:]
	add := func(word string, value any) { r.Expr = append(r.Expr, map[string]any{word: value}) }
	var does map[string]any
	for inverted := false; len(words) > 0; {
		option := words[0]
		words = words[1:]
		if option == "!" {
			inverted = true
			continue
		}
		var values []string
		for len(words) > 0 && !strings.HasPrefix(words[0], "-") && words[0] != "!" {
			values, words = append(values, words[0]), words[1:]
		}
		value := strings.Join(values, " ")
		field, known := iptablesFields[option]
		switch {
		case option == "-m", slices.Contains(silentOptions, option):
		case option == "-j", option == "-g":
			does = target(option, value)
		case known:
			add("match", r.matchOf(field, value, inverted))
		case option == "--update", option == "--rcheck", strings.HasPrefix(option, "--hashlimit"),
			strings.HasPrefix(option, "--connlimit"), option == "--icmp-type", option == "--tcp-flags",
			option == "--syn", option == "--icmpv6-type", option == "--rt-type":
			add("match", map[string]any{"op": "==", "left": map[string]any{ // Never matches a first message.
				"payload": map[string]any{"protocol": "tcp", "field": option},
			}})
		default:
			add("xt", strings.TrimSpace(option+" "+value))
		}
		inverted = false
	}
	if does != nil {
		r.Expr = append(r.Expr, does)
	}
}

// matchOf returns a match in the JSON form of nft.
func (r *rule) matchOf(field [2]string, value string, inverted bool) map[string]any {
	op := "=="
	if inverted {
		op = "!="
	}
	left := map[string]any{field[0]: map[string]any{"key": field[1]}}
	switch field[0] {
	case "udp":
		left = map[string]any{"payload": map[string]any{"protocol": field[0], "field": field[1]}}
	case "ip":
		left = map[string]any{"payload": map[string]any{"protocol": r.Family, "field": field[1]}}
	case "fib":
		left = map[string]any{"fib": map[string]any{"result": "type", "flags": field[1]}}
	}
	var right []any
	for v := range strings.SplitSeq(strings.ToLower(value), ",") {
		addr, length, isPrefix := strings.Cut(v, "/")
		low, high, isRange := strings.Cut(v, ":")
		switch {
		case field[0] == "ip" && isPrefix:
			right = append(right, map[string]any{"prefix": map[string]any{"addr": addr, "len": length}})
		case field[0] == "udp" && isRange:
			right = append(right, map[string]any{"range": []any{low, high}})
		case field[1] == "mark":
			right = append(right, addr)
		default:
			right = append(right, strings.Replace(v, "+", "*", 1)) // eth+ is the iptables form of eth*.
		}
	}
	return map[string]any{"op": op, "left": left, "right": right}
}

// target converts an iptables target to an nft verdict. It returns nil for a non-terminating target.
func target(option, name string) map[string]any {
	switch {
	case option == "-g":
		return map[string]any{"goto": map[string]any{"target": name}}
	case slices.Contains([]string{"ACCEPT", "DROP", "REJECT", "RETURN"}, name):
		return map[string]any{strings.ToLower(name): nil}
	case slices.Contains(nonTerminating, name):
		return nil
	case name == "NFQUEUE":
		return map[string]any{"queue": nil}
	}
	return map[string]any{"jump": map[string]any{"target": name}}
}
