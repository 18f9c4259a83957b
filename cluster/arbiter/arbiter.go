// Package arbiter reaches the third party that decides which of two nodes takes over
// (design/rooms.md#the-arbiter). Package arbitration has the rules.
//
// This package is a shell.
package arbiter

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"port67/storage/membership"
)

// Arbiter holds one value for each cluster ID. Values consist of lower-case letters, digits and hyphens.
type Arbiter interface {
	// Swap atomically replaces the value from with to, and returns the value that is then stored. If another
	// value is stored, Swap changes nothing and returns that value. The empty value means that none is stored.
	// Swap also writes if from equals to, and fails if it cannot. After an error, the swap may have happened,
	// or may still happen. Swap may outlast ctx.
	Swap(ctx context.Context, cluster, from, to string) (stored string, err error)
}

// valueMax is the maximum length of a value and of a cluster ID.
const valueMax = 100

// isValue reports whether an arbiter can hold v.
func isValue(v string) bool {
	return len(v) <= valueMax && strings.Trim(v, "abcdefghijklmnopqrstuvwxyz0123456789-") == ""
}

// checkArguments returns an error for the arguments of a swap that must reach no path and no command.
func checkArguments(cluster, from, to string) error {
	if cluster == "" || !isValue(cluster) || !isValue(from) || !isValue(to) || to == "" && from != "" {
		return fmt.Errorf("cluster %q cannot swap %q for %q", cluster, from, to)
	}
	return nil
}

// callMax is the time for which a node waits for one swap.
const callMax = 3 * time.Second

// Client calls an Arbiter for one cluster, one call at a time. A call that hangs is abandoned, so that it
// delays nobody, and further calls fail until it has ended.
type Client struct {
	arbiter Arbiter
	cluster string
	running chan struct{} // holds one element during a call
	// acceptsAll is true from a swap that should have been refused until one that is refused.
	acceptsAll atomic.Bool
}

// NewClient returns the client of the cluster with that ID.
func NewClient(a Arbiter, cluster string) *Client {
	return &Client{arbiter: a, cluster: cluster, running: make(chan struct{}, 1)}
}

// Swap is Arbiter.Swap with a time limit. It fails while Read finds that the arbiter accepts every swap,
// because such an arbiter would let both nodes win.
func (c *Client) Swap(ctx context.Context, from, to string) (stored string, err error) {
	if c.acceptsAll.Load() {
		return "", errAcceptsAll
	}
	return c.call(ctx, from, to)
}

func (c *Client) call(ctx context.Context, from, to string) (stored string, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, callMax, fmt.Errorf("no answer within %v", callMax))
	defer cancel()
	select {
	case c.running <- struct{}{}:
	case <-ctx.Done():
		return "", context.Cause(ctx)
	}
	type answer struct {
		stored string
		err    error
	}
	done := make(chan answer, 1)
	go func() {
		defer func() { <-c.running }()
		stored, err := c.arbiter.Swap(ctx, c.cluster, from, to)
		done <- answer{stored, err}
	}()
	select {
	case a := <-done:
		if a.err != nil {
			return "", a.err
		}
		return a.stored, nil
	case <-ctx.Done():
		return "", context.Cause(ctx)
	}
}

var errAcceptsAll = errors.New("it has replaced a value that it did not hold")

// Read returns the stored value. It asks for a swap from a value that was never stored.
func (c *Client) Read(ctx context.Context) (stored string, err error) {
	to := NewTicket()
	if stored, err = c.call(ctx, NewTicket(), to); err != nil {
		return "", err
	}
	c.acceptsAll.Store(stored == to)
	if stored == to {
		return "", errAcceptsAll
	}
	return stored, nil
}

// Check reads the stored value, and writes it again. The fault is 0 unless there is an error.
func (c *Client) Check(ctx context.Context) (stored string, fault membership.ArbiterFault, err error) {
	stored, err = c.Read(ctx)
	switch {
	case errors.Is(err, errAcceptsAll):
		return "", membership.ArbiterAcceptsAll, err
	case err != nil:
		return "", membership.ArbiterFails, err
	case stored == "":
		return "", 0, nil
	}
	if _, err := c.Swap(ctx, stored, stored); err != nil {
		return stored, membership.ArbiterUnwritable, err
	}
	return stored, 0, nil
}

// NewTicket returns a value that has never been used.
func NewTicket() string {
	var random [10]byte
	_, _ = rand.Read(random[:]) // It never fails.
	return hex.EncodeToString(random[:])
}
