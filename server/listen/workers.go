package listen

import "sync"

// workerPool holds the idle workers in LIFO order. The most recent worker already has a grown stack, and the
// stacks of the others may shrink. With round-robin, every garbage collection would shrink the stacks of all
// workers.
type workerPool struct {
	mu   sync.Mutex
	idle []chan *packet // each with capacity 1
	over bool
}

// call passes p to an idle worker and reports whether there was one.
func (c *workerPool) call(p *packet) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	last := len(c.idle) - 1
	if last < 0 {
		return false
	}
	c.idle[last] <- p
	c.idle = c.idle[:last]
	return true
}

// wait parks the worker with the channel mine, and returns its next packet, or nil if the worker should exit.
func (c *workerPool) wait(mine chan *packet) *packet {
	c.mu.Lock()
	if c.over || len(c.idle) == idleMax {
		c.mu.Unlock()
		return nil
	}
	c.idle = append(c.idle, mine)
	c.mu.Unlock()
	return <-mine
}

// dismiss stops all idle workers, and all workers that become idle later.
func (c *workerPool) dismiss() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.over = true
	for _, called := range c.idle {
		close(called)
	}
	c.idle = nil
}
