package storage

import (
	"math/rand"
	"strings"
	"testing"

	"port67/storage/access"
	"port67/storage/lease"
)

func randomAccessCommand(r *rand.Rand, w *world) Command {
	name, hash := string(rune('a'+r.Intn(3))), [32]byte{byte(r.Intn(4))}
	switch r.Intn(6) {
	case 0:
		return DeleteAccount{name}
	case 1:
		return RevokeAPIToken{hash}
	case 2, 3:
		return AddAPIToken{access.Token{
			Hash: hash, Account: name, Role: access.Viewer, Session: r.Intn(2) == 0,
			Expires: w.s.clock + lease.Instant(r.Intn(5000)),
		}}
	}
	old, _ := w.s.access.Account(name)
	return PutAccount{old.Version, access.Account{
		Name: name, Role: access.Role(r.Intn(6)), Password: strings.Repeat("x", r.Intn(2)), Disabled: r.Intn(4) == 0,
	}}
}

// Accounts and tokens are part of the state, and a token expires by the cluster's clock.
func TestAccess_TokensEndByTheClock(t *testing.T) {
	w := newWorld(t, nil)
	w.must(PutAccount{Account: access.Account{Name: "ada", Role: access.Viewer}})
	w.want(BadAccount, PutAccount{Account: access.Account{Name: "ada", Role: access.Viewer}})
	token := access.Token{Hash: [32]byte{1}, Account: "ada", Role: access.Viewer, Expires: w.s.clock + 100}
	w.must(AddAPIToken{token})
	w.must(AddAPIToken{token})
	w.want(BadToken, AddAPIToken{access.Token{Hash: [32]byte{2}, Account: "bert", Role: 1, Expires: w.s.clock + 9}})
	there := func() bool {
		book := w.restored().view().Accounts()
		_, ok := book.Token(token.Hash)
		return ok
	}
	if !there() {
		t.Error("the token is gone before its time")
	}
	w.after(100, Tick{})
	if there() {
		t.Error("the token is there after its time")
	}
}
