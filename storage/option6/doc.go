// Package option6 defines the DHCPv6 options: their codes and names, the types of their values, and their
// sub-options (RFC 9915 §21 and IANA's registry). Values have the same syntax as in DHCPv4, and package
// option provides the field types.
//
// registry.go is the single table from which code, files and documents are derived. Then read option6.go.
// vendor.go merges the vendor options of two levels.
//
// This package is pure.
package option6
