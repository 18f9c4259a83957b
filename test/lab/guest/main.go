// Command guest runs in a virtual machine of the lab. It executes the shell scripts and the swaps of a test,
// which calls it on TCP port 6767.
//
// This package is test machinery.
package main

import (
	"context"
	"fmt"
	"log"
	"net"
	"net/rpc"
	"os/exec"
	"runtime"

	"golang.org/x/sys/unix"

	"port67/cluster/arbiter"
)

// Guest has the methods that a test calls.
type Guest struct{}

// Shell runs a script as root.
func (Guest) Shell(script string, out *string) error {
	text, err := exec.Command("/bin/sh", "-ec", script).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s: %w: %s", script, err, text)
	}
	*out = string(text)
	return nil
}

// Swap holds the arguments of a swap, and the number of the user and the group that it runs as.
type Swap struct {
	User                      int
	Folder, Cluster, From, To string
}

// Swap swaps in a folder.
func (Guest) Swap(s Swap, stored *string) (err error) {
	runtime.LockOSThread() // The user belongs to the thread, which ends with the goroutine of this call.
	if err := unix.Setfsgid(s.User); err != nil {
		return err
	}
	if err := unix.Setfsuid(s.User); err != nil {
		return err
	}
	*stored, err = arbiter.Folder(s.Folder).Swap(context.Background(), s.Cluster, s.From, s.To)
	return err
}

func main() {
	unix.Umask(0o077) // As in port67.service.
	if err := rpc.Register(Guest{}); err != nil {
		log.Fatal(err)
	}
	listener, err := net.Listen("tcp", ":6767") //nolint:gosec // The machine reaches only the lab.
	if err != nil {
		log.Fatal(err)
	}
	rpc.Accept(listener)
}
