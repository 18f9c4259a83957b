package former

import "testing"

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
