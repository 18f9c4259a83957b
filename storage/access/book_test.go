package access

import (
	"testing"

	"port67/storage/lease"
)

func TestPut(t *testing.T) {
	b := NewBook(nil, nil)
	ada := Account{Name: "ada", Role: Editor, Password: "hash"}
	for i, c := range []struct {
		expected uint64
		a        Account
		ok       bool
	}{
		{1, ada, false}, // The account does not exist yet.
		{0, ada, true},
		{0, ada, false}, // The account already exists.
		{2, ada, false}, // The expected version is wrong.
		{1, ada, true},
		{0, Account{Name: "-x", Role: Viewer}, false},
		{0, Account{Name: "a b", Role: Viewer}, false},
		{0, Account{Name: "bert"}, false},
		{0, Account{Name: "bert", Role: 9}, false},
	} {
		if why := b.Put(c.expected, c.a); (why == "") != c.ok {
			t.Errorf("%d: %+v at version %d: %q", i, c.a, c.expected, why)
		}
	}
	if a, _ := b.Account("ada"); a.Version != 2 {
		t.Errorf("version %d, want 2", a.Version)
	}
}

// Changing the password, disabling the account and deleting it each invalidate the affected tokens.
func TestTokens_EndWithTheirReason(t *testing.T) {
	const now lease.Instant = 1000
	fresh := func() Book {
		b := NewBook(nil, nil)
		b.Put(0, Account{Name: "ada", Role: Editor, Password: "old"})
		b.Put(0, Account{Name: "bert", Role: Editor})
		for i, t := range []Token{{Account: "ada", Session: true}, {Account: "ada"}, {Account: "bert", Session: true}} {
			t.Hash, t.Role, t.Expires = [32]byte{byte(3 - i)}, Viewer, now+lease.Instant(10*(i+1))
			if why := b.Add(now, t); why != "" {
				panic(why)
			}
		}
		return b
	}
	for name, c := range map[string]struct {
		do   func(*Book)
		want int
	}{
		"nothing":      {func(*Book) {}, 3},
		"new role":     {func(b *Book) { b.Put(1, Account{Name: "ada", Role: Viewer, Password: "old"}) }, 3},
		"new password": {func(b *Book) { b.Put(1, Account{Name: "ada", Role: Editor, Password: "new"}) }, 2},
		"disabled":     {func(b *Book) { b.Put(1, Account{Name: "ada", Role: Editor, Password: "old", Disabled: true}) }, 2},
		"deleted":      {func(b *Book) { b.Delete("ada") }, 1},
		"revoked":      {func(b *Book) { b.Revoke([32]byte{2}) }, 2},
		"in time":      {func(b *Book) { b.Prune(now + 9) }, 3},
		"expired":      {func(b *Book) { b.Prune(now + 20) }, 1},
	} {
		b := fresh()
		before := b
		c.do(&b)
		if got := len(b.Tokens()); got != c.want || len(before.Tokens()) != 3 {
			t.Errorf("%s: %d tokens, want %d; a copy from before has %d", name, got, c.want, len(before.Tokens()))
		}
	}
}

func TestAdd_OldLoginsMakeRoom(t *testing.T) {
	b := NewBook(nil, nil)
	b.Put(0, Account{Name: "ada", Role: Editor})
	for i := range byte(sessionsMax + 2) {
		if why := b.Add(lease.Instant(i), Token{
			Hash: [32]byte{255 - i}, Account: "ada", Role: Viewer, Session: true, Expires: 1000,
		}); why != "" {
			t.Fatal(why)
		}
	}
	_, first := b.Token([32]byte{255})
	_, third := b.Token([32]byte{253})
	if len(b.Tokens()) != sessionsMax || first || !third {
		t.Errorf("%d logins, the first: %t, the third: %t", len(b.Tokens()), first, third)
	}
}
