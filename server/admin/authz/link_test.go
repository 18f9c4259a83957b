package authz

import (
	"testing"
	"time"
)

// A link works only once, and only until it expires.
func TestLinks(t *testing.T) {
	l, now := NewLinks(), time.Unix(1_700_000_000, 0)
	once, _, _ := l.Add(now, "ada", "root via socket")
	late, _, _ := l.Add(now, "ada", "root via socket")
	for _, c := range []struct {
		name, secret string
		after        time.Duration
		want         bool
	}{
		{"another one", once + "x", 0, false}, {"in time", once, LinkTime - time.Second, true},
		{"again", once, LinkTime - time.Second, false}, {"too late", late, LinkTime, false},
	} {
		if k, ok := l.Use(now.Add(c.after), c.secret); ok != c.want || ok && k.Account != "ada" {
			t.Errorf("%s: %+v, %t, want %t", c.name, k, ok, c.want)
		}
	}
	for i := range linksMax + 1 {
		if _, _, ok := l.Add(now, "ada", ""); ok != (i < linksMax) {
			t.Errorf("link %d: %t", i+1, ok)
		}
	}
	if _, _, ok := l.Add(now.Add(LinkTime), "ada", ""); !ok {
		t.Error("links that are too old leave no room for new ones")
	}
}
