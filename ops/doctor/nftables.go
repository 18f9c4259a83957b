package doctor

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// ruleset holds the parts of nft's JSON output that the check needs (libnftables-json(5)).
type ruleset struct {
	chains []*chain
	rules  map[string][]*rule // by the full name of their chain
	sets   map[string]any     // the elements of sets and maps, by family, table and name
}

type chain struct {
	Family, Table, Name, Type, Hook, Policy string
	Dev                                     any
	iptables                                bool // the chain is managed by iptables
}

type rule struct {
	Family, Table, Chain string
	Expr                 []map[string]any
}

func (c *chain) fullName() string { return c.Family + " " + c.Table + " " + c.Name }

// sees reports whether incoming messages of protocol p on an interface traverse the base chain c.
func (c *chain) sees(p *protocol, ifname string) truth {
	switch {
	case c.Type == "nat", c.Type == "route": // These chains do not filter.
	case c.Hook == "ingress" && c.Dev == nil: // Older releases of nft do not list the devices.
		return perhaps
	case c.Hook == "ingress" && slices.Contains(words(c.Dev), ifname),
		(c.Hook == "prerouting" || c.Hook == "input") && (c.Family == p.family || c.Family == "inet"):
		return yes
	}
	return no
}

// words returns the strings in v, which is a string or a list.
func words(v any) (out []string) {
	switch v := v.(type) {
	case string:
		return []string{v}
	case []any:
		for _, e := range v {
			out = append(out, words(e)...)
		}
	}
	return out
}

// parseRuleset reads the output of nft -j list ruleset.
func parseRuleset(text []byte) (*ruleset, error) {
	type set struct {
		Family, Table, Name string
		Elem                any
	}
	var all struct {
		Nftables []struct {
			Chain    *chain
			Rule     *rule
			Set, Map *set
		}
	}
	if err := json.Unmarshal(text, &all); err != nil {
		return nil, err
	}
	out := &ruleset{rules: map[string][]*rule{}, sets: map[string]any{}}
	for _, o := range all.Nftables {
		if o.Chain != nil {
			out.chains = append(out.chains, o.Chain)
		}
		if r := o.Rule; r != nil {
			place := r.Family + " " + r.Table + " " + r.Chain
			out.rules[place] = append(out.rules[place], r)
		}
		for _, s := range []*set{o.Set, o.Map} {
			if s != nil {
				out.sets[s.Family+" "+s.Table+" @"+s.Name] = s.Elem
			}
		}
	}
	return out, nil
}

// of returns the rules of a chain, in their order.
func (s *ruleset) of(c *chain) []*rule { return s.rules[c.fullName()] }

// judge returns the rule's verdict, and whether the rule matches the message. doubt describes an expression
// that was not understood.
func (r *rule) judge(s *ruleset, p *packet) (v verdict, applies truth, doubt string) {
	applies = yes
	for _, e := range r.Expr {
		for word, value := range e {
			holds := yes
			switch word {
			case "match":
				holds = r.matches(s, p, value)
			case "vmap":
				v, holds = r.lookUp(s, p, value)
			case "limit": // A single message never exceeds a rate.
				if m, _ := value.(map[string]any); m["inv"] == true {
					holds = no
				}
			case "ct count", "xt", "queue":
				holds = perhaps
			case "accept", "drop", "reject", "return":
				v = verdict{word: word}
			case "jump", "goto":
				m, _ := value.(map[string]any)
				v = verdict{word, fmt.Sprint(m["target"])}
			}
			if holds == no {
				return v, no, ""
			}
			if holds == perhaps {
				applies, doubt = perhaps, r.words(word, value)
			}
		}
	}
	return v, applies, doubt
}

// words formats an expression that was not understood.
func (r *rule) words(word string, value any) string {
	text, _ := json.Marshal(value)
	return fmt.Sprintf("%s %s in chain %s %s %s", word, text, r.Family, r.Table, r.Chain)
}

// matches reports whether the message satisfies a match expression.
func (r *rule) matches(s *ruleset, p *packet, match any) truth {
	m, _ := match.(map[string]any)
	if p.lacks(m["left"]) { // nft checks the protocol first, regardless of the operator.
		return no
	}
	holds := r.holds(s, p, m["left"], m["right"])
	if m["op"] == "!=" {
		return yes - holds
	}
	if m["op"] != "==" && m["op"] != "in" && m["op"] != nil {
		return perhaps
	}
	return holds
}

// holds reports whether the message's value of the field left is among the values in right.
func (r *rule) holds(s *ruleset, p *packet, left, right any) truth {
	if m, ok := left.(map[string]any); ok && m["&"] != nil { // A mark of 0 is 0 under any mask.
		parts, _ := m["&"].([]any)
		if field, _ := fieldOf(parts[0]); len(parts) == 2 && p.fields[field] == "0" {
			return r.contains(s, right, "0")
		}
		return perhaps
	}
	if p.lacks(left) {
		return no
	}
	field, _ := fieldOf(left)
	if parts, ok := concat(left); ok {
		return r.holdsAll(s, p, parts, right)
	}
	if field == "fib saddr iif oif" || field == "fib saddr mark iif oif" {
		// The reverse path check succeeds for a broadcast from 0.0.0.0, and for neighbours on the link.
		return map[any]truth{true: yes, false: no}[right]
	}
	value, known := p.value(field)
	if !known {
		if field == "meta iifname" && slices.Equal(words(right), []string{"lo"}) {
			return no
		}
		return perhaps
	}
	return r.contains(s, right, value)
}

