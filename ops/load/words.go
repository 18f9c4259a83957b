package load

import (
	"net"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/insomniacslk/dhcp/rfc1035label"

	"port67/internal/humanize"
)

// FormatOption formats the value of an option as in a configuration file, using the clients' library. It returns ""
// if the library does not know the option's format, or the value does not match the format.
func FormatOption(code uint8, data []byte) string {
	c, o := dhcpv4.GenericOptionCode(code), dhcpv4.Options{code: data}
	switch code {
	case 1, 16, 28, 32, 50, 54: // one address
		if a := dhcpv4.GetIP(c, o); a != nil {
			return a.String()
		}
	case 3, 4, 5, 6, 7, 8, 9, 10, 11, 41, 42, 44, 45, 48, 49, 65, 68, 69, 70, 71, 72, 73, 74, 75, 76, 85, 150:
		return joined(dhcpv4.GetIPs(c, o), net.IP.String)
	case 12, 14, 15, 17, 18, 40, 47, 56, 60, 64, 66, 67, 86, 87, 100, 101, 114:
		return printable(dhcpv4.GetString(c, o))
	case 13, 22, 26, 57:
		if n, err := dhcpv4.GetUint16(c, o); err == nil {
			return strconv.Itoa(int(n))
		}
	case 24, 35, 38, 51, 58, 59, 108:
		var span dhcpv4.Duration
		if span.FromBytes(data) == nil {
			return strconv.Itoa(int(time.Duration(span) / time.Second))
		}
	case 119:
		if names, err := rfc1035label.FromBytes(data); err == nil {
			return joined(names.Labels, printable)
		}
	case 121, 249:
		var routes dhcpv4.Routes
		if routes.FromBytes(data) == nil {
			return joined(routes, func(r *dhcpv4.Route) string { return r.Dest.String() + " via " + r.Router.String() })
		}
	}
	return ""
}

// joined formats the elements of list in one line. It returns "" if any element cannot be formatted.
func joined[T any](list []T, word func(T) string) string {
	words := humanize.Each(list, word)
	if slices.Contains(words, "") {
		return ""
	}
	return strings.Join(words, ", ")
}

// printable returns s if it is printable, and otherwise "".
func printable(s string) string {
	if !utf8.ValidString(s) || strings.ContainsFunc(s, unicode.IsControl) {
		return ""
	}
	return s
}
