package importer

import (
	"net/netip"
	"slices"
	"strings"
)

// Host is a host as the source file declares it, whether or not it was imported.
type Host struct {
	Place
	Name        string
	Identifiers []string // in the notation of Kea's files; empty while the host awaits discovery
	// ByName is set if the old server recognizes the host by the name that the host sends.
	ByName    bool
	Addresses []string // addresses, delegated prefixes, and the words that could not be converted to either
	Parts     []Place  // the statements that give the identifiers and the addresses
}

// Lost reports whether no part of a host was imported.
func (r *Report) Lost(h *Host) bool {
	came, counted := r.had[Reservation][positionOf(h.Place)]
	return counted && !came
}

// Site describes the surroundings of a configuration that is followed on the old server's host. The zero Site
// is for a single import.
type Site struct {
	// InPlace is set if the files are where the old server reads them, so that no copy stands in for a missing
	// include.
	InPlace bool
	// Subnets holds the subnets that are declared outside the files.
	Subnets []netip.Prefix
}

// ForStray returns the remedy for an address outside all subnets. inFile says how to add a subnet to the old
// server's file.
func (s Site) ForStray(inFile string) string {
	if s.InPlace {
		inFile += ", or declare the subnet in the site file"
	}
	return inFile + ", or correct the address"
}

// Borrow returns the subnets of the site that hosts need for their addresses, and records them in r. The
// importer adds them as subnets without ranges. A subnet that overlaps a declared subnet is not borrowed.
func (r *Report) Borrow(site Site, declared []netip.Prefix, addresses []netip.Addr) (out []netip.Prefix) {
	addresses = slices.SortedFunc(slices.Values(addresses), netip.Addr.Compare)
	for _, p := range site.Subnets {
		i, _ := slices.BinarySearchFunc(addresses, p.Addr(), netip.Addr.Compare)
		needed := i < len(addresses) && p.Contains(addresses[i])
		if needed && !slices.ContainsFunc(declared, p.Overlaps) && !slices.Contains(out, p) {
			out = append(out, p)
		}
	}
	r.Borrowed = append(r.Borrowed, out...)
	return out
}

// ResemblesAddress reports whether a word is more likely meant as an IPv4 address than as a host name.
func ResemblesAddress(word string) bool {
	isNumber := func(s string) bool { return s != "" && strings.Trim(s, "0123456789") == "" }
	labels := strings.Split(strings.TrimRight(word, "."), ".")
	numbers := 0
	for _, label := range labels {
		if isNumber(label) {
			numbers++
		}
	}
	atEdge := isNumber(labels[0]) || isNumber(labels[len(labels)-1])
	isDotted := strings.Contains(word, ".") && !strings.Contains(word, ":")
	return isDotted && atEdge && numbers >= min(2, len(labels))
}
