package config

import (
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"port67/internal/humanize"
	"port67/storage/lease"
)

// Quotes selects whether a value is quoted in the file.
type Quotes uint8

// The kinds of quotes.
const (
	NoQuotes     Quotes = iota
	QuotesAsText        // if necessary: the value is free text, including surrounding spaces
	QuotesAlways        // because YAML could misread the value
)

// form is the syntax of the values of one type in the file.
type form[T any] struct {
	kind   string // on or off
	parse  func(string) (T, error)
	format func(T) string
	quotes Quotes
	bounds string
	wrong  func(T) string // nil without bounds
}

// The forms of values, including forms that only one setting uses.
var (
	switches = form[bool]{kind: "on or off", parse: ParseBool, format: strconv.FormatBool}
	spans    = form[lease.Seconds]{kind: "duration", parse: ParseSeconds, format: FormatSeconds}
	shares   = form[Permille]{kind: "percentage", parse: ParsePermille, format: Permille.String}
	servers  = form[netip.Addr]{kind: "IPv4 address", parse: ParseIPv4, format: netip.Addr.String}
	words    = form[string]{
		kind: "text", quotes: QuotesAsText, parse: asIs, format: func(s string) string { return s },
	}
	millis     = form[uint32]{kind: "duration", parse: parseMillis, format: formatMillis}
	sizes      = form[uint16]{kind: "number of octets", parse: parseSize, format: formatSize}
	classNames = words.called("class")
	idents     = words.called("name").within("letters, digits, hyphens, underscores and dots", "%q: %s",
		func(s string) bool { return checkName(s) == "" })
	matches = form[Match]{
		kind: strings.Join(Matches(), ", "), parse: func(s string) (Match, error) { return Match(s), nil },
		format: func(m Match) string { return string(m) },
	}

	// Forms of keys that are not inherited.
	flags = form[bool]{kind: "on or off", parse: ParseBool, format: func(on bool) string {
		if on {
			return "on"
		}
		return "off"
	}}
	counts = form[uint32]{kind: "off, or a number", parse: parseCount, format: formatCount}
	rates  = form[Rate]{
		kind: "off, or a rate such as 1/s burst 5", parse: ParseRate, format: Rate.String,
		bounds: "at most " + formatCount(rateMax) + "/s", wrong: Rate.wrong,
	}
	moments = form[Moment]{
		kind: "time such as 2026-12-01T08:00:00Z", parse: ParseMoment, format: Moment.String, wrong: Moment.wrong,
	}
	hosts    = form[netip.Addr]{kind: "IP address", parse: parseHost, format: netip.Addr.String}
	prefixes = form[netip.Prefix]{kind: "prefix", parse: parsePrefix, format: netip.Prefix.String}
	ranges   = form[AddrRange]{
		kind: "range of addresses, address or prefix", parse: parseAnyRange, format: AddrRange.String,
	}
	lengths  = wholeNumber[uint8](1, 127)
	limits   = wholeNumber[uint32](1, 1<<32-1)
	keaIDs   = wholeNumber[uint32](1, 1<<32-2) // Kea reserves the highest number for "no subnet".
	uplinks  = form[Uplink]{kind: "NUMBER/LENGTH", parse: parseUplink, format: Uplink.String}
	networks = form[netip.Prefix]{
		kind: "IP address or prefix", parse: parseNetwork, format: FormatRequester,
	}
	agents = form[netip.Prefix]{
		kind: "IPv4 address or prefix", parse: ParseRequester, format: FormatRequester,
	}
	factors = positive(form[uint32]{kind: "number", parse: ParseFactor, format: FormatFactor}, 100).within(
		"between 1 and 10", "%s: %s", func(percent uint32) bool { return percent >= 100 && percent <= 1000 })
	pauses = positive(spans, 1).within("at most 24h", "%s: %s", func(d lease.Seconds) bool {
		return d <= 86400
	})
	quarantines = positive(spans, 1).within("at most 366d", "%s: %s; to withhold an address permanently, "+
		"exclude it",
		func(d lease.Seconds) bool { return d <= 366*86400 })
	quotas = counts.within("at most "+formatCount(quotaMax), "%s: %s", func(n uint32) bool {
		return n <= quotaMax
	})
	relayPolicies = oneOf(RelayTake, RelayIgnore, RelayDrop)
	hardware      = octets("hardware address", parseAnyCard, FormatHardware)
	clientIDs     = octets("pairs of hex digits, or text:NAME", ParseClientID, hex.EncodeToString)
	duids         = octets("pairs of hex digits", ParseDUID, formatDUID)
	relayValues   = octets("pairs of hex digits, or text:NAME", ParseRelayValue, hex.EncodeToString)
	interfaceIDs  = octets("pairs of hex digits, or text:NAME", ParseRelayValue, formatInterfaceID)
	codes         = form[uint8]{kind: "number", parse: parseCode, format: formatCode}
	enterprises   = form[uint32]{kind: "number", parse: parseEnterprise, format: formatCount}

	leaseTimes = spans.within("at least 1s", "%s is not a lease time: %s",
		func(d lease.Seconds) bool { return d > 0 })
	triedFor = spans.within("at most "+FormatSeconds(minSecsMax), "%s: %s",
		func(d lease.Seconds) bool { return d <= minSecsMax })
	bootpLeases = spans.within("at least 1d", "%s: %s, because a BOOTP client does not know that its lease "+
		"ends and keeps using the address", func(d lease.Seconds) bool { return d >= bootpLeaseMin })
	poolShares = shares.within("above 0%, at most 100%", "%s of the pool: %s",
		func(p Permille) bool { return p > 0 && p <= 1000 })
	preferredShares = shares.within("above 0%, at most 100%", "%s of the lease time: %s",
		func(p Permille) bool { return p > 0 && p <= 1000 })
	domains = form[string]{
		kind: "domain, or off", parse: parseDomain, format: func(s string) string { return cmp.Or(s, "off") },
		wrong: wrongDomain,
	}
	preferences  = wholeNumber[uint8](0, 255)
	timerSpreads = shares.within("at most "+timerSpreadMax.String(), "%s: %s",
		func(p Permille) bool { return p <= timerSpreadMax })
	probeTimes = millis.within("between "+formatMillis(probeMillisMin)+" and "+formatMillis(probeMillisMax),
		"%s: %s, because the client has to wait",
		func(t uint32) bool { return t >= probeMillisMin && t <= probeMillisMax })
	replySizes = sizes.within("between "+formatSize(replySizeMin)+" and "+formatSize(replySizeMax),
		"%s: %s octets", func(n uint16) bool { return n >= replySizeMin && n <= replySizeMax })
)

