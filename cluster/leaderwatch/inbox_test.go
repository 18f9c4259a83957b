package leaderwatch

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"port67/test/testenv"
)

func TestStand_IsNeverLate(t *testing.T) {
	for name, c := range map[string]struct {
		voteArrives, libraryIsBusy bool
		want                       int
	}{
		"the library waits":      {want: 1},
		"a vote was requested":   {voteArrives: true},
		"the library is writing": {libraryIsBusy: true},
	} {
		testenv.Bubble(t, func(t *testing.T) {
			inbox := NewInbox()
			network := make(chan raft.RPC)
			go func() { _ = inbox.Run(t.Context(), network) }()
			timeouts := make(chan raft.RPC, 3)
			go func() {
				if c.libraryIsBusy {
					<-time.After(time.Second)
				}
				for {
					select {
					case call := <-inbox.Calls():
						if _, is := call.Command.(*raft.TimeoutNowRequest); is {
							timeouts <- call
						}
					case <-t.Context().Done():
						return
					}
				}
			}()
			since := time.Now()
			<-time.After(time.Millisecond)
			if c.voteArrives {
				network <- raft.RPC{Command: &raft.RequestVoteRequest{}}
			}
			for range 2 {
				synctest.Wait()
				inbox.Stand(since)
			}
			<-time.After(2 * time.Second)
			if len(timeouts) != c.want {
				t.Errorf("%s: the library got %d times TimeoutNow, want %d", name, len(timeouts), c.want)
			}
		})
	}
}
