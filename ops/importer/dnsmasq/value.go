package dnsmasq

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
)

// form is the format in which dnsmasq parses the value of an option.
type form uint8

// The forms. With anyForm, the format is inferred from the value.
const (
	anyForm form = iota
	addressForm
	textForm
	timeForm
)

// optionDef is an option that dnsmasq knows: its code, its form, and the size of a numeric value in octets.
type optionDef struct {
	code uint8
	form form
	size int
}

// optionNames holds the names that can follow option:, in lower case.
var optionNames = map[string]optionDef{
	"netmask": {1, addressForm, 0}, "time-offset": {2, anyForm, 4}, "router": {3, addressForm, 0},
	"dns-server": {6, addressForm, 0}, "log-server": {7, addressForm, 0}, "lpr-server": {9, addressForm, 0},
	"hostname": {12, textForm, 0}, "boot-file-size": {13, anyForm, 2}, "domain-name": {15, textForm, 0},
	"swap-server": {16, addressForm, 0}, "root-path": {17, textForm, 0}, "extension-path": {18, textForm, 0},
	"ip-forward-enable": {19, anyForm, 1}, "non-local-source-routing": {20, anyForm, 1},
	"policy-filter": {21, addressForm, 0}, "max-datagram-reassembly": {22, anyForm, 2},
	"default-ttl": {23, anyForm, 1}, "mtu": {26, anyForm, 2}, "all-subnets-local": {27, anyForm, 1},
	"broadcast": {28, addressForm, 0}, "router-discovery": {31, anyForm, 1},
	"router-solicitation": {32, addressForm, 0}, "static-route": {33, addressForm, 0},
	"trailer-encapsulation": {34, anyForm, 1}, "arp-timeout": {35, anyForm, 4},
	"ethernet-encap": {36, anyForm, 1}, "tcp-ttl": {37, anyForm, 1}, "tcp-keepalive": {38, anyForm, 4},
	"nis-domain": {40, textForm, 0}, "nis-server": {41, addressForm, 0}, "ntp-server": {42, addressForm, 0},
	"vendor-encap": {43, anyForm, 0}, "netbios-ns": {44, addressForm, 0}, "netbios-dd": {45, addressForm, 0},
	"netbios-nodetype": {46, anyForm, 1}, "netbios-scope": {47, anyForm, 0},
	"x-windows-fs": {48, addressForm, 0}, "x-windows-dm": {49, addressForm, 0},
	"requested-address": {50, addressForm, 0}, "lease-time": {51, timeForm, 0},
	"option-overload": {52, anyForm, 0}, "message-type": {53, anyForm, 0},
	"server-identifier": {54, addressForm, 0}, "parameter-request": {55, anyForm, 0},
	"message": {56, anyForm, 0}, "max-message-size": {57, anyForm, 0}, "t1": {58, timeForm, 0},
	"t2": {59, timeForm, 0}, "vendor-class": {60, anyForm, 0}, "client-id": {61, anyForm, 0},
	"nis+-domain": {64, textForm, 0}, "nis+-server": {65, addressForm, 0}, "tftp-server": {66, textForm, 0},
	"bootfile-name": {67, textForm, 0}, "mobile-ip-home": {68, addressForm, 0},
	"smtp-server": {69, addressForm, 0}, "pop3-server": {70, addressForm, 0},
	"nntp-server": {71, addressForm, 0}, "irc-server": {74, addressForm, 0}, "user-class": {77, anyForm, 0},
	"rapid-commit": {80, anyForm, 0}, "fqdn": {81, anyForm, 0}, "agent-info": {82, anyForm, 0},
	"last-transaction": {91, timeForm, 4}, "associated-ip": {92, addressForm, 0},
	"client-arch": {93, anyForm, 2}, "client-interface-id": {94, anyForm, 0},
	"client-machine-id": {97, anyForm, 0}, "posix-timezone": {100, textForm, 0},
	"tzdb-timezone": {101, textForm, 0}, "ipv6-only": {108, anyForm, 4}, "captive-portal": {114, textForm, 0},
	"subnet-select": {118, anyForm, 0}, "domain-search": {119, anyForm, 0}, "sip-server": {120, anyForm, 0},
	"classless-static-route": {121, anyForm, 0}, "vendor-id-encap": {125, anyForm, 0},
	"tftp-server-address": {150, addressForm, 0}, "server-ip-address": {bootSlot, addressForm, 0},
}