// within restricts f to the allowed values, which bounds describes. says is the format of the error message:
// its first %s is the value, and its second %s is "must be" followed by the bounds.
func (f form[T]) within(bounds, says string, allowed func(T) bool) form[T] {
	f.bounds = bounds
	f.wrong = func(v T) string {
		if allowed(v) {
			return ""
		}
		return fmt.Sprintf(says, f.format(v), "must be "+bounds)
	}
	return f
}

// octets is the form of identifiers.
func octets(kind string, parse func(string) ([]byte, error), format func([]byte) string) form[[]byte] {
	return form[[]byte]{kind: kind, parse: parse, format: format, quotes: QuotesAlways}
}

// formatInterfaceID writes an ID as text if it consists of visible ASCII characters, otherwise as hex digits.
func formatInterfaceID(id []byte) string {
	if strings.ContainsFunc(string(id), func(r rune) bool { return r <= ' ' || r > '~' }) {
		return hex.EncodeToString(id)
	}
	return "text:" + string(id)
}

// positive returns f without its zero value, because the model uses zero for "unset". least is the lowest
// valid value, for the error message.
func positive[T ~uint32](f form[T], least T) form[T] {
	parse := f.parse
	f.parse = func(s string) (T, error) {
		v, err := parse(s)
		if err == nil && v == 0 {
			err = errors.New("must not be zero: use at least " + f.format(least) +
				", or omit the key to get the default")
		}
		return v, err
	}
	return f
}

// oneOf returns the form of a value that is one of two or more words.
func oneOf[T ~string](words ...T) form[T] {
	names := humanize.Each(words, func(w T) string { return string(w) })
	either := humanize.List(names, "or")
	return form[T]{
		kind: strings.Join(names, ", "),
		parse: func(s string) (T, error) {
			for _, w := range words {
				if strings.EqualFold(string(w), s) {
					return w, nil
				}
			}
			return "", fmt.Errorf("%q: use %s%s", s, either, Suggest(s, names))
		},
		format: func(w T) string { return string(w) },
		wrong: func(w T) string {
			if slices.Contains(words, w) {
				return ""
			}
			return fmt.Sprintf("%q: use %s", string(w), either)
		},
	}
}

// called returns f with another name for its kind of value.
func (f form[T]) called(kind string) form[T] {
	f.kind = kind
	return f
}

func asIs(s string) (string, error) { return s, nil }

// ParseIPv4 reads an IPv4 address.
func ParseIPv4(s string) (netip.Addr, error) {
	a, err := netip.ParseAddr(s)
	if err != nil || !a.Is4() {
		return netip.Addr{}, fmt.Errorf("%q is not an IPv4 address", s)
	}
	return a, nil
}

