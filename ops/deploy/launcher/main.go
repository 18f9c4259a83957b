// Command launcher is /usr/bin/port67d in the container image.
//
// Engines grant capabilities to a user other than root only through a program's file, and Go prints no stacks
// when such a program crashes. So the launcher has the file capabilities, makes them ambient as the systemd
// unit does, and executes the real program, which has none of its own.
//
// This package is a shell.
package main

import (
	"fmt"
	"os"
	"runtime"
	"slices"

	"golang.org/x/sys/unix"
)

// program is the place of port67d in the image.
const program = "/usr/libexec/port67d"

func main() {
	runtime.LockOSThread() // Capabilities belong to a thread.
	if err := makeAmbient(); err != nil {
		fmt.Fprintf(os.Stderr, "port67d: ambient capabilities: %v: let the container call capset and prctl\n", err)
		os.Exit(1)
	}
	// The runtime has set GOTRACEBACK=none, because this program is privileged.
	env := slices.DeleteFunc(os.Environ(), func(v string) bool { return v == "GOTRACEBACK=none" })
	err := unix.Exec(program, os.Args, env)
	fmt.Fprintf(os.Stderr, "port67d: %s: %v: load the image again\n", program, err)
	os.Exit(1)
}

// makeAmbient lets the permitted capabilities of this thread survive execve. All capabilities that a node
// uses are among the first 32.
func makeAmbient() error {
	header, sets := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, [2]unix.CapUserData{}
	if err := unix.Capget(&header, &sets[0]); err != nil {
		return err
	}
	sets[0].Inheritable = sets[0].Permitted
	err := unix.Capset(&header, &sets[0])
	for c := range uintptr(32) {
		if err == nil && sets[0].Permitted&(1<<c) != 0 {
			err = unix.Prctl(unix.PR_CAP_AMBIENT, unix.PR_CAP_AMBIENT_RAISE, c, 0, 0)
		}
	}
	return err
}
