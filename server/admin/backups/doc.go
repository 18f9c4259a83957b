// Package backups implements BackupService.
//
// This package is a shell.
package backups