// parseMillis reads a duration in whole milliseconds: 200ms, 1s.
func parseMillis(s string) (uint32, error) {
	digits, ok := strings.CutSuffix(s, "ms")
	if !ok {
		if _, err := strconv.Atoi(s); err == nil {
			return 0, fmt.Errorf("%s has no unit: write %sms or %ss", s, s, s)
		}
		v, err := ParseSeconds(s)
		if err != nil || v == 0 || v > 60 {
			return 0, fmt.Errorf("%q is not a short duration: use a value such as 200ms or 1s", s)
		}
		return uint32(v) * 1000, nil
	}
	v, err := strconv.ParseUint(digits, 10, 16)
	if err != nil || v == 0 {
		return 0, fmt.Errorf("%q is not a short duration: use a value such as 200ms or 1s", s)
	}
	return uint32(v), nil
}

func formatMillis(n uint32) string { return strconv.FormatUint(uint64(n), 10) + "ms" }

// parseSize reads the size of a datagram.
func parseSize(s string) (uint16, error) {
	v, err := strconv.ParseUint(s, 10, 16)
	if err != nil {
		return 0, fmt.Errorf("%q is not a size: use 328 to 1500 octets", s)
	}
	return uint16(v), nil
}

func formatSize(n uint16) string { return strconv.FormatUint(uint64(n), 10) }

// parseCount reads a limit: a positive number, or off for no limit.
func parseCount(s string) (uint32, error) {
	if on, err := ParseBool(s); err == nil && !on {
		return 0, nil
	}
	n, err := strconv.ParseUint(s, 10, 32)
	if err != nil || n == 0 {
		return 0, fmt.Errorf("%q is not a limit: use a number of 1 or more, or off for no limit", s)
	}
	return uint32(n), nil
}

func formatCount(n uint32) string { return strconv.FormatUint(uint64(n), 10) }

// parseHost reads an IPv4 or IPv6 address.
func parseHost(s string) (netip.Addr, error) {
	if a, err := netip.ParseAddr(s); err == nil && is6(a) {
		return a, nil
	}
	if strings.Contains(s, ":") {
		return netip.Addr{}, fmt.Errorf("%q is not an IPv6 address: use a value such as 2001:db8:67::100", s)
	}
	return ParseIPv4(s)
}

// wholeNumber is the form of whole numbers from least to most.
func wholeNumber[T uint8 | uint32](least, most uint64) form[T] {
	bounds := fmt.Sprintf("from %d to %d", least, most)
	return form[T]{
		kind: "number", format: func(n T) string { return strconv.FormatUint(uint64(n), 10) },
		parse: func(s string) (T, error) {
			n, err := strconv.ParseUint(s, 10, 64)
			if err != nil || n < least || n > most {
				return 0, fmt.Errorf("%q: must be a number %s", s, bounds)
			}
			return T(n), nil
		},
	}.within(bounds, "%s: %s", func(n T) bool { return uint64(n) >= least && uint64(n) <= most })
}

func parsePrefix(s string) (netip.Prefix, error) {
	p, err := netip.ParsePrefix(s)
	switch {
	case err == nil && (p.Addr().Is4() || is6(p.Addr())):
		return p, nil
	case strings.Contains(s, ":"):
		return netip.Prefix{}, fmt.Errorf("%q is not an IPv6 prefix: use a value such as 2001:db8:67::/64", s)
	}
	return netip.Prefix{}, fmt.Errorf("%q is not an IPv4 prefix: use a value such as 10.67.0.0/16", s)
}

func parseCode(s string) (uint8, error) {
	v, err := strconv.ParseUint(s, 10, 8)
	if err != nil {
		return 0, fmt.Errorf("%q is not an option code: use 1 to 254", s)
	}
	return uint8(v), nil
}

func formatCode(n uint8) string { return strconv.FormatUint(uint64(n), 10) }

// parseEnterprise reads an IANA enterprise number.
func parseEnterprise(s string) (uint32, error) {
	v, err := strconv.ParseUint(s, 10, 32)
	if err != nil || v == 0 {
		return 0, fmt.Errorf("%q is not an enterprise number: use 1 to 4294967295", s)
	}
	return uint32(v), nil
}

// spanUnits are the units of a duration, longest first.
var spanUnits = [...]struct {
	letter  byte
	seconds uint64
}{{'w', 7 * 86400}, {'d', 86400}, {'h', 3600}, {'m', 60}, {'s', 1}}

