package lease

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
)

// Key identifies a client by its client identifier (option 61, opaque, RFC 2132 §9.14) or, if it has none, by
// its hardware type and address (RFC 2131 §4.2). A Key contains no link, because the address of a lease
// determines the link. A change of the configuration therefore never turns a device into another client.
//
// In DHCPv6, a machine has a DUID and makes its requests through identity associations (IAs), which it
// numbers itself (RFC 8415 §4.2). Each IA is a client.
//
// A Key is a comparable string: one octet for the kind, then the identifier. The zero Key means no client.
type Key string

const (
	kindHardware  = 'h'
	kindClientID  = 'c'
	kindBoth      = 'd'
	kindAddresses = 'n' // IA_NA: IAID, DUID
	kindPrefixes  = 'p' // IA_PD: IAID, DUID
	kindDUID      = 'u' // a machine; no lease has such a Key
)

// The Keys in the leases of addresses that were taken out of service while no client had them.
const (
	FoundInUse        Key = "c\x00found in use"    // by a node or an operator
	DeclinedElsewhere Key = "c\x00declined before" // by the server from which the lease was imported
)

// IsClient reports whether k identifies a client.
func (k Key) IsClient() bool { return k != "" && k != FoundInUse && k != DeclinedElsewhere }

// iaidLen is the length of an IAID in octets.
const iaidLen = 4

// typeDUID is the first octet of client identifiers in DHCPv4 that hold an IAID and a DUID (RFC 4361 §6.1).
const typeDUID = 255

// AddressesKey returns the Key of an IA_NA.
func AddressesKey(iaid uint32, duid []byte) Key { return keyOfIA(kindAddresses, iaid, duid) }

// PrefixesKey returns the Key of an IA_PD.
func PrefixesKey(iaid uint32, duid []byte) Key { return keyOfIA(kindPrefixes, iaid, duid) }

func keyOfIA(kind byte, iaid uint32, duid []byte) Key {
	b := make([]byte, 0, 1+iaidLen+len(duid))
	return Key(append(binary.BigEndian.AppendUint32(append(b, kind), iaid), duid...))
}

// DUIDKey returns the Key of a machine with that DUID, under which the leases of all its IAs are found.
func DUIDKey(duid []byte) Key { return Key(kindDUID) + Key(duid) }

// IsIA reports whether k is an IA, that is, a client for IPv6 addresses or prefixes.
func (k Key) IsIA() bool {
	return len(k) > 1+iaidLen && (k[0] == kindAddresses || k[0] == kindPrefixes)
}

// IsForPrefixes reports whether k is an IA for delegated prefixes.
func (k Key) IsForPrefixes() bool { return k.IsIA() && k[0] == kindPrefixes }

// Kind is the type of lease that a client gets.
type Kind uint8

// The kinds. A machine's leases are indexed separately for each kind.
const (
	Addresses4 Kind = iota
	Addresses6
	Prefixes
)

// Kind returns the kind of lease that client k gets.
func (k Key) Kind() Kind {
	switch {
	case !k.IsIA():
		return Addresses4
	case k[0] == kindPrefixes:
		return Prefixes
	}
	return Addresses6
}

// IAID returns the number of an IA.
func (k Key) IAID() (iaid uint32, ok bool) {
	if !k.IsIA() {
		return 0, false
	}
	return binary.BigEndian.Uint32([]byte(k[1 : 1+iaidLen])), true
}

// DUID returns the DUID in k, or "" if k has none. DHCPv4 client identifiers can also contain one (RFC 4361).
func (k Key) DUID() string {
	switch {
	case k.IsIA():
		return string(k[1+iaidLen:])
	case len(k) > 1 && k[0] == kindDUID:
		return string(k[1:])
	case len(k) > 2+iaidLen && k[0] == kindClientID && k[1] == typeDUID:
		return string(k[2+iaidLen:])
	}
	return ""
}

// Device returns the Key of the machine whose DUID is in k, or the zero Key if k has no DUID.
func (k Key) Device() Key {
	duid := k.DUID()
	if duid == "" {
		return ""
	}
	return Key(kindDUID) + Key(duid)
}

// Is reports whether k equals wanted or, if wanted is a machine, contains that machine's DUID.
func (k Key) Is(wanted Key) bool {
	return k == wanted || len(wanted) > 1 && wanted[0] == kindDUID && k.DUID() == string(wanted[1:])
}

// ClientIDKey returns the Key of a client that sent id in option 61, type octet included.
func ClientIDKey(id []byte) Key { return Key(kindClientID) + Key(id) }

// HardwareKey returns the Key of a client without option 61.
func HardwareKey(htype uint8, addr []byte) Key {
	return Key(string([]byte{kindHardware, htype}) + string(addr))
}

// On returns a Key that combines client k with a hardware address, to distinguish machines that send the same
// identifier. It is only used in a node's memory, and no lease has such a Key.
func (k Key) On(htype uint8, addr []byte) Key {
	b := make([]byte, 0, 3+len(addr)+len(k))
	b = append(b, kindBoth, htype, byte(len(addr)))
	return Key(append(append(b, addr...), k...))
}

// IsHardware reports whether k is a hardware address, which means that its client sent no identifier.
func (k Key) IsHardware() bool { return len(k) > 1 && k[0] == kindHardware }

