package receiver

import (
	"slices"
	"strings"
	"testing"
)

func secret(letter string) []byte { return []byte(strings.Repeat(letter, SecretLenMin)) }

// A receiver keeps its position while it is configured. A receiver with a new destination is tried again.
func TestTable_FollowsTheConfiguration(t *testing.T) {
	var table Table
	table.Follow([]string{"siem", "ipam"}, nil, Place{Index: 5})
	table.Note(Receiver{Name: "ipam", Place: Place{Index: 9}, Why: "410 Gone", Since: 3, Stopped: true})
	before := table.Receivers
	table.Follow([]string{"ipam", "chat"}, []string{"chat"}, Place{Index: 20})
	want := []Receiver{
		{Name: "chat", Place: Place{Index: 20}},
		{Name: "ipam", Place: Place{Index: 9}, Why: "410 Gone", Since: 3, Stopped: true},
	}
	same := func(a, b Receiver) bool {
		return a.Name == b.Name && a.Place == b.Place && a.Why == b.Why && a.Since == b.Since && a.Stopped == b.Stopped
	}
	if !slices.EqualFunc(table.Receivers, want, same) {
		t.Errorf("got %+v, want %+v", table.Receivers, want)
	}
	if before[0].Name != "ipam" || before[0].Index != 9 {
		t.Errorf("a copy has changed: %+v", before)
	}
	table.Follow([]string{"ipam"}, []string{"ipam"}, Place{Index: 30})
	if r := table.Receivers[0]; r.Stopped || r.Why != "" || r.Index != 9 {
		t.Errorf("moved: got %+v, want place 9 and no trouble", r)
	}
}

// A late update from a former leader does not move a receiver back.
func TestTable_NoteNeverGoesBack(t *testing.T) {
	var table Table
	table.Follow([]string{"ipam"}, nil, Place{Index: 5, Lapsed: 50})
	table.Note(Receiver{Name: "ipam", Place: Place{Index: 9, Ordinal: 2, Lapsed: 40, Alarms: 1}})
	table.Note(Receiver{Name: "ipam", Place: Place{Index: 9, Ordinal: 1, Lapsed: 90}, Why: "late"})
	table.Note(Receiver{Name: "gone", Place: Place{Index: 10}})
	if r := table.Receivers[0]; len(table.Receivers) != 1 || r.Place != (Place{Index: 9, Ordinal: 2, Lapsed: 50, Alarms: 1}) || r.Why != "" {
		t.Errorf("%+v", table.Receivers)
	}
	table.Restart(Place{Index: 1, Lapsed: 60})
	if r := table.Receivers[0]; r.Place != (Place{Index: 1, Lapsed: 60, Alarms: 1}) {
		t.Errorf("in another log: %+v", r.Place)
	}
}

// A receiver can switch to a new secret at any time, because the previous secret also signs. Setting a key
// again, or only a part of it, changes nothing else.
func TestTable_KeysAreChangedInParts(t *testing.T) {
	var table Table
	for _, k := range []Key{
		{Secrets: [][]byte{secret("a")}, Authorization: "Bearer word"}, {Secrets: [][]byte{secret("b")}},
		{Secrets: [][]byte{secret("c")}}, {Secrets: [][]byte{secret("c")}}, {Authority: []byte("PEM")},
	} {
		k.Receiver = "ipam"
		if why := table.PutKey(k); why != "" {
			t.Fatal(why)
		}
	}
	k, ok := table.Key("ipam")
	if !ok || len(k.Secrets) != 2 || string(k.Secrets[0]) != string(secret("c")) || string(k.Secrets[1]) != string(secret("b")) ||
		k.Authorization != "Bearer word" || string(k.Authority) != "PEM" {
		t.Errorf("%+v, %t", k, ok)
	}
	for _, bad := range []Key{
		{}, {Receiver: "ipam", Secrets: [][]byte{[]byte("short")}}, {Receiver: "ipam", Authorization: "a\r\nHost: b"},
		{Receiver: "ipam", Authority: make([]byte, authorityLenMax+1)},
	} {
		if table.PutKey(bad) == "" {
			t.Errorf("%+v was taken", bad)
		}
	}
	if table.DeleteKey("ipam"); !table.Empty() {
		t.Errorf("after its deletion: %+v", table)
	}
}
