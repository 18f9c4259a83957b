package isc

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"port67/ops/importer"
	"port67/storage/config"
	"port67/storage/option/opt6"
)

// This file handles dhcpd -6. It has its own configuration file, in which DHCPv6 options belong to the space
// dhcp6. DHCPv4 settings in that file have no effect, except for T1 and T2.

// space6 is the space of DHCPv6 options.
const space6 = "dhcp6"

// declares6 lists the keywords that dhcpd accepts only with -6.
var declares6 = []string{
	"subnet6", "pool6", "range6", "prefix6", "fixed-address6", "fixed-prefix6", "preferred-lifetime",
}

// unchecked6 lists the clients that only dhcpd -4 can deny outside a pool. servesAll6 is the reason.
var unchecked6 = []string{"unknown-clients", "unknown clients", "booting", "bootp", "dynamic bootp"}

const servesAll6 = "dhcpd -6 ignores this statement and serves these clients; only a pool6 can deny clients"

// isDHCPv6 reports whether a configuration is for dhcpd -6.
func isDHCPv6(list []*statement) bool {
	found, four := false, false
	walk(list, func(k *statement) {
		if slices.Contains(declares6, k.key()) {
			found = true
		}
		four = four || k.key() == "subnet"
	})
	if found || four {
		return found
	}
	walk(list, func(k *statement) { // The file may contain only options and classes.
		found = found || slices.ContainsFunc(k.words, func(w word) bool {
			return !w.quoted && strings.HasPrefix(strings.ToLower(w.text), space6+".")
		})
	})
	return found
}

// walk calls f for every statement, including those in blocks.
func walk(list []*statement, f func(*statement)) {
	for _, k := range list {
		f(k)
		walk(k.block, f)
	}
}

// slashed joins words into a prefix, because dhcpd allows spaces around the slash.
func slashed(words []word) string {
	return strings.NewReplacer(" / ", "/", " /", "/", "/ ", "/").Replace(phrase(words))
}

// errTemporary is the error for IA_TA addresses.
var errTemporary = errors.New("temporary addresses (IA_TA) are not supported: hosts generate their own")

// ends6 returns the first and last address of a range6, or of all prefixes of a prefix6. Each end may be a
// prefix.
func (r *span) ends6() (first, last netip.Addr, err error) {
	fields := strings.Fields(slashed(r.words[1:]))
	if len(fields) > 1 && strings.EqualFold(fields[len(fields)-1], "temporary") {
		return first, last, errTemporary
	}
	if len(fields) < 1 || len(fields) > 2 {
		return first, last, errors.New("this is not a range of addresses")
	}
	from, err := wholePrefix(fields[0])
	to, wrong := wholePrefix(fields[len(fields)-1])
	if err = errors.Join(err, wrong); err != nil {
		return first, last, err
	}
	if to.Addr().Less(from.Addr()) { // dhcpd accepts either order.
		from, to = to, from
	}
	return from.Addr(), config.LastAddr(to), nil
}

// wholePrefix parses a prefix, or an address as a prefix of full length.
func wholePrefix(text string) (netip.Prefix, error) {
	if a, err := netip.ParseAddr(text); err == nil {
		return a.Prefix(a.BitLen())
	}
	p, err := netip.ParsePrefix(text)
	return p.Masked(), err
}

// subnetFor returns the subnet that contains the first address of a range. A prefix6 belongs to the subnet in
// which it is declared, or else to the first subnet of its link.
func (t *translator) subnetFor(r *span, first netip.Addr) *subnet {
	if r.key() != "prefix6" {
		return t.subnetOf(first)
	}
	for s := r.in; s != nil; s = s.parent {
		if s.subnet != nil {
			return s.subnet
		}
	}
	i := slices.IndexFunc(t.subnets, func(n *subnet) bool { return n.link() == r.in.link() })
	if i < 0 {
		return nil
	}
	return t.subnets[i]
}

// delegate adds a delegation pool to a subnet for each aligned prefix that makes up the range. pool holds the
// settings that these pools share.
func (t *translator) delegate(r *span, n *subnet, pool *importer.Value, first, last netip.Addr) {
	_, length, _ := strings.Cut(slashed(r.words[1:]), "/")
	bits, err := strconv.ParseUint(length, 10, 8)
	if p, wrong := first.Prefix(int(bits)); err != nil || wrong != nil || bits == 0 || p.Addr() != first {
		t.Lose(importer.Range, r.Place, fmt.Sprintf("%s/%s is not a valid prefix", first, length),
			"write the first and the last prefix, and their length")
		return
	}
	for first.IsValid() && !last.Less(first) {
		whole := netip.PrefixFrom(first, int(bits))
		for whole.Bits() > 1 {
			wider, _ := first.Prefix(whole.Bits() - 1)
			if wider.Addr() != first || last.Less(config.LastAddr(wider)) {
				break
			}
			whole = wider
		}
		v := &importer.Value{
			Place: pool.Place, Form: importer.Object, Keys: slices.Clone(pool.Keys), Items: slices.Clone(pool.Items),
		}
		v.Set("prefix", importer.NewText(r.Place, first.String()))
		v.Set("prefix-len", importer.NewNumber(r.Place, uint64(whole.Bits())))
		v.Set("delegated-len", importer.NewNumber(r.Place, bits))
		n.value.Add("pd-pools", v)
		first = config.LastAddr(whole).Next()
	}
}