// opt is a dhcp-option, or the option that a dhcp-match tests.
type opt struct {
	line
	when    condition
	vendor  string // the option goes into option 43, for clients whose vendor class contains this text
	inside  int    // the encapsulating option; 125 if maker holds an enterprise number
	maker   uint32
	code    uint8
	octets  []byte
	pattern string // octets with wildcards, for dhcp-match
	isText  bool
	own     []int // the offsets of 0.0.0.0 in octets, where it means the server's address
	force   bool
	boot    []string // the fields of a dhcp-boot
	used    bool     // at least one client gets the option

	code6 uint16 // the code of a DHCPv6 option, whose value is in line; 0 for DHCPv4
	lost  bool   // the condition of a DHCPv6 option could not be converted in at least one subnet

	rank, position int // the precedence among the lines of a slot
}

// optionOf reads an option with its tags and its value.
func (t *translator) optionOf(l *line, match bool) (opt, error) {
	o := opt{line: *l, force: l.key == "dhcp-option-force"}
	list := strings.Split(l.value, ",")
	const encapsulation = "of vendor:, encap: and vi-encap:"
	has := make(kinds)
	for i, w := range list {
		w = strings.TrimSpace(w)
		number, err := strconv.ParseUint(w, 10, 8)
		known, isName := optionNames[strings.ToLower(strings.TrimPrefix(w, "option:"))]
		switch {
		case err == nil:
			if known = (optionDef{code: uint8(number)}); o.inside == 0 {
				known = byCode(known.code)
			}
		case strings.HasPrefix(w, "option:") && isName:
		case strings.HasPrefix(w, "option:"):
			return o, fmt.Errorf("the importer does not know %s", w)
		case strings.HasPrefix(w, "option6:"):
			return o, errors.New("this is a DHCPv6 option")
		case strings.HasPrefix(w, "vendor:"):
			o.vendor, o.inside = bare(w[7:]), 43
			has[encapsulation]++
			continue
		case strings.HasPrefix(w, "encap:"):
			o.inside, err = strconv.Atoi(w[6:])
			if err != nil || o.inside < 1 || o.inside > 254 {
				return o, fmt.Errorf("%s is not a valid option code", w)
			}
			has[encapsulation]++
			continue
		case strings.HasPrefix(w, "vi-encap:"):
			maker, err := strconv.ParseUint(w[9:], 10, 32)
			if o.inside, o.maker = 125, uint32(maker); err != nil || match {
				return o, fmt.Errorf("%s cannot be converted", w)
			}
			has[encapsulation]++
			continue
		default:
			tag, ok := prefixed(w)
			if !ok {
				tag = bare(w) // The old syntax without tag:.
			}
			if tag != "" {
				o.when = append(o.when, tag)
			}
			continue
		}
		o.code = known.code
		t.reportRepeated(l, has)
		return o, o.read(strings.Join(list[i+1:], ","), known, match)
	}
	return o, errors.New("the line names no option")
}

// byCode returns dnsmasq's definition of the option with the given code.
func byCode(code uint8) optionDef {
	for _, n := range optionNames { //lint:sorted each code occurs once
		if n.code == code {
			return n
		}
	}
	return optionDef{code: code}
}

var (
	isAddresses = regexp.MustCompile(`^[0-9./, ]*\.[0-9./, ]*$`)
	isOctets    = regexp.MustCompile(`^[0-9a-fA-F]{1,2}(:[0-9a-fA-F]{1,2})+$`)
	isPattern   = regexp.MustCompile(`^([0-9a-fA-F]{1,2}|\*)(:([0-9a-fA-F]{1,2}|\*))+$`)
	isNumber    = regexp.MustCompile(`^(-?[0-9]+)([bsi]?)$`)
	isTime      = regexp.MustCompile(`^([0-9]+)([wdhmsWDHMS]?)$`)
)

