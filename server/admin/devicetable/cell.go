package devicetable

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/reservationapi"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option"
)

// take stores the value of a cell in the row, or returns an error if the value is invalid.
func (r *Row) take(c *Column, cell string) (err error) {
	to := r.Reservation
	if first, _ := utf8.DecodeRuneInString(cell); c.kind == fieldEthers {
		if c = new(c.as(fieldAddress)); unicode.IsLetter(first) && !strings.Contains(cell, ":") {
			*c = c.as(fieldHostname)
		}
	}
	if c.kind != fieldWindowsName && c.kind != fieldClientID {
		r.markSet(c.Field)
	}
	switch c.kind {
	case fieldAddress, fieldPrefix:
		err = takeAddress(to, cell)
		if to.GetPrefix() != "" {
			r.markSet(fieldPrefix)
		}
	case fieldListed:
		addr, name, _ := strings.Cut(strings.TrimPrefix(cell, "["), "]")
		if name = strings.TrimSpace(name); name != "" {
			r.windowsName(name)
		}
		return takeAddress(to, addr)
	case fieldSubnet:
		to.Subnet = subnetOf(cell)
	case fieldHardware:
		to.Hardware, err = add(to.Hardware, cell, hardwareOf)
	case fieldClientID:
		return r.takeClient(cell)
	case fieldDUID:
		to.ClientId, err = add(to.ClientId, cell, duidOf)
	case fieldHostname:
		to.Hostname = cell
		if cell != "" {
			return config.CheckHostname(cell)
		}
	case fieldWindowsName:
		r.windowsName(cell)
	case fieldLabels:
		if to.Labels == nil {
			to.Labels = make(map[string]string)
		}
		to.Labels[c.Label] = cell
	default:
		return takeByKind(to, reservationapi.Named(c.Field), cell)
	}
	return err
}

// takeByKind stores the value of a cell in a field that needs no special treatment.
func takeByKind(to *adminv1.Reservation, f reservationapi.Field, cell string) (err error) {
	switch v := f.In(to).(type) {
	case *string:
		*v = cell
	case *bool:
		*v, err = truthOf(cell)
	case *[]string:
		if f.Kind == reservationapi.Octets {
			*v, err = add(*v, cell, relayValueOf)
		} else {
			*v = strings.Split(cell, "\n")
		}
	}
	return err
}

// windowsName stores the name of a Windows reservation, as the host name if it is valid as one.
func (r *Row) windowsName(name string) {
	if config.WhyNoHostname(name) == "" {
		r.Reservation.Hostname = name
		r.markSet(fieldHostname)
		return
	}
	r.Reservation.Name = name
	r.markSet(fieldName)
}

// add appends the values of a cell to those from other columns. A cell can hold several values, separated by
// spaces, commas or semicolons.
func add(to []string, cell string, read func(string) (string, error)) ([]string, error) {
	if len(to) > valuesMax {
		return to, fmt.Errorf("more than %d values: a reservation can have 16 of each kind", valuesMax)
	}
	whole, err := read(cell)
	if err == nil {
		if !slices.Contains(to, whole) {
			to = append(to, whole)
		}
		return to, nil
	}
	words := strings.FieldsFunc(cell, func(r rune) bool { return strings.ContainsRune(" ,;\n|[]'\"", r) })
	if len(words) == 0 || words[0] == cell || damaged.MatchString(cell) {
		return to, err
	}
	for _, word := range words {
		one, wrong := read(word)
		if wrong != nil {
			return to, wrong
		}
		if err = nil; len(to) <= valuesMax && !slices.Contains(to, one) {
			to = append(to, one)
		}
	}
	return to, err
}

// takeAddress parses an address, optionally followed by its subnet's prefix length, or a delegated IPv6
// prefix.
func takeAddress(to *adminv1.Reservation, cell string) error {
	if p, err := netip.ParsePrefix(cell); err == nil {
		if p.Addr().Is6() && p.Bits() < 128 && p == p.Masked() {
			to.Prefix = p.String()
			return nil
		}
		cell = p.Addr().String()
	}
	a, ok := config.ParseAddress(strings.Trim(cell, "[]()"))
	if ok && a.Zone() == "" {
		to.Address = a.Unmap().String()
		return nil
	}
	if plain := leadingZeros.ReplaceAllString(cell, "$1"); plain != cell {
		if _, err := netip.ParseAddr(plain); err == nil {
			return fmt.Errorf("%q has leading zeros, which some programs read as octal: use %s",
				cell, plain)
		}
	}
	if damaged.MatchString(cell) {
		return fmt.Errorf("%q: %s", cell, whyDamaged)
	}
	return fmt.Errorf("%.80q is not an address: enter one address per row, such as 10.67.0.5", cell)
}

// leadingZeros matches leading zeros in the numbers of an address.
var leadingZeros = regexp.MustCompile(`\b0+(\d)`)

// isAddress reports whether takeAddress accepts a cell.
func isAddress(cell string) bool {
	if len(cell) < 3 || len(cell) > 50 {
		return false
	}
	a, ok := config.ParseAddress(strings.Trim(cell, "[]()"))
	if !ok && strings.Contains(cell, "/") {
		_, err := netip.ParsePrefix(cell)
		return err == nil
	}
	return ok && a.Zone() == ""
}

