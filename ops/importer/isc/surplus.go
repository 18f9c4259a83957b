package isc

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"port67/ops/importer"
)

// This file finds the end of each statement by its grammar, so that the rest of the package can ignore the
// words after a value. dhcpd refuses such words. Their usual cause is a missing semicolon.

// grammar splits the statements of a configuration, in file order.
type grammar struct {
	report *importer.Report
	forms  map[string]optionForm // the options that are defined so far
}

// split reports the surplus words of s, whose block has not been read yet. It returns s, followed by the
// statements among these words, so that a restriction still applies. in is the name of the enclosing block.
func (g *grammar) split(s *statement, in string) (out []*statement) {
	for {
		r := cursor{statement: s, at: 1, inFailover: strings.HasPrefix(in, "failover ")}
		g.read(&r)
		if r.at >= len(s.words) {
			return append(out, s)
		}
		surplus := s.words[r.at].text
		next := s.cut(r.nextStatement())
		g.reportSurplus(s, in, surplus)
		out = append(out, s)
		switch {
		case next == nil:
			return out
		case s.whole:
			s.block = g.split(next, s.Element)
			return out
		}
		s = next
	}
}

// reportSurplus reports the words of s from first on. It quotes no other word, because a secret may follow.
func (g *grammar) reportSurplus(s *statement, in, first string) {
	s.name(in)
	at := s.Place
	at.Element += ": " + importer.MarkSurplus
	g.report.Say(at, importer.Omitted,
		fmt.Sprintf("the statement must end before %.40q, so dhcpd refuses the file", first),
		"add the missing semicolon, or remove the surplus words")
}

// cut moves the words from the i-th on to a new statement, which gets the block unless only s can have one.
// It returns nil if there are no such words.
func (s *statement) cut(i int) *statement {
	if i >= len(s.words) {
		return nil
	}
	next := &statement{Place: s.Place, words: s.words[i:], starts: s.starts[i:]}
	next.Line, next.Column = next.starts[0].line, next.starts[0].column
	s.words = s.words[:i:i]
	if listed(blockKeywords, next.key()) || !listed(blockKeywords, s.key()) {
		next.whole, s.whole = s.whole, false
	}
	return next
}

// read advances r from the keyword to the end of the statement.
func (g *grammar) read(r *cursor) {
	switch key := r.key(); key {
	case "option", "supersede", "send", "default", "append", "prepend":
		g.option(r)
	case "host-identifier":
		r.skip("v6relopt")
		r.at++ // The word option, or the number of the relay agent.
		g.option(r)
	case "allow", "deny", "ignore":
		r.permit()
	case "authoritative", "pool", "pool6", "break", "dynamic", "deleted", "default:":
	case "else":
		if r.skip("if") {
			r.values(1, 1)
		}
	case "match", "spawn", "lease", "peer":
		r.skip("if", "with", "limit", "address", "port")
		r.values(1, 1)
	case "range", "range6", "prefix6", "hardware":
		r.skip("dynamic-bootp")
		r.values(1, 2)
	case "subclass", "failover", "no":
		r.values(2, 2)
		r.skip("state")
	case "subnet":
		r.values(3, 3)
	case "fixed-address", "fixed-address6", "primary", "primary6", "secondary", "secondary6":
		if !r.inFailover {
			r.fields(1, 1)
		}
	case "secret", "server-duid", "load", "dynamic-bootp-lease-cutoff":
		r.toKeyword(2)
	default:
		if r.isKeyword(0) {
			r.values(1, 1)
		} else {
			r.values(1, math.MaxInt)
		}
	}
}

// option reads the name of an option with its value or definition, or the declaration of a space.
func (g *grammar) option(r *cursor) {
	name := strings.ToLower(strings.TrimPrefix(r.word(r.at).text, "dhcp."))
	r.at++
	f, known := g.forms[name]
	switch {
	case name == "space":
		r.at++
		for r.skip("code", "length", "hash") {
			r.at += 2
		}
	case defines(r.statement):
		r.toKeyword(6)
		g.forms[name], _ = formOf(r.words[5:min(r.at, len(r.words))])
	case r.word(r.at).is("="):
		r.values(1, 1)
	case !known || f.format == "":
		r.values(1, math.MaxInt)
	default:
		r.fields(f.fieldCounts())
	}
}

// fieldCounts returns the number of fields in a value, and the number of fields after each further comma.
func (f *optionForm) fieldCounts() (first, again int) {
	for _, letter := range f.format {
		if letter == 'E' { // The name of a space follows.
			return first + 1, 1
		}
		if letter != 'Z' && keaTypes[letter] != "" {
			first++
		}
	}
	if strings.HasSuffix(f.format, "A") {
		return first, first
	}
	return first, 1
}

// cursor advances through the words of a statement.
type cursor struct {
	*statement
	at         int // the index of the next word; it can exceed the number of words
	inFailover bool
}

