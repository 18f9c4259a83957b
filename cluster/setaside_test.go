package cluster

import (
	"slices"
	"testing"

	"port67/storage/access"
)

func TestMissingChanges_InOneSecond(t *testing.T) {
	add := func(subject string, wall int64) access.Origin {
		return access.Origin{Author: "root", Method: "ReservationService/Create", Subject: subject, Wall: wall}
	}
	first, second, older := add("10.67.0.5", 100), add("10.67.0.6", 100), add("10.67.0.7", 99)
	for name, tt := range map[string]struct {
		number        uint64 // of the only record, which is for first
		changes, want []access.Origin
	}{
		"the recorded change":      {1, []access.Origin{first}, nil},
		"another subject":          {1, []access.Origin{first, second}, []access.Origin{second}},
		"the same subject again":   {1, []access.Origin{first, first}, []access.Origin{first}},
		"before a whole trail":     {1, []access.Origin{older, first}, []access.Origin{older}},
		"before a shortened trail": {7, []access.Origin{older, first}, nil},
	} {
		got := missingChanges(tt.changes, []access.Record{{Number: tt.number, Origin: first}})
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %v, want %v", name, got, tt.want)
		}
	}
}
