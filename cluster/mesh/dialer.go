package mesh

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"time"

	"port67/cluster/trust"
	peerv1 "port67/proto/peer/v1"
	"port67/storage"
)

const (
	// lookUpMax lets the system try all of its resolvers, which takes much longer than a call may.
	lookUpMax   = 30 * time.Second
	lookUpAgain = time.Second
)

// Dialer connects to members, and remembers why that has failed. It resolves host names in the background,
// and meanwhile uses the last address that worked, because the resolvers may be waiting for DHCP. An outdated
// address is harmless, because the handshake verifies the member.
type Dialer struct {
	// Connect connects to the member want at an IP address and port.
	Connect func(ctx context.Context, addr, want, proto string) (net.Conn, error)
	// TCP connects to an IP address and port without a handshake.
	TCP    func(ctx context.Context, addr string) (net.Conn, error)
	LookUp func(ctx context.Context, network, host string) ([]netip.Addr, error)
	Logger *slog.Logger

	mu     sync.Mutex
	hosts  map[string]*host
	faults map[storage.NodeID]peerv1.CallFault // of the last attempt
	saved  map[string]netip.Addr
}

// host holds what is known about a host name.
type host struct {
	good     netip.Addr    // of the last connection
	resolved []netip.Addr  // of the last successful lookup; the first is tried next
	began    time.Time     // of the last lookup
	done     chan struct{} // closed when the last lookup has ended
}

var errNoAddress = errors.New("the name does not resolve")

// Dial connects to the member want at addr, which is HOST:PORT.
func (d *Dialer) Dial(ctx context.Context, addr, want, proto string) (conn net.Conn, err error) {
	defer func() { d.note(storage.NodeID(want), err) }()
	name, port, err := net.SplitHostPort(addr)
	if _, notIP := netip.ParseAddr(name); err != nil || notIP == nil || name == "" {
		return d.Connect(ctx, addr, want, proto)
	}
	addrs, done := d.addresses(name)
	if len(addrs) == 0 {
		select {
		case <-done:
			addrs, _ = d.addresses(name)
		case <-ctx.Done():
		}
	}
	err = errNoAddress
	for _, a := range addrs {
		conn, err = d.Connect(ctx, net.JoinHostPort(a.String(), port), want, proto)
		if d.tried(name, a, err == nil); err == nil || ctx.Err() != nil {
			break
		}
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return conn, nil
}

// Touch opens a TCP connection to addr, and closes it. It omits the handshake, which a node in a storm cannot
// afford. For a host name it uses the address of the last connection, and does nothing if there was none.
func (d *Dialer) Touch(ctx context.Context, addr string) error {
	name, port, err := net.SplitHostPort(addr)
	if _, notIP := netip.ParseAddr(name); err == nil && notIP != nil {
		d.mu.Lock()
		good := d.host(name).good
		d.mu.Unlock()
		if !good.IsValid() {
			return nil
		}
		addr = net.JoinHostPort(good.String(), port)
	}
	conn, err := d.TCP(ctx, addr)
	if err == nil {
		_ = conn.Close()
	}
	return err
}

// addresses returns the addresses to try for a name. It starts a lookup if one is due, and returns a channel
// that is closed when the latest lookup has ended.
func (d *Dialer) addresses(name string) (addrs []netip.Addr, done <-chan struct{}) {
	d.mu.Lock()
	defer d.mu.Unlock()
	h := d.host(name)
	select {
	case <-h.done:
		if time.Since(h.began) >= lookUpAgain {
			h.began, h.done = time.Now(), make(chan struct{})
			go d.lookUp(name, h, h.done)
		}
	default:
	}
	if addrs = slices.Clone(h.resolved); h.good.IsValid() && !slices.Contains(addrs, h.good) {
		addrs = append(addrs, h.good)
	}
	return addrs, h.done
}

func (d *Dialer) host(name string) *host {
	if d.hosts == nil {
		d.hosts = map[string]*host{}
	}
	if d.hosts[name] == nil {
		d.hosts[name] = &host{done: make(chan struct{})}
		close(d.hosts[name].done)
	}
	return d.hosts[name]
}

func (d *Dialer) lookUp(name string, h *host, done chan struct{}) {
	defer close(done)
	ctx, cancel := context.WithTimeout(context.Background(), lookUpMax)
	defer cancel()
	addrs, err := d.LookUp(ctx, "ip", name)
	if err != nil {
		d.Logger.Warn("the name of a node does not resolve; its last address is used, if there is one",
			"name", name, "error", err, "remedy", "check the resolvers in /etc/resolv.conf")
		return
	}
	for i := range addrs {
		addrs[i] = addrs[i].Unmap()
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	// Known addresses keep their order, so that one that fails stays behind the others.
	gone := func(a netip.Addr) bool { return !slices.Contains(addrs, a) }
	known := slices.DeleteFunc(slices.Clone(h.resolved), gone)
	fresh := slices.DeleteFunc(addrs, func(a netip.Addr) bool { return slices.Contains(known, a) })
	h.resolved = slices.Concat(fresh, known)
}

// tried remembers an address that works, and moves one that does not behind the others.
func (d *Dialer) tried(name string, a netip.Addr, works bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	h := d.host(name)
	if i := slices.Index(h.resolved, a); works {
		h.good = a
	} else if i >= 0 {
		h.resolved = append(slices.Delete(h.resolved, i, i+1), a)
	}
}

// note records the result of an attempt to connect to a member.
func (d *Dialer) note(id storage.NodeID, err error) {
	var handshake trust.HandshakeError
	fault := peerv1.CallFault_CALL_FAULT_UNREACHABLE
	switch {
	case err == nil, errors.Is(err, context.Canceled):
		fault = peerv1.CallFault_CALL_FAULT_UNSPECIFIED
	case errors.Is(err, errNoAddress):
		fault = peerv1.CallFault_CALL_FAULT_NAME
	case errors.Is(err, syscall.EMFILE), errors.Is(err, syscall.ENFILE):
		fault = peerv1.CallFault_CALL_FAULT_DESCRIPTORS
	case !errors.As(err, &handshake) || !errors.Is(err, context.DeadlineExceeded):
	case handshake.Unacknowledged:
		fault = peerv1.CallFault_CALL_FAULT_LARGE_PACKETS
	default:
		fault = peerv1.CallFault_CALL_FAULT_SILENT
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.faults == nil {
		d.faults = map[storage.NodeID]peerv1.CallFault{}
	}
	d.faults[id] = fault
}

// fault returns why the last attempt to connect to a member failed.
func (d *Dialer) fault(id storage.NodeID) peerv1.CallFault {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.faults[id]
}

// Save passes the last good addresses to write, if they have changed since the last call.
func (d *Dialer) Save(write func(content []byte) error) error {
	good := map[string]netip.Addr{}
	d.mu.Lock()
	for name, h := range d.hosts {
		if h.good.IsValid() {
			good[name] = h.good
		}
	}
	same := maps.Equal(good, d.saved)
	d.mu.Unlock()
	if same {
		return nil
	}
	content, err := json.Marshal(good)
	if err == nil {
		err = write(content)
	}
	if err == nil {
		d.mu.Lock()
		d.saved = good
		d.mu.Unlock()
	}
	return err
}

// Load reads the addresses that Save has written.
func (d *Dialer) Load(content []byte) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	err := json.Unmarshal(content, &d.saved)
	for name, a := range d.saved {
		d.host(name).good = a
	}
	return err
}
