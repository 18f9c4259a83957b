package access

import (
	"bytes"
	"crypto/sha256"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// SetVersions gives all accounts one version. A restore uses it, so that no lost version is repeated.
func (b *Book) SetVersions(version uint64) {
	b.accounts = b.Accounts()
	for i := range b.accounts {
		b.accounts[i].Version = version
	}
}

// EndLogins ends all logins but the one with the hash kept.
func (b *Book) EndLogins(kept [sha256.Size]byte) {
	b.end(func(t *Token) bool { return t.Session && t.Hash != kept })
}

// KeepWithdrawn removes from b the rights and credentials that a later state of b lacks. It adds nothing,
// because the later changes may be the reason for a restore. A deleted account stays, but is disabled.
func (b *Book) KeepWithdrawn(later *Book) {
	b.end(func(t *Token) bool {
		_, kept := later.findToken(t.Hash)
		return !kept
	})
	b.accounts = b.Accounts()
	for i := range b.accounts {
		a := &b.accounts[i]
		if now, kept := later.Account(a.Name); kept {
			a.limitTo(&now)
		} else {
			a.Disabled = true
		}
	}
}

// limitTo removes from a the rights and the password that later lacks.
func (a *Account) limitTo(later *Account) {
	a.Disabled = a.Disabled || later.Disabled
	a.Role = min(a.Role, later.Role)
	if a.Password != later.Password {
		a.Password = ""
	}
	if len(later.Subnets) == 0 {
		return
	}
	a.Parts = later.CommonParts(a.Subnets, a.Parts)
	common := slices.DeleteFunc(slices.Concat(a.Subnets, later.Subnets), func(p netip.Prefix) bool {
		return !a.covers(p) || !later.covers(p)
	})
	if len(common) == 0 { // An empty list would allow all subnets.
		a.Disabled = true
		a.Parts = nil
		return
	}
	slices.SortFunc(common, netip.Prefix.Compare)
	common = slices.Compact(common)
	a.Subnets = common[:min(len(common), subnetsMax)]
}

// covers reports whether the subnets of a permit changes in all of p.
func (a *Account) covers(p netip.Prefix) bool {
	return len(a.Subnets) == 0 || slices.ContainsFunc(a.Subnets, func(q netip.Prefix) bool {
		return q.Bits() <= p.Bits() && q.Contains(p.Addr())
	})
}

// Credentials is a set of tokens, passwords and accounts for single sign-on, as sorted hashes. A password
// leaves the set when it is set anew, because its stored hash is salted.
type Credentials [][sha256.Size]byte

func passwordKey(a *Account) [sha256.Size]byte {
	return sha256.Sum256([]byte("password " + a.Password))
}
func signOnKey(a *Account) [sha256.Size]byte { return sha256.Sum256([]byte("account " + a.Name)) }

// AdminCertificate returns the hash that stands for admin.crt among credentials, because it is no token.
func AdminCertificate() [sha256.Size]byte { return sha256.Sum256([]byte("admin.crt")) }

func compareHashes(a, b [sha256.Size]byte) int { return bytes.Compare(a[:], b[:]) }

// Credentials returns the credentials that give at least the role.
func (b *Book) Credentials(least Role) (c Credentials) {
	for i := range b.accounts {
		a := &b.accounts[i]
		if a.Role < least {
			continue
		}
		c = append(c, signOnKey(a))
		if a.Password != "" {
			c = append(c, passwordKey(a))
		}
	}
	for i := range b.tokens {
		t := &b.tokens[i]
		if a, _ := b.Account(t.Account); min(a.Role, t.Role) >= least {
			c = append(c, t.Hash)
		}
	}
	slices.SortFunc(c, compareHashes)
	return c
}

func (c Credentials) has(key [sha256.Size]byte) bool {
	_, found := slices.BinarySearchFunc(c, key, compareHashes)
	return found
}

// AllBut returns c with admin.crt, and without the credential that has the hash kept.
func (c Credentials) AllBut(kept [sha256.Size]byte) Credentials {
	all := append(slices.Clone(c), AdminCertificate())
	slices.SortFunc(all, compareHashes)
	return slices.DeleteFunc(all, func(hash [sha256.Size]byte) bool { return hash == kept })
}

// HasAdminCertificate reports whether admin.crt is in c.
func (c Credentials) HasAdminCertificate() bool { return c.has(AdminCertificate()) }

// HasToken reports whether t is in c.
func (c Credentials) HasToken(t *Token) bool { return c.has(t.Hash) }

// HasPassword reports whether the current password of a is in c.
func (c Credentials) HasPassword(a *Account) bool { return c.has(passwordKey(a)) }

// HasSignOn reports whether single sign-on as a is in c.
func (c Credentials) HasSignOn(a *Account) bool { return c.has(signOnKey(a)) }

// Describe lists the credentials of the enabled accounts of b, with one text for each account. inside has
// those that are in c, and outside has all others.
func (c Credentials) Describe(b *Book) (inside, outside []string) {
	if c.HasAdminCertificate() {
		inside = append(inside, "admin.crt")
	}
	for i := range b.accounts {
		a := &b.accounts[i]
		if a.Disabled {
			continue
		}
		words := map[bool][]string{} // by whether they are in c
		add := func(has bool, word string) { words[has] = append(words[has], word) }
		if a.Password != "" {
			add(c.HasPassword(a), "password")
		}
		for j := range b.tokens {
			if t := &b.tokens[j]; t.Account == a.Name && !t.Session {
				add(c.HasToken(t), t.Describe())
			}
		}
		if len(words[c.HasSignOn(a)]) == 0 && (c.HasSignOn(a) || len(words) == 0) {
			add(c.HasSignOn(a), "single sign-on, if it is set up")
		}
		heading := a.Name + " (" + a.Role.String() + "): "
		if len(words[true]) > 0 {
			inside = append(inside, heading+strings.Join(words[true], ", "))
		}
		if len(words[false]) > 0 {
			outside = append(outside, heading+strings.Join(words[false], ", "))
		}
	}
	return inside, outside
}

// Describe names t by its ID and its purpose.
func (t *Token) Describe() string {
	if t.Name == "" {
		return "token " + t.ID()
	}
	return "token " + t.ID() + " " + strconv.Quote(t.Name)
}
