// Package microsoft is the former import path of storage/importer/microsoft.
//
// Deprecated: Use port67/storage/importer/microsoft.
package microsoft

import "port67/storage/importer/microsoft"

// The functions of storage/importer/microsoft.
var (
	Import     = microsoft.Import
	ReadLeases = microsoft.ReadLeases
)
