// Package shellquote quotes the arguments of commands that the product prints for an operator to type.
//
// This package is a shell.
package shellquote

import (
	"regexp"
	"strings"
)

// plain matches words that have no special meaning to a shell.
var plain = regexp.MustCompile(`^[\w@%+=:,./-]+$`)

// Quote quotes a word for a POSIX shell, if necessary.
func Quote(word string) string {
	if plain.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
