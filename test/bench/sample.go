package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"
)

// sample captures the messages of one exchange in sixteen on the interfaces of a host, with kernel
// timestamps. perfdhcp can also measure delays, but it includes its own delays. It also has to keep all
// messages, which takes as much processor time as sending them, at the server's expense.
type sample struct {
	format
	fd int
}

// sampleRoom is the buffer size for all messages of a sample. They are read only at the end, so that no
// process is woken for them during a measurement.
const sampleRoom = 256 << 20

// sampled calls run while it takes a sample, and adds the sample's delays to the result.
func sampled(b *testbed, run func() (runResult, error)) (runResult, error) {
	return observed(b, formatOf(b.six, true), run)
}

// captured is like sampled, but captures all messages. It needs more processor time, so it suits only low
// rates.
func captured(b *testbed, run func() (runResult, error)) (runResult, error) {
	return observed(b, formatOf(b.six, false), run)
}

func observed(b *testbed, f format, run func() (runResult, error)) (runResult, error) {
	s := sample{format: f}
	if err := b.load.In(s.open); err != nil {
		return runResult{}, fmt.Errorf("sample of messages: %w", err)
	}
	o, err := run()
	return o, errors.Join(err, s.tell(&o), unix.Close(s.fd))
}

func (s *sample) open() error {
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		return err
	}
	instructions, err := bpf.Assemble(s.filter)
	program := make([]unix.SockFilter, len(instructions))
	for i, x := range instructions {
		program[i] = unix.SockFilter{Code: x.Op, Jt: x.Jt, Jf: x.Jf, K: x.K}
	}
	var everything [2]byte
	binary.BigEndian.PutUint16(everything[:], unix.ETH_P_ALL)
	err = errors.Join(err,
		unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER,
			&unix.SockFprog{Len: uint16(len(program)), Filter: &program[0]}),
		unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, sampleRoom),
		unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_TIMESTAMPNS, 1),
		unix.Bind(fd, &unix.SockaddrLinklayer{Protocol: binary.NativeEndian.Uint16(everything[:])}))
	if err != nil {
		return errors.Join(err, unix.Close(fd))
	}
	s.fd = fd
	return nil
}

// pendingMessage is a client's message that has no answer yet.
type pendingMessage struct {
	at     time.Duration
	client uint32
}

// tell records the delay of the first answer to each DISCOVER and REQUEST.
// DHCPv6 is handled in the same way.
func (s *sample) tell(into *runResult) error {
	asked := map[uint32]pendingMessage{}
	first := map[uint32]time.Duration{} // by client
	b, oob := make([]byte, s.size), make([]byte, 128)
	for {
		n, oobn, _, _, err := unix.Recvmsg(s.fd, b, oob, 0)
		if errors.Is(err, unix.EAGAIN) {
			return nil
		}
		if err != nil {
			return err
		}
		if n < s.size {
			continue
		}
		at, err := stampOf(oob[:oobn])
		if err != nil {
			return err
		}
		xid, is := s.read(b)
		q, known := asked[xid]
		switch {
		case is == asks:
			q = pendingMessage{at, binary.BigEndian.Uint32(b[s.client:])}
			if _, again := first[q.client]; !again {
				first[q.client] = at
				into.clients++
			}
			asked[xid] = q
			continue
		case !known, is == offers && q.at != first[q.client]: // A second OFFER is not the answer to a REQUEST.
			continue
		case is == offers:
			into.offer = append(into.offer, at-q.at)
		case is == confirms:
			into.ack = append(into.ack, at-q.at)
			into.whole = append(into.whole, at-first[q.client])
		}
		delete(asked, xid)
	}
}

// stampOf returns the kernel's timestamp of a message.
func stampOf(oob []byte) (time.Duration, error) {
	told, err := unix.ParseSocketControlMessage(oob)
	if err != nil {
		return 0, err
	}
	for _, m := range told {
		if m.Header.Level == unix.SOL_SOCKET && m.Header.Type == unix.SCM_TIMESTAMPNS && len(m.Data) >= 16 {
			return time.Duration(binary.NativeEndian.Uint64(m.Data))*time.Second +
				time.Duration(binary.NativeEndian.Uint64(m.Data[8:])), nil
		}
	}
	return 0, errors.New("a message has no timestamp")
}
