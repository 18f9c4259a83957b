// Package spreadsheet is the former import path of server/spreadsheet.
//
// Deprecated: Use port67/server/spreadsheet.
package spreadsheet

import "port67/server/spreadsheet"

// The types of server/spreadsheet.
type (
	Column  = spreadsheet.Column
	Table   = spreadsheet.Table
	Row     = spreadsheet.Row
	Problem = spreadsheet.Problem
)

// RowsMax is another name of spreadsheet.RowsMax.
const RowsMax = spreadsheet.RowsMax

// The functions of server/spreadsheet.
var (
	Take  = spreadsheet.Take
	Read  = spreadsheet.Read
	Write = spreadsheet.Write
)
