// Package humanize formats lists, counts and durations for people, and truncates text.
//
// This package is pure.
package humanize
