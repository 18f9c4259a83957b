// Package wallclock provides the system's clock and timers.
//
// This package is a shell.
package wallclock
