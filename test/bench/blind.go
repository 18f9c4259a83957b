package main

import (
	"context"
	"encoding/binary"
	"errors"
	"net"
	"net/netip"
	"os"

	"golang.org/x/sys/unix"

	"port67/test/lab"
)

// startBlind starts a stateless responder, which turns each DISCOVER into an OFFER and each REQUEST into an
// ACK. Its rate is an upper bound for any Go program that shares this machine with perfdhcp.
func startBlind(ctx context.Context, _ options) (*testbed, error) {
	return blindly(ctx, func() error { return nil })
}

// startSyncing is like startBlind, but syncs a byte to the disk before each ACK. Its delay is a lower bound
// for any server on this machine that never loses an acknowledged lease.
func startSyncing(ctx context.Context, _ options) (*testbed, error) {
	file, err := os.CreateTemp("", "bench-sync-")
	if err != nil {
		return nil, err
	}
	_, err = file.Write(make([]byte, 4096)) // Syncing an existing block saves one write.
	b, errStart := blindly(ctx, func() error {
		_, err := file.WriteAt([]byte{1}, 0)
		return errors.Join(err, unix.Fdatasync(int(file.Fd())))
	})
	if err = errors.Join(err, errStart, os.Remove(file.Name())); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	stop := b.stop
	b.stop = func() error { return errors.Join(stop(), file.Close()) }
	return b, nil
}

// blindly starts a responder that calls store before each ACK.
func blindly(ctx context.Context, store func() error) (*testbed, error) {
	l, err := lab.New(ctx, lab.Options{Nodes: 1, Members: -1})
	if err != nil {
		return nil, err
	}
	b, err := newBed(ctx, l, false, toOne)
	if err != nil {
		return nil, err
	}
	conn, _, err := l.Node(1).ListenUDP("udp4", &net.UDPAddr{Port: 67})
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	go answerBlindly(conn, netip.MustParseAddr(l.Node(1).Addr), store)
	b.stop = func() error { return errors.Join(conn.Close(), l.Close()) }
	return b, nil
}

// The offsets of the fields that a blind answer needs (RFC 2131 §2).
const (
	atYIAddr  = 16
	atCHAddr  = 28
	atOptions = 240
)

// answerBlindly answers until conn is closed, or store fails.
func answerBlindly(conn *net.UDPConn, self netip.Addr, store func() error) {
	id := self.As4()
	b := make([]byte, 1500)
	for {
		n, from, err := conn.ReadFromUDPAddrPort(b)
		if err != nil {
			return
		}
		if n < atOptions+3 || b[atOptions] != 53 {
			continue
		}
		b[0] = 2 // BOOTREPLY
		kind := byte(2)
		if b[atOptions+2] == 3 {
			kind = 5
			if store() != nil {
				return
			}
		}
		// The address is derived from the client's number in its hardware address, so it is unique without
		// any state.
		binary.BigEndian.PutUint32(b[atYIAddr:], 10<<24|64<<16|binary.BigEndian.Uint32(b[atCHAddr+2:])&(1<<22-1))
		reply := append(b[:atOptions], 53, 1, kind, 54, 4, id[0], id[1], id[2], id[3], 51, 4, 0, 0, 14, 16,
			1, 4, 255, 192, 0, 0, 255)
		_, _ = conn.WriteToUDPAddrPort(reply, from)
	}
}
