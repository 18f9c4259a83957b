//go:build lab

package lab

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
)

// Values of situation.keys.
const (
	widePool = "pools: ['$10-$250']"
	tinyPool = "pools: ['$10-$13']"
	noPool   = "pools: []"
	noSubnet = "no subnet"
)

// situation is something that happens in a VLAN of an untidySite.
type situation struct {
	name string
	// play runs in a goroutine of its own, which ends with the test.
	play func(*vlan)
	// keys are the keys of the subnet; the default is widePool. $7 is the address in the VLAN that ends in 7.
	keys string
	six  bool
	// network is the beginning of the addresses of a real link. Other VLANs get a number.
	network string
	// causes are the alarms that may report an outage, each as KIND or KIND/OUTCOME.
	causes string
}

// vlan is the network of one situation, with a scripted relay agent.
type vlan struct {
	situation
	site *untidySite

	// A situation changes these fields only while none of its devices asks.
	agents  []*net.UDPConn
	servers func() []string
	circuit func(net.HardwareAddr) string // may be nil

	excused atomic.Bool // a critical alarm is right
	broken  atomic.Bool // the fault of an outage is present
}

func (v *vlan) expand(text string) string { return strings.ReplaceAll(text, "$", v.network) }

func (v *vlan) prefix() string {
	if v.six {
		return v.expand("$/64")
	}
	return v.expand("$0/24")
}

// subnet returns the VLAN's line of the configuration.
func (v *vlan) subnet() string {
	if v.keys == noSubnet {
		return ""
	}
	return fmt.Sprintf("  - {prefix: '%s', %s}\n", v.prefix(), v.expand(cmp.Or(v.keys, widePool)))
}

// configure replaces the keys of the subnet, and gives the followers time to apply them.
func (v *vlan) configure(keys string) {
	v.must(v.apply(keys))
	v.rest(2)
}

func (v *vlan) apply(keys string) error {
	s := v.site
	s.configuring.Lock()
	defer s.configuring.Unlock()
	v.keys = keys
	file := filepath.Join(s.Dir(), "changed.yaml")
	if err := os.WriteFile(file, []byte(s.config()), 0o600); err != nil {
		return err
	}
	_, err := s.Ctl(s.ctx, 1, "config", "apply", file, "--yes")
	return err
}

// check reports an error under the name of the situation.
func (v *vlan) check(err error) {
	if err != nil && v.site.ctx.Err() == nil {
		v.site.t.Errorf("%s %s: %v", v.site.clock(), v.name, err)
	}
}

// must is check, but an error also ends the goroutine. The other situations continue.
func (v *vlan) must(err error) {
	if err != nil {
		v.check(err)
		runtime.Goexit()
	}
}

// rest lets time pass. It ends the goroutine when the test ends.
func (v *vlan) rest(seconds int) {
	select {
	case <-v.site.ctx.Done():
		runtime.Goexit()
	case <-time.After(time.Duration(seconds) * time.Second):
	}
}

// every starts f at an interval, until the test ends.
func (v *vlan) every(seconds int, f func()) {
	v.site.running.Go(func() {
		for {
			v.site.running.Go(f)
			v.rest(seconds)
		}
	})
}

// deafAgent opens the socket of a relay agent that passes no reply on.
func (v *vlan) deafAgent(address string) *net.UDPConn {
	conn, _, err := v.site.host.ListenUDP("udp4", &net.UDPAddr{IP: net.ParseIP(v.expand(address)), Port: 67})
	v.must(err)
	context.AfterFunc(v.site.ctx, func() { conn.Close() })
	return conn
}

// relayFrom replaces the VLAN's relay agents with one agent.
func (v *vlan) relayFrom(address string) {
	conn := v.deafAgent(address)
	v.site.running.Go(func() { v.site.inbox4.Receive(conn) })
	v.agents = []*net.UDPConn{conn}
}

// forward sends a client's message from each relay agent to each server.
func (v *vlan) forward(m *dhcpv4.DHCPv4) {
	if v.circuit != nil {
		id := dhcpv4.OptGeneric(dhcpv4.AgentCircuitIDSubOption, []byte(v.circuit(m.ClientHWAddr)))
		m.UpdateOption(dhcpv4.OptRelayAgentInfo(id))
	}
	m.HopCount = 1
	for _, agent := range v.agents {
		m.GatewayIPAddr = agent.LocalAddr().(*net.UDPAddr).IP
		for _, server := range v.servers() {
			_, err := agent.WriteToUDP(m.ToBytes(), &net.UDPAddr{IP: net.ParseIP(server), Port: 67})
			v.must(err)
		}
	}
}

// usual returns the stack of an ordinary host for the VLAN's protocol.
func (v *vlan) usual() clientStack {
	if v.six {
		return dhcp6Stack()
	}
	return desktopStack()
}

// device returns a new device that is switched off.
func (v *vlan) device(stack clientStack) *scripted {
	return &scripted{clientStack: stack, vlan: v, number: v.site.devices.Add(1), began: time.Now()}
}

func (v *vlan) devices(n int, stack clientStack) (list []*scripted) {
	for range n {
		list = append(list, v.device(stack))
	}
	return list
}

// missing sets scripted.misses, and returns the devices.
func missing(misses func(ack bool, try int) bool, devices []*scripted) []*scripted {
	for _, d := range devices {
		d.misses = misses
	}
	return devices
}

// switchOn boots devices in the background.
func (v *vlan) switchOn(devices ...*scripted) {
	for _, d := range devices {
		d.bound.Store(false)
		v.site.running.Go(d.boot)
	}
}

// serve boots devices, and waits until all have an address.
func (v *vlan) serve(devices ...*scripted) []*scripted {
	v.switchOn(devices...)
	v.awaitBound(devices)
	return devices
}

// awaitBound allows for the longest wait between two transmissions, and for an outage of the whole site.
func (v *vlan) awaitBound(devices []*scripted) {
	for left := 90; countBound(devices) < len(devices); v.rest(1) {
		if !v.site.excused.Load() {
			left--
		}
		if left == 0 {
			v.must(fmt.Errorf("%d of %d devices have an address after 90 s", countBound(devices), len(devices)))
		}
	}
}

func countBound(devices []*scripted) (n int) {
	for _, d := range devices {
		if d.bound.Load() {
			n++
		}
	}
	return n
}

// machine adds a host for real programs. With an address, its router is $1.
func (v *vlan) machine(link Link, address string) *Host {
	h, err := v.site.AddHost(v.site.ctx, "", link, v.expand(address))
	v.must(err)
	if address != "" {
		v.shell(h, "ip route add default via $1")
	}
	return h
}

func (v *vlan) shell(h *Host, command string) {
	_, err := h.Exec(v.site.ctx, "sh", "-ec", v.expand(command))
	v.must(err)
}

// repeat runs commands in turn, with a pause after each. Only the first run must succeed, because nodes stop later.
func (v *vlan) repeat(h *Host, seconds int, commands ...string) {
	for i := 0; ; i++ {
		_, err := h.execConfined(v.site.ctx, "sh", "-ec", v.expand(commands[i%len(commands)]))
		if i == 0 {
			v.check(err)
		}
		v.rest(seconds)
	}
}
