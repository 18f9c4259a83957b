package output

import (
	"cmp"
	"fmt"
	"strings"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
	"port67/storage/lease"
)

// DescribeBlock says what blocks a reserved address or prefix, and the remedy if there is one.
func DescribeBlock(x *adminv1.BlockedAddress) string {
	return strings.TrimSuffix(x.GetReason()+": "+x.GetRemedy(), ": ")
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
	return cmp.Or(l.GetClient(), l.GetHardwareAddress(), lease.UnknownDevice)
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
	return humanize.Duration(d.AsDuration())
}

// SpanOrInfinite formats a duration. It returns "infinite" for nil.
func SpanOrInfinite(d *durationpb.Duration) string {
	if d == nil {
		return "infinite"
	}
	return Span(d)
}
