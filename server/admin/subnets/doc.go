// Package subnets implements SubnetService: subnets, pools, their usage, and edits of their text.
//
// The usage forecast of a subnet does not use the journal, because grace periods and quarantines fill a pool
// without events.
//
// This package is a shell.
package subnets
