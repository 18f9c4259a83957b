package arbiter

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"time"
)

// Command is the path of a program that gets the cluster ID, the old value and the new value as arguments,
// and prints the value that is then stored. It runs without the node's capabilities, and is killed with its
// children when the context ends.
type Command string

const (
	// outputMax is the number of bytes that are kept of each output of a command.
	outputMax = 400
	// outputWait is the time for which the children of a command that has ended may keep its outputs open.
	outputWait = 200 * time.Millisecond
)

// Swap implements Arbiter.
func (c Command) Swap(ctx context.Context, cluster, from, to string) (stored string, err error) {
	if err := checkArguments(cluster, from, to); err != nil {
		return "", err
	}
	var stdout, stderr beginning
	cmd := exec.CommandContext(ctx, string(c), cluster, from, to) //nolint:gosec // The node file names it.
	cmd.Dir = "/"
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	cmd.WaitDelay = outputWait
	if err := runConfined(cmd); err != nil && !errors.Is(err, exec.ErrWaitDelay) {
		if text := strings.Join(strings.Fields(strings.ToValidUTF8(string(stderr), "?")), " "); text != "" {
			err = fmt.Errorf("%w: %s", err, text)
		}
		return "", fmt.Errorf("%s: %w", c, err)
	}
	stored = strings.TrimRight(string(stdout), "\r\n")
	if !isValue(stored) {
		return "", fmt.Errorf("%s has printed %.80q: it must print only the stored value", c, stored)
	}
	return stored, nil
}

// beginning keeps the first outputMax bytes that are written to it.
type beginning []byte

func (b *beginning) Write(p []byte) (int, error) {
	*b = append(*b, p[:min(len(p), outputMax-len(*b))]...)
	return len(p), nil
}