// subnetOf parses a prefix, a Windows scope ID, or a name.
func subnetOf(cell string) string {
	word, _, _ := strings.Cut(cell, " ") // 10.67.0.0/16 (offices)
	if p, err := netip.ParsePrefix(word); err == nil {
		return p.Masked().String()
	}
	if a, err := netip.ParseAddr(word); err == nil {
		return a.String()
	}
	return cell
}

// damaged matches the scientific notation in which a spreadsheet shows long numbers.
var damaged = regexp.MustCompile(`^\d([.,]\d+)?[eE]\+\d+$`)

const whyDamaged = "the spreadsheet treated the value as a number and lost digits: format the column as " +
	"text, and enter the value again, with colons"

// hardwareOf parses an Ethernet address or a GUID with any of the common separators.
func hardwareOf(word string) (string, error) {
	const octets = 6
	b, err := config.ParseCard(word)
	digits := strings.Trim(word, "0123456789") == ""
	switch {
	case damaged.MatchString(word):
		return "", fmt.Errorf("%q: %s", word, whyDamaged)
	case digits && len(word) < 2*octets:
		return "", fmt.Errorf("%q has %d digits instead of 12, because a spreadsheet removed the leading "+
			"zeros: format the column as text, and enter the value again, with colons", word, len(word))
	case err != nil:
		return "", fmt.Errorf("%.80q is not a hardware address: use the form 02:67:00:00:00:01", word)
	case strings.Trim(string(b), "\x00") == "", bytes.Count(b, []byte{0xff}) == len(b):
		return "", fmt.Errorf(
			"%s is not the address of a device: remove the row, and exclude its IP address from the pools", word)
	}
	return config.FormatHardware(b), nil
}

// isHardware reports whether a cell has only hardware addresses, whatever its heading. Serial numbers and
// dates can have as many digits as a GUID, so a GUID must look as ibstat or ip link prints it.
func isHardware(cell string) bool {
	if len(cell) < len("2:0:0:0:0:1") || len(cell) > CellMax {
		return false
	}
	_, err := add(nil, cell, func(word string) (string, error) {
		_, isGUID := config.ParseGUID(word)
		if isGUID && !strings.HasPrefix(word, "0x") && strings.Count(word, ":") < lease.GUIDLen-1 {
			return "", ErrNoTable
		}
		return hardwareOf(word)
	})
	return err == nil
}

// duidOf parses a DUID and returns it in the form that the API uses for client identifiers.
func duidOf(word string) (string, error) {
	b, err := config.ParseDUID(strings.TrimPrefix(word, duidMark))
	return duidMark + hex.EncodeToString(b), err
}

const duidMark = reservationapi.DUIDMark

func relayValueOf(word string) (string, error) {
	b, err := config.ParseRelayValue(word)
	return hex.EncodeToString(b), err
}

// takeClient parses client identifiers. A prefix such as hex: or text: gives the format. Without a prefix,
// the value is read as Windows shows it, so it may also be a hardware address.
func (r *Row) takeClient(cell string) (err error) {
	to := r.Reservation
	if b, err := option.ParseHex(strings.ReplaceAll(cell, ".", "")); err == nil && len(b) == 6 {
		r.markSet(fieldHardware)
		to.Hardware, err = add(to.Hardware, cell, hardwareOf)
		return err
	}
	r.markSet(fieldClientID)
	if strings.HasPrefix(cell, "text:") { // The text may contain spaces.
		b, err := config.ParseClientID(cell)
		to.ClientId = append(to.ClientId, hex.EncodeToString(b))
		return err
	}
	to.ClientId, err = add(to.ClientId, cell, func(word string) (string, error) {
		if strings.HasPrefix(word, duidMark) {
			return duidOf(word)
		}
		if strings.HasPrefix(word, "hex:") {
			b, err := config.ParseClientID(word)
			return hex.EncodeToString(b), err
		}
		if damaged.MatchString(word) {
			return "", fmt.Errorf("%q: %s", word, whyDamaged)
		}
		b, err := option.ParseHex(word)
		if err != nil {
			return "", fmt.Errorf("%.80q is not a client identifier: use hex: followed by pairs of hex digits, "+
				"or text: followed by a name",
				word)
		}
		if _, ok := config.WindowsIdentifier(b[min(len(b), 1):]); ok && (b[0] == 0xff || b[0] == 1) {
			return hex.EncodeToString(b), nil // The type octet is already there.
		}
		if id, ok := config.WindowsIdentifier(b); ok {
			return hex.EncodeToString(id), nil
		}
		return "", fmt.Errorf("%.80q may or may not include the type octet: use hex: followed by all octets, "+
			"starting with the type", word)
	})
	return err
}

// truthOf parses yes or no.
func truthOf(cell string) (bool, error) {
	switch strings.ToLower(cell) {
	case "true", "yes", "on", "1", "x":
		return true, nil
	case "false", "no", "off", "0":
		return false, nil
	}
	return false, fmt.Errorf("%.80q is not valid: use yes or no", cell)
}
