// Package leases implements LeaseService: lists, history, import, release and forced renewal.
//
// This package is a shell.
package leases
