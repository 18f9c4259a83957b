package access

import "testing"

func TestAdd_ExpiredTokensMakeRoom(t *testing.T) {
	tokens := make([]Token, tokensMax)
	for i := range tokens {
		tokens[i] = Token{Hash: [32]byte{byte(i >> 8), byte(i)}, Expires: keptLifetime}
	}
	b := NewBook([]Account{{Name: "robot"}}, tokens)
	next := Token{Hash: [32]byte{0xff}, Account: "robot", Role: Viewer, Expires: 2 * keptLifetime}
	if b.Add(keptLifetime-1, next) == "" {
		t.Error("a full book has accepted a token")
	}
	if why := b.Add(keptLifetime, next); why != "" || len(b.Tokens()) != 1 {
		t.Errorf("got %q and %d tokens, want only the new token", why, len(b.Tokens()))
	}
}
