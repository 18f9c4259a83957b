// Package access holds the replicated data about users of the admin API: accounts, their tokens, and the
// audit trail of their changes. It stores only hashes of secrets.
//
// This package is pure.
package access
