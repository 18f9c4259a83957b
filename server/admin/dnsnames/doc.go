// Package dnsnames implements NameService: the names of clients, zones and their keys.
//
// This package is a shell.
package dnsnames