// skip advances over the next word if it is one of words, and reports whether it did.
func (r *cursor) skip(words ...string) bool {
	found := slices.ContainsFunc(words, r.word(r.at).is)
	if found {
		r.at++
	}
	return found
}

// permit reads the clients or messages of allow, deny or ignore.
func (r *cursor) permit() {
	switch {
	case r.skip("after"):
		r.toKeyword(r.at)
	case r.skip("members"):
		r.at += 2
	default:
		r.skip("dynamic")
		r.at++
		r.skip("clients")
	}
}

// values reads least values, and then up to most in total unless a keyword follows.
func (r *cursor) values(least, most int) {
	for n := 0; n < most && r.at < len(r.words) && (n < least || !r.isKeyword(r.at)); n++ {
		r.expression()
	}
}

// fields reads first values, and again values after each comma at their end.
func (r *cursor) fields(first, again int) {
	for left := first; left > 0 && r.at < len(r.words); left-- {
		r.expression()
		if r.skip(",") {
			left = max(left, again) + 1
		}
	}
}

// expression reads a value with its operators and parentheses.
func (r *cursor) expression() {
	for depth := 0; r.at < len(r.words); {
		if r.words[r.at].is("(") {
			depth++
		} else if r.words[r.at].is(")") {
			depth--
		}
		r.at++
		if depth <= 0 && !r.continues() {
			return
		}
	}
}

// joints holds the characters that connect the parts of a value. dhcpd allows spaces around them.
const joints = ":./!=~+-*%&|^"

// continues reports whether the next word belongs to the same value as the previous word.
func (r *cursor) continues() bool {
	before, next := r.word(r.at-1), r.word(r.at)
	switch {
	case !before.quoted && listed(beforeOperand, strings.ToLower(before.text)), next.is("and"), next.is("or"):
		return true
	case next.is(","), len(next.text) > 1 && next.text[0] == '-': // The next field can be a negative number.
		return false
	case !next.quoted && strings.IndexAny(next.text, joints+"(") == 0:
		return true
	}
	return !before.quoted && strings.TrimRight(before.text, joints) != before.text && !r.isKeyword(r.at)
}

// toKeyword advances to the first keyword from the i-th word on, or to the end.
func (r *cursor) toKeyword(i int) {
	r.at = i
	for r.at < len(r.words) && (!r.isKeyword(r.at) || r.word(r.at-1).is("encapsulate")) {
		r.at++
	}
}

// nextStatement returns the index of the word with which the next statement begins, or the number of words.
// A test keeps its surplus operands, because it would match more clients without them.
func (r *cursor) nextStatement() int {
	isTest := listed(" match if elsif else ", r.key())
	for i := r.at; i < len(r.words); i++ {
		if r.isKeyword(i) && (!isTest || !listed(operandKeywords, strings.ToLower(r.words[i].text))) {
			return i
		}
	}
	for i := 1; i < r.at; i++ { // A value is missing too, so a restriction was read as the value.
		if slices.ContainsFunc([]string{"allow", "deny", "ignore"}, r.words[i].is) {
			return i
		}
	}
	return len(r.words)
}

// isKeyword reports whether a statement can begin with the i-th word.
func (r *cursor) isKeyword(i int) bool {
	w := r.word(i)
	if w.quoted {
		return false
	}
	key := strings.ToLower(w.text)
	_, untranslated := keywords[key]
	return untranslated || truths[key] != "" || listed(otherKeywords, key) || listed(blockKeywords, key) ||
		listed(operandKeywords, key) || r.inFailover && listed(failoverKeywords, key) ||
		strings.HasPrefix(key, "ddns-") || strings.HasPrefix(key, "ldap-")
}

// listed reports whether a list, which has a space on both sides of each word, contains a word.
func listed(list, word string) bool { return strings.Contains(list, " "+word+" ") }

// The words with which statements begin, in addition to those in keywords and truths.
const (
	blockKeywords = " subnet subnet6 shared-network group pool pool6 host class subclass if elsif else switch " +
		"on zone key failover "
	operandKeywords = " option hardware filename server-name not " // an operand can also begin with these
	otherKeywords   = " allow deny ignore range range6 prefix6 include authoritative supersede send case " +
		"default: break match spawn lease no dynamic deleted uid host-identifier fixed-address fixed-address6 " +
		"fixed-prefix6 primary primary6 secondary secondary6 algorithm secret next-server default-lease-time " +
		"min-lease-time max-lease-time preferred-lifetime abandon-lease-time min-secs ignore-client-uids " +
		"use-host-decl-names boot-unknown-clients db-time-format lease-id-format "
	failoverKeywords = " address port peer mclt split hba load max-response-delay max-unacked-updates " +
		"max-lease-misbalance max-lease-ownership min-balance max-balance auto-partner-down "
)

// beforeOperand holds the words of an expression that need another word after them.
const beforeOperand = " = != ~~ + - * % & | ^ and or not option config-option exists check "