// OtherDevices reports whether the clients a and b are different devices, although both show one card. card
// is a HardwareKey. The owner of a card sends no identifier, or an identifier that repeats the card.
func OtherDevices(card, a, b Key) bool {
	device := func(k Key) Key {
		switch {
		case k.IsIA():
			return k.Device()
		case k.IsHardware(), k == ClientIDKey(card.Identifier()):
			return ""
		}
		return k
	}
	return device(a) != device(b)
}

// Identifier returns the octets after the kind: option 61, or htype and hardware address.
func (k Key) Identifier() []byte {
	if k == "" {
		return nil
	}
	return []byte(k[1:])
}

// Hardware returns the hardware type and address of a Key made of them.
func (k Key) Hardware() (htype uint8, addr []byte, ok bool) {
	if len(k) < 2 || k[0] != kindHardware {
		return 0, nil, false
	}
	return k[1], []byte(k[2:]), true
}

// UnknownDevice is the text of FoundInUse and DeclinedElsewhere in sentences.
const UnknownDevice = "an unknown device"

// NoClient is the value of the API's expected_client for a lease without a client.
const NoClient = "-"

// Field returns the text of k for a field of the API, which is empty if k identifies no client.
func (k Key) Field() string {
	if !k.IsClient() {
		return ""
	}
	return k.String()
}

// String returns the readable form that ParseKey accepts: hw:1:02:00:00:00:00:01, id:01aabbcc,
// duid:0003…/na:1 for an IA_NA, duid:0003…/pd:1 for an IA_PD, or duid:0003…. A Key that identifies no client
// gives a text that ParseKey refuses.
func (k Key) String() string {
	switch k {
	case "":
		return "-"
	case FoundInUse, DeclinedElsewhere:
		return UnknownDevice
	}
	if duid := k.DUID(); duid != "" && k[0] != kindClientID {
		text := duidPrefix + hex.EncodeToString([]byte(duid))
		if iaid, ok := k.IAID(); ok {
			return text + iaWords[k[0]] + strconv.FormatUint(uint64(iaid), 10)
		}
		return text
	}
	if htype, addr, ok := k.Hardware(); ok {
		return "hw:" + strconv.Itoa(int(htype)) + ":" + FormatHardware(addr)
	}
	return "id:" + hex.EncodeToString([]byte(k[1:]))
}

// FormatHardware returns a hardware address as pairs of hex digits with colons between them.
func FormatHardware(addr []byte) string {
	b := make([]byte, 0, 3*len(addr))
	for i, o := range addr {
		if i > 0 {
			b = append(b, ':')
		}
		b = hex.AppendEncode(b, []byte{o})
	}
	return string(b)
}

const duidPrefix = "duid:"

// iaWords holds the separators between the DUID and the IAID in the text of a Key. They never change.
var iaWords = map[byte]string{kindAddresses: "/na:", kindPrefixes: "/pd:"}

// parseDUID parses the text after duidPrefix.
func parseDUID(s string) (Key, error) {
	digits, ia, found := strings.Cut(s, "/")
	duid, err := hex.DecodeString(digits)
	if err != nil || len(duid) == 0 {
		return "", fmt.Errorf("client key %q: duid: must be followed by pairs of hex digits", duidPrefix+s)
	}
	if !found {
		return DUIDKey(duid), nil
	}
	for _, kind := range []byte{kindAddresses, kindPrefixes} {
		if number, ok := strings.CutPrefix("/"+ia, iaWords[kind]); ok {
			if iaid, err := strconv.ParseUint(number, 10, 32); err == nil {
				return keyOfIA(kind, uint32(iaid), duid), nil
			}
		}
	}
	return "", fmt.Errorf("client key %q: the DUID must be followed by /na:NUMBER or /pd:NUMBER", duidPrefix+s)
}

// ParseKey parses the output of String.
func ParseKey(s string) (Key, error) {
	switch {
	case strings.HasPrefix(s, duidPrefix):
		return parseDUID(strings.TrimPrefix(s, duidPrefix))
	case strings.HasPrefix(s, "id:"):
		b, err := hex.DecodeString(strings.TrimPrefix(s, "id:"))
		if err != nil || len(b) == 0 {
			return "", fmt.Errorf("client key %q: id: must be followed by pairs of hex digits", s)
		}
		return ClientIDKey(b), nil
	case strings.HasPrefix(s, "hw:"):
		fields := strings.Split(s[3:], ":")
		htype, err := strconv.ParseUint(fields[0], 10, 8)
		if err != nil || len(fields) < 2 {
			return "", fmt.Errorf("client key %q: hw: must be followed by TYPE:XX:XX:…", s)
		}
		addr := make([]byte, 0, len(fields)-1)
		for _, f := range fields[1:] {
			o, err := strconv.ParseUint(f, 16, 8)
			if err != nil {
				return "", fmt.Errorf("client key %q: %q is not a hex octet", s, f)
			}
			addr = append(addr, uint8(o))
		}
		return HardwareKey(uint8(htype), addr), nil
	}
	return "", fmt.Errorf("client key %q: use the form hw:TYPE:XX:… or id:HEX", s)
}
