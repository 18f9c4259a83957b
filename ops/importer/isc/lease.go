package isc

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"port67/internal/textfile"
	"port67/ops/importer"
)

// abandonTime is dhcpd's default time, in seconds, for which an abandoned address is out of service.
const abandonTime = 86400

// startsRecord reports whether a line of a lease file begins a record.
func startsRecord(line string) bool {
	rest := strings.TrimLeft(line, "abcdefghijklmnopqrstuvwxyz-")
	switch line[:len(line)-len(rest)] {
	case "lease", "ia-na", "ia-ta", "ia-pd", "host", "group", "class", "subclass", "failover", "server-duid",
		"authoring-byte-order":
		return true
	}
	return false
}

// ReadLeases adds the leases of a dhcpd lease file to those read earlier. The last record for an address
// wins. Call Another between the two files of a failover pair. Only one record of the file is in memory at a
// time.
//
// It returns an *importer.SyntaxError if the input is not a lease file. A file that is truncated or contains
// zero bytes, for example after a power failure, is read as far as possible.
func ReadLeases(name string, from io.Reader, to *importer.Leases) error {
	six := leases6{to: to, order: binary.LittleEndian, of: make(map[string][]netip.Prefix)}
	return eachRecord(name, from, func(r record) {
		switch {
		case r.err != nil:
			l := importer.Lease{File: name, Line: r.line}
			l.Addr, _ = netip.ParseAddr(strings.TrimSuffix(r.name, "{"))
			to.Leave(l, r.err)
		case r.key() == "lease":
			addLease(r.statement, to)
		default:
			six.add(r.statement)
		}
	})
}

// addLease adds a DHCPv4 lease, which replaces any earlier record for its address.
func addLease(s *statement, to *importer.Leases) {
	l, err := leaseOf(s)
	switch {
	case err != nil:
		to.Leave(l, err)
	case l.Key() == "" && !l.Declined:
		to.Remove(l.Addr, 0) // A free address that was never assigned.
	default:
		hostname, ok := importer.Hostname(l.Hostname)
		if !ok {
			at := importer.Place{File: l.File, Line: l.Line, Column: 1, Element: "lease " + l.Addr.String()}
			to.Report.Say(at, importer.Changed,
				"imported without its host name, which is too long or not valid text", "")
		}
		l.Hostname = strings.Clone(hostname) // The text of the record is not kept.
		to.Add(l)
	}
}

// record is one record of a lease file, or the error that prevented reading it.
type record struct {
	*statement
	name string // the word after the keyword
	line int
	err  error
}

// eachRecord calls each for every record of a lease file. An unreadable record does not affect the others.
func eachRecord(name string, from io.Reader, each func(record)) error {
	var part []byte
	first, lines, inRecord := 1, 0, false // first is the line on which part begins
	finish := func() error {
		p := parserOf(name, string(part))
		p.Line = first
		var r record
		if inRecord {
			r = record{statement: p.statement(""), line: first}
			r.name = r.word(1).text
		}
		switch {
		case p.err != nil:
			r.statement = nil
			r.err = errors.New("the record is truncated, so any earlier record for the address was used")
		case p.space() != 0:
			return noLeases(p)
		case !inRecord:
			return nil
		}
		each(r)
		return nil
	}
	err := textfile.Lines(from, func(line string) (err error) {
		lines++
		if startsRecord(line) || len(part) > octetsMax {
			err = finish()
			part, first, inRecord = part[:0], lines, true
		}
		part = append(part, strings.ReplaceAll(line, "\x00", " ")...)
		return err
	})
	if err != nil {
		return importer.NotText(name, err)
	}
	if err := finish(); err != nil || inRecord {
		return err
	}
	p := parserOf(name, string(part))
	p.space()
	return &importer.SyntaxError{File: name, Line: p.Line, Column: p.Column,
		Text: "the file contains no leases: dhcpd stores them in /var/lib/dhcp/dhcpd.leases"}
}

// readRecords returns the records of a lease file that belong to the configuration. It also returns the first
// lease of each kind, because the kinds show the protocol.
func readRecords(name string, src []byte) (out []record, err error) {
	seen := make(map[string]bool)
	err = eachRecord(name, bytes.NewReader(src), func(r record) {
		if r.err == nil && !seen[r.key()] {
			seen[r.key()] = r.key() == "lease" || strings.HasPrefix(r.key(), "ia-")
			out = append(out, r)
		}
	})
	return out, err
}

// noLeases returns the error for input at p that is not a lease record.
func noLeases(p *parser) error {
	p.space()
	at := p.Place
	s := p.statement("")
	return &importer.SyntaxError{File: at.File, Line: at.Line, Column: at.Column,
		Text: fmt.Sprintf("%.40q is not a dhcpd lease: the leases are in /var/lib/dhcp/dhcpd.leases, and for "+
			"DHCPv6 in dhcpd6.leases", s.heading())}
}

