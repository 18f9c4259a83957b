// Package cli has the parts of a command line that know nothing about DHCP: usage texts, checks of arguments,
// and the progress of long tasks.
//
// This package is a shell.
package cli
