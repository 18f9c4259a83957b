package microsoft

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode"
)

// dateOrder is the order of day and month in a date.
type dateOrder uint8

// The orders.
const (
	anyOrder dateOrder = iota // the date is ambiguous
	dayFirst
	monthFirst
)

// dateTime is a date and time in the localized format of a spreadsheet or PowerShell.
type dateTime struct {
	text       string
	year       int
	day, month int       // as written if order is anyOrder
	order      dateOrder // the order that the text itself shows
	clock      time.Duration
	zone       *time.Location // nil if the text has no time zone
	yearFirst  bool           // such a date says nothing about the order in other dates
}

var (
	zonePattern = regexp.MustCompile(`(?i)(z|[+-]\d\d:?\d\d)$`)
	numbers     = regexp.MustCompile(`\d+`)
)

// halves holds the words for AM and PM, without spaces and dots. The value is true for PM.
var halves = map[string]bool{
	"am": false, "pm": true, "上午": false, "下午": true, "午前": false, "午後": true, "오전": false, "오후": true,
	"πμ": false, "μμ": true,
}

// parseDateTime parses a date and time.
func parseDateTime(text string) (dateTime, error) {
	m := dateTime{text: text}
	wrong := fmt.Errorf("%.60q is not a date and time", text)
	rest := strings.Map(func(r rune) rune {
		if unicode.In(r, unicode.Cf) {
			return -1 // Drop text direction marks.
		}
		return r
	}, strings.TrimSpace(text))
	if zone := zonePattern.FindString(rest); zone != "" && strings.Count(rest, ":") > 1 {
		at, err := time.Parse("Z0700", strings.ReplaceAll(strings.ToUpper(zone), ":", ""))
		if err != nil {
			return m, wrong
		}
		m.zone, rest = at.Location(), strings.TrimSuffix(rest, zone)
	}
	var n []int
	places := numbers.FindAllStringIndex(rest, -1)
	for _, p := range places {
		v, err := strconv.Atoi(rest[p[0]:min(p[1], p[0]+9)])
		if err != nil {
			return m, wrong
		}
		n = append(n, v)
	}
	if len(n) < 5 || len(n) > 7 {
		return m, wrong
	}
	switch longest := places[0][1] - places[0][0]; {
	case longest == 4:
		m.year, m.month, m.day, m.order = n[0], n[1], n[2], dayFirst
		m.yearFirst = true
	default:
		if m.day, m.month, m.year = n[0], n[1], n[2]; m.year < 100 {
			m.year += 2000
		}
		m.order = orderOf(m.day, m.month, rest[places[0][1]:places[1][0]])
		if m.order == monthFirst {
			m.day, m.month = m.month, m.day
		}
	}
	m.clock = time.Duration(n[3])*time.Hour + time.Duration(n[4])*time.Minute
	if len(n) > 5 {
		m.clock += time.Duration(n[5]) * time.Second
	}
	half := strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) {
			return unicode.ToLower(r)
		}
		return -1
	}, rest)
	second, known := halves[half]
	switch {
	case known && n[3] == 12 && !second:
		m.clock -= 12 * time.Hour
	case known && n[3] < 12 && second:
		m.clock += 12 * time.Hour
	case !known && half != "" && half != "t":
		return m, wrong
	}
	if m.year < 1970 || m.day < 1 || m.month < 1 || m.day > 31 || m.month > 31 || m.clock >= 24*time.Hour {
		return m, wrong
	}
	return m, nil
}

// orderOf infers the order from the numbers or from the separator: with dots, the day comes first.
func orderOf(first, second int, mark string) dateOrder {
	switch {
	case first > 12, first == second, strings.TrimSpace(mark) == ".":
		return dayFirst
	case second > 12:
		return monthFirst
	}
	return anyOrder
}

// unix returns the moment in seconds since 1970, and whether the value is exact. Without a time zone, it
// assumes the latest zone on Earth, so that no lease ends too early.
func (m *dateTime) unix(order dateOrder) (at int64, certain bool, err error) {
	day, month := m.day, m.month
	if m.order == anyOrder && order == monthFirst {
		day, month = month, day
	}
	zone := m.zone
	if zone == nil {
		zone = time.FixedZone("", -12*3600)
	}
	t := time.Date(m.year, time.Month(month), day, 0, 0, 0, 0, zone)
	if t.Day() != day || int(t.Month()) != month {
		return 0, false, fmt.Errorf("%.60q is not a valid date", m.text)
	}
	return t.Add(m.clock).Unix(), m.zone != nil, nil
}
