package main

import (
	"bytes"
	"net"
	"net/netip"
	"os"
	"runtime"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"

	"port67/test/clients"
	"port67/test/testenv"
)

// This file observes the keys for boot files. Their ports are fixed, so each node needs a network namespace.

const (
	bootAddress = "192.0.2.1"
	bootConfig  = "boot-all-subnets: on\nsubnets: [{prefix: 192.0.2.0/24}]\n"
	tftpPort    = 69
)

func bootFile() []byte { return bytes.Repeat([]byte("loader"), 5000) }

// bootNode is a node in a network namespace of its own.
type bootNode struct {
	*keyNode
	namespace netns.NsHandle
}

func startBootNode(t *testing.T, n *keyNode) *bootNode {
	must(t, os.Mkdir(n.path("tftp"), 0o755))
	must(t, os.WriteFile(n.path("tftp/loader"), bootFile(), 0o600))
	must(t, os.Chmod(n.path("tftp/loader"), 0o644))
	n.create(t, "init", "--config", writeFile(t, "dhcp.yaml", bootConfig))

	defer keepNamespace(t)()
	namespace, err := netns.New()
	must(t, err)
	t.Cleanup(func() { _ = namespace.Close() })
	lo, err := netlink.LinkByName("lo")
	must(t, err)
	address, err := netlink.ParseAddr(bootAddress + "/24")
	must(t, err)
	must(t, netlink.AddrAdd(lo, address))
	must(t, netlink.LinkSetUp(lo))
	n.runProcess(t)
	return &bootNode{n, namespace}
}

// keepNamespace lets the goroutine change its network namespace, until it calls back.
func keepNamespace(t *testing.T) (back func()) {
	runtime.LockOSThread()
	home, err := netns.Get()
	must(t, err)
	return func() {
		must(t, netns.Set(home))
		runtime.UnlockOSThread()
		must(t, home.Close())
	}
}

// socket returns a socket in the node's namespace.
func (b *bootNode) socket(t *testing.T) *net.UDPConn {
	defer keepNamespace(t)()
	must(t, netns.Set(b.namespace))
	c, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.ParseIP(bootAddress)})
	must(t, err)
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func bootServer() netip.AddrPort {
	return netip.AddrPortFrom(netip.MustParseAddr(bootAddress), tftpPort)
}

// transfer is a download of the boot file.
type transfer struct {
	content bytes.Buffer
	block   int // the size of the largest block
	took    time.Duration
}

func (x *transfer) Write(b []byte) (int, error) {
	x.block = max(x.block, len(b))
	return x.content.Write(b)
}

// fetch downloads the boot file with blocks of at most 1400 octets, as soon as the node serves it.
func (b *bootNode) fetch(t *testing.T) (x *transfer) {
	t.Helper()
	testenv.NeedRoot(t)
	b.dial(t) // The node opens the ports for boot files before its admin socket.
	eventually(t, func() error {
		x = new(transfer)
		began := time.Now()
		err := clients.TFTP{Block: 1400}.Get(b.socket(t), bootServer(), "loader", x)
		x.took = time.Since(began)
		return err
	})
	return x
}

// answeringPort returns the port from which the node answers a read request.
func (b *bootNode) answeringPort(t *testing.T) uint16 {
	t.Helper()
	b.fetch(t) // Until the node serves the file, it refuses requests from port 69.
	c := b.socket(t)
	_, err := c.WriteToUDPAddrPort([]byte("\x00\x01loader\x00octet\x00"), bootServer())
	must(t, err)
	must(t, c.SetReadDeadline(time.Now().Add(time.Minute)))
	_, from, err := c.ReadFromUDPAddrPort(make([]byte, 1500))
	must(t, err)
	return from.Port()
}

func observeBootFolder(t *testing.T, k *keyNodes) {
	if got := k.bootPlain.fetch(t).content.Bytes(); !bytes.Equal(got, bootFile()) {
		t.Errorf("got %d bytes that differ from the %d of the file", len(got), len(bootFile()))
	}
}

// The file has 240 kbit, and the node may be 20 ms ahead of its rate.
func observeBootRate(t *testing.T, k *keyNodes) {
	if got, want := k.bootLimited.fetch(t).took, 200*time.Millisecond; got < want {
		t.Errorf("the download took %v, want at least %v", got, want)
	}
}

func observeBlockSize(t *testing.T, k *keyNodes) {
	wantEqual(t, "the size of blocks", k.bootLimited.fetch(t).block, 1000)
	wantEqual(t, "the size of blocks without the key", k.bootPlain.fetch(t).block, 1400)
}

func observeSinglePort(t *testing.T, k *keyNodes) {
	wantEqual(t, "on: the node answers from port 69", k.bootLimited.answeringPort(t) == tftpPort, true)
	wantEqual(t, "off: the node answers from port 69", k.bootPlain.answeringPort(t) == tftpPort, false)
}
