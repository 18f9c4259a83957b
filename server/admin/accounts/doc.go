// Package accounts implements AccessService: accounts, logins, API tokens and the audit trail.
//
// This package is a shell.
package accounts
