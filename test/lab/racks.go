package lab

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// rackOf returns the rack of node i, or 0 if the node is on the servers' link.
func (l *Lab) rackOf(i int) int {
	if l.opts.Racks == 0 {
		return 0
	}
	return (i-1)%l.opts.Racks + 1
}

// netOf returns the link of a rack and the first three octets of its static addresses, such as 10.71.0 for
// the first rack. Rack 0 is the servers' link.
func netOf(rack int) (link Link, net string) {
	if rack == 0 {
		return LAN, "10.67.0"
	}
	return Link(fmt.Sprint("rack", rack)), fmt.Sprintf("10.7%d.0", rack)
}

// addRacks creates the link and the router of each rack. The routers are connected by the servers' link.
func (l *Lab) addRacks(ctx context.Context) error {
	for rack := 1; rack <= l.opts.Racks; rack++ {
		link, net := netOf(rack)
		if err := l.addLink(ctx, link); err != nil {
			return err
		}
		router, err := l.addHost(ctx, fmt.Sprint("r", rack), LAN, routerAddr(rack)+"/16")
		if err != nil {
			return err
		}
		l.routers = append(l.routers, router)
		if err := l.plug(ctx, router, "eth1", link, net+".1/16"); err != nil {
			return err
		}
		// Disable ICMP redirects: a redirected host would keep using the route to a node after the node has
		// failed.
		_, err = router.Exec(ctx, "sh", "-c", "echo 1 >/proc/sys/net/ipv4/ip_forward && "+
			"echo 0 | tee /proc/sys/net/ipv4/conf/*/send_redirects")
		if err != nil {
			return err
		}
		if l.opts.IPv6 { // By default, Linux removes the IPv6 addresses of an interface that goes down.
			if _, err := router.Exec(ctx, "sh", "-c", "cd /proc/sys/net/ipv6/conf && echo 1 >all/forwarding && "+
				"echo 1 >eth0/keep_addr_on_down"); err != nil {
				return err
			}
		}
		if err := l.Uplink(ctx, rack, true); err != nil {
			return err
		}
	}
	return l.showRacks(ctx, l.relay, 0)
}

// showRacks gives a host on the servers' link routes to all racks, except the rack with the number but.
func (l *Lab) showRacks(ctx context.Context, h *Host, but int) error {
	for rack := 1; rack <= l.opts.Racks; rack++ {
		_, net := netOf(rack)
		if rack == but {
			continue
		}
		if _, err := h.Exec(ctx, "ip", "route", "replace", net+".0/16", "via", routerAddr(rack)); err != nil {
			return err
		}
		if l.opts.IPv6 {
			if _, err := h.Exec(ctx, "ip", "-6", "route", "replace", addr6(net+".0/16"), "via",
				gateway6(routerAddr(rack))); err != nil {
				return err
			}
		}
	}
	return nil
}

// routerAddr returns the address of a rack's router on the servers' link.
func routerAddr(rack int) string { return fmt.Sprintf("10.67.0.%d", 10+rack) }

// Uplink disconnects or reconnects the only uplink of a rack.
func (l *Lab) Uplink(ctx context.Context, rack int, up bool) error {
	router := l.routers[rack-1]
	if !up {
		_, err := router.Exec(ctx, "ip", "link", "set", "eth0", "down")
		return err
	}
	_, err := router.Exec(ctx, "sh", "-c", "ip link set eth0 up && ip route replace "+loadRoute)
	return cmp.Or(err, l.showRacks(ctx, router, rack))
}

// AddToRack creates a host with a static address, such as 10.71.0.HOST in the first rack, and a default route
// through the rack's router.
func (l *Lab) AddToRack(ctx context.Context, name string, rack, host int) (*Host, error) {
	link, net := netOf(rack)
	h, err := l.addHost(ctx, name, link, fmt.Sprintf("%s.%d/16", net, host))
	if err != nil {
		return nil, err
	}
	_, err = h.Exec(ctx, "ip", "route", "add", "default", "via", net+".1")
	if err == nil && rack > 0 && l.opts.IPv6 {
		_, err = h.Exec(ctx, "ip", "-6", "route", "add", "default", "via", gateway6(net+".1"))
	}
	return h, err
}

// gateway6 returns the IPv6 address that corresponds to an IPv4 address.
func gateway6(addr string) string { return strings.TrimSuffix(addr6(addr+"/16"), "/64") }

// Distance delays every packet between two racks by oneWay, in each direction. It does not need netem,
// because the packets pass through this process.
func (l *Lab) Distance(ctx context.Context, oneWay time.Duration) error {
	l.distance.Store(int64(oneWay))
	if l.detours != nil {
		return nil
	}
	for _, router := range l.routers {
		var tun *os.File
		err := router.In(func() (err error) {
			tun, err = openTUN("detour")
			return err
		})
		if err != nil {
			return fmt.Errorf("detour of %s: %w", router.Name, err)
		}
		l.detours = append(l.detours, tun)
		go l.delay(tun)
		// Packets from the rack go through the TUN interface first, and are then routed as usual.
		_, err = router.Exec(ctx, "sh", "-c", "ip link set detour up && ip route add default dev detour table 67 && "+
			"ip rule add iif eth1 lookup 67 && echo 0 | tee /proc/sys/net/ipv4/conf/*/rp_filter")
		if err != nil {
			return err
		}
	}
	return nil
}

// openTUN creates a TUN interface and returns the file for reading and writing its packets.
func openTUN(name string) (*os.File, error) {
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	request, err := unix.NewIfreq(name)
	if err == nil {
		request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
		err = unix.IoctlIfreq(fd, unix.TUNSETIFF, request)
	}
	if err != nil {
		_ = unix.Close(fd)
		return nil, err
	}
	return os.NewFile(uintptr(fd), name), nil
}

// delay writes each packet from tun back to tun after the delay set by Distance. It returns when tun is
// closed.
func (l *Lab) delay(tun *os.File) {
	type packet struct {
		due  time.Time
		data []byte
	}
	way := make(chan packet, 1<<14)
	go func() {
		for p := range way {
			<-time.After(time.Until(p.due))
			_, _ = tun.Write(p.data) // A failed write counts as packet loss.
		}
	}()
	defer close(way)
	b := make([]byte, 1<<16)
	for {
		n, err := tun.Read(b)
		if err != nil {
			return
		}
		way <- packet{time.Now().Add(time.Duration(l.distance.Load())), append([]byte(nil), b[:n]...)}
	}
}
