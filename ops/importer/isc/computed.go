package isc

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"

	"port67/ops/importer"
)

// Values are constants here, but dhcpd can compute a value for each client, such as a file name from the
// circuit ID. Hosts and subclasses state such inputs, so each of them gets its result as a constant.

// fact is an input of expressions that has the same value for all clients of a host or subclass.
type fact struct {
	input []word
	value []byte
}

func factOf(input string, value []byte) fact {
	out := fact{value: value}
	for text := range strings.FieldsSeq(input) {
		out.input = append(out.input, word{text: text})
	}
	return out
}

// isComputed reports whether k sets a value that depends on the client.
func isComputed(k *statement) bool {
	switch k.key() {
	case "filename", "server-name", "next-server":
		if !k.word(1).is("=") {
			return false
		}
	case "option":
		if !k.word(2).is("=") || isRequestList(k.word(1)) {
			return false
		}
	default:
		return false
	}
	_, err := constant(k.value())
	return errors.Is(err, errComputed)
}

// computedNames returns the names of the values that statements compute, except the names in not.
func computedNames(list []*statement, not map[string]bool) map[string]bool {
	out := make(map[string]bool)
	walk(list, func(k *statement) {
		if isComputed(k) && !not[nameOf(k)] {
			out[nameOf(k)] = true
		}
	})
	return out
}

// namesIn returns the names of all values that scopes set.
func namesIn(scopes []*scope) map[string]bool {
	out := make(map[string]bool)
	for _, s := range scopes {
		walk(s.own, func(k *statement) { out[nameOf(k)] = true })
	}
	return out
}

// only returns the statements that set one of the named values, with the conditionals around them.
func only(list []*statement, names map[string]bool) []*statement {
	var out, chain []*statement // chain holds empty branches, which matter only if a later branch is not empty
	for _, k := range list {
		key := k.key()
		if key != "elsif" && key != "else" {
			chain = nil
		}
		if key == "if" || key == "elsif" || key == "else" {
			inner := *k
			inner.block = only(k.block, names)
			if chain = append(chain, &inner); len(inner.block) > 0 {
				out, chain = append(out, chain...), nil
			}
		} else if names[nameOf(k)] {
			out = append(out, k)
		}
	}
	return out
}

// solve replaces the computed values that facts determine with constants. It reports whether there were any.
func (t *translator) solve(list []*statement, facts []fact) (out []*statement, solved bool) {
	out = slices.Clone(list)
	for i, k := range list {
		if len(k.block) > 0 {
			if block, ok := t.solve(k.block, facts); ok {
				out[i], solved = &statement{Place: k.Place, words: k.words, block: block, whole: true}, true
			}
		} else if isComputed(k) {
			if octets, err := constant(substitute(k.value(), facts)); err == nil {
				head := k.words[:len(k.words)-len(k.value())]
				out[i] = &statement{Place: k.Place, words: append(slices.Clip(head), word{string(octets), true})}
				solved, t.solved[k.Place] = true, true
			}
		}
	}
	return out, solved
}

// substitute replaces the inputs of facts with their values.
func substitute(words []word, facts []fact) (out []word) {
	for len(words) > 0 {
		i := slices.IndexFunc(facts, func(f fact) bool {
			return len(f.input) > 0 && len(f.input) <= len(words) &&
				slices.EqualFunc(f.input, words[:len(f.input)], func(a, b word) bool { return a == b || b.is(a.text) })
		})
		if i < 0 {
			out, words = append(out, words[0]), words[1:]
		} else {
			out, words = append(out, word{string(facts[i].value), true}), words[len(facts[i].input):]
		}
	}
	return out
}

// withResults returns the statements of a host or subclass with its results. inherited holds the statements
// of outer scopes for the values that they compute.
func (t *translator) withResults(inherited, own []*statement, facts []fact) []*statement {
	own, _ = t.solve(own, facts)
	if inherited, solved := t.solve(inherited, facts); solved {
		return append(inherited, own...)
	}
	return own
}

// computedAround returns the statements by which the scopes around a subnet's hosts compute values. For nil
// it returns those for hosts without an address. A copy in a host would override the scopes between, so the
// values that those scopes set are left out.
func (t *translator) computedAround(s *scope) []*statement {
	list, known := t.computedIn[s]
	if known {
		return list
	}
	if t.classValues == nil {
		t.classValues = namesIn(slices.Collect(maps.Values(t.declared)))
	}
	between := t.classValues
	if list = s.said(nil); s == nil {
		list, between = t.root.own, maps.Clone(between)
		for _, r := range t.spans {
			walk(r.in.said(t.root), func(k *statement) { between[nameOf(k)] = true })
		}
	}
	t.computedIn[s] = only(list, computedNames(list, between))
	return t.computedIn[s]
}

// facts returns what a host states about its client. address is nil if the host has none.
func (s *scope) facts(address []byte) []fact {
	out := []fact{factOf("host-decl-name", []byte(s.at.word(1).text))}
	if address != nil {
		out = append(out, factOf("leased-address", address))
	}
	for _, k := range slices.Backward(s.own) {
		last, err := octetsIn(k.word(len(k.words) - 1))
		switch {
		case err != nil:
		case k.key() == "hardware" && k.word(1).is("ethernet"):
			out = append(out, factOf("hardware", append([]byte{1}, last...)))
		case k.key() == "host-identifier" && k.word(1).is("option"):
			out = append(out, factOf("option "+k.word(2).text, last))
		case k.key() == "option" && len(k.value()) == 1 && k.value()[0].quoted:
			out = append(out, factOf("config-"+nameOf(k), last))
		}
	}
	return out
}

// inputsOf returns the inputs of an expression, such as "option agent.circuit-id".
func inputsOf(words []word) (out []string) {
	for i := 0; i < len(words); i++ {
		w, isLast := words[i], i+1 == len(words)
		input := strings.ToLower(w.text)
		switch {
		case w.quoted || isOctets(input) || strings.Trim(input, signs+".0123456789") == "":
			continue
		case !isLast && words[i+1].is("("):
			continue
		case !isLast && strings.HasSuffix(input, "option"):
			i++
			input += " " + words[i].text
		}
		if !slices.Contains(out, input) {
			out = append(out, input)
		}
	}
	return out
}

// reportComputed reports the computed values that remain for some clients.
func (t *translator) reportComputed() {
	for _, k := range t.unsolved {
		inputs := inputsOf(k.value())
		why := "the value is computed at run time from " + cmp.Or(strings.Join(inputs, " and "), "a function")
		switch {
		case t.solved[k.Place] && slices.Equal(inputs, []string{"host-decl-name"}):
			t.Say(k.Place, importer.Changed, "each host has its own result as a constant", "")
			continue
		case t.solved[k.Place]:
			why += "; only the hosts and subclasses that state these inputs have their result"
		}
		todo := "for each value, add a reservation or a class that sets the result"
		if slices.Contains(inputs, "option agent.circuit-id") {
			todo = "for each port, add a reservation by circuit-id that sets the result"
		}
		if t.omit(k, why, todo); k.key() == "option" {
			t.Had(importer.Option, k.Place, false)
		}
	}
}
