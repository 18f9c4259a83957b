// Package leases implements LeaseService: lists, history, import, release and forced renewal.
//
// LEASE-ENDS is the last column of "dhcpctl lease list", so that the other columns keep their positions for
// scripts.
//
// This package is a shell.
package leases
