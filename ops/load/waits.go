package load

import "time"

// Waits returns the number of clients in the group that are looking for an address, and the longest time from
// a client's DISCOVER to its ACK since Load.ForgetWaits. A client that is still looking counts with its time so
// far.
func (c *Crowd) Waits() (waiting int, longest time.Duration) {
	c.load.mu.Lock()
	defer c.load.mu.Unlock()
	return c.group.waits(c.load.Now())
}

func (g *group) waits(now time.Duration) (waiting int, longest time.Duration) {
	longest = g.longest
	for _, c := range g.clients {
		if c.wants {
			waiting, longest = waiting+1, max(longest, now-c.wanted)
		}
	}
	return waiting, longest
}

// ForgetWaits makes Crowd.Waits omit the waits that have ended.
func (l *Load) ForgetWaits() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, g := range l.fleet.groups {
		g.longest = 0
	}
}

// Gone returns the number of clients in the group that have left and do not return by themselves.
func (c *Crowd) Gone() (n int) {
	c.load.mu.Lock()
	defer c.load.mu.Unlock()
	for _, member := range c.group.clients {
		if member.left() {
			n++
		}
	}
	return n
}

func (c *client) left() bool { return c.state == gone && c.due == never }

// Return starts at most n of the clients that Gone counts again, all at once, and returns their number.
func (c *Crowd) Return(n int) (started int) {
	l := c.load
	defer l.wake()
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, member := range c.group.clients {
		if started < n && member.left() {
			member.due = l.Now()
			l.fleet.agenda.fix(member)
			started++
		}
	}
	return started
}
