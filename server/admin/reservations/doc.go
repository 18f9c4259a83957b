// Package reservations implements ReservationService. A reservation is in the configuration file, or it is
// a record, which is changed individually through the log (design/clients.md). The package also
// implements SourceService, and makes records follow the tables of inventories (source*.go).
//
// This package is a shell.
package reservations