// leaseOf reads one lease.
func leaseOf(s *statement) (l importer.Lease, err error) {
	l = importer.Lease{File: s.File, Line: s.Line}
	if l.Addr, err = netip.ParseAddr(s.word(1).text); err != nil || !l.Addr.Is4() {
		return l, fmt.Errorf("%.40q is not an IPv4 address", s.word(1).text)
	}
	var starts, ends, heard int64
	ended, reserved := false, false
	for _, k := range s.block {
		value := k.word(len(k.words) - 1)
		switch k.key() {
		case "starts":
			starts, err = instant(k)
		case "ends":
			ends, err = instant(k)
		case "cltt":
			heard, err = instant(k)
		case "binding":
			l.Declined = value.is("abandoned")
			ended = !value.is("active") && !l.Declined
		case "abandoned":
			l.Declined = true
		case "reserved":
			reserved = true
		default:
			err = readClientField(&l, k, value)
		}
		if err != nil {
			return l, fmt.Errorf("%s: %w", k.key(), err)
		}
	}
	heard = max(starts, heard)
	switch {
	case l.Declined && ends <= heard:
		ends = heard + abandonTime
	case reserved && l.Key() != "":
		ends = never
	case ended:
		ends = min(ends, heard)
		l.Ended = true
	}
	l.Guessed = heard == 0
	l.SetTimes(heard, ends)
	return l, nil
}

// readClientField reads the client information from a statement of a lease.
func readClientField(l *importer.Lease, k *statement, value word) (err error) {
	switch k.key() {
	case "hardware":
		if k.word(1).is("ethernet") {
			l.CHAddr, err = octetsIn(value)
		}
	case "uid":
		l.ClientID, err = octetsIn(value)
	case "client-hostname", "hostname":
		l.Hostname = value.text
	case "option":
		number := map[string]byte{"agent.circuit-id": 1, "agent.remote-id": 2}[k.word(1).text]
		data, wrong := octetsIn(value)
		if number > 0 && wrong == nil && len(data) < 256 {
			l.RelayInfo = append(append(l.RelayInfo, number, byte(len(data))), data...)
		}
	}
	return err
}

// never is the end time of an infinite lease.
const never = math.MaxInt64

// instant parses a time and returns it in seconds since 1970. The formats are "never", "epoch SECONDS", and
// weekday, date and time in UTC, optionally followed by a time zone offset in seconds.
func instant(k *statement) (int64, error) {
	switch {
	case k.word(1).is("never"):
		return never, nil
	case k.word(1).is("epoch"):
		return strconv.ParseInt(k.word(2).text, 10, 64)
	}
	t, err := time.Parse("2006/1/2 15:4:5", k.word(2).text+" "+k.word(3).text)
	zone, _ := strconv.ParseInt(k.word(4).text, 10, 64)
	return t.Unix() + zone, err
}

// dynamicRecords returns the hosts, groups and subclasses that were created at run time, which dhcpd stores
// in its lease files. The last record for a name wins, but dhcpd replaces a host only after a record that
// deletes it. If both protocols are imported, each uses only its own files. dynamicRecords also reads the
// server DUID.
func (t *translator) dynamicRecords(both bool) ([]*statement, error) {
	var out []*statement
	last := make(map[string]int) // indexes into out
	groups := make(map[string][]*statement)
	for _, name := range slices.Sorted(maps.Keys(t.leaseFiles)) {
		all, err := readRecords(name, t.leaseFiles[name])
		if err != nil {
			return nil, err
		}
		ipv6 := isLeases6(all)
		if both && ipv6 != t.ipv6 {
			continue
		}
		if ipv6 {
			t.duidIn(all)
		}
		for _, r := range all {
			if r.statement == nil || !slices.Contains([]string{"host", "group", "class", "subclass"}, r.key()) {
				continue
			}
			named := phrase(r.words)
			deletes := slices.ContainsFunc(r.block, func(k *statement) bool { return k.key() == "deleted" })
			if i, known := last[named]; known && r.key() == "host" && !deletes && out[i].File == name {
				t.setAside(r.statement, fmt.Sprintf("line %d declares a host with the same name, so dhcpd ignores "+
					"this declaration", out[i].Line), "remove the wrong one, and import again")
				continue
			} else if known {
				out[i] = nil
				delete(last, named)
			}
			if r.key() == "group" {
				groups[r.word(1).text] = r.content()
			} else if !deletes {
				last[named] = len(out)
				out = append(out, r.statement)
			} else if r.key() == "host" {
				t.deleted[r.word(1).text] = true
			}
		}
	}
	out = slices.DeleteFunc(out, func(k *statement) bool { return k == nil })
	for _, k := range out {
		var list []*statement
		for _, p := range k.content() {
			if p.key() == "group" && !p.whole {
				list = append(slices.Clone(groups[p.word(1).text]), list...)
			} else {
				list = append(list, p)
			}
		}
		k.block = list
	}
	return out, nil
}

// content returns the statements of a record without those that say how the record was made.
func (s *statement) content() []*statement {
	return slices.DeleteFunc(s.block, func(k *statement) bool {
		return k.key() == "dynamic" || k.key() == "deleted"
	})
}
