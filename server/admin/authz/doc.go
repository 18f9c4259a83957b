// Package authz defines the permissions that each method of the admin API requires. It also checks passwords,
// generates token secrets, throttles password guessing, and limits the number of connections.
//
// This package is a shell.
package authz
