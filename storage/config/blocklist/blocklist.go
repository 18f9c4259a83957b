// Package blocklist writes and reads the classes that block one device each.
//
// A block is a class with "ignore: on", so it needs no feature level, and it has the preview, history and
// rollback of every change. The node writes the class (DraftDeviceBlock), and dhcpctl and the console only
// apply the text.
//
// Each device has a class of its own. One list would reach the size limit of an expression at about 200
// devices.
//
// The operator's reason for the block is a comment inside the expression. A YAML comment would be missing
// from diffs, and would be lost whenever a program writes the text anew.
//
// The preview knows the form of a block. Otherwise every client without a remembered message would count as
// possibly affected.
//
// The DUID is included because many relay agents do not report the hardware address of a DHCPv6 client. It is
// left out if another card uses it, so that a block never hits a clone.
//
// This package is a codec.
package blocklist

import (
	"encoding/hex"
	"regexp"
	"strings"

	"port67/storage/config"
	"port67/storage/option"
)

const (
	// Prefix begins the name of a class that blocks a device.
	Prefix = "blocked-"
	// reasonMark begins the comment of an expression, which ends with the line.
	reasonMark = " //"
)

// Identifier is a hardware address or a DUID, as raw octets.
type Identifier struct {
	IsDUID bool
	Value  string
}

// comparison returns the part of a test that is true for id.
func (id Identifier) comparison() string {
	if id.IsDUID {
		return "hex(pkt6.duid) == '" + hex.EncodeToString([]byte(id.Value)) + "'"
	}
	return "pkt.hardware == '" + config.FormatHardware([]byte(id.Value)) + "'"
}

// comparison matches the results of Identifier.comparison.
var comparison = regexp.MustCompile(`^(pkt\.hardware|hex\(pkt6\.duid\)) == '([0-9a-f:]+)'$`)

// Test returns the expression that is true for each of ids. reason must have no line break.
func Test(ids []Identifier, reason string) string {
	var parts []string
	for _, id := range ids {
		parts = append(parts, id.comparison())
	}
	if reason == "" {
		return strings.Join(parts, " || ")
	}
	return strings.Join(parts, " || ") + reasonMark + " " + reason
}

// Read returns the identifiers that a class blocks, and the reason. It returns no identifiers for a class of
// the user, and for a block whose test was given another form.
func Read(c *config.Class) (ids []Identifier, reason string) {
	if !c.Ignore || !strings.HasPrefix(c.Name, Prefix) {
		return nil, ""
	}
	test, reason, _ := strings.Cut(strings.TrimSpace(c.Test), reasonMark)
	if strings.Contains(reason, "\n") { // The expression continues after the comment.
		return nil, ""
	}
	for part := range strings.SplitSeq(test, " || ") {
		match := comparison.FindStringSubmatch(part)
		if match == nil {
			return nil, ""
		}
		octets, err := option.ParseHex(match[2])
		id := Identifier{IsDUID: strings.HasPrefix(match[1], "hex"), Value: string(octets)}
		if err != nil || id.comparison() != part {
			return nil, ""
		}
		ids = append(ids, id)
	}
	return ids, strings.TrimSpace(reason)
}

// Is reports whether a class blocks one device.
func Is(c *config.Class) bool {
	ids, _ := Read(c)
	return len(ids) > 0
}

// All returns the identifiers that the classes of c block.
func All(c *config.Config) map[Identifier]bool {
	all := map[Identifier]bool{}
	for i := range c.Classes {
		ids, _ := Read(&c.Classes[i])
		for _, id := range ids {
			all[id] = true
		}
	}
	return all
}
