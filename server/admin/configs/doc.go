// Package configs implements ConfigService: revisions, differences, their effect on clients, and the
// guard against lost updates.
//
// This package is a shell.
package configs
