package splitbrain

import (
	"testing"

	peerv1 "port67/proto/peer/v1"
	"port67/storage/membership/redundancy"
)

func TestService_Missed(t *testing.T) {
	s := service{periods: []period{{100, 200}, {300, 400}}}
	for at, want := range map[int64]bool{50: false, 150: false, 200: false, 250: true, 400: false, 450: true} {
		if got := s.missed(500, 500-at); got != want {
			t.Errorf("at %d: got %v, want %v", at, got, want)
		}
	}
	if new(service).missed(500, 1) {
		t.Error("a node without a record has missed a moment")
	}
}

// A restored cluster that began at 1000 and has served for 60 s meets two old nodes.
func TestWatch_Prevails(t *testing.T) {
	w := Watch{o: Options{Cluster: "new"}, service: service{periods: []period{{1000, 1040}, {5000, 5020}}}}
	w.o.Backup = func() (string, uint64, bool) { return "", 0, false }
	for name, c := range map[string]struct {
		second *peerv1.MeetReply
		want   bool
	}{
		"the dark room returns":            {&peerv1.MeetReply{SecondsSince: 2}, true},
		"it has served behind a partition": {&peerv1.MeetReply{SecondsSince: 50}, true},
		"the restore was abandoned":        {&peerv1.MeetReply{SecondsSince: 3000}, false},
		"a rehearsal during a restart":     {&peerv1.MeetReply{SecondsSince: 57}, false},
		"a rehearsal during maintenance":   {&peerv1.MeetReply{ServedThen: true, SecondsSince: 20}, false},
	} {
		answers := []*Answer{{Reply: &peerv1.MeetReply{}}, {Reply: c.second}}
		if got := w.succession(answers, 1000) == redundancy.Replace; got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
