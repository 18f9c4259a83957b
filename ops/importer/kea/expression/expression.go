// Package expression is the former import path of storage/importer/kea/expression.
//
// Deprecated: Use port67/storage/importer/kea/expression.
package expression

import "port67/storage/importer/kea/expression"

// The types of storage/importer/kea/expression.
type (
	Error   = expression.Error
	Phrase  = expression.Term
	Speaker = expression.Translator
)

// The functions of storage/importer/kea/expression.
var (
	ASCII        = expression.ASCII
	BytesLiteral = expression.BytesLiteral
	TextLiteral  = expression.TextLiteral
	Octets       = expression.Octets
)
