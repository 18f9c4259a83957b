package isc

import (
	"slices"
	"strconv"
	"strings"
)

// dhcpd has several spellings for one statement. This file reduces them to one, so that the rest of the
// package need not know whether a statement was written by hand, or by dhcpd into its lease file.

// plain rewrites statements at every depth: supersede server.filename = "x" becomes filename = "x", send
// host-name "x" becomes an option, and switch becomes if and elsif. in is the name of the enclosing block.
func plain(list []*statement, in string) []*statement {
	out := make([]*statement, 0, len(list))
	for _, k := range list {
		if key := k.key(); (key == "supersede" || key == "send" || key == "option") && len(k.words) > 1 {
			k.words = plainOption(k)
			k.name(in)
		}
		k.block = plain(k.block, k.Element)
		if branches, ok := branchesOf(k); ok {
			out = append(out, branches...)
		} else {
			out = append(out, k)
		}
	}
	return out
}

// plainOption returns the words of a statement that sets an option, or a parameter in the space server.
func plainOption(k *statement) []word {
	name, ok := strings.CutPrefix(strings.ToLower(k.words[1].text), "server.")
	if !ok || defines(k) {
		k.words[0] = word{text: "option"}
		return k.words
	}
	parameter := &statement{words: slices.Concat([]word{{text: name}}, k.words[2:])}
	what, permit := strings.CutPrefix(name, "allow-")
	switch {
	case !permit:
		return parameter.words
	case parameter.on():
		return []word{{text: "allow"}, {text: what}}
	}
	return []word{{text: "deny"}, {text: what}}
}

// isLabel reports whether s, whose last word has just been read, is a whole label of a switch.
func (s *statement) isLabel() bool {
	last := s.words[len(s.words)-1]
	if last.quoted || !strings.HasSuffix(last.text, ":") {
		return false
	}
	return s.words[0].is("case") || s.words[0].is("default:") || s.words[0].is("default") && last.text == ":"
}

// casesMax limits the statements that the cases of one switch can repeat by falling through.
const casesMax = 1 << 16

// branchesOf returns a switch as a chain of conditionals. It returns false for other statements, and for a
// switch that is left from inside a conditional.
func branchesOf(k *statement) (out []*statement, ok bool) {
	if k.key() != "switch" || len(k.words) < 4 {
		return nil, false
	}
	isLabel := func(s *statement) bool { return len(s.words) > 0 && !s.whole && s.isLabel() }
	var otherwise []*statement
	ok, steps := true, 0
	for i, label := range k.block {
		walk(label.block, func(s *statement) { ok = ok && s.key() != "break" })
		if !isLabel(label) {
			continue
		}
		branch := &statement{Place: label.Place, whole: true, words: []word{{text: "else"}}}
		for _, s := range k.block[i+1:] {
			if steps++; s.key() == "break" || steps > casesMax {
				break
			} else if !isLabel(s) {
				branch.block = append(branch.block, s)
			}
		}
		if label.key() != "case" {
			otherwise = []*statement{branch}
			continue
		}
		value := slices.Clone(label.words[1:])
		last := &value[len(value)-1]
		if last.text = strings.TrimSuffix(last.text, ":"); last.text == "" {
			value = value[:len(value)-1]
		}
		branch.words = slices.Concat([]word{{text: "elsif"}}, k.words[2:len(k.words)-1], []word{{text: "="}}, value)
		out = append(out, branch)
	}
	if len(out) == 0 || steps > casesMax {
		return nil, false
	}
	out[0].words[0].text = "if"
	return append(out, otherwise...), ok
}

// unpadded returns an IPv4 address without the leading zeros of its numbers, which are decimal for dhcpd. It
// returns other words unchanged.
func unpadded(s string) string {
	if s[0] != '0' && !strings.Contains(s, ".0") || strings.Count(s, ".") != 3 {
		return s
	}
	parts := strings.Split(s, ".")
	for i, part := range parts {
		n, err := strconv.ParseUint(part, 10, 8)
		if err != nil {
			return s
		}
		parts[i] = strconv.FormatUint(n, 10)
	}
	return strings.Join(parts, ".")
}
