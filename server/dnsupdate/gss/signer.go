// Package gss signs updates for DNS servers of Active Directory (GSS-TSIG, RFC 3645): it gets a ticket for
// the server by Kerberos, agrees with it on a key by one exchange of TKEY records, and signs by that key for
// an hour.
//
// An account is a principal, its keytab, and the addresses of who gives tickets; no file of this machine is
// read. Every error says in words what is wrong and who has to do what.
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
	// exchangeMax is how long it may take to agree with a server: three questions to a KDC, one to the
	// server.
	exchangeMax = 15 * time.Second
	// spare is how long before its end an agreement is not used any more: an update may be under way.
	spare = time.Minute
)

// Signer has what this node has agreed on with DNS servers. It is for use by several goroutines.
type Signer struct {
	exchanges singleflight.Group

	mu     sync.Mutex
	agreed map[place]*agreement
}

// place is where an agreement holds. Two zones of one server may have different accounts.
type place struct {
	server config.ZoneServer
	key    string // its name
}

// New returns a Signer without any agreement.
func New() *Signer { return &Signer{agreed: make(map[place]*agreement)} }

// Agree returns the name under which the server knows the agreement, with a dot at the end, and what signs
// messages and verifies answers by it. It speaks with others only if there is no agreement, or if it is about
// to end; who asks meanwhile gets the same answer. An error is a sentence for people, with the remedy.
func (s *Signer) Agree(
	ctx context.Context, server config.ZoneServer, key zone.Key,
) (name string, signs dns.TsigProvider, err error) {
	at := place{server, key.Name}
	if a := s.present(at, key); a != nil {
		return a.name, a, nil
	}
	made, err, _ := s.exchanges.Do(fmt.Sprint(at), func() (any, error) {
		if a := s.present(at, key); a != nil {
			return a, nil
		}
		a, err := agree(ctx, server, key)
		if err != nil {
			return nil, err
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		s.agreed[at] = a
		return a, nil
	})
	if err != nil {
		return "", nil, err
	}
	a := made.(*agreement)
	return a.name, a, nil
}

// Forget ends all agreements with a server, because it knows them no longer, or signs wrongly by them.
func (s *Signer) Forget(server config.ZoneServer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.agreed, func(at place, _ *agreement) bool { return at.server == server })
}

// present returns the agreement that holds, or nil. One that was made by another account does not: somebody
// has replaced the key.
func (s *Signer) present(at place, key zone.Key) *agreement {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(s.agreed, func(_ place, a *agreement) bool { return now.After(a.until.Add(-spare)) })
	a := s.agreed[at]
	if a == nil || a.key.Principal != key.Principal || a.key.KDC != key.KDC ||
		!bytes.Equal(a.key.Secret, key.Secret) {
		return nil
	}
	return a
}

// agree makes a new agreement. The library looks at what others send without asking for its length
// everywhere: a panic is an answer that makes no sense.
func agree(ctx context.Context, server config.ZoneServer, key zone.Key) (a *agreement, err error) {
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
