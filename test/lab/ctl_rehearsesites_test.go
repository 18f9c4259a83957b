//go:build lab

package lab

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"

	"port67/test/forecasts"
)

var dhcpdSites = flag.Uint64("dhcpd-sites", 10, "number of sites for TestRehearse_GeneratedSitesOfDhcpd")

// realDhcpd is ISC dhcpd on the host of node 1, as the devices of a generated site reach it.
type realDhcpd struct {
	oldSite
	process *Background
}

// start replaces the running dhcpd. The new one resolves names only in its own hosts file.
func (d *realDhcpd) start(conf, names string) forecasts.Old {
	if d.process != nil {
		d.process.Kill()
	}
	d.write("dhcpd.conf", conf)
	d.write("dhcpd.leases", "")
	d.write("hosts", names)
	var err error
	d.process, err = d.Node(1).StartBackground("unshare", "--mount", "sh", "-ec", `cd "$0"
mount --bind hosts /etc/hosts
exec dhcpd -4 -f -d --no-pid -cf dhcpd.conf -lf dhcpd.leases eth0`, d.Dir())
	d.must(err)
	d.must(Poll(d.t.Context(), "dhcpd", 20*time.Second, func(context.Context) error {
		if !strings.Contains(d.process.Output(), "Server starting service.") {
			return fmt.Errorf("it said %q", d.process.Output())
		}
		return nil
	}))
	return d
}

func (d *realDhcpd) Now() time.Time     { return time.Now() }
func (d *realDhcpd) Pass(time.Duration) {}

func (d *realDhcpd) Leases() []byte {
	file, err := os.ReadFile(filepath.Join(d.Dir(), "dhcpd.leases"))
	d.must(err)
	return file
}

// send sends a message to dhcpd, and returns the socket for the answer.
func (d *realDhcpd) send(payload []byte, from netip.AddrPort) *net.UDPConn {
	conn, _, err := d.host.ListenUDP("udp4", net.UDPAddrFromAddrPort(from))
	d.must(err)
	_, err = conn.WriteToUDPAddrPort(payload, netip.AddrPortFrom(netip.MustParseAddr(d.Node(1).Addr), 67))
	d.must(err)
	return conn
}

// Exchange sends an INFORM after the message. dhcpd answers in order, so the answer to the INFORM shows that
// no other answer will follow.
func (d *realDhcpd) Exchange(payload []byte, src netip.Addr) []byte {
	port := uint16(67)
	if netip.AddrFrom4([4]byte(payload[24:])).IsUnspecified() {
		port = 68
	}
	conn := d.send(payload, netip.AddrPortFrom(src, port))
	defer conn.Close()
	inform, err := dhcpv4.NewInform(net.HardwareAddr{2, 0x67, 1, 0, 0, 0}, net.IP{10, 67, 0, 9})
	d.must(err)
	last := d.send(inform.ToBytes(), netip.MustParseAddrPort("10.67.0.9:68"))
	defer last.Close()
	b := make([]byte, 1500)
	d.must(last.SetReadDeadline(time.Now().Add(time.Minute)))
	_, err = last.Read(b)
	raw, closed := conn.SyscallConn()
	d.must(errors.Join(err, closed))
	n := 0
	d.must(raw.Control(func(fd uintptr) { n, _ = syscall.Read(int(fd), b) })) // The socket does not block.
	if n <= 0 {
		return nil
	}
	return b[:n]
}

// TestRehearse_GeneratedSitesOfDhcpd rehearses the move of generated sites from the real dhcpd, moves them to
// a node, and renews and restarts all devices with both servers.
//
//lab:heavy
func TestRehearse_GeneratedSitesOfDhcpd(t *testing.T) {
	d := &realDhcpd{oldSite: oldSite{rig: newBareRig(t, Options{Nodes: 1, Members: -1})}}
	var err error
	d.host, err = d.AddLoad(t.Context())
	d.must(err)
	var score forecasts.Score
	for seed := range *dhcpdSites {
		d.must(score.Move(seed+1, d.start))
	}
	d.process.Kill()
	t.Log("FIGURE", &score)
	if faults := score.Faults(); faults != "" || score.Noticed == 0 {
		t.Errorf("want devices that notice the move, and no forecast that is too optimistic:\n%s", faults)
	}
}
