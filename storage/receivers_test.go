package storage

import (
	"bytes"
	"testing"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/receiver"
)

// told returns the office configuration with these event receivers.
func told(names ...string) *config.Config {
	c := office()
	for _, name := range names {
		c.Receivers = append(c.Receivers, config.Receiver{Name: name, URL: "https://" + name + ".example.org/"})
	}
	return c
}

// Receivers get the events after the configuration that adds them, and keep their positions when the
// configuration changes.
func TestReceivers_FollowTheConfiguration(t *testing.T) {
	w := newWorld(t, office())
	if len(ViewOf(w.s).Receivers()) != 0 {
		t.Fatal("receivers without a configuration")
	}
	w.must(SetConfig{Expected: w.s.revision, Config: told("ipam")})
	at := w.s.index
	if got := ViewOf(w.s).Receivers(); len(got) != 1 || got[0].Index != at || got[0].Lapsed != w.s.clock {
		t.Fatalf("got %+v, want index %d", got, at)
	}
	w.must(NoteReceivers{Receivers: []receiver.Receiver{{
		Name: "ipam", Place: receiver.Place{Index: at + 1}, Why: "410 Gone", Stopped: true,
		Alarms: []receiver.Alarm{{Subject: "quorum", Text: "none"}}, Dropped: 2,
	}}})
	w.must(PutReceiverKey{receiver.Key{Receiver: "ipam", Secrets: [][]byte{make([]byte, 32)}, Authority: []byte("PEM")}})
	w.must(SetConfig{Expected: w.s.revision, Config: told("ipam", "siem")})
	again := w.restored()
	if got := ViewOf(again.s).Receivers(); len(got) != 2 || got[0].Index != at+1 || !got[0].Stopped || len(got[0].Alarms) != 1 || got[1].Index != w.s.index {
		t.Errorf("after a snapshot: %+v", got)
	}
	if k, ok := ViewOf(again.s).ReceiverKey("ipam"); !ok || string(k.Authority) != "PEM" || again.s.Digest() != w.s.Digest() {
		t.Errorf("after a snapshot: %+v, %t", k, ok)
	}
	w.must(ResumeReceiver{"ipam"})
	w.want(NoSuchReceiver, ResumeReceiver{"ipam2"})
	if ViewOf(w.s).Receivers()[0].Stopped {
		t.Error("stopped after it was resumed")
	}
}

// A cluster without receivers writes snapshots that members below feature level 3 can read, and has the same
// digest as these members.
func TestReceivers_NothingIsWrittenWithoutAny(t *testing.T) {
	w := newWorld(t, office())
	before := w.s.Digest()
	w.must(PutReceiverKey{receiver.Key{Receiver: "ipam", Secrets: [][]byte{make([]byte, 32)}}})
	if w.s.Digest() == before {
		t.Error("a key does not show in the digest")
	}
	w.must(DeleteReceiverKey{"ipam"})
	if !w.s.receivers.Empty() || bytes.Contains(w.snapshot(), []byte("\x09receivers")) {
		t.Error("something is left of a key that was deleted")
	}
	w.s.level = feature.Receivers - 1
	w.s.settled.changed()
	w.want(WrongLevel, NoteReceivers{})
	if level, why := told("ipam").Level(); level != 3 {
		t.Errorf("level %d (%s), want 3", level, why)
	}
}
