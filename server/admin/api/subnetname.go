package api

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"port67/internal/humanize"
	"port67/internal/textfile"
	adminv1 "port67/proto/admin/v1"
	"port67/server/diag/search"
	"port67/storage/config"
)

// CandidatesMax is the maximum number of candidates that an error lists.
const CandidatesMax = 10

// Candidates joins the first CandidatesMax items for an error.
func Candidates[T any](all []T, words func(T) string) string {
	list := humanize.Commas(all[:min(len(all), CandidatesMax)], words)
	if len(all) > CandidatesMax {
		list += " and more"
	}
	return list
}

// IsName reports whether the value of a field for a subnet is a name. A wrong prefix that begins with an
// address is not a name, so that ParsePrefix reports its mistake.
func IsName(value string) bool {
	first, length, _ := strings.Cut(textfile.Trim(value), "/")
	_, err := netip.ParseAddr(first)
	return value != "" && (err != nil || strings.Trim(length, "0123456789") != "")
}

// SubnetNamed returns the prefix of the subnet with this name. family chooses among subnets that share the
// name. The error lists the candidates. c may be nil.
func SubnetNamed(c *config.Compiled, name string, family adminv1.AddressFamily) (netip.Prefix, error) {
	var all, found []*config.CompiledSubnet
	if c != nil {
		all, found = c.Subnets(), search.Subnets(c, name)
	}
	if fitting := slices.DeleteFunc(slices.Clone(found), func(s *config.CompiledSubnet) bool {
		return s.Prefix.Addr().Is6() != (family == adminv1.AddressFamily_ADDRESS_FAMILY_IPV6)
	}); family != adminv1.AddressFamily_ADDRESS_FAMILY_UNSPECIFIED && len(fitting) > 0 {
		found = fitting
	}
	switch {
	case len(found) == 1:
		return found[0].Prefix, nil
	case len(found) > 1:
		return netip.Prefix{}, fmt.Errorf("%.80q is the name of %d subnets: use one of %s", name, len(found),
			Candidates(found, describeSubnet))
	}
	remedy := "use the form 10.67.0.0/16"
	if near := nearest(all, name); len(near) > 0 {
		remedy = "use one of " + Candidates(near, describeSubnet)
	}
	return netip.Prefix{}, fmt.Errorf("%.80q is not a prefix or the name of a subnet: %s", name, remedy)
}

// nearest returns the subnets whose names contain the longest possible beginning of name, or else all.
func nearest(all []*config.CompiledSubnet, name string) []*config.CompiledSubnet {
	const least, most = 2, 32 // characters
	names := humanize.Each(all, func(s *config.CompiledSubnet) string { return search.Fold(s.Name) })
	letters := []rune(search.Fold(name))
	for n := min(len(letters), most); n >= least; n-- {
		var near []*config.CompiledSubnet
		part := string(letters[:n])
		for i, s := range all {
			if strings.Contains(names[i], part) {
				near = append(near, s)
			}
		}
		if len(near) > 0 {
			return near
		}
	}
	return all
}

func describeSubnet(s *config.CompiledSubnet) string {
	if s.Name == "" {
		return s.Prefix.String()
	}
	return s.Prefix.String() + " (" + s.Name + ")"
}
