package config

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// A period only restricts new leases, so a wrong clock cannot affect safety. Recurring times of day or week
// are not supported.

// Moment is a wall-clock time in whole seconds since 1970, UTC. The zero Moment means unset.
type Moment int64

// Period is the time during which new clients get addresses; an unset end is open. The answering node checks
// the period with its own clock, and Apply relies on the result in the command: the implicit classes
// before@FROM and after@UNTIL.
type Period struct {
	From  Moment `json:"from,omitempty"`
	Until Moment `json:"until,omitempty"`
}

const (
	beforePrefix = "before@"
	afterPrefix  = "after@"
)

// guards returns the guard entries that exclude clients outside p.
func (p Period) guards() []string {
	var out []string
	if p.From != 0 {
		out = append(out, notPrefix+beforePrefix+strconv.FormatInt(int64(p.From), 10))
	}
	if p.Until != 0 {
		out = append(out, notPrefix+afterPrefix+strconv.FormatInt(int64(p.Until), 10))
	}
	return out
}

// guardOf returns the guard that admits these classes during period p.
func guardOf(classes []string, p Period) guard {
	g := compileGuard(classes)
	g.without = append(g.without, compileGuard(p.guards()).without...)
	return g
}

// DatedClass reports whether name is an implicit class that contains all clients either before the time at,
// or from that time on.
func DatedClass(name string) (at Moment, before, ok bool) {
	digits, before := strings.CutPrefix(name, beforePrefix)
	if !before {
		if digits, ok = strings.CutPrefix(name, afterPrefix); !ok {
			return 0, false, false
		}
	}
	n, err := strconv.ParseInt(digits, 10, 64)
	return Moment(n), before, err == nil
}

// ClosedByDate says which date closes p or its subnet to a client in these classes, or returns "".
func (p *CompiledPool) ClosedByDate(classes []string) string {
	for _, name := range classes {
		at, before, dated := DatedClass(name)
		switch {
		case !dated:
		case before && (p.From == at || p.Subnet.From == at), !before && (p.Until == at || p.Subnet.Until == at):
			return describeClosure(at, before)
		}
	}
	return ""
}

// ClosedAt returns why the period of p, of its subnet or of its shared network excludes the time now, or "".
func (p *CompiledPool) ClosedAt(now Moment) string {
	for _, name := range slices.Concat(p.guard.without, p.Subnet.guard.without, p.Subnet.Link.guard.without) {
		if at, before, dated := DatedClass(name); dated && before == (now < at) {
			return describeClosure(at, before)
		}
	}
	return ""
}

// describeClosure describes a pool that is closed before the time at, or from that time on.
func describeClosure(at Moment, before bool) string {
	if before {
		return "opens only at " + at.String() + " (the key from)"
	}
	return "has been closed since " + at.String() + " (the key until)"
}

// epochDays is the number of days from 1 March 0000, the epoch of the calendar below, to 1970. cycleDays is
// the length of a 400-year cycle.
const (
	epochDays = 719468
	cycleDays = 146097
	daySecs   = 86400
)

// MomentMax is the last second of the year 9999.
const MomentMax Moment = 253402300799

// daysOf returns the days from 1970 to a date of the Gregorian calendar. Years are counted from March, so
// that the leap day is the last.
func daysOf(year, month, day int64) int64 {
	if month <= 2 {
		year--
	}
	fromMarch := (month + 9) % 12
	ofYear := (153*fromMarch+2)/5 + day - 1
	cycle, y := year/400, year%400
	return cycle*cycleDays + y*365 + y/4 - y/100 + ofYear - epochDays
}

// dateOf is the inverse of daysOf, for dates from the year 0 on.
func dateOf(days int64) (year, month, day int64) {
	days += epochDays
	cycle, d := days/cycleDays, days%cycleDays
	y := (d - d/1460 + d/36524 - d/146096) / 365
	ofYear := d - (365*y + y/4 - y/100)
	fromMarch := (5*ofYear + 2) / 153
	day = ofYear - (153*fromMarch+2)/5 + 1
	month = fromMarch + 3
	year = y + cycle*400
	if month > 12 {
		month -= 12
		year++
	}
	return year, month, day
}

