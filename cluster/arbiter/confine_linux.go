package arbiter

import (
	"fmt"
	"os/exec"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"
)

// runConfined runs cmd without capabilities, and kills its process group when its context ends.
func runConfined(cmd *exec.Cmd) error {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	cmd.Cancel = func() error { return unix.Kill(-cmd.Process.Pid, unix.SIGKILL) }
	done := make(chan error, 1)
	go func() {
		// Capabilities belong to a thread. This one stays locked, so it ends with the goroutine.
		runtime.LockOSThread()
		if unix.Gettid() == unix.Getpid() { // The main thread cannot end.
			defer runtime.UnlockOSThread()
			done <- runConfined(cmd)
			return
		}
		if err := dropCapabilities(); err != nil {
			done <- fmt.Errorf("dropping capabilities: %w", err)
			return
		}
		done <- cmd.Run()
	}()
	return <-done
}

// dropCapabilities takes all capabilities from this thread and its children, even if its user is root.
func dropCapabilities() error {
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return err
	}
	var none [2]unix.CapUserData
	return unix.Capset(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &none[0])
}
