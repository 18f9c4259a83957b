package authz

import (
	"crypto/sha256"
	"maps"
	"sync"
	"time"
)

const (
	// LinkTime is the lifetime of a login link.
	LinkTime = 10 * time.Minute
	// linksMax is the maximum number of unused links.
	linksMax = 100
)

// Link is a login link, which lets its holder log in to an account once.
type Link struct {
	Account string // empty for a read-only view
	Maker   string // the user who created the link
	Until   time.Time
}

// Links holds this node's unused login links. They are kept only in memory, so that each link works only once
// regardless of what happens to the cluster, and no link outlives the process.
type Links struct {
	mu     sync.Mutex
	unused map[[sha256.Size]byte]Link
}

// NewLinks returns an empty set of links.
func NewLinks() *Links { return &Links{unused: make(map[[sha256.Size]byte]Link)} }

// Add creates a link and returns its secret. ok is false if there are too many unused links.
func (l *Links) Add(now time.Time, account, maker string) (secret string, made Link, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.unused, func(_ [sha256.Size]byte, k Link) bool { return !now.Before(k.Until) })
	if len(l.unused) >= linksMax {
		return "", made, false
	}
	secret, hash := NewToken()
	made = Link{Account: account, Maker: maker, Until: now.Add(LinkTime)}
	l.unused[hash] = made
	return secret, made, true
}

// Use returns the link with this secret and invalidates it. It returns false if the link is unknown, used or
// expired.
func (l *Links) Use(now time.Time, secret string) (Link, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	hash := sha256.Sum256([]byte(secret))
	k, ok := l.unused[hash]
	delete(l.unused, hash)
	return k, ok && now.Before(k.Until)
}
