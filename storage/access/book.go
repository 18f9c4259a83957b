package access

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"port67/storage/lease"
)

const (
	accountsMax = 4096
	tokensMax   = 4096
	// sessionsMax is the maximum number of sessions per account. A further login ends the oldest session.
	sessionsMax = 32
	// PruneLate keeps a token for keptExpired seconds after its expiry if it was valid for at least
	// keptLifetime seconds. A token with a shorter lifetime raises no alarm.
	keptExpired, keptLifetime = 14 * 86400, 7 * 86400
)

// Book holds all accounts and tokens. Its slices are never changed in place, so a copy of a Book is not
// affected by later changes.
type Book struct {
	accounts []Account // sorted by Name
	tokens   []Token   // sorted by Hash
	// first is the earliest expiry of a token, or Never if there are no tokens.
	first lease.Instant
	// firstLate is like first, for the results of keptUntil.
	firstLate lease.Instant
}

// NewBook returns a Book that takes ownership of accounts, sorted by name, and tokens, sorted by hash.
func NewBook(accounts []Account, tokens []Token) Book {
	b := Book{accounts: accounts}
	b.setTokens(tokens)
	return b
}

func (b *Book) setTokens(tokens []Token) {
	b.tokens, b.first, b.firstLate = tokens, lease.Never, lease.Never
	for i := range tokens {
		b.first = min(b.first, tokens[i].Expires)
		b.firstLate = min(b.firstLate, keptUntil(&tokens[i]))
	}
}

func (b *Book) find(name string) (int, bool) {
	return slices.BinarySearchFunc(b.accounts, name, func(a Account, name string) int {
		return cmp.Compare(a.Name, name)
	})
}

func (b *Book) findToken(hash [32]byte) (int, bool) {
	return slices.BinarySearchFunc(b.tokens, hash, func(t Token, h [32]byte) int {
		return bytes.Compare(t.Hash[:], h[:])
	})
}

// Account returns the account with the given name.
func (b *Book) Account(name string) (Account, bool) {
	i, ok := b.find(name)
	if !ok {
		return Account{}, false
	}
	return b.accounts[i].clone(), true
}

// Accounts returns all accounts, sorted by name.
func (b *Book) Accounts() []Account {
	out := slices.Clone(b.accounts)
	for i := range out {
		out[i] = out[i].clone()
	}
	return out
}

// Token returns the token whose secret has the given SHA-256 hash.
func (b *Book) Token(hash [32]byte) (Token, bool) {
	i, ok := b.findToken(hash)
	if !ok {
		return Token{}, false
	}
	return b.tokens[i], true
}

// Tokens returns all tokens, sorted by hash.
func (b *Book) Tokens() []Token { return slices.Clone(b.tokens) }

// Put creates or replaces an account if its current version is expected, which is 0 for a new account. It
// returns the reason for a refusal, or "". Changing the password or disabling the account ends its sessions.
func (b *Book) Put(expected uint64, a Account) string {
	i, there := b.find(a.Name)
	var old Account
	if there {
		old = b.accounts[i]
	}
	switch wrong := a.wrong(); {
	case wrong != "":
		return wrong
	case there && expected == 0:
		return "an account with that name already exists"
	case !there && expected != 0:
		return "the account no longer exists"
	case old.Version != expected:
		return "the account has been changed in the meantime: check it and try again"
	case !there && len(b.accounts) >= accountsMax:
		return "there are too many accounts: delete some"
	}
	a = a.clone()
	a.Version = expected + 1
	b.accounts = slices.Clone(b.accounts)
	if there {
		b.accounts[i] = a
	} else {
		b.accounts = slices.Insert(b.accounts, i, a)
	}
	if a.Disabled || a.Password != old.Password {
		b.end(func(t *Token) bool { return t.Session && t.Account == a.Name })
	}
	return ""
}

// end removes the tokens for which the function returns true, and the logins that they have created.
func (b *Book) end(which func(*Token) bool) {
	kept := make([]Token, 0, len(b.tokens))
	for i := range b.tokens {
		if !which(&b.tokens[i]) {
			kept = append(kept, b.tokens[i])
		}
	}
	b.setTokens(kept)
	b.endOrphans()
}

