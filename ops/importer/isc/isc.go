// Package isc is the former import path of storage/importer/isc.
//
// Deprecated: Use port67/storage/importer/isc.
package isc

import "port67/storage/importer/isc"

// Sources is another name of isc.Sources.
type Sources = isc.Sources

// The functions of storage/importer/isc.
var (
	Import     = isc.Import
	ImportFrom = isc.ImportFrom
	ReadLeases = isc.ReadLeases
)