// identify6 translates a statement that identifies a DHCPv6 host. It returns false for other statements.
func identify6(p *statement, v *importer.Value) bool {
	if p.key() != "host-identifier" {
		return false
	}
	data := p.word(len(p.words) - 1)
	name := strings.ToLower(p.word(2).text)
	if p.word(1).is("v6relopt") {
		if p.word(2).text != "1" { // Only the relay agent closest to the client knows the client's port.
			return false
		}
		name = "relay " + strings.ToLower(p.word(3).text)
	}
	switch name {
	case "dhcp6.client-id":
		v.Set("duid", importer.NewText(p.Place, octetsOf(data)))
	case "relay dhcp6.interface-id":
		v.Set("circuit-id", importer.NewText(p.Place, octetsOf(data)))
	case "relay dhcp6.remote-id":
		octets, err := octetsIn(data)
		if err != nil || len(octets) < 5 {
			return false
		}
		withoutEnterprise := octets[4:]
		v.Set("remote-id", importer.NewText(p.Place, "0x"+hex.EncodeToString(withoutEnterprise)))
	default:
		return false
	}
	return true
}

// option6 translates the options that need special treatment in a file for dhcpd -6. It returns false for
// options that are translated as for DHCPv4.
func (t *translator) option6(k *statement, space string, f optionForm, obj *importer.Value) bool {
	switch {
	case space == "" && (f.code == 58 || f.code == 59):
		return false // dhcpd -6 also uses these options for T1 and T2.
	case space == "" || space == "agent":
		t.Say(k.Place, importer.Imported, "this is a DHCPv4 option, which dhcpd -6 never sends", "")
	case space == space6 && f.code == 16 && k.word(len(k.words)-1) == word{"HTTPClient", true}:
		t.Say(k.Place, importer.Imported, "HTTP boot firmware gets this class together with its boot file", "")
	case space == space6 && f.code == 14:
		obj.Set("rapid-commit", importer.NewTruth(k.Place, true))
	default:
		return false
	}
	return true
}

// sendName6 makes the name in k the host name of a reservation. Its client gets the name even if it sends
// none itself, as from dhcpd.
func sendName6(k *statement, reservation *importer.Value) {
	reservation.Set("hostname", importer.NewText(k.Place, strings.TrimSuffix(hostname(k), ".")))
	reservation.Add("option-data", alwaysSent(k.Place, opt6.FQDN))
}

// parameter6 translates a parameter that only dhcpd -6 has, or that it ignores. It returns false for other
// parameters.
func (t *translator) parameter6(k *statement) bool {
	switch k.key() {
	case "server-duid":
		duid, err := t.duid(k.words[1:])
		switch {
		case errors.Is(err, errMadeUp):
			t.taken(k) // The DUID comes from the lease file, or is reported as missing.
		case err != nil:
			t.setAside(k, err.Error(), "set server-duids by hand")
		default:
			t.knownBy(duid)
			t.Say(k.Place, importer.Changed, "converted to server-duids", "")
		}
	case "next-server", "filename", "server-name":
		t.setAside(k, "dhcpd -6 never sends this value", "for network boot, set option dhcp6.bootfile-url")
	case "authoritative", "not", "echo-client-id", "always-broadcast", "ping-check", "always-reply-rfc1048",
		"one-lease-per-client", "ignore-client-uids", "min-secs", "vendor-option-space", "boot-unknown-clients":
		t.Say(k.Place, importer.Imported, "dhcpd uses this setting only for DHCPv4", "")
	default:
		return false
	}
	return true
}

// knownBy adds a DUID by which clients know the server.
func (t *translator) knownBy(duid []byte) {
	if !slices.ContainsFunc(t.duids, func(d []byte) bool { return bytes.Equal(d, duid) }) {
		t.duids = append(t.duids, duid)
	}
}

// errMadeUp is the error for an incomplete DUID, which dhcpd completes when it first runs.
var errMadeUp = errors.New("dhcpd generated the rest of the DUID")

// duid reads the server DUID, as octets or in parts such as LLT ethernet 213982198 00:16:6f:49:7d:9b.
func (t *translator) duid(words []word) ([]byte, error) {
	if len(words) == 0 {
		return nil, errors.New("the DUID is missing")
	}
	if len(words) == 1 && (words[0].quoted || strings.Contains(words[0].text, ":")) {
		return octetsIn(words[0])
	}
	kind := map[string]uint16{"llt": 1, "en": 2, "ll": 3}[strings.ToLower(words[0].text)]
	if n, err := strconv.ParseUint(words[0].text, 0, 16); err == nil {
		kind = uint16(n)
	}
	if kind == 0 {
		return nil, fmt.Errorf("%q is not a DUID type", words[0].text)
	}
	words = words[1:]
	if len(words) == 0 {
		return nil, errMadeUp
	}
	out := binary.BigEndian.AppendUint16(nil, kind)
	if words[0].is("ethernet") {
		out, words = append(out, 0, 1), words[1:]
	}
	if len(words) == 2 { // The time or the enterprise number.
		number, err := t.number(words, 32)
		if err != nil {
			return nil, err
		}
		out, words = append(out, number...), words[1:]
	}
	if len(words) != 1 {
		return nil, errMadeUp
	}
	octets, err := octetsIn(words[0])
	return append(out, octets...), err
}
