package isc

import (
	"net/netip"
	"slices"
	"strings"

	"port67/internal/humanize"
	"port67/ops/importer"
)

// value returns the words of a parameter after its keyword and any equals sign.
func (s *statement) value() []word {
	n := 1
	if s.key() == "option" {
		n = 2
	}
	out := s.words[min(n, len(s.words)):]
	if len(out) > 0 && out[0].is("=") {
		out = out[1:]
	}
	return out
}

// on returns the value of a boolean parameter. A keyword without a value means true.
func (s *statement) on() bool {
	v := s.value()
	octets, _ := constant(v) // The lease file has 01.
	return len(v) == 0 || v[0].is("on") || v[0].is("true") || string(octets) == "\x01"
}

// isOn is on for a parameter that is off by default. s may be nil.
func (s *statement) isOn() bool { return s != nil && s.on() }

// truths maps dhcpd's boolean settings to their keys in Kea's format.
var truths = map[string]string{
	"echo-client-id": "echo-client-id", "always-broadcast": "always-broadcast", "ping-check": "ping-check",
	"always-reply-rfc1048": "always-reply-rfc1048", "one-lease-per-client": "one-lease-per-client",
}

// parameter translates a parameter that is neither an option nor a lease time. wide is as in update.
func (t *translator) parameter(k *statement, obj *importer.Value, wide bool) {
	if t.ipv6 && t.parameter6(k) {
		return
	}
	if isComputed(k) {
		t.unsolved = append(t.unsolved, k)
		return
	}
	switch key := k.key(); key {
	case "next-server":
		if a, ok := t.server(k); ok {
			obj.Set("next-server", importer.NewText(k.Place, a.String()))
		}
	case "filename", "server-name":
		text, err := constant(k.value())
		if len(k.words) == 2 { // dhcpd needs no quotes around a single word.
			text, err = []byte(k.word(1).text), nil
		}
		if err != nil {
			t.omit(k, err.Error(), byClient)
			return
		}
		if key == "filename" && len(text) == 0 && obj != t.out {
			obj.Set("no-boot-file", importer.NewTruth(k.Place, true))
			return
		}
		to := map[string]string{"filename": "boot-file-name", "server-name": "server-hostname"}[key]
		obj.Set(to, importer.NewText(k.Place, string(text)))
	case "authoritative", "not":
		obj.Set("authoritative", importer.NewTruth(k.Place, key != "not"))
	case "echo-client-id", "always-broadcast", "ping-check", "always-reply-rfc1048", "one-lease-per-client":
		obj.Set(truths[key], importer.NewTruth(k.Place, k.on()))
	case "ignore-client-uids":
		obj.Set("match-client-id", importer.NewTruth(k.Place, !k.on()))
	case "min-secs", "abandon-lease-time":
		t.seconds(k, obj)
	case "use-host-decl-names", "boot-unknown-clients", "site-option-space":
		t.taken(k) // Evaluated where it applies.
	case "allow", "deny", "ignore":
		t.allow(k, obj)
	default:
		if !t.update(k, obj, wide) {
			t.keyword(k, key, k.word(1).text)
		}
	}
}

// seconds translates a duration other than a lease time.
func (t *translator) seconds(k *statement, obj *importer.Value) {
	octets, err := t.number(k.value(), 32)
	v := numberOf(octets)
	switch {
	case err != nil:
		t.omit(k, "the value is not a number of seconds", "use a number of seconds")
	case k.key() == "min-secs":
		obj.Set("min-secs", importer.NewNumber(k.Place, v))
	case obj != t.out:
		t.omit(k, "the quarantine for declined addresses can only be set globally", "set decline.quarantine")
	default:
		obj.Set("decline-probation-period", importer.NewNumber(k.Place, v))
	}
}

// allow translates an allow, deny or ignore statement outside a pool.
func (t *translator) allow(k *statement, obj *importer.Value) {
	key, what := k.key(), strings.ToLower(phrase(k.words[1:]))
	if key == "ignore" {
		key = "deny"
	}
	switch {
	case t.ipv6 && key == "deny" && slices.Contains(unchecked6, what):
		t.Say(k.Place, importer.Imported, servesAll6, "")
	case what == "unknown-clients" || what == "unknown clients":
		t.taken(k) // Evaluated where it applies.
	case key == "allow" && what == "leasequery" && t.ipv6:
		t.setAside(k, "leasequery is not supported for DHCPv6", "")
	case key == "deny" && what == "bootp" && obj == t.out:
		t.drop(k.Place, "member('BOOTP')")
		t.taken(k)
	case key == "deny" && what == "booting" && t.tests[obj] != "":
		t.drop(k.Place, t.tests[obj])
		t.taken(k)
	default:
		t.keyword(k, key+" "+what, key)
	}
}

// server returns the address of next-server, which may be a name.
func (t *translator) server(k *statement) (netip.Addr, bool) {
	v := k.value()
	if octets, err := constant(v); err == nil && len(octets) == 4 && k.word(1).is("=") {
		return netip.AddrFrom4([4]byte(octets)), true
	}
	all, err := t.addresses(phrase(v))
	if err != nil {
		t.SayFor(concernOf(err), k.Place, importer.Omitted, err.Error(), lookUp)
		return netip.Addr{}, false
	}
	return all[0], true
}

// permits reports whether a statement in a pool controls which clients get its addresses.
func permits(k *statement) bool { return slices.Contains([]string{"allow", "deny", "ignore"}, k.key()) }

// phrase joins words with spaces, without their quotes.
func phrase(words []word) string {
	return strings.Join(humanize.Each(words, func(w word) string { return w.text }), " ")
}