// String formats m in the syntax of ParseMoment, in UTC.
func (m Moment) String() string {
	year, month, day := dateOf(int64(m) / daySecs)
	secs := int64(m) % daySecs
	return fmt.Sprintf("%04d-%02d-%02dT%02d:%02d:%02dZ", year, month, day, secs/3600, secs/60%60, secs%60)
}

// wrong returns why m is invalid in a Period, or "".
func (m Moment) wrong() string {
	if m < 0 || m > MomentMax {
		return fmt.Sprintf("%d: must be between the years 1970 and 9999", int64(m))
	}
	return ""
}

// ParseMoment reads a time after 1970 in RFC 3339 format, with a zone and in whole seconds:
// 2026-12-01T08:00:00Z, 2026-12-01T09:00:00+01:00.
func ParseMoment(s string) (Moment, error) {
	wrong := fmt.Errorf("%q is not a date and time: use the form 2026-12-01T08:00:00Z, or an offset such as "+
		"+01:00 instead of Z", s)
	const form = "0000-00-00T00:00:00"
	if len(s) <= len(form) {
		return 0, wrong
	}
	var part [6]int64
	field := 0
	for i, want := range []byte(form) {
		digit := s[i] >= '0' && s[i] <= '9'
		switch {
		case want == '0' && digit:
			part[field] = part[field]*10 + int64(s[i]-'0')
		case want != '0' && s[i] == want:
			field++
		default:
			return 0, wrong
		}
	}
	year, month, day, hour, minute, second := part[0], part[1], part[2], part[3], part[4], part[5]
	offset, ok := parseZone(s[len(form):])
	if !ok || month < 1 || month > 12 || day < 1 || hour > 23 || minute > 59 || second > 59 {
		return 0, wrong
	}
	between := fmt.Errorf("%q: must be between the years 1970 and 9999", s)
	if year < 1969 { // 1969 with a zone may be 1970.
		return 0, between
	}
	days := daysOf(year, month, day)
	if y, m, d := dateOf(days); y != year || m != month || d != day {
		return 0, fmt.Errorf("%q: the month has no such day", s)
	}
	m := Moment(days*daySecs + hour*3600 + minute*60 + second - offset)
	if m <= 0 || m > MomentMax {
		return 0, between
	}
	return m, nil
}

// parseZone reads Z or a UTC offset such as +01:00, and returns the offset in seconds.
func parseZone(s string) (int64, bool) {
	if s == "Z" {
		return 0, true
	}
	if len(s) != len("+00:00") || s[3] != ':' || s[0] != '+' && s[0] != '-' {
		return 0, false
	}
	hours, err := strconv.ParseUint(s[1:3], 10, 8)
	minutes, err2 := strconv.ParseUint(s[4:6], 10, 8)
	if err != nil || err2 != nil || hours > 23 || minutes > 59 {
		return 0, false
	}
	offset := int64(hours*3600 + minutes*60)
	if s[0] == '-' {
		offset = -offset
	}
	return offset, true
}

// period checks that p ends after it begins.
func (v *validator) period(path string, p Period) {
	if p.From != 0 && p.Until != 0 && p.Until <= p.From {
		v.problem(path+".until", "%s is not later than from, which is %s", p.Until, p.From)
	}
}

// periodKeys are keys of shared networks, subnets and pools.
var periodKeys = []Entry[Period]{
	{
		Key: Key{Name: "from", Text: "The date and time, including a time zone, from which clients can get " +
			"addresses here. The answering node compares this time with its own system clock."},
		field: plain(moments, func(p *Period) *Moment { return &p.From }),
	},
	{
		Key: Key{Name: "until", Text: "The date and time, including a time zone, until which clients can " +
			"get addresses here. After that time, existing clients can keep their addresses until their " +
			"bookings end. A client that restarts gives up its address earlier, if it can get another address."},
		field: plain(moments, func(p *Period) *Moment { return &p.Until }),
	},
}
