package doctor

import (
	"bytes"
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"time"

	"golang.org/x/net/icmp"
	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"

	"port67/server/diag/checks"
	"port67/server/listen/portowner"
)

// Machine holds the facts about the local machine.
type Machine struct {
	// Holders lists the processes that use UDP port 67, and Holders6 the processes that use UDP port 547 over
	// IPv6.
	Holders, Holders6 []portowner.Holder
	// Ruleset is the nftables ruleset as JSON. RulesetError is the reason why it could not be read.
	Ruleset      []byte
	RulesetError string
	// Iptables is the output of iptables-save, if there are iptables rules that nft cannot list. IP6tables is
	// the same for IPv6.
	Iptables, IP6tables string
	// Interfaces lists the names of the machine's network interfaces. It is empty if they could not be read.
	Interfaces []string
	// StrictPaths lists the interfaces with strict reverse path filtering. PathDrops is the number of packets
	// that the filter has dropped on all interfaces.
	StrictPaths []string
	PathDrops   uint64
	checks.Local
	// Ping returns the reason why an address does not answer, or "" if it answers. Ping is nil if this process
	// is not allowed to send ICMP messages.
	Ping func(addr string) string
}

const (
	serverPort  = 67
	serverPort6 = 547
	pingWait    = time.Second
	nftWait     = 5 * time.Second
)

// LookAround collects the facts about the local machine.
func LookAround(ctx context.Context) *Machine {
	m := &Machine{Holders: portowner.UDP(serverPort), Holders6: portowner.UDP6(serverPort6)}
	if conn, _, err := listenICMP(netip.IPv4Unspecified()); !errors.Is(err, os.ErrPermission) {
		m.Ping = ping
		if err == nil {
			_ = conn.Close() // Nothing was sent.
		}
	}
	ctx, cancel := context.WithTimeout(ctx, nftWait)
	defer cancel()
	out, err := exec.CommandContext(ctx, "nft", "-j", "list", "ruleset").Output()
	var exit *exec.ExitError
	switch {
	case errors.As(err, &exit):
		m.RulesetError = "nft: " + string(exit.Stderr)
	case err != nil:
		m.RulesetError = err.Error()
	}
	m.Ruleset = out
	listed := bytes.Contains(out, []byte(`"xt"`))
	m.Iptables = saved(ctx, dhcp4.tool, "/proc/net/ip_tables_names", listed)
	m.IP6tables = saved(ctx, dhcp6.tool, "/proc/net/ip6_tables_names", listed)
	interfaces, _ := net.Interfaces() // After an error, no interface is reported as down.
	for _, i := range interfaces {
		m.Interfaces = append(m.Interfaces, i.Name)
		if i.Flags&net.FlagRunning == 0 {
			m.Down = append(m.Down, i.Name)
		}
	}
	m.StrictPaths, m.PathDrops = reversePaths(os.DirFS("/proc"), m.Interfaces)
	m.ClockSynchronised = !clockAdrift()
	return m
}

// saved returns the rules of iptables or ip6tables. It includes the rules of the nftables backend if listed
// is true, and the rules of the legacy backend if the file names lists any legacy tables.
func saved(ctx context.Context, tool, names string, listed bool) (rules string) {
	if listed {
		rules = printed(ctx, tool+"-nft-save", tool+"-save")
	}
	if legacy, err := os.ReadFile(names); err == nil && len(legacy) > 0 {
		rules += strings.ReplaceAll(printed(ctx, tool+"-legacy-save", tool+"-save"), "\n*", "\n*legacy ")
	}
	return rules
}

// printed returns the output of the first program that runs successfully, or "" if none does.
func printed(ctx context.Context, programs ...string) string {
	for _, p := range programs {
		if out, err := exec.CommandContext(ctx, p).Output(); err == nil {
			return string(out)
		}
	}
	return ""
}

// listenICMP returns a socket and the type of echo requests for the IP version of an address.
func listenICMP(to netip.Addr) (*icmp.PacketConn, icmp.Type, error) {
	if to.Is4() {
		conn, err := icmp.ListenPacket("ip4:icmp", "0.0.0.0")
		return conn, ipv4.ICMPTypeEcho, err
	}
	conn, err := icmp.ListenPacket("ip6:ipv6-icmp", "::")
	return conn, ipv6.ICMPTypeEchoRequest, err
}

// ping sends an ICMP echo request and waits for a reply. It returns the reason for a failure, or "".
func ping(addr string) string {
	to, err := netip.ParseAddr(addr)
	if err != nil {
		return err.Error()
	}
	conn, kind, err := listenICMP(to)
	if err != nil {
		return err.Error()
	}
	defer conn.Close()
	echo := icmp.Message{Type: kind, Body: &icmp.Echo{ID: os.Getpid() & 0xffff, Data: []byte("port67")}}
	request, err := echo.Marshal(nil)
	if err != nil {
		return err.Error()
	}
	if err := conn.SetDeadline(time.Now().Add(pingWait)); err != nil {
		return err.Error()
	}
	if _, err := conn.WriteTo(request, &net.IPAddr{IP: to.AsSlice()}); err != nil {
		return err.Error()
	}
	for octets := make([]byte, 1500); ; {
		_, from, err := conn.ReadFrom(octets)
		switch {
		case errors.Is(err, os.ErrDeadlineExceeded):
			return "no answer within " + pingWait.String()
		case err != nil:
			return err.Error()
		case from.String() == to.String():
			return ""
		}
	}
}