// ParseSeconds reads a duration such as 90s, 15m, 1h30m, 7d, 2w or infinite, in upper or lower case. Units
// come longest first, each at most once. A number without a unit is refused, because 15 could mean seconds or
// minutes. A finite duration that DHCP cannot carry is refused (RFC 2131 §3.3).
func ParseSeconds(s string) (lease.Seconds, error) {
	s = strings.ToLower(strings.TrimSpace(s))
	if s == "infinite" {
		return lease.Infinite, nil
	}
	if _, err := strconv.ParseUint(s, 10, 64); err == nil {
		return 0, fmt.Errorf("%s has no unit: write %ss, %sm, %sh or infinite", s, s, s, s)
	}
	var total uint64
	rest, unit := s, 0
	for rest != "" {
		digits := len(rest) - len(strings.TrimLeft(rest, "0123456789"))
		n, err := strconv.ParseUint(rest[:digits], 10, 32)
		if err != nil || digits == len(rest) {
			return 0, spanError(s)
		}
		for unit < len(spanUnits) && spanUnits[unit].letter != rest[digits] {
			unit++
		}
		if unit == len(spanUnits) {
			return 0, spanError(s)
		}
		total += n * spanUnits[unit].seconds
		rest, unit = rest[digits+1:], unit+1
	}
	if s == "" {
		return 0, spanError(s)
	}
	if total >= uint64(lease.Infinite) {
		return 0, fmt.Errorf("%s is longer than DHCP can carry (4294967294s): use a shorter duration, or "+
			"infinite", s)
	}
	return lease.Seconds(total), nil
}

func spanError(s string) error {
	return fmt.Errorf("%q is not a duration: use a value such as 90s, 15m, 1h30m, 7d or infinite", s)
}

// FormatSeconds formats d in the syntax of ParseSeconds, using the longest of the units h, m and s that
// divides d evenly.
func FormatSeconds(d lease.Seconds) string {
	switch {
	case d == lease.Infinite:
		return "infinite"
	case d == 0:
		return "0s"
	case d%3600 == 0:
		return strconv.FormatUint(uint64(d/3600), 10) + "h"
	case d%60 == 0:
		return strconv.FormatUint(uint64(d/60), 10) + "m"
	}
	return strconv.FormatUint(uint64(d), 10) + "s"
}

// ParsePermille reads a percentage with at most one decimal: 50%, 87.5%.
func ParsePermille(s string) (Permille, error) {
	number, ok := strings.CutSuffix(strings.TrimSpace(s), "%")
	if !ok {
		return 0, fmt.Errorf("%q is not a percentage: use a value such as 50%% or 87.5%%", s)
	}
	v, ok := decimal(strings.TrimSpace(number), 1)
	if !ok {
		return 0, fmt.Errorf("%q is not a percentage: use a value such as 50%% or 87.5%%, with at most one "+
			"decimal", s)
	}
	return Permille(v), nil
}

// String formats p in the syntax of ParsePermille.
func (p Permille) String() string {
	return formatDecimal(uint32(p), 10) + "%"
}

// ParseFactor reads a factor with at most two decimals and returns it in percent: 2 is 200, 1.25 is 125.
func ParseFactor(s string) (percent uint32, err error) {
	v, ok := decimal(s, 2)
	if !ok {
		return 0, fmt.Errorf("%q is not a factor: use a value such as 2 or 1.5, with at most two decimals", s)
	}
	return v, nil
}

// FormatFactor formats a factor in the syntax of ParseFactor.
func FormatFactor(percent uint32) string {
	if percent%100 != 0 && percent%10 == 0 {
		return formatDecimal(percent/10, 10)
	}
	return formatDecimal(percent, 100)
}

// decimal reads a number with at most places decimals and returns it times 10 to the power of places.
func decimal(s string, places int) (uint32, bool) {
	whole, fraction, point := strings.Cut(s, ".")
	if point && fraction == "" || len(fraction) > places || len(whole) > 6 {
		return 0, false
	}
	v, err := strconv.ParseUint(whole+fraction+strings.Repeat("0", places-len(fraction)), 10, 32)
	if err != nil || whole == "" {
		return 0, false
	}
	return uint32(v), true
}

func formatDecimal(v, unit uint32) string {
	s := strconv.FormatUint(uint64(v/unit), 10)
	if r := v % unit; r != 0 {
		s += "." + strings.Repeat("0", len(strconv.FormatUint(uint64(unit), 10))-1-
			len(strconv.FormatUint(uint64(r), 10))) + strconv.FormatUint(uint64(r), 10)
	}
	return s
}

// FormatHardware formats a hardware address as colon-separated pairs of hex digits.
func FormatHardware(addr []byte) string { return lease.FormatHardware(addr) }