// read parses a value as dnsmasq does: by the form of the option, or else by the look of the value.
func (o *opt) read(value string, as optionDef, match bool) error {
	value = strings.TrimSpace(value)
	switch {
	case value == "":
	case as.form == addressForm || as.form == anyForm && isAddresses.MatchString(value) && as.code != 119:
		return o.addresses(value)
	case as.form == timeForm && isTime.MatchString(value):
		seconds, _ := spanOf(value)
		o.octets = binary.BigEndian.AppendUint32(nil, seconds)
	case as.form != textForm && match && isPattern.MatchString(value):
		o.pattern = value
	case as.form != textForm && isOctets.MatchString(value):
		o.octets, _ = colonHex(value)
	case as.form != textForm && isNumber.MatchString(value):
		o.number(value, as.size)
	case o.inside == 0 && (as.code == 119 || as.code == 120):
		if as.code == 120 {
			o.octets = []byte{0}
		}
		for _, name := range words(value) {
			var err error
			if o.octets, err = appendName(o.octets, bare(name)); err != nil {
				return err
			}
		}
	default:
		o.octets, o.isText = []byte(bare(value)), true
	}
	if len(o.octets) > 255 {
		return errors.New("the value is longer than 255 octets")
	}
	return nil
}

// appendName appends a domain name without compression.
func appendName(b []byte, name string) ([]byte, error) {
	for _, label := range strings.Split(strings.Trim(name, "."), ".") {
		if len(label) == 0 || len(label) > 63 {
			return nil, fmt.Errorf("%.60q is not a domain name", name)
		}
		b = append(append(b, byte(len(label))), label...)
	}
	return append(b, 0), nil
}

// number parses a number. Its size is set by a suffix letter, or else by the option, or else by the value.
func (o *opt) number(value string, size int) {
	parts := isNumber.FindStringSubmatch(value)
	n, _ := strconv.ParseInt(parts[1], 10, 64)
	if size == 0 {
		switch {
		case uint32(n)&0xffff0000 != 0:
			size = 4
		case n&0xff00 != 0:
			size = 2
		default:
			size = 1
		}
	}
	if given := map[string]int{"b": 1, "s": 2, "i": 4}[parts[2]]; given != 0 {
		size = given
	}
	o.octets = binary.BigEndian.AppendUint64(nil, uint64(n))[8-size:]
}

// addresses parses addresses, or destinations such as 10.67.0.0/16. For a destination, only the octets that
// the mask covers are encoded.
func (o *opt) addresses(value string) error {
	if o.code == 120 && o.inside == 0 {
		o.octets = []byte{1}
	}
	for _, w := range words(value) {
		text, bits, isNet := strings.Cut(bare(w), "/")
		a, err := netip.ParseAddr(text)
		if err != nil || !a.Is4() {
			return fmt.Errorf("%.40q is not an IPv4 address", w)
		}
		octets := a.AsSlice()
		if isNet {
			n, err := strconv.Atoi(bits)
			if err != nil || n < 0 || n > 32 {
				return fmt.Errorf("%.40q is not a network prefix", w)
			}
			o.octets, octets = append(o.octets, byte(n)), octets[:(n+7)/8]
		} else if a.IsUnspecified() && o.inside == 0 && o.code != 120 && !strings.Contains(value, "/") {
			o.own = append(o.own, len(o.octets))
		}
		o.octets = append(o.octets, octets...)
	}
	return nil
}

// spanOf parses a lease time: a number with a unit, or infinite.
func spanOf(s string) (uint32, bool) {
	if s == "infinite" {
		return 1<<32 - 1, true
	}
	parts := isTime.FindStringSubmatch(s)
	if parts == nil {
		return 0, false
	}
	n, err := strconv.ParseUint(parts[1], 10, 32)
	units := map[string]uint64{"": 1, "s": 1, "m": 60, "h": 3600, "d": 86400, "w": 7 * 86400}
	return uint32(min(n*units[strings.ToLower(parts[2])], 1<<32-1)), err == nil
}
