package doctor

import (
	"runtime"
	"testing"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"port67/test/testenv"
)

func TestPing_BothVersionsOfIP(t *testing.T) {
	testenv.NeedRoot(t)
	runtime.LockOSThread() // The thread ends with the test, and so does its namespace.
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		t.Fatal(err)
	}
	if err := netlink.LinkSetUp(&netlink.Device{LinkAttrs: netlink.LinkAttrs{Name: "lo"}}); err != nil {
		t.Fatal(err)
	}
	for addr, answers := range map[string]bool{"127.0.0.1": true, "::1": true, "2001:db8::1": false} {
		if why := ping(addr); (why == "") != answers {
			t.Errorf("%s: got %q, want an answer: %t", addr, why, answers)
		}
	}
}
