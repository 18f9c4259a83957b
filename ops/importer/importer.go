// Package importer is the former import path of storage/importer.
//
// Deprecated: Use port67/storage/importer.
package importer

import "port67/storage/importer"

// The types of storage/importer.
type (
	Kind    = importer.Kind
	Group   = importer.Group
	Verdict = importer.Verdict
	Entry   = importer.Entry
	Report  = importer.Report
	Span    = importer.Span
	Place   = importer.Place
	Form    = importer.Form
	Value   = importer.Value
)

// The constants of storage/importer.
const (
	Subnet      = importer.Subnet
	Range       = importer.Range
	Reservation = importer.Reservation
	Class       = importer.Class
	Option      = importer.Option
	Lease       = importer.Lease
	Imported    = importer.Imported
	Changed     = importer.Changed
	Omitted     = importer.Omitted
	Object      = importer.Object
	List        = importer.List
	Text        = importer.Text
	Number      = importer.Number
	Truth       = importer.Truth
)

// The functions of storage/importer.
var (
	WindowsIdentifier = importer.WindowsIdentifier
	Hostname          = importer.Hostname
	NewText           = importer.NewText
	NewNumber         = importer.NewNumber
	NewTruth          = importer.NewTruth
)
