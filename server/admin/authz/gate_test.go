package authz

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"testing"
	"time"
)

func TestPasswords(t *testing.T) {
	p := NewPasswords()
	ctx := t.Context()
	hash, err := p.Hash(ctx, "correct horse")
	if err != nil || !strings.HasPrefix(hash, "$argon2id$v=19$m=19456,t=2,p=1$") {
		t.Fatalf("hash %q, %v", hash, err)
	}
	if again, _ := p.Hash(ctx, "correct horse"); again == hash {
		t.Error("two hashes of one password are equal: no salt")
	}
	for _, c := range []struct {
		name, password, hash string
		want                 bool
	}{
		{"right", "correct horse", hash, true},
		{"wrong", "correct house", hash, false},
		{"empty", "", hash, false},
		{"no password set", "", "", false},
		{"no account", "correct horse", "", false},
	} {
		if got, err := p.Match(ctx, c.password, c.hash); err != nil || got != c.want {
			t.Errorf("%s: %t, %v; want %t", c.name, got, err, c.want)
		}
	}
	for _, bad := range []string{"x", "$argon2i$v=19$m=1,t=1,p=1$AA$AA", hash[:len(hash)-3], strings.Replace(hash, "t=2", "t=0", 1)} {
		if got, err := p.Match(ctx, "correct horse", bad); got || err == nil {
			t.Errorf("hash %q: %t, %v; want an error", bad, got, err)
		}
	}
	p.turn <- struct{}{} // Simulate a running hash computation.
	over, cancel := context.WithCancel(ctx)
	cancel()
	if _, err := p.Match(over, "correct horse", hash); !errors.Is(err, context.Canceled) {
		t.Errorf("out of time: %v", err)
	}
}

func TestParseBearer(t *testing.T) {
	secret, hash := NewToken()
	for header, want := range map[string]bool{
		"Bearer " + secret: true, "bearer " + secret: true, secret: false, "Basic " + secret: false,
		"Bearer x" + secret: false, "": false, "Bearer": false,
	} {
		if got, ok := ParseBearer(header); ok != want || ok && got != hash {
			t.Errorf("%q: %x, %t; want %t", header, got, ok, want)
		}
	}
}

func TestThrottle_WaitsGrow(t *testing.T) {
	th, now := NewThrottle(), time.Unix(1_800_000_000, 0)
	here := netip.MustParseAddr("10.67.0.9")
	var waits []time.Duration
	for range 10 {
		wait := th.Try(now, "ada", here)
		if wait > 0 {
			waits = append(waits, wait)
			now = now.Add(wait)
			if left := th.Try(now, "ada", here); left > 0 {
				t.Fatalf("%v more after %v", left, wait)
			}
		}
	}
	want := []time.Duration{1, 2, 4, 8, 16, 32, 64}
	if len(waits) != len(want) {
		t.Fatalf("waits %v, want %v s", waits, want)
	}
	for i := range want {
		if waits[i] != want[i]*time.Second {
			t.Errorf("wait %d: %v, want %v s", i, waits[i], want[i])
		}
	}
	other := netip.MustParseAddr("10.67.0.10")
	if wait := th.Try(now, "ada", other); wait <= 0 || wait > accountWait {
		t.Errorf("the account from elsewhere: %v, want a wait of at most %v", wait, accountWait)
	}
	if wait := th.Try(now, "bert", other); wait != 0 {
		t.Errorf("another account from elsewhere: %v", wait)
	}
	if wait := th.Try(now.Add(forgetAfter), "ada", here); wait != 0 {
		t.Errorf("an hour later: %v", wait)
	}
}

// An attacker with a valid account gets no extra attempts at other accounts by logging in between guesses.
func TestThrottle_RightPasswordsOfOneDoNotHelpWithOthers(t *testing.T) {
	th, now := NewThrottle(), time.Unix(1_800_000_000, 0)
	here := netip.MustParseAddr("2001:db8:1:2::9")
	for i := range 10 {
		if th.Try(now, "mine", here.Next()) == 0 {
			th.Right("mine", here.Next())
		}
		if wait := th.Try(now, string(rune('a'+i)), here); wait > 0 {
			if i != freeTries {
				t.Errorf("attempt %d is the first to wait, want %d", i, freeTries)
			}
			return
		}
	}
	t.Error("ten accounts were tried without a wait")
}

// An attacker who knows an account's name cannot lock its owner out, even with many guesses from many
// addresses.
func TestThrottle_GuessesElsewhereDoNotKeepTheOwnerOut(t *testing.T) {
	th, now := NewThrottle(), time.Unix(1_800_000_000, 0)
	desk := netip.MustParseAddr("10.67.0.9")
	th.Try(now, "ada", desk)
	th.Right("ada", desk)
	for i := range byte(200) {
		elsewhere := netip.AddrFrom4([4]byte{10, 68, 0, i})
		now = now.Add(th.Try(now, "ada", elsewhere))
		th.Try(now, "ada", elsewhere)
	}
	if wait := th.Try(now, "ada", netip.MustParseAddr("10.67.0.10")); wait == 0 {
		t.Error("who was never let in does not wait")
	}
	for range freeTries {
		if wait := th.Try(now, "ada", desk); wait != 0 {
			t.Errorf("the owner has to wait %v", wait)
		}
	}
	if wait := th.Try(now, "ada", desk); wait == 0 {
		t.Error("who guesses at the owner's desk does not wait")
	}
}
