package access

import (
	"encoding/hex"
	"net/netip"
	"slices"
	"strings"

	"port67/storage/lease"
)

// Role is what somebody may do. A higher one may do all that the lower ones may.
type Role uint8

// The roles. The numbers stand in the log and are never reused.
const (
	Nobody        Role = 0
	Viewer        Role = 1 // reads
	Operator      Role = 2 // acts on leases and nodes, too
	Editor        Role = 3 // changes configuration and reservations, too
	Administrator Role = 4 // everything
)

// String returns the word of r.
func (r Role) String() string {
	switch r {
	case Viewer:
		return "viewer"
	case Operator:
		return "operator"
	case Editor:
		return "editor"
	case Administrator:
		return "administrator"
	}
	return "nobody"
}

// Account is a person or a program that may call.
type Account struct {
	Name string
	Role Role
	// Subnets are where it may change leases and reservations, and nothing else then; empty: no such limit.
	Subnets []netip.Prefix
	// Password is what a password is checked against, as its writer encodes it; empty: none opens this account.
	Password string
	Disabled bool
	// Version counts the changes of the account, from 1. The log sets it.
	Version uint64
}

const (
	nameLenMax  = 64
	subnetsMax  = 256
	passwordMax = 512
)

// wrong says what is wrong with an account, empty if nothing is.
func (a *Account) wrong() string {
	switch {
	case !ValidName(a.Name):
		return "a name must have 1 to 64 letters, digits or any of . _ @ -, and begin with a letter or digit"
	case a.Role < Viewer || a.Role > Administrator:
		return "no such role"
	case slices.ContainsFunc(a.Subnets, func(p netip.Prefix) bool { return !p.IsValid() || p != p.Masked() }):
		return "limited to a prefix that is not a subnet"
	case len(a.Subnets) > subnetsMax:
		return "limited to more than 256 subnets"
	case len(a.Password) > passwordMax:
		return "the password hash is too long"
	}
	return ""
}

// ValidName says whether an account can be called that.
func ValidName(name string) bool {
	for i := range len(name) {
		c := name[i]
		letter := c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9'
		if !letter && (i == 0 || !strings.ContainsRune("._@-", rune(c))) {
			return false
		}
	}
	return name != "" && len(name) <= nameLenMax
}

func (a Account) clone() Account {
	a.Subnets = slices.Clone(a.Subnets)
	return a
}

// Token stands for an account until it expires. Who shows the secret whose SHA-256 is Hash is the account.
type Token struct {
	Hash    [32]byte
	Account string
	Name    string // what it is for, in its owner's words
	// Role is the most that the token may do; the account's role counts as well.
	Role Role
	// Session says that a login made it.
	Session bool
	Created lease.Instant
	Expires lease.Instant
}

// ID is what a token is called where its secret must not be known.
func (t *Token) ID() string { return hex.EncodeToString(t.Hash[:idLen]) }

const idLen = 6