// lacks reports whether left is a field of a protocol that the message does not contain.
func (p *protocol) lacks(left any) bool {
	if parts, ok := concat(left); ok {
		return slices.ContainsFunc(parts, p.lacks)
	}
	_, protocol := fieldOf(left)
	return slices.Contains(p.absent, protocol)
}

// concat returns the parts of a concatenation.
func concat(v any) ([]any, bool) {
	m, _ := v.(map[string]any)
	parts, ok := m["concat"].([]any)
	return parts, ok
}

// holdsAll is like holds, for a concatenation: one element must match in all parts.
func (r *rule) holdsAll(s *ruleset, p *packet, parts []any, right any) truth {
	best := no
	for _, e := range r.elements(s, right) {
		values, ok := concat(e)
		if !ok || len(values) != len(parts) {
			best = max(best, perhaps)
			continue
		}
		all := yes
		for i := range parts {
			all = min(all, r.holds(s, p, parts[i], values[i]))
		}
		best = max(best, all)
	}
	return best
}

// fieldOf returns the field that an expression reads, and the protocol to which the field belongs.
func fieldOf(left any) (field, protocol string) {
	m, _ := left.(map[string]any)
	for kind, what := range m {
		w, _ := what.(map[string]any)
		switch kind {
		case "payload":
			protocol = fmt.Sprint(w["protocol"])
			return protocol + " " + fmt.Sprint(w["field"]), protocol
		case "exthdr":
			return kind, kind
		case "fib":
			return strings.Join(append([]string{"fib"}, append(words(w["flags"]), words(w["result"])...)...), " "), ""
		case "meta", "ct", "socket":
			return kind + " " + fmt.Sprint(w["key"]), ""
		}
	}
	return "", ""
}

// elements returns the values of a set or a list. A single value becomes a list of one.
func (r *rule) elements(s *ruleset, v any) []any {
	switch v := v.(type) {
	case string:
		if strings.HasPrefix(v, "@") {
			list, _ := s.sets[r.Family+" "+r.Table+" "+v].([]any)
			return list
		}
	case []any:
		return v
	case map[string]any:
		if set, ok := v["set"]; ok {
			return r.elements(s, set)
		}
		if e, ok := v["elem"].(map[string]any); ok { // An element with a timeout or a counter.
			return r.elements(s, e["val"])
		}
	}
	return []any{v}
}

// contains reports whether value matches named, which is a value, list or set in a rule.
func (r *rule) contains(s *ruleset, named any, value string) truth {
	best := no
	for _, e := range r.elements(s, named) {
		holds := no
		switch e := e.(type) {
		case string, float64, bool:
			if equals(value, fmt.Sprint(e)) {
				holds = yes
			}
		case []any:
			holds = r.contains(s, e, value)
		case map[string]any:
			holds = r.spans(s, e, value)
		default:
			holds = perhaps
		}
		best = max(best, holds)
	}
	return best
}

// spans reports whether value matches a range, a prefix or an element with attributes.
func (r *rule) spans(s *ruleset, e map[string]any, value string) truth {
	holds := func(is bool) truth {
		if is {
			return yes
		}
		return no
	}
	if ends, ok := e["range"].([]any); ok && len(ends) == 2 {
		return holds(within(value, fmt.Sprint(ends[0]), fmt.Sprint(ends[1])))
	}
	if p, ok := e["prefix"].(map[string]any); ok {
		prefix, err := netip.ParsePrefix(fmt.Sprint(p["addr"], "/", p["len"]))
		addr, errAddr := netip.ParseAddr(value)
		return holds(err == nil && errAddr == nil && prefix.Contains(addr))
	}
	if e["elem"] != nil || e["set"] != nil {
		return r.contains(s, r.elements(s, e), value)
	}
	return perhaps
}

// lookUp returns the verdict for the message from a verdict map.
func (r *rule) lookUp(s *ruleset, p *packet, vmap any) (v verdict, applies truth) {
	m, _ := vmap.(map[string]any)
	for _, e := range r.elements(s, m["data"]) {
		pair, ok := e.([]any)
		if !ok || len(pair) != 2 {
			return v, perhaps
		}
		holds := r.holds(s, p, m["key"], pair[0])
		if pair[0] == "*" {
			holds = yes
		}
		if holds == no {
			continue
		}
		does, _ := pair[1].(map[string]any)
		for word, to := range does {
			t, _ := to.(map[string]any)
			v = verdict{word, fmt.Sprint(t["target"])}
		}
		return v, holds
	}
	return v, no
}
