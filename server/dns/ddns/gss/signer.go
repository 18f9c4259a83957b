// Package gss signs updates for Active Directory DNS servers (GSS-TSIG, RFC 3645). It gets a Kerberos ticket
// for the server, negotiates a key in one TKEY exchange, and signs with that key for an hour.
//
// An account consists of a principal, its keytab and the addresses of the KDCs; no local file is read. Errors
// state the problem and the remedy.
//
// This package is a shell.
package gss

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/miekg/dns"
	"golang.org/x/sync/singleflight"

	"port67/storage/config"
	"port67/storage/zone"
)

const (
	// exchangeMax is the timeout for a negotiation: three requests to a KDC and one to the server.
	exchangeMax = 15 * time.Second
	// expiryMargin is the margin before its expiry in which a security context is not used, so that an update
	// in flight stays valid.
	expiryMargin = time.Minute
)

// Signer caches this node's security contexts with DNS servers. It is safe for concurrent use.
type Signer struct {
	exchanges singleflight.Group

	mu       sync.Mutex
	contexts map[contextKey]*securityContext
}

// contextKey identifies a security context. Two zones of one server may use different accounts.
type contextKey struct {
	server config.ZoneServer
	key    string // the key's name
}

// New returns a Signer without security contexts.
func New() *Signer { return &Signer{contexts: make(map[contextKey]*securityContext)} }

// Agree returns the key name of the security context, with a trailing dot, and a provider that signs messages
// and verifies answers. It negotiates only if there is no context or the current one is about to expire, and
// concurrent callers share the result. Errors are written for operators and include the remedy.
func (s *Signer) Agree(
	ctx context.Context, server config.ZoneServer, key zone.Key,
) (name string, signs dns.TsigProvider, err error) {
	at := contextKey{server, key.Name}
	if a := s.present(at, key); a != nil {
		return a.name, a, nil
	}
	made, err, _ := s.exchanges.Do(fmt.Sprint(at), func() (any, error) {
		if a := s.present(at, key); a != nil {
			return a, nil
		}
		a, err := negotiate(ctx, server, key)
		if err != nil {
			return nil, err
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		s.contexts[at] = a
		return a, nil
	})
	if err != nil {
		return "", nil, err
	}
	a := made.(*securityContext)
	return a.name, a, nil
}

// Forget discards all security contexts for a server that does not recognize them any more or signs
// incorrectly with them.
func (s *Signer) Forget(server config.ZoneServer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.contexts, func(at contextKey, _ *securityContext) bool { return at.server == server })
}

// present returns the valid security context, or nil. A context is invalid if the key has been replaced since
// it was negotiated.
func (s *Signer) present(at contextKey, key zone.Key) *securityContext {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(s.contexts, func(_ contextKey, a *securityContext) bool {
		return now.After(a.until.Add(-expiryMargin))
	})
	a := s.contexts[at]
	if a == nil || a.key.Principal != key.Principal || a.key.KDC != key.KDC ||
		!bytes.Equal(a.key.Secret, key.Secret) {
		return nil
	}
	return a
}

// negotiate negotiates a new security context. The library does not check all lengths in received messages,
// so a panic is reported as a malformed answer.
func negotiate(ctx context.Context, server config.ZoneServer, key zone.Key) (a *securityContext, err error) {
	defer func() {
		if cause := recover(); cause != nil {
			a, err = nil, fmt.Errorf("key %s: the KDC or %s sent a malformed answer (%v): check "+
				"both addresses", key.Name, server.Name, cause)
		}
	}()
	ctx, cancel := context.WithTimeout(ctx, exchangeMax)
	defer cancel()
	if server.Name == "" {
		return nil, fmt.Errorf("server %s has no host name, which Kerberos requires: write it in "+
			"ddns-zones as servers: [dc1.ad.example.org=%s]", server.Addr, server.Addr.Addr())
	}
	who, err := newAccount(key)
	if err != nil {
		return nil, fmt.Errorf("key %s: %w", key.Name, err)
	}
	t, err := who.ticketFor(ctx, server.Name)
	if err != nil {
		return nil, fmt.Errorf("key %s: %w", key.Name, err)
	}
	if a, err = t.exchange(ctx, server); err != nil {
		return nil, fmt.Errorf("key %s: %w", key.Name, err)
	}
	a.key = key
	return a, nil
}
