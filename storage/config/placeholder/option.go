// Package placeholder has the rules for the places in which a placeholder can stand: the addresses of an
// option, and the commands of a script (design/boot.md#templates).
//
// A node never quotes a value, because a script may rely on its words. It refuses a value that could add a
// command at the place of the placeholder. The rule depends on the language and on the quotes at that place,
// because one list for all languages would refuse ordinary names, such as "db1 (rack 12)". If the language is
// unknown, the node refuses the operators of a shell. A value can still add arguments, so an editor of labels
// controls the kernel's command line if a script puts a label there. Options have a length and no syntax, so
// they need no such rule.
//
// An address has no room for a placeholder, so the stored option has 0.110.111.100 or 100::6e6f:6465 in the
// place of {{node}}. No server can have these addresses.
//
// This package is pure.
package placeholder

import (
	"errors"
	"regexp"
	"slices"
	"strings"

	"port67/storage/option"
)

// A template is stored in wire format, where an address has no room for a text. So these addresses stand for
// {{node}}. No server can have them (RFC 1122 §3.2.1.3, RFC 6666).
const (
	Node4 = "0.110.111.100"
	Node6 = "100::6e6f:6465"

	node = "{{node}}"
)

// lastNode matches {{node}} as the last word of a text, which is the place of the router in a route.
var lastNode = regexp.MustCompile(`(^| )\{\{\s*node\s*\}\}$`)

// StoreNode calls store with the value of a template. If store fails, {{node}} may be in the place of an
// address, so StoreNode tries again with standIn, which is Node4 or Node6.
func StoreNode(v any, standIn string, store func(any) error) error {
	if store(v) == nil {
		return nil
	}
	v, _ = MapTexts(v, func(s string) (string, error) {
		return lastNode.ReplaceAllString(s, "${1}"+standIn), nil
	})
	if err := store(v); err != nil {
		return errors.New(strings.ReplaceAll(err.Error(), standIn, node))
	}
	return nil
}

// ShowNode reverses StoreNode, and reports whether v contains standIn.
func ShowNode(v any, standIn string) (shown any, found bool) {
	shown, _ = MapTexts(v, func(s string) (string, error) {
		if before, is := strings.CutSuffix(s, standIn); is && (before == "" || strings.HasSuffix(before, " ")) {
			s, found = before+node, true
		}
		return s, nil
	})
	return shown, found
}

// MapTexts returns an option's value with f applied to each of its texts.
func MapTexts(v any, f func(string) (string, error)) (_ any, err error) {
	switch v := v.(type) {
	case string:
		return f(v)
	case []any:
		out := slices.Clone(v)
		for i := 0; i < len(out) && err == nil; i++ {
			out[i], err = MapTexts(out[i], f)
		}
		return out, err
	case option.Mapping:
		out := slices.Clone(v)
		for i := 0; i < len(out) && err == nil; i++ {
			out[i].Value, err = MapTexts(out[i].Value, f)
		}
		return out, err
	}
	return v, nil
}
