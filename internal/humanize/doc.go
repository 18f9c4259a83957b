// Package humanize turns lists and counts into text for people.
//
// This package is pure.
package humanize
