// Package lint contains tests of the repository itself: the layers, the rules for pure packages, the
// size limits, and the style of comments and texts. It has no code apart from these tests.
//
// This package is test machinery.
package lint
