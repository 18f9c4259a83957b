// Package option defines the DHCPv4 options: their codes and names, the types of their values, and the spaces
// of their sub-options (RFC 2132 and later RFCs). It converts configured values to octets and back.
//
// registry.go is the single table from which code, files and documents are derived. Then read type.go for the
// types, value.go for values and space.go for sub-options.
//
// This package is pure.
package option
