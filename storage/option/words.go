package option

import (
	"fmt"
	"strings"
)

// ParseBool reads the common words for yes and no, in upper or lower case.
func ParseBool(s string) (bool, error) {
	switch strings.ToLower(strings.TrimSpace(s)) {
	case "true", "on", "yes", "1":
		return true, nil
	case "false", "off", "no", "0":
		return false, nil
	}
	return false, fmt.Errorf("%q is neither on nor off", s)
}

// Suggest returns " (did you mean NAME?)" with the name closest to word, or "" if no name is close. A name is
// close if about one letter in three differs, or if word is the first part of a hyphenated name.
func Suggest(word string, names []string) string {
	best, distance := "", (len(word)+4)/3
	for _, n := range names {
		if d := EditDistance(word, n); d < distance {
			best, distance = n, d
		}
	}
	for _, n := range names {
		if best == "" && strings.HasPrefix(n, word+"-") {
			best = n
		}
	}
	if best == "" {
		return ""
	}
	return " (did you mean " + best + "?)"
}

// EditDistance returns the number of octets to insert, delete or replace to turn a into b. Words of more than
// 64 octets are treated as far from every word.
func EditDistance(a, b string) int {
	if len(a) > 64 || len(b) > 64 {
		return 64
	}
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1
		for j := range len(b) {
			d := diagonal
			if a[i] != b[j] {
				d = 1 + min(diagonal, row[j], row[j+1])
			}
			diagonal, row[j+1] = row[j+1], d
		}
	}
	return row[len(b)]
}
