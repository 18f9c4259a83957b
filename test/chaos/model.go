package main

import (
	"fmt"
	"math/bits"
	"net/netip"
	"regexp"
	"strconv"
	"strings"

	"github.com/anishathalye/porcupine"
)

// reservable is the number of reservations that the administrators compete for.
const reservable = 16

// content is the part of a configuration that the administrators compare.
type content struct {
	mark     int    // part of the domain name; unique for each text
	reserved uint32 // a bit for each reservation
	kept     uint32 // the bits of those that a command has added, and that a file does not remove
}

// text returns the configuration. Leases, grace periods and quarantines are as short as possible, so that
// addresses are reassigned often. The mark changes the lease time and the pools, which then exclude some
// addresses that are in use. Sometimes it also changes the length of delegated prefixes.
func (c content) text() string {
	lease, first, last := 20, "10.70.1.1", "10.70.3.250"
	if c.mark%3 == 1 {
		lease = 26
	}
	if c.mark%3 == 2 {
		first, last = "10.70.1.60", "10.70.4.50"
	}
	delegated := 56 + 2*(c.mark/30%3)
	var b strings.Builder
	fmt.Fprintf(&b, `lease: {default: %ds, min: 10s, max: 30s}
booking: {factor: 1, grace: 10s + 1%%, pause: 1s}
decline: {quarantine: 1m}
options: {domain-name: m%d.example.org}
subnets:
  - prefix: 10.67.0.0/16
    pools:
      - range: 10.67.1.0-10.67.1.250
  - prefix: 2001:db8:67::/64
    pools:
      - range: 2001:db8:67::1:0-2001:db8:67::1:3f
      - {range: 2001:db8:6700::/50, length: %d}
  - prefix: 2001:db8:70::/64
    pools:
      - range: 2001:db8:70::1:0-2001:db8:70::1:ff
      - {range: 2001:db8:7000::/48, length: %d}
  - prefix: 10.70.128.0/17
    pools:
      - range: 10.70.129.1-10.70.136.250
  - prefix: 10.70.0.0/17
    pools:
      - range: %s-%s
`, lease, c.mark, delegated, delegated, first, last)
	if c.reserved != 0 {
		b.WriteString("    reservations:\n")
	}
	for i := range reservable {
		if c.reserved&(1<<i) != 0 {
			fmt.Fprintf(&b, "      - {hardware: '%s', address: %s}\n", hardware(i), address(i))
		}
	}
	return b.String()
}

// moves reports whether another configuration may exclude or reserve the address. If so, a client may be
// refused the address although it was offered.
func moves(a netip.Addr) bool {
	fixed := func(first, last string) bool {
		return !a.Less(netip.MustParseAddr(first)) && !netip.MustParseAddr(last).Less(a)
	}
	return !fixed("10.67.1.0", "10.67.1.250") && !fixed("10.70.1.60", address(-1)) &&
		!fixed(address(reservable), "10.70.3.250") && !fixed("10.70.129.1", "10.70.136.250")
}

func hardware(i int) string { return fmt.Sprintf("02:aa:00:00:00:%02x", i) }
func address(i int) string  { return fmt.Sprintf("10.70.2.%d", 100+i) }

var (
	markText     = regexp.MustCompile(`\bm(\d+)\.example\.org`)
	reservedText = regexp.MustCompile(`(?i)02:aa:00:00:00:([0-9a-f]{2})`)
)

// read is the inverse of text. It also accepts texts that the cluster has written.
func read(text string) (c content, err error) {
	mark := markText.FindStringSubmatch(text)
	if mark == nil {
		return c, fmt.Errorf("no mark in the configuration:\n%s", text)
	}
	if c.mark, err = strconv.Atoi(mark[1]); err != nil {
		return c, err
	}
	for entry := range strings.SplitSeq(text, " - ") {
		m := reservedText.FindStringSubmatch(entry)
		if m == nil {
			continue
		}
		i, err := strconv.ParseUint(m[1], 16, 8)
		if err != nil {
			return c, err
		}
		c.reserved |= 1 << i
		if strings.Contains(entry, "keep:") {
			c.kept |= 1 << i
		}
	}
	return c, nil
}

// verb is an administrator's action.
type verb string

const (
	show    verb = "show"    // GetConfig of the current revision
	list    verb = "list"    // ListReservations of the current revision
	apply   verb = "apply"   // ApplyConfig
	restore verb = "restore" // RollbackConfig to a revision whose text is known
	reserve verb = "reserve" // CreateReservation
	unbook  verb = "unbook"  // DeleteReservation
)

// request is a call of the API, and answer is its result.
type request struct {
	verb     verb
	expected uint64 // the expected revision; 0 for any
	content  content
	which    int    // the index of the reservation
	back     uint64 // the revision to roll back to
}

type answer struct {
	revision uint64
	content  content
	moved    bool // refused, because the current revision is not the expected revision
	no       bool // refused, because the reservation already exists, or does not exist
	same     bool // nothing to do
}

// revisionModel is the cluster's configuration state, as the API specifies it: changes are serialized, each
// change creates the next revision, and readers get the current revision (proto/admin/v1).
type revisionModel struct {
	revision uint64
	content  content
}

func (b revisionModel) after(w request, said answer) (bool, revisionModel) {
	bit := uint32(1) << w.which
	next := revisionModel{b.revision + 1, b.content}
	switch w.verb {
	case show:
		return said.revision == b.revision && said.content == b.content, b
	case list:
		return said.revision == b.revision && said.content.reserved == b.content.reserved, b
	case apply:
		next.content = w.content
		next.content.kept = b.content.kept &^ w.content.reserved
		next.content.reserved |= next.content.kept
	case restore:
		next.content = w.content
	case reserve:
		next.content.reserved |= bit
		next.content.kept |= bit
		if said.no != (b.content.reserved&bit != 0) && !said.moved {
			return false, b
		}
	case unbook:
		next.content.reserved &^= bit
		next.content.kept &^= bit
		if said.no != (b.content.reserved&bit == 0) && !said.moved {
			return false, b
		}
	}
	switch fits := w.expected == 0 || w.expected == b.revision; {
	case said.moved:
		return !fits, b
	case said.no:
		return fits, b
	case said.same:
		return fits && said.revision == b.revision && next.content == b.content, b
	default:
		return fits && said.revision == next.revision, next
	}
}

// promise adapts revisionModel to the linearizability checker, starting from the first configuration.
func promise(first revisionModel) porcupine.Model {
	return porcupine.Model{
		Init: func() any { return first },
		Step: func(state, input, output any) (bool, any) {
			return state.(revisionModel).after(input.(request), output.(answer))
		},
		DescribeOperation: func(input, output any) string {
			w, said := input.(request), output.(answer)
			return fmt.Sprintf("%s %d (at %d; m%d, %d reserved) → %+v", w.verb, w.which, w.expected, w.content.mark,
				bits.OnesCount32(w.content.reserved), said)
		},
		DescribeState: func(state any) string { return fmt.Sprintf("%+v", state) },
	}
}
