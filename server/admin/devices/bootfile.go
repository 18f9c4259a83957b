package devices

import (
	"slices"
	"strings"

	"port67/server/diag/explain"
	"port67/storage/lease"
)

// The options that name a boot file (RFC 2132 §9.5, RFC 5970 §3.1).
const optionBootFile, optionBootFile6 = 67, 59

// bootFile returns the boot file in a DHCPv4 reply, or "". The option takes precedence over the field.
func bootFile(x *explain.Explanation) string {
	if x.Payload == nil {
		return ""
	}
	file := x.Trace.Message.File
	for _, o := range x.Trace.Message.Options {
		if o.Code == optionBootFile && !slices.Contains(x.Dropped, o.Code) {
			file = strings.TrimRight(string(o.Data), "\x00")
		}
	}
	return lease.OctetsText(file)
}

// bootFile6 returns the URL of the boot file in a DHCPv6 reply, or "".
func bootFile6(x *explain.OfIPv6) string {
	for _, o := range x.Reply.Options {
		if o.Code == optionBootFile6 {
			return lease.OctetsText(string(o.Data))
		}
	}
	return ""
}
