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
	"delete_parts":      "part",
	"order_by":          "sort",

	"options.domain-name-servers": "dns-server",
	"options.routers":             "router",
}

// The beginnings of a field that name the object of a command.
var (
	ofMessage = regexp.MustCompile(`^(reservation|account|edits\[\d+\]\.subnet)\.`)
	ofSubnet  = regexp.MustCompile(`^subnets\[\d+\]\.`)
)

// fieldOrQuote matches a name with underscores, or a quoted text, which is the user's.
var fieldOrQuote = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|[\w./:=-]*_[\w./=-]*\w`)

// withFlags returns the text of a node's error with the flags of c in place of the fields of the request that
// they set. c may be nil.
func withFlags(text string, violations []*errdetails.BadRequest_FieldViolation, c *cobra.Command) string {
	if c == nil {
		return text
	}
	path, _, _ := strings.Cut(text, ": ")
	isField := ofSubnet.MatchString(path)
	for _, v := range violations {
		isField = isField || v.GetField() == path
	}
	if flag, ok := flagOf(path, c); ok && isField {
		text = flag + text[len(path):]
	} else if isField && isArgument(path) {
		text = strings.TrimPrefix(text, path+": ")
	}
	return fieldOrQuote.ReplaceAllStringFunc(text, func(word string) string {
		if flag, ok := flagOf(word, c); ok {
			return flag
		}
		return word
	})
}

// isArgument reports whether commands take a field as an argument, so that its name would only confuse.
func isArgument(field string) bool {
	return field == "key" || field == "devices" || field == "account.name" ||
		strings.HasSuffix(field, "].subnet.prefix")
}

// flagOf returns the flag of c that sets a field, such as --client-id for reservation.client_id[0]. The flag
// of a list has the singular name.
func flagOf(field string, c *cobra.Command) (string, bool) {
	if rest := ofSubnet.ReplaceAllString(field, ""); c.HasParent() && c.Parent().Name() == "subnet" {
		field = rest
	}
	field, _, _ = strings.Cut(ofMessage.ReplaceAllString(field, ""), "[")
	if option, ok := strings.CutPrefix(field, "options."); ok && c.LocalFlags().Lookup("option") != nil {
		if flag := flagsOfFields[field]; c.LocalFlags().Lookup(flag) != nil {
			return "--" + flag, true
		}
		return "--option " + option, true
	}
	name := strings.ReplaceAll(field, "_", "-")
	for _, flag := range []string{name, strings.TrimSuffix(name, "s"), flagsOfFields[field]} {
		if c.LocalFlags().Lookup(flag) != nil {
			return "--" + flag, true
		}
	}
	return "", false
}
