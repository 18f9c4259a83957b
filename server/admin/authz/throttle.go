package authz

import (
	"net/netip"
	"sync"
	"time"

	"port67/internal/fifomap"
)

const (
	// freeTries is the number of wrong passwords that cause no delay, because people mistype.
	freeTries = 3
	// accountWait is the maximum delay for one account. It is short, because anybody who knows the account's
	// name can delay its owner. sourceWait is the maximum delay for one source.
	accountWait = 30 * time.Second
	sourceWait  = 15 * time.Minute
	// forgetAfter is the time after the last wrong password at which the count is reset.
	forgetAfter = time.Hour
	// remembered is the maximum number of accounts, and of sources, that are tracked.
	remembered = 4096
)

// Throttle delays password attempts per account and per source, longer after each failure. Unknown account
// names are treated like existing ones. It is safe for concurrent use.
type Throttle struct {
	mu       sync.Mutex
	accounts *fifomap.Map[string, strikes]
	sources  *fifomap.Map[netip.Addr, strikes]
	// homes holds the sources from which each account has logged in. The account's delay does not apply there.
	// Otherwise an attacker who keeps guessing would use up every attempt and lock the owner out.
	homes *fifomap.Map[home, struct{}]
}

// home is an account together with a source that has sent its correct password.
type home struct {
	account string
	source  netip.Addr
}

// strikes counts failed attempts, including attempts that are still being checked.
type strikes struct {
	n    int
	last time.Time
}

// NewThrottle returns a Throttle with no recorded attempts.
func NewThrottle() *Throttle {
	return &Throttle{
		accounts: fifomap.NewMap[string, strikes](remembered),
		sources:  fifomap.NewMap[netip.Addr, strikes](remembered),
		homes:    fifomap.NewMap[home, struct{}](remembered),
	}
}

// Try returns the time that an attempt has to wait. If that is 0, the attempt counts as failed until Right is
// called.
func (t *Throttle) Try(now time.Time, account string, source netip.Addr) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	source = network(source)
	a, _ := t.accounts.Get(account)
	s, _ := t.sources.Get(source)
	wait := s.wait(now, sourceWait)
	if _, ok := t.homes.Get(home{account, source}); !ok {
		wait = max(wait, a.wait(now, accountWait))
	}
	if wait > 0 {
		return wait
	}
	t.accounts.Put(account, a.add(now))
	t.sources.Put(source, s.add(now))
	return 0
}

// Right records that the password of the last Try was correct. Other failures from the same source still
// count, because an attacker may have a valid account.
func (t *Throttle) Right(account string, source netip.Addr) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.accounts.Put(account, strikes{})
	source = network(source)
	t.homes.Put(home{account, source}, struct{}{})
	if s, _ := t.sources.Get(source); s.n > 0 {
		s.n--
		t.sources.Put(source, s)
	}
}

// network returns the source to which an address belongs: the address itself for IPv4, or its /64 for IPv6.
func network(a netip.Addr) netip.Addr {
	a = a.Unmap().WithZone("")
	if p, err := a.Prefix(64); err == nil && a.Is6() {
		return p.Addr()
	}
	return a
}

func (s strikes) wait(now time.Time, longest time.Duration) time.Duration {
	if s.n < freeTries || now.Sub(s.last) >= forgetAfter {
		return 0
	}
	wait := time.Second << min(s.n-freeTries, 20)
	return max(s.last.Add(min(wait, longest)).Sub(now), 0)
}

func (s strikes) add(now time.Time) strikes {
	if now.Sub(s.last) >= forgetAfter {
		s.n = 0
	}
	return strikes{s.n + 1, now}
}
