// Package subnets implements SubnetService: subnets, pools, their usage, and edits of their text.
//
// This package is a shell.
package subnets
