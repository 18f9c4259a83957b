// Package dnsmasq is the former import path of storage/importer/dnsmasq.
//
// Deprecated: Use port67/storage/importer/dnsmasq.
package dnsmasq

import "port67/storage/importer/dnsmasq"

// Sources is another name of dnsmasq.Sources.
type Sources = dnsmasq.Sources

// The functions of storage/importer/dnsmasq.
var (
	Import     = dnsmasq.Import
	ReadLeases = dnsmasq.ReadLeases
)
