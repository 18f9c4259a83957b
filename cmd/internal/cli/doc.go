// Package cli has what both programs show on a terminal: usage texts, and the progress of long tasks.
//
// This package is a shell.
package cli