// endOrphans removes the logins whose parent has ended.
func (b *Book) endOrphans() {
	for i := range b.tokens {
		if b.isOrphan(&b.tokens[i]) {
			b.end(b.isOrphan)
			return
		}
	}
}

func (b *Book) isOrphan(t *Token) bool {
	if t.Parent == [32]byte{} {
		return false
	}
	_, there := b.findToken(t.Parent)
	return !there
}

// Delete removes an account and its tokens. It is idempotent.
func (b *Book) Delete(name string) {
	i, there := b.find(name)
	if !there {
		return
	}
	b.accounts = slices.Delete(slices.Clone(b.accounts), i, i+1)
	b.end(func(t *Token) bool { return t.Account == name })
}

// Add adds a token that is valid from now on. It returns the reason for a refusal, or "". It is idempotent.
func (b *Book) Add(now lease.Instant, t Token) string {
	i, known := b.findToken(t.Hash)
	t.Created = now
	switch _, there := b.find(t.Account); {
	case known && b.tokens[i].Account == t.Account && b.tokens[i].Expires == t.Expires:
		return ""
	case known:
		return "the token already exists"
	case !there:
		return "there is no account " + t.Account
	case b.isOrphan(&t):
		return "the token that has created the link was revoked"
	case t.Role < Viewer || t.Role > Administrator:
		return "no such role"
	case len(t.Name) > nameLenMax || strings.ContainsFunc(t.Name, func(r rune) bool { return r < ' ' }):
		return "the name of a token must be text of at most 64 bytes"
	case t.Expires <= now || t.Expires == lease.Never:
		return "the token has already expired, or has no expiry time"
	case len(b.tokens) >= tokensMax && b.first > now:
		return "there are too many tokens: revoke some"
	}
	if len(b.tokens) >= tokensMax {
		b.Prune(now)
	}
	if t.Session {
		b.endOldest(t.Account)
	}
	i, _ = b.findToken(t.Hash)
	b.setTokens(slices.Insert(slices.Clone(b.tokens), i, t))
	b.endOrphans() // The parent may have been the oldest session.
	return ""
}

// endOldest ends the oldest session of an account that has reached sessionsMax.
func (b *Book) endOldest(account string) {
	var oldest *Token
	n := 0
	for i := range b.tokens {
		t := &b.tokens[i]
		if !t.Session || t.Account != account {
			continue
		}
		n++
		if oldest == nil || t.Created < oldest.Created {
			oldest = t
		}
	}
	if n >= sessionsMax {
		gone := oldest.Hash
		b.end(func(t *Token) bool { return t.Hash == gone })
	}
}

// Revoke removes a token. It is idempotent.
func (b *Book) Revoke(hash [32]byte) {
	if _, known := b.findToken(hash); known {
		b.end(func(t *Token) bool { return t.Hash == hash })
	}
}

// RevokeCertificates removes the client certificates of an authority, which is given as in Token.
func (b *Book) RevokeCertificates(authority [32]byte) {
	b.end(func(t *Token) bool { return t.Authority == authority })
}

// Prune removes the expired tokens, and reports whether there were any.
func (b *Book) Prune(now lease.Instant) bool {
	if b.first > now {
		return false
	}
	b.end(func(t *Token) bool { return t.Expires <= now })
	return true
}

// PruneLate is like Prune, but keeps the expired token of a program for some time, so that an alarm can name
// the token until it is revoked.
func (b *Book) PruneLate(now lease.Instant) bool {
	if b.firstLate > now {
		return false
	}
	b.end(func(t *Token) bool { return keptUntil(t) <= now })
	return true
}

// keptUntil returns the instant at which PruneLate removes t.
func keptUntil(t *Token) lease.Instant {
	if t.Session || t.Expires-t.Created < keptLifetime {
		return t.Expires
	}
	return t.Expires.Add(keptExpired)
}
