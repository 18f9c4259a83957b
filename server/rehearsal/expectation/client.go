package expectation

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"port67/server/dhcp"
	"port67/server/rehearsal"
	"port67/storage/config"
	"port67/storage/option"
	"port67/storage/option/opt4"
	"port67/storage/option/opt6"
	"port67/storage/option6"
)

// entry is a key of the file with its value. group is options or options6 for an option, otherwise empty.
type entry struct {
	group, key string
	value      any
}

// clientKeys returns the keys of a client. They are the flags of dhcpctl explain.
func clientKeys() []string {
	return []string{
		"hardware", "client-id", "duid", "iaid", "delegation", "hostname", "vendor-class", "user-class", "arch",
		"options", "options6", "request", "requested-address", "message", "relay", "circuit-id", "remote-id",
		"relay-id", "interface",
	}
}

// client is a described client. Its options are complete only after a call of description.
type client struct {
	rehearsal.Description
	hostname, iface string
	request         []string // names of options; nil if the client requests the tested options, empty for none
	// codes holds the codes of request in DHCPv4 and in DHCPv6.
	codes map[version][]uint16
}

// words returns a single value or a list of values as a list.
func words(v any) ([]string, error) {
	list, ok := v.([]any)
	if !ok {
		list = []any{v}
	}
	out := make([]string, len(list))
	for i, item := range list {
		if out[i], ok = item.(string); !ok {
			return nil, errors.New("found a mapping or a nested list: write one value, or a list of values")
		}
	}
	if len(out) == 0 || slices.Contains(out, "") {
		return nil, errors.New("no value: add one, or remove the key")
	}
	return out, nil
}

// word returns a single value.
func word(v any) (string, error) {
	list, err := words(v)
	if err != nil || len(list) > 1 {
		return "", errors.New("expected one value: write exactly one, or remove the key")
	}
	return list[0], nil
}

// encodeOption returns the instances of the option in e.
func encodeOption(d *option.Definitions, e entry) (out []rehearsal.Option, err error) {
	v, code, err := findOption(d, e)
	if err != nil {
		return nil, err
	}
	if e.value == "" {
		return nil, errors.New("no value: add one, or remove the key")
	}
	all := make([][]byte, 1)
	if v == 4 {
		all[0], _, err = d.Encode(d.ByCode(uint8(code)), e.value)
	} else {
		def := option6.ByCode(code)
		all, err = def.Encode(e.value)
	}
	for _, data := range all {
		out = append(out, rehearsal.Option{Code: code, Data: data})
	}
	return out, err
}

// findOption returns the IP version and the code of the option in e.
func findOption(d *option.Definitions, e entry) (version, uint16, error) {
	def, err := d.Find(e.key)
	def6, err6 := option6.Find(e.key)
	switch {
	case e.group == "options6":
		return 6, def6.Code, err6
	case err != nil && err6 == nil:
		err = fmt.Errorf("%s is a DHCPv6 option: list it under options6", e.key)
	}
	return 4, uint16(def.Code), err
}

// ofExchange reports whether an option of a client belongs to one exchange or has a key of its own.
func ofExchange(v version, code uint16) bool {
	if v == 4 {
		return slices.Contains([]uint16{
			opt4.RequestedAddress, opt4.Overload, opt4.MessageType, opt4.ServerID, opt4.ParameterList,
			opt4.RapidCommit, opt4.RelayInfo, opt4.SubnetSelection,
		}, code)
	}
	return slices.Contains([]uint16{
		opt6.ClientID, opt6.ServerID, opt6.IANA, opt6.ORO, opt6.Elapsed, opt6.RelayMessage,
		opt6.RapidCommit, opt6.IAPD,
	}, code)
}

// set adds one key to the description, and returns the IP version that the key requires.
func (c *client) set(d *option.Definitions, e entry) (version, error) {
	switch {
	case e.group != "":
		v, code, _ := findOption(d, e)
		options, err := encodeOption(d, e)
		if err == nil && ofExchange(v, code) {
			err = errors.New("the option is set by other keys: use request, requested-address, circuit-id or link")
		}
		c.Options = append(c.Options, options...)
		return v, err
	case e.key == "request":
		return c.setRequest(d, e.value)
	}
	s, err := word(e.value)
	if err != nil {
		return 0, err
	}
	add := func(code uint16, data []byte) {
		c.Options = append(c.Options, rehearsal.Option{Code: code, Data: data})
	}
	switch e.key {
	case "hardware":
		if guid, ok := config.ParseGUID(s); ok {
			c.Hardware = guid
		} else if c.Hardware, err = config.ParseHardware(s); err == nil && len(c.Hardware) != 6 {
			err = fmt.Errorf("%q is not an Ethernet address: use the form 02:67:00:00:00:01", s)
		}
		return 0, err
	case "client-id":
		id, err := config.ParseClientID(s)
		add(opt4.ClientID, id)
		return 4, err
	case "vendor-class":
		add(opt4.VendorClass, []byte(s))
		return 4, nil
	case "user-class":
		add(opt4.UserClass, []byte(s))
		return 4, nil
	case "arch":
		n, err := number(s, 16)
		add(opt4.Architecture, binary.BigEndian.AppendUint16(nil, uint16(n)))
		return 4, err
	case "hostname":
		c.hostname = s
		return 0, nil
	case "duid":
		c.DUID, err = config.ParseDUID(s)
		return 6, err
	case "iaid":
		c.IAID, err = number(s, 32)
		return 6, err
	case "delegation":
		c.Delegation, err = option.ParseBool(s)
		return 6, err
	}
	return c.setPath(e.key, s)
}

