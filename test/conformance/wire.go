package conformance

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"net/netip"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"port67/test/lab"
)

// Wire is the clients' end of a link: one packet socket that plays all clients and all relay agents. It
// answers ARP requests for their addresses.
type Wire struct {
	*Tap
	offload *os.File // sends frames with an offloaded checksum
	ours    bool

	mu      sync.Mutex
	waiting map[uint32]chan *Reply  // by xid
	devices map[[6]byte]chan *Reply // by target, for RARP
	homes   map[netip.Addr][6]byte  // the hardware address for each IP address, for ARP
}

// NewWire opens the clients' end on eth0 of end, towards the server on eth0 of at, and routes the server's
// off-link traffic to it. ours means that the server is Port67.
func NewWire(ctx context.Context, end, at *lab.Host, ours bool) (*Wire, error) {
	tap, err := OpenTap(end, at)
	if err != nil {
		return nil, err
	}
	w := &Wire{Tap: tap, ours: ours, waiting: make(map[uint32]chan *Reply),
		homes: make(map[netip.Addr][6]byte), devices: make(map[[6]byte]chan *Reply)}
	if err := end.In(w.openOffload); err != nil {
		return nil, errors.Join(err, tap.Close())
	}
	if err := w.Attract(ctx, at, router); err != nil {
		return nil, errors.Join(err, w.Close())
	}
	go w.Frames(w.sort)
	return w, nil
}

// openOffload opens a second socket, which only sends, and whose frames begin with a struct virtio_net_hdr.
func (w *Wire) openOffload() error {
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_RAW|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	w.offload = os.NewFile(uintptr(fd), "offload")
	return errors.Join(unix.SetsockoptInt(fd, unix.SOL_PACKET, unix.PACKET_VNET_HDR, 1),
		unix.Bind(fd, &unix.SockaddrLinklayer{Ifindex: w.eth0}))
}

// Close closes the sockets.
func (w *Wire) Close() error { return errors.Join(w.Tap.Close(), w.offload.Close()) }

// Hear implements Subject.
func (w *Wire) Hear(d *Draft, _ *Memory, silence bool) (*Reply, error) {
	src, dst := w.MAC, w.ServerMAC
	if hw := [6]byte(d.CHAddr[:]); hw != ([6]byte{}) && d.Src.Port() == clientPort {
		src = hw
		w.moveIn(d.CIAddr, hw)
		w.moveIn(d.Src.Addr(), hw)
	}
	w.moveIn(d.GIAddr, w.MAC)
	if d.Dst.Addr() == everybody {
		dst = [6]byte(bytes.Repeat([]byte{255}, 6))
	}
	came := make(chan *Reply, 8)
	w.mu.Lock()
	w.waiting[d.XID] = came
	w.mu.Unlock()
	defer func() {
		w.mu.Lock()
		delete(w.waiting, d.XID)
		w.mu.Unlock()
	}()
	if err := w.send(d, d.frame(src, dst)); err != nil {
		return nil, err
	}
	return Await(w.Tap, came, silence), nil
}

// HearRARP implements Subject.
func (w *Wire) HearRARP(d *RARPDraft, silence bool) (*Reply, error) {
	came := make(chan *Reply, 8)
	w.mu.Lock()
	w.devices[d.THA] = came
	w.mu.Unlock()
	defer func() {
		w.mu.Lock()
		delete(w.devices, d.THA)
		w.mu.Unlock()
	}()
	if err := w.Send(d.frame()); err != nil {
		return nil, err
	}
	return Await(w.Tap, came, silence), nil
}

// send sends the frame of d on the link.
func (w *Wire) send(d *Draft, frame []byte) error {
	var err error
	if d.Sum == SumUnfinished {
		_, err = w.offload.Write(unfinished(frame))
	} else {
		err = w.Send(frame)
	}
	return err
}

// Pass implements Subject. It does nothing, because the wire uses real time.
func (w *Wire) Pass(time.Duration) {}

// Ours implements Subject.
func (w *Wire) Ours() bool { return w.ours }

// moveIn records the address of a client, for ARP.
func (w *Wire) moveIn(a netip.Addr, hw [6]byte) {
	w.mu.Lock()
	w.homes[a] = hw
	w.mu.Unlock()
}

// sort delivers a frame from the server to the step that waits for it.
func (w *Wire) sort(frame []byte, pending bool) {
	if binary.BigEndian.Uint16(frame[12:]) == etherARP {
		w.answerARP(frame)
	} else if r, ok := readFrame(frame, pending); ok {
		deliver(w, w.waiting, r.XID, r)
	} else if r, ok := readRARP(frame); ok {
		deliver(w, w.devices, [6]byte(frame[32:]), r)
	}
}

// deliver passes r to the step that waits under that name.
func deliver[Name comparable](w *Wire, waiting map[Name]chan *Reply, name Name, r *Reply) {
	w.mu.Lock()
	defer w.mu.Unlock()
	select {
	case waiting[name] <- r:
	default: // No step waits for the reply.
	}
}

// answerARP answers a request of the server for the address of a client (RFC 826).
func (w *Wire) answerARP(b []byte) {
	if len(b) < etherLen+28 || binary.BigEndian.Uint16(b[20:]) != 1 {
		return
	}
	w.mu.Lock()
	hw, ok := w.homes[netip.AddrFrom4([4]byte(b[38:]))]
	w.mu.Unlock()
	if !ok {
		return
	}
	a := make([]byte, 60)
	copy(a, b[6:12])
	copy(a[6:], hw[:])
	copy(a[12:], b[12:20])
	a[21] = 2
	copy(a[22:], hw[:])
	copy(a[28:], b[38:42])
	copy(a[32:], b[22:32])
	// If the reply is lost, the server asks again.
	_ = w.Send(a)
}

// PlayAll plays the table to a server and returns the result of each vector.
func (w *Wire) PlayAll(ctx context.Context, table []Vector) []Verdict {
	return PlayAll(ctx, len(table), func(i int) (Question, bool) {
		return table[i].question(), table[i].declines()
	}, func(i int) ([]string, error) { return table[i].Play(i, w) }, w.ours)
}
