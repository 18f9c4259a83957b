//go:build !linux

package arbiter

import (
	"errors"
	"os/exec"
)

// runConfined fails, because a node runs only on Linux.
func runConfined(*exec.Cmd) error { return errors.ErrUnsupported }
