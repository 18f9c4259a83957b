package lastseen

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"
)

// inPhase returns a message of client n that got a lease of one hour, some time after noon.
func inPhase(n uint32, p Phase, after time.Duration) *Message {
	m := leased(n)
	switch m.Time = noon.Add(after); p {
	case Running:
		m.Payload[242] = 3 // REQUEST
		copy(m.Payload[12:], []byte{10, 70, 0, 9})
	case Firmware:
		m.Payload = bytes.Replace(m.Payload, []byte("\x08MSFT 5.0"), []byte("\x09PXEClient"), 1)
	}
	return m
}

// minutes returns the times of all messages of a Store, in minutes after noon.
func minutes(s *Store) string {
	var all []int
	for _, m := range s.Find(&Query{All: true}) {
		all = append(all, int(m.Time.Sub(noon).Minutes()))
	}
	slices.Sort(all)
	return fmt.Sprint(all)
}

func TestStore_KeepsTheLastStartAndFirmware(t *testing.T) {
	s := New(10)
	for i, step := range []struct {
		Phase
		want string
	}{
		{Firmware, "[0]"}, {Starting, "[0 1]"}, {Starting, "[0 2]"}, {Running, "[0 2 3]"}, {Running, "[0 2 4]"},
		{Firmware, "[2 5]"}, {Starting, "[5 6]"}, {Running, "[5 6 7]"},
	} {
		last := inPhase(1, step.Phase, time.Duration(i)*time.Minute)
		record(s, last)
		var file bytes.Buffer
		loaded := New(10)
		if err := s.Save(&file); err != nil || loaded.Load(&file) != nil {
			t.Fatal("the file cannot be written or read", err)
		}
		for _, s := range []*Store{s, loaded} {
			found := s.Find(&Query{Hardware: []string{last.Details().Hardware}})
			if got := minutes(s); got != step.want || len(found) != 1 || !found[0].Time.Equal(last.Time) {
				t.Fatalf("step %d: got %s and %d found, want %s and only the last message", i, got, len(found), step.want)
			}
		}
	}
}

func TestStore_KeepsTheNewestKindsOfAClient(t *testing.T) {
	s := New(20)
	for i, kind := range "abcdefghijc" {
		m := inPhase(1, Starting, time.Duration(i)*time.Minute)
		m.Payload = bytes.Replace(m.Payload, []byte("5.0"), []byte("5."+string(kind)), 1)
		record(s, m)
	}
	if got, want := minutes(s), "[3 4 5 6 7 8 9 10]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestStore_KeepsARenewalForEachLink(t *testing.T) {
	s := New(20)
	for i, link := range "ababb" {
		m := inPhase(1, Running, time.Duration(i)*time.Minute)
		m.Link = string(link)
		record(s, m)
	}
	if got, want := minutes(s), "[2 4]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestStore_EarlierMessagesGiveWayToRunningClients(t *testing.T) {
	for next, want := range map[time.Duration]string{30: "[1 2 3 30]", 90: "[2 3 90]"} {
		s := New(4)
		for i, p := range []Phase{Starting, Running, Starting, Running} {
			record(s, inPhase(uint32(i/2), p, time.Duration(i)*time.Minute))
		}
		if record(s, inPhase(9, Running, next*time.Minute)); minutes(s) != want {
			t.Errorf("a new client after %d minutes: got %s, want %s", next, minutes(s), want)
		}
	}
}
