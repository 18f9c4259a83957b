package demo

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"port67/ops/load"
)

const (
	// probeTries is the number of DISCOVERs. It is more than one, because a broadcast can be lost.
	probeTries = 2
	// probeWait is the time to wait for offers after each DISCOVER. It allows for servers that ping an address
	// before they offer it, which takes dnsmasq three seconds.
	probeWait = 4 * time.Second
)

// CheckNoServer returns nil only if it has probed the link of the named interface and no DHCP server has
// answered. The probe only sends DISCOVERs, so it takes no lease.
func CheckNoServer(ctx context.Context, name string) error {
	link, err := netlink.LinkByName(name)
	if err != nil {
		return fmt.Errorf("interface %s: %w", name, err)
	}
	probe, err := probeFor(link.Attrs())
	if err != nil {
		return err
	}
	return checkNoAnswer(ctx, name, probe.Run)
}

// probeFor returns the probe for an interface, or an error if a probe could not reach servers on its link.
//
// The probe uses the interface's own hardware address. Wi-Fi and switches with port security drop frames from
// other addresses, and some servers only answer known devices, so another address could miss a server.
func probeFor(link *netlink.LinkAttrs) (load.Probe, error) {
	probe := load.Probe{Interface: link.Name, Wait: probeWait}
	switch {
	case link.EncapType != "ether" && link.Flags&net.FlagLoopback == 0:
		return probe, fmt.Errorf("interface %s: cannot probe for other DHCP servers: not an Ethernet or Wi-Fi "+
			"interface", link.Name)
	case link.RawFlags&unix.IFF_LOWER_UP == 0:
		return probe, fmt.Errorf("interface %s: cannot probe for other DHCP servers without a carrier: connect "+
			"the link first", link.Name)
	}
	copy(probe.Hardware[:], link.HardwareAddr)
	return probe, nil
}

// checkNoAnswer runs a probe probeTries times, and returns an error at the first answer or failure.
func checkNoAnswer(ctx context.Context, name string, run func(context.Context, func(load.ProbeMessage)) error,
) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for range probeTries {
		var other netip.Addr
		err := run(ctx, func(message load.ProbeMessage) {
			if message.From.IsValid() {
				other = message.From
				cancel()
			}
		})
		switch {
		case other.IsValid():
			return fmt.Errorf("interface %s: another DHCP server answers on this link, from %v", name, other)
		case errors.Is(err, os.ErrPermission):
			return errors.New("the probe for other DHCP servers is not permitted: run as root or with CAP_NET_RAW")
		case !errors.Is(err, load.ErrNoAnswer):
			return fmt.Errorf("interface %s: cannot probe for other DHCP servers: %w", name, err)
		}
	}
	return nil
}
