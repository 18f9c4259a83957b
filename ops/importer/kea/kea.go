// Package kea is the former import path of storage/importer/kea.
//
// Deprecated: Use port67/storage/importer/kea.
package kea

import "port67/storage/importer/kea"

// The types of storage/importer/kea.
type (
	Imported    = kea.Imported
	File        = kea.File
	Sources     = kea.Sources
	Said        = kea.ForeignConfig
	Check       = kea.Check
	Lease       = kea.Lease
	Leases      = kea.Leases
	LeaseWriter = kea.LeaseWriter
	SyntaxError = kea.SyntaxError
	Open        = kea.Open
)

// ServerDUIDFile is another name of kea.ServerDUIDFile.
const ServerDUIDFile = kea.ServerDUIDFile

// The functions of storage/importer/kea.
var (
	Import         = kea.Import
	ImportFrom     = kea.ImportFrom
	Translate      = kea.Translate
	TranslateBoth  = kea.TranslateBoth
	LeaseFiles     = kea.LeaseFiles
	NewLeaseWriter = kea.NewLeaseWriter
)
