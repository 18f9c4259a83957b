package output

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	adminv1 "port67/proto/admin/v1"
)

// DescribeBlock says what blocks the address of a reservation, and the remedy if there is one.
func DescribeBlock(r *adminv1.Reservation) string {
	return strings.TrimSuffix(r.GetBlocked().GetReason()+": "+r.GetBlocked().GetRemedy(), ": ")
}

// DeviceName returns the name of a lease's device. The answers to changes have only the host name.
func DeviceName(l *adminv1.Lease) string { return cmp.Or(l.GetDeviceName(), l.GetHostname()) }

// LeaseUntil formats the end of a booking.
func LeaseUntil(l *adminv1.Lease) string {
	if l.GetPermanent() {
		return "forever"
	}
	return OrNone(Clock(l.GetBookedTime()))
}

// LeaseOwner returns the client of a lease for display, with its host name if known.
func LeaseOwner(l *adminv1.Lease) string {
	if DeviceName(l) != "" {
		return DeviceName(l) + " (" + l.GetClient() + ")"
	}
	return l.GetClient()
}

// Join joins words for a sentence.
func Join(words []string) string { return strings.Join(words, ", ") }

// None is the placeholder for an empty table cell.
const None = "-"

// Count formats a number with its noun: 1 lease, 2 leases.
func Count(n uint64, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	return fmt.Sprintf("%d %ss", n, thing)
}

// OrNone returns s, or the placeholder None if s is empty.
func OrNone(s string) string { return cmp.Or(s, None) }

// Clock formats a timestamp in the local time zone. It returns "" for nil.
func Clock(ts *timestamppb.Timestamp) string {
	if ts == nil {
		return ""
	}
	return ts.AsTime().Local().Format("2006-01-02 15:04:05")
}

// Span formats a duration in the notation of the configuration. It returns "" for nil.
func Span(d *durationpb.Duration) string {
	if d == nil {
		return ""
	}
	return ShortSpan(d.AsDuration())
}

// ShortSpan drops the zero parts that time.Duration prints: 1h, not 1h0m0s.
func ShortSpan(d time.Duration) string {
	s := d.String()
	if strings.HasSuffix(s, "m0s") {
		s = strings.TrimSuffix(s, "0s")
	}
	if strings.HasSuffix(s, "h0m") {
		s = strings.TrimSuffix(s, "0m")
	}
	return s
}

// RoughSpan formats a duration with at most two units: 3d4h, 5h20m, 12m.
func RoughSpan(d time.Duration) string {
	const day = 24 * time.Hour
	if d < day {
		return ShortSpan(d.Truncate(time.Minute))
	}
	text := fmt.Sprintf("%dd", d/day)
	if hours := d % day / time.Hour; hours > 0 {
		text += fmt.Sprintf("%dh", hours)
	}
	return text
}

// SpanOrInfinite formats a duration. It returns "infinite" for nil.
func SpanOrInfinite(d *durationpb.Duration) string {
	if d == nil {
		return "infinite"
	}
	return Span(d)
}