// setPath is set for the keys that describe the message and its path.
func (c *client) setPath(key, s string) (v version, err error) {
	address := func(to *netip.Addr) {
		if *to, err = netip.ParseAddr(s); err != nil || to.Zone() != "" || to.Is4In6() {
			err = fmt.Errorf("%q is not an IP address: use the form 10.67.0.1 or 2001:db8::1", s)
		} else {
			v = versionOf(*to)
		}
	}
	relayValue := func(to *[]byte) {
		if *to, err = config.ParseRelayValue(s); len(*to) > 255 {
			err = fmt.Errorf("%d octets long: use at most 255", len(*to))
		}
	}
	switch key {
	case "message":
		s = strings.ToLower(s)
		if c.Inform, c.BOOTP = s == "inform", s == "bootp"; c.BOOTP || s == "discover" {
			v = 4
		} else if s == "solicit" {
			v = 6
		} else if !c.Inform {
			err = fmt.Errorf("%q cannot be tested without leases: use discover, solicit, inform or bootp", s)
		}
	case "requested-address":
		address(&c.Asked.Addr)
	case "relay":
		address(&c.Relay)
	case "circuit-id":
		relayValue(&c.CircuitID)
	case "remote-id":
		relayValue(&c.RemoteID)
	case "relay-id":
		relayValue(&c.RelayID)
	case "interface":
		c.iface = s
	}
	return v, err
}

func number(s string, bits int) (uint32, error) {
	n, err := strconv.ParseUint(s, 10, bits)
	if err != nil {
		return 0, fmt.Errorf("%q is not valid: use a whole number from 0 to %d", s, uint64(1)<<bits-1)
	}
	return uint32(n), nil
}

// setRequest reads the requested options. Their names can restrict the client to one IP version.
func (c *client) setRequest(d *option.Definitions, v any) (version, error) {
	list, err := words(v)
	if err != nil {
		return 0, err
	}
	if keyword(v) == none {
		c.request = []string{}
		return 0, nil
	}
	c.request, c.codes = strings.Split(strings.Join(list, ","), ","), make(map[version][]uint16)
	var wrong4, wrong6 error
	for _, name := range c.request {
		def, err := d.Find(strings.TrimSpace(name))
		def6, err6 := option6.Find(strings.TrimSpace(name))
		if err != nil && err6 != nil {
			return 0, err
		}
		c.codes[4], c.codes[6] = append(c.codes[4], uint16(def.Code)), append(c.codes[6], def6.Code)
		wrong4, wrong6 = errors.Join(wrong4, err), errors.Join(wrong6, err6)
	}
	switch {
	case wrong4 != nil && wrong6 != nil:
		return 0, errors.New("the list has options of DHCPv4 and of DHCPv6: write one expectation for each version")
	case wrong4 != nil:
		return 6, nil
	case wrong6 != nil:
		return 4, nil
	}
	return 0, nil
}

// description returns the client's message in one IP version. Unless the file lists the requested options,
// the client requests the tested options. A client without an identity gets a hardware address that is
// reserved for documentation (RFC 9542 §2.1.4), because that is neither random nor a real vendor's.
func (c *client) description(v version, tested []*value) rehearsal.Description {
	d := c.Description
	if d.Options = slices.Clone(d.Options); d.Hardware == nil && d.DUID == nil {
		d.Hardware = []byte{0, 0, 0x5e, 0, 0x53, 0x67}
	}
	if d.DUID == nil {
		d.DUID = rehearsal.DUIDOf(d.Hardware)
	}
	codes := c.codes[v]
	for _, t := range tested {
		if c.request == nil && t.code != 0 && (t.group != "" || v == 4) && !slices.Contains(codes, t.code) {
			codes = append(codes, t.code)
		}
	}
	add := func(code uint16, data []byte, wanted bool) {
		if wanted {
			d.Options = append(d.Options, rehearsal.Option{Code: code, Data: data})
		}
	}
	var list []byte
	for _, code := range codes {
		if v == 6 {
			list = append(list, byte(code>>8))
		}
		list = append(list, byte(code))
	}
	if v == 6 {
		add(opt6.ORO, list, len(list) > 0)
		add(opt6.FQDN, append([]byte{0}, dhcp.HostnameLabels(c.hostname)...), c.hostname != "")
		return d
	}
	add(opt4.ParameterList, list, len(list) > 0)
	add(opt4.Hostname, []byte(c.hostname), c.hostname != "")
	return d
}

// printable reports whether b can be written as text and read again.
func printable(b []byte) bool {
	return len(b) > 0 && len(bytes.TrimSpace(b)) == len(b) &&
		!slices.ContainsFunc(b, func(c byte) bool { return c < ' ' || c > '~' })
}
