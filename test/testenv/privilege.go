package testenv

import (
	"testing"

	"golang.org/x/sys/unix"
)

// This file tells tests whether they may create network namespaces. The user ID does not say so,
// because root in a container usually lacks the capabilities.

// NotRoot is the reason for skipping a test that needs the capabilities.
const NotRoot = "network namespaces need CAP_SYS_ADMIN and CAP_NET_ADMIN: use sudo, " +
	"or start the container with --privileged"

// IsRoot reports whether this process may create and configure network namespaces.
func IsRoot() bool {
	const needed = 1<<unix.CAP_SYS_ADMIN | 1<<unix.CAP_NET_ADMIN
	var sets [2]unix.CapUserData
	err := unix.Capget(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &sets[0])
	return err == nil && sets[0].Effective&needed == needed
}

// NeedRoot skips the test unless IsRoot reports true. make verify refuses to run without the capabilities, so
// CI never skips the test.
func NeedRoot(t testing.TB) {
	t.Helper()
	if !IsRoot() {
		t.Skip(NotRoot)
	}
}
