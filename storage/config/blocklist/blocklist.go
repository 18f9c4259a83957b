// Package blocklist writes and reads the classes that block one device, or one vendor prefix, each.
//
// A block is a class with "ignore: on", so every release enforces it, and it has the preview, history and
// rollback of every change. The node writes the class (DraftDeviceBlock), and dhcpctl and the console only
// apply the text. The importer for Windows writes the same classes for a deny list.
//
// Each device has a class of its own. One list would reach the size limit of an expression at about 200
// devices. The tests have forms that the index of package classify finds, so the number of blocks does not
// affect the cost of a message.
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
	"fmt"
	"slices"
	"strings"
	"unicode"

	"port67/storage/config"
)

const (
	// Prefix begins the name of a class that blocks a device.
	Prefix = "blocked-"
	// ReasonMax is the maximum number of characters of a reason.
	ReasonMax = 200

	// reasonMark begins the comment of an expression, which ends with the line.
	reasonMark = " //"
	// orMark separates the comparisons of a test.
	orMark = " || "
	// nameDigitsMax is the maximum number of hex digits in the name of a class, which a DUID can exceed.
	nameDigitsMax = 40
)

// Test returns the expression that is true for each of ids. A vendor prefix must be the only identifier.
// reason must be a result of CleanReason.
func Test(ids []Identifier, reason string) string {
	var parts []string
	for _, id := range ids {
		parts = append(parts, id.comparison())
	}
	if reason == "" {
		return strings.Join(parts, orMark)
	}
	return strings.Join(parts, orMark) + reasonMark + " " + reason
}

// CleanReason returns a reason on one line, so that it cannot end its comment. It straightens the curly
// quotes and replaces the invisible characters that cause a warning in an expression.
func CleanReason(text string) string {
	text = strings.NewReplacer("“", `"`, "”", `"`, "„", `"`, "‘", "'").Replace(text)
	return strings.Join(strings.FieldsFunc(text, func(r rune) bool {
		return unicode.IsSpace(r) || unicode.IsControl(r) || r == '\u200b' || r == '\ufeff'
	}), " ")
}

// Names holds the names of classes that are in use.
type Names map[string]bool

// NamesIn returns the names of the classes of c.
func NamesIn(c *config.Config) Names {
	names := make(Names, len(c.Classes))
	for i := range c.Classes {
		names[c.Classes[i].Name] = true
	}
	return names
}

// Take returns base, with a number if that name is in use, and marks the result as used.
func (n Names) Take(base string) string {
	name := base
	for i := 2; n[name]; i++ {
		name = fmt.Sprint(base, "-", i)
	}
	n[name] = true
	return name
}

// NewClass returns the class that blocks id, with a name that it takes from n. reason is as in Test.
func (n Names) NewClass(id Identifier, reason string) config.Class {
	digits := hex.EncodeToString([]byte(id.Value))
	return config.Class{
		Name:   n.Take(Prefix + digits[:min(len(digits), nameDigitsMax)]),
		Test:   Test([]Identifier{id}, reason),
		Ignore: true,
	}
}

// Read returns the identifiers that a class blocks, and the reason. It returns no identifiers for a class of
// the user, and for a block whose test was given another form.
func Read(c *config.Class) (ids []Identifier, reason string) {
	if !c.Ignore || !strings.HasPrefix(c.Name, Prefix) || c.Part != "" { // A block applies on all links.
		return nil, ""
	}
	test, reason, _ := strings.Cut(strings.TrimSpace(c.Test), reasonMark)
	if strings.Contains(reason, "\n") { // The expression continues after the comment.
		return nil, ""
	}
	for part := range strings.SplitSeq(test, orMark) {
		id, ok := identifierOf(part)
		if !ok || id.IsPrefix && part != test {
			return nil, ""
		}
		ids = append(ids, id)
	}
	return ids, strings.TrimSpace(reason)
}

// Is reports whether a class is a block.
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

// HasAny reports whether c blocks one of ids. For a single question it is much faster than All, because it
// reads only the classes that contain one of the comparisons.
func HasAny(c *config.Config, ids []Identifier) bool {
	var wanted []string
	for _, id := range ids {
		wanted = append(wanted, id.comparison())
	}
	for i := range c.Classes {
		test, _, _ := strings.Cut(strings.TrimSpace(c.Classes[i].Test), reasonMark)
		for part := range strings.SplitSeq(test, orMark) {
			if slices.Contains(wanted, part) && Is(&c.Classes[i]) {
				return true
			}
		}
	}
	return false
}
