package cluster

import (
	"testing"
	"time"

	"port67/storage"
)

// aheadOfItsDisk makes the leader propose bind(1) while its disk hangs, and waits until the nodes in hear
// have stored the entry.
func aheadOfItsDisk(t *testing.T, leader *seat, hear ...*seat) (answered chan error) {
	t.Helper()
	leader.logs.close()
	answered = make(chan error, 1)
	go func() {
		_, err := leader.proposer.commitEntry(t.Context(), []storage.Command{bind(1)})
		answered <- err
	}()
	eventually(t, "an entry that only followers have stored", func() bool {
		own, _ := leader.logs.LastIndex()
		for _, s := range hear {
			if others, _ := s.logs.LastIndex(); others <= own {
				return false
			}
		}
		return leader.logs.waits() > 0
	})
	<-time.After(100 * time.Millisecond) // Code that wrongly does not wait would proceed during this pause.
	select {
	case err := <-answered:
		t.Errorf("answered with %v before the leader had stored the entry", err)
	default:
	}
	return answered
}

// A leader sends an entry before it has stored it. Until then no node applies the entry, even if a majority
// of the other nodes has it.
func TestAhead_CommittedWhenTheLeaderHasStoredIt_G22_P2(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, c *trio) {
		leader, others := c.lead()
		leader.must(storage.Found{ClusterID: "c", Node: storage.Node{ID: leader.id, Level: storage.Level}})
		leader.must(storage.SetConfig{Config: sample().Config})
		c.alike()
		answered := aheadOfItsDisk(t, leader, others...)
		for _, s := range c.seats {
			if s.has(bind(1)) {
				t.Errorf("%s has applied what the leader has not stored", s.id)
			}
		}
		leader.logs.open()
		if err := <-answered; err != nil {
			t.Errorf("stored at last: %v", err)
		}
		c.alike()
		if !others[0].has(bind(1)) {
			t.Error("the others do not have the lease")
		}
	})
}

// The leader dies before it has stored an entry that one follower has. That is not a majority, so the next
// leader may lack the entry and give the address to another client.
func TestAhead_LostWithTheLeader_G22_P1(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, c *trio) {
		leader, others := c.lead()
		leader.must(storage.Found{ClusterID: "c", Node: storage.Node{ID: leader.id, Level: storage.Level}})
		leader.must(storage.SetConfig{Config: sample().Config})
		c.alike()
		heard, other := others[0], others[1]
		c.sever(leader, other, false)
		answered := aheadOfItsDisk(t, leader, heard)
		leader.logs.loses.Store(true)
		leader.end()
		if err := <-answered; err == nil {
			t.Error("the client was told of a lease that is lost")
		}
		c.heal()
		c.sever(heard, other, false)
		leader.logs.loses.Store(false)
		leader.begin(string(leader.id))
		c.sever(heard, leader, false)

		next, _ := c.lead(heard)
		rival := bind(2)
		rival.Addr = bind(1).Addr
		next.must(rival)
		c.heal()
		c.lead()
		c.alike()
		if !heard.has(rival) {
			t.Error("the node that had the lost entry does not follow")
		}
	})
}
