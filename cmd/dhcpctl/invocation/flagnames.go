package invocation

import (
	"regexp"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
)

// flagsOfFields has the flags whose names do not follow from the fields that they set.
var flagsOfFields = map[string]string{
	"expected_revision": "expect-revision",
	"requested":         "requested-address",
	"duration":          "for",
	"order_by":          "sort",
}

// fieldOrQuote matches a name with underscores, or a quoted text, which is the user's.
var fieldOrQuote = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|[\w./:=-]*_[\w./=-]*\w`)

// withFlags returns the text of a node's error with the flags of c in place of the fields of the request that
// they set. c may be nil.
func withFlags(text string, violations []*errdetails.BadRequest_FieldViolation, c *cobra.Command) string {
	if c == nil {
		return text
	}
	for _, v := range violations {
		if flag, ok := flagOf(v.GetField(), c); ok {
			text = strings.Replace(text, v.GetField()+": "+v.GetDescription(), flag+": "+v.GetDescription(), 1)
		}
	}
	return fieldOrQuote.ReplaceAllStringFunc(text, func(word string) string {
		if flag, ok := flagOf(word, c); ok {
			return flag
		}
		return word
	})
}

// flagOf returns the flag of c that sets a field, such as --client-id for reservation.client_id[0]. The flag
// of a list has the singular name.
func flagOf(field string, c *cobra.Command) (string, bool) {
	field, _, _ = strings.Cut(strings.TrimPrefix(field, "reservation."), "[")
	name := strings.ReplaceAll(field, "_", "-")
	for _, flag := range []string{name, strings.TrimSuffix(name, "s"), flagsOfFields[field]} {
		if c.LocalFlags().Lookup(flag) != nil {
			return "--" + flag, true
		}
	}
	return "", false
}
