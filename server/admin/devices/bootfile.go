package devices

import (
	"slices"
	"strings"

	"port67/server/diag/explain"
	"port67/storage/lease"
	"port67/storage/option/opt4"
	"port67/storage/option/opt6"
)

// bootFile returns the boot file in a DHCPv4 reply, or "". The option takes precedence over the field.
func bootFile(x *explain.Explanation) string {
	if x.Payload == nil {
		return ""
	}
	file := x.Trace.Message.File
	for _, o := range x.Trace.Message.Options {
		if o.Code == opt4.BootFile && !slices.Contains(x.Dropped, o.Code) {
			file = strings.TrimRight(string(o.Data), "\x00")
		}
	}
	return lease.OctetsText(file)
}

// bootFile6 returns the URL of the boot file in a DHCPv6 reply, or "".
func bootFile6(x *explain.OfIPv6) string {
	for _, o := range x.Reply.Options {
		if o.Code == opt6.BootFileURL {
			return lease.OctetsText(string(o.Data))
		}
	}
	return ""
}
