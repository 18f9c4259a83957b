package listen

import (
	"slices"
	"testing"
	"time"

	"port67/test/testenv"
)

// Every fourth ping is answered, and its host asks for the node's address five seconds later.
func TestARPLimit_CountsTheRepliesThatPingsCause(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		var limit arpLimit
		var packets []time.Time
		sent := 0
		for range 2000 {
			if limit.send(1, func() { packets = append(packets, time.Now()) }) {
				sent++
				if sent%4 == 0 {
					limit.expectReply()
					packets = append(packets, time.Now().Add(recheckAfter))
				}
			}
			<-time.After(10 * time.Millisecond) // in the time of the bubble
		}
		slices.SortFunc(packets, time.Time.Compare)
		for i := briefPacketsMax; i < len(packets); i++ {
			if packets[i].Sub(packets[i-briefPacketsMax]) <= time.Second {
				t.Fatalf("packet %d is one too many in its second", i)
			}
		}
		if sent < 160 {
			t.Errorf("%d requests in 20 s, want at least 160", sent)
		}
	})
}
