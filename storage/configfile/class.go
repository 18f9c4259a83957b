package configfile

import (
	"strings"

	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/token"

	"port67/storage/config"
)

// Check is an additional validation of a Config, for rules that need code outside this package and Validate.
type Check func(*config.Config) []config.Problem

// insideOf returns the position at which the text of a scalar begins. It returns false if the text does not
// appear verbatim on one line of the file, because columns within it are then meaningless.
func insideOf(n ast.Node, text string) (position, bool) {
	if strings.Contains(text, "\n") {
		return position{}, false
	}
	if l, ok := n.(*ast.LiteralNode); ok && l.Value != nil && l.Start != nil {
		origin := strings.Trim(l.Value.Token.Origin, "\n")
		indent := strings.Index(origin, text)
		return position{positionOf(l.Start).line + 1, indent + 1}, indent >= 0
	}
	s, ok := n.(*ast.StringNode)
	if !ok {
		return position{}, false
	}
	at := positionOf(s.GetToken())
	switch s.Token.Type {
	case token.StringType:
	case token.SingleQuoteType, token.DoubleQuoteType:
		at.column++
	default:
		return position{}, false
	}
	return at, strings.Contains(s.Token.Origin, text)
}
