package access

import (
	"encoding/hex"
	"net/netip"
	"slices"
	"strings"

	"port67/storage/lease"
)

// Role is a set of permissions. A higher role includes all lower roles.
type Role uint8

// The roles. The numbers are stored in the log and are never reused.
const (
	Nobody        Role = 0
	Viewer        Role = 1 // may read
	Operator      Role = 2 // may also act on leases and nodes
	Editor        Role = 3 // may also change the configuration and reservations
	Administrator Role = 4 // may do everything
)

// String returns the name of r.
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

// FirstAdministrator is the name in the certificate that a new cluster creates. The certificate has the
// rights of the account with this name, or all rights if there is no such account.
const FirstAdministrator = "first"

// Account is a person or a program that may call the admin API.
type Account struct {
	Name string
	Role Role
	// Subnets restricts the account to changing leases and reservations in these subnets, and its Parts. If it
	// is empty, there is no restriction.
	Subnets []netip.Prefix
	// Parts are the parts of the configuration that a restricted editor may write (level 12).
	Parts []string
	// Password is the password hash, in the encoding that its writer chose. If it is empty, the account
	// cannot log in with a password.
	Password string
	Disabled bool
	// Version counts the changes of the account, starting at 1. The log sets it.
	Version uint64
}

const (
	nameLenMax  = 64
	subnetsMax  = 256
	passwordMax = 512
)

// wrong returns why the account is invalid, or "" if it is valid.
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
	case len(a.Parts) > 0 && len(a.Subnets) == 0:
		return "only an account that is restricted to subnets can have parts: give its subnets, or no parts"
	case len(a.Parts) > subnetsMax || slices.ContainsFunc(a.Parts, func(p string) bool { return !ValidName(p) }):
		return "more than 256 parts, or a part with an invalid name"
	case len(a.Password) > passwordMax:
		return "the password hash is too long"
	}
	return ""
}

// ValidName reports whether name is a valid account name.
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

// Administers reports whether the account may make every call.
func (a *Account) Administers() bool {
	return a.Role == Administrator && len(a.Subnets) == 0 && !a.Disabled
}

// CommonParts returns the parts that both a and somebody with these subnets and parts may write. It is empty
// if neither is restricted.
func (a *Account) CommonParts(subnets []netip.Prefix, parts []string) []string {
	switch {
	case len(subnets) == 0:
		return a.Parts
	case len(a.Subnets) == 0:
		return parts
	}
	return slices.DeleteFunc(slices.Clone(parts), func(p string) bool { return !slices.Contains(a.Parts, p) })
}

func (a Account) clone() Account {
	a.Subnets = slices.Clone(a.Subnets)
	a.Parts = slices.Clone(a.Parts)
	return a
}

// Token authenticates an account until it expires. A caller who presents the secret whose SHA-256 is Hash
// acts as the account.
type Token struct {
	Hash    [32]byte
	Account string
	Name    string // the purpose of the token, as its owner describes it
	// Role is the highest role that the token grants. The account's role also limits it.
	Role Role
	// Session is true if a login created the token.
	Session bool
	Created lease.Instant
	Expires lease.Instant
	// Authority is the SHA-256 of the authority's certificate, if Hash is that of a client certificate. It is
	// zero for other tokens, and for certificates from before level 5.
	Authority [32]byte
	// Parent is the Hash of the token that has created the link of this login. The login ends with that token.
	// It is zero for other tokens, and before level 11.
	Parent [32]byte
}

// IsCertificate reports whether t is known to be a client certificate.
func (t *Token) IsCertificate() bool { return t.Authority != [len(t.Authority)]byte{} }

// ID returns an identifier of the token that does not reveal its secret.
func (t *Token) ID() string { return hex.EncodeToString(t.Hash[:idLen]) }

const idLen = 6
