package humanize

import (
	"slices"
	"strings"
)

// Each returns the text of each item, or nil for an empty list.
func Each[T any](items []T, text func(T) string) []string {
	words := slices.Grow([]string(nil), len(items))
	for _, item := range items {
		words = append(words, text(item))
	}
	return words
}

// Commas joins the texts of items as in "a, b, c".
func Commas[T any](items []T, text func(T) string) string {
	return strings.Join(Each(items, text), ", ")
}

// List joins words as in "a, b and c".
func List(words []string, conjunction string) string {
	if n := len(words); n > 1 {
		return strings.Join(words[:n-1], ", ") + " " + conjunction + " " + words[n-1]
	}
	return strings.Join(words, "")
}

// Plural returns one if n is 1, and otherwise many.
func Plural(n int, one, many string) string {
	if n == 1 {
		return one
	}
	return many
}
