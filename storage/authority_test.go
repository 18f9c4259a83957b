package storage

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"

	"port67/internal/feature"
	"port67/internal/humanize"
	"port67/storage/access"
)

func TestChangeAuthority(t *testing.T) {
	w := newWorld(t, office())
	old, _ := w.view().CA()
	duid := bytes.Clone(w.view().ServerDUID())
	next := []byte("next")
	var all []NodeID
	for _, n := range w.view().Nodes() {
		all = append(all, n.ID)
	}
	add := ChangeAuthority{Step: AuthorityAdded, Cert: next, Key: []byte("next key")}
	change := ChangeAuthority{Step: AuthoritySwitched, Cert: next, Ready: all}
	retire := ChangeAuthority{Step: AuthorityAlone, Cert: next, Ready: all}
	trusts := func(step AuthorityStep, want ...[]byte) {
		t.Helper()
		var b bytes.Buffer
		if _, err := w.s.Freeze().WriteTo(&b); err != nil {
			t.Fatal(err)
		}
		restored, err := Restore(&b)
		if err != nil {
			t.Fatal(err)
		}
		v := ViewOf(restored)
		if got, at := v.Authorities(); at != step || !slices.EqualFunc(got, want, bytes.Equal) {
			t.Errorf("step %d with %q, want step %d with %q", at, got, step, want)
		}
		if !bytes.Equal(v.ServerDUID(), duid) {
			t.Errorf("step %d: the DUID is %x, but DHCPv6 clients know %x", step, v.ServerDUID(), duid)
		}
	}
	w.want(WrongEpoch, change)
	w.must(add)
	w.want(WrongEpoch, ChangeAuthority{Step: AuthorityAdded, Cert: []byte("third"), Key: []byte("key")})
	w.want(WrongEpoch, retire)
	w.want(NoSuchNode, ChangeAuthority{Step: AuthoritySwitched, Cert: next, Ready: all[1:]})
	trusts(AuthorityAdded, old, next)

	w.must(AddToken{Hash: [32]byte{1}, Expires: w.s.clock + 3600})
	w.must(change)
	w.must(add)
	w.want(NoSuchNode, ChangeAuthority{Step: AuthorityAlone, Cert: next})
	trusts(AuthoritySwitched, next, old)
	if _, key := w.view().CA(); !bytes.Equal(key, add.Key) || len(w.view().Tokens()) > 0 {
		t.Errorf("key %q and %d join tokens, want the new key and no token", key, len(w.view().Tokens()))
	}

	for _, c := range []Command{retire, add, change, retire} {
		w.must(c)
		trusts(AuthorityAlone, next)
	}
	newWorldAt(t, feature.Authorities-1, nil).want(WrongLevel, add)
}

func TestChangeAuthority_RevokesTheCertificatesOfTheOldAuthority(t *testing.T) {
	w := newWorld(t, office())
	old, _ := w.view().CA()
	change := ChangeAuthority{Step: AuthorityAdded, Cert: []byte("next"), Key: []byte("key")}
	for _, n := range w.view().Nodes() {
		change.Ready = append(change.Ready, n.ID)
	}
	w.must(PutAccount{Account: access.Account{Name: "ada", Role: access.Viewer}})
	for name, authority := range map[string][32]byte{
		"token": {}, "old": sha256.Sum256(old), "new": sha256.Sum256(change.Cert),
	} {
		w.must(AddAPIToken{access.Token{
			Hash: [32]byte{name[0]}, Account: "ada", Name: name, Role: access.Viewer, Expires: w.s.clock + 9999,
			Authority: authority,
		}})
	}
	for _, want := range []string{"new, old, token", "new, old, token", "new, token"} {
		w = w.restored()
		w.must(change)
		book := w.restored().view().Accounts()
		if got := humanize.Commas(book.Tokens(), func(t access.Token) string { return t.Name }); got != want {
			t.Errorf("step %d: got %s, want %s", change.Step, got, want)
		}
		change.Step++
	}
}

func TestHistory_RepeatsPushOutNoOtherRevision(t *testing.T) {
	large := strings.Repeat("#", SourceLenMax-10)
	for _, tt := range []struct {
		name         string
		level        uint32
		padding      string
		texts        int
		oldest, kept int
	}{
		{"a full history", feature.Repeats, "", revisionsKept, 1, 2 * revisionsKept},
		{"one text too many", Level, "", revisionsKept + 1, 2, 2 * revisionsKept},
		{"large texts", Level, large, 2, 1, 3},
		{"an older level replays unchanged", feature.Repeats - 1, "", 2, 11, revisionsKept},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := New()
			s.level = tt.level
			source := ""
			for i := range tt.texts + 40 {
				if i < tt.texts {
					source = fmt.Sprint(tt.padding, i)
				}
				s.main.history = append(s.main.history, Revision{Revision: uint64(i + 1), Source: source})
				s.main.trimHistory(s.level)
			}
			first, last := s.main.history[0].Revision, s.main.history[len(s.main.history)-1].Revision
			if int(first) != tt.oldest || int(last) != tt.texts+40 || len(s.main.history) != tt.kept {
				t.Errorf("%d revisions from %d to %d, want %d from %d to %d", len(s.main.history), first, last, tt.kept,
					tt.oldest, tt.texts+40)
			}
		})
	}
}

func TestPrepare_RevokesClientCertificates(t *testing.T) {
	w := newWorld(t, office())
	w.must(PutAccount{Account: access.Account{Name: "ada", Role: access.Viewer}})
	for i := range byte(2) {
		w.must(AddAPIToken{access.Token{
			Hash: [32]byte{i}, Authority: [32]byte{i}, Account: "ada", Role: access.Viewer, Expires: w.s.clock + day,
		}})
	}
	first := node("new")
	first.Level = Level
	w.s.Prepare(Found{ClusterID: "restored", Node: first}, noon)
	book := w.restored().view().Accounts()
	if got := book.Tokens(); len(got) != 1 || got[0].Hash[0] != 0 {
		t.Errorf("got %v, want only the token", got)
	}
}
