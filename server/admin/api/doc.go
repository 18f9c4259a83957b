// Package api holds what all services of the admin API share: the caller, reading and proposing, errors,
// pages, and the view of a lease.
//
// This package is a shell.
package api
