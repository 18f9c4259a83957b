package tftp

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"os"
	"sync/atomic"
	"testing"
	"time"
)

// machine is a wire to a client that acknowledges every unexpected block, as UEFI does. Time passes only if no
// packet is on its way.
type machine struct {
	terms
	// copies returns how many copies of a packet arrive.
	copies func(packet []byte) int

	got                     []byte
	last                    uint16
	unacked                 int
	ended                   bool
	answers                 [][]byte
	packets, octets, pauses int
}

func (m *machine) send(packet []byte) {
	m.packets, m.octets = m.packets+1, m.octets+len(packet)
	for range m.copies(packet) {
		if operation(packet) == opData && binary.BigEndian.Uint16(packet[2:]) == m.last+1 && !m.ended {
			m.got, m.last, m.ended = append(m.got, packet[header:]...), m.last+1, len(packet) < header+m.block
			if m.unacked++; m.unacked < m.window && !m.ended {
				continue
			}
		}
		m.unacked = 0
		ack := binary.BigEndian.AppendUint16([]byte{0, opAck}, m.last)
		for range m.copies(ack) {
			m.answers = append(m.answers, ack)
		}
	}
}

func (m *machine) exchange(packet []byte, _ time.Time) (b []byte, err error) {
	if packet != nil {
		m.send(packet)
	}
	if len(m.answers) == 0 {
		m.pauses++
		return nil, os.ErrDeadlineExceeded
	}
	b, m.answers = m.answers[0], m.answers[1:]
	return b, nil
}

// fetch sends a file of a size to a machine that asks with these options.
func fetch(t *testing.T, options string, size int, copies func([]byte) int) (*machine, error) {
	t.Helper()
	r, _ := parse(packetOf(opRead, "a|octet|"+options))
	m, file := &machine{terms: r.negotiate(int64(size), 1468, windowMax), copies: copies}, make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(file)
	s := sender{terms: m.terms, wire: m, pace: func(int) error { return nil }, again: new(atomic.Bool)}
	err := s.run(bytes.NewReader(file), int64(size))
	if !bytes.HasPrefix(file, m.got) || err == nil && (len(m.got) != size || !m.ended) {
		t.Errorf("%q: %d bytes arrived, want the file of %d bytes", options, len(m.got), size)
	}
	return m, err
}

func TestSender_SendsEachBlockOnce(t *testing.T) {
	for _, window := range []string{"", "windowsize|7|"} {
		for _, size := range []int{0, 7, 8, 55, 56, 57, 8 * 65535, 8 * 65536, 8 * 140_000} {
			m, err := fetch(t, "blksize|8|"+window, size, func([]byte) int { return 1 })
			if err != nil || m.packets != size/8+2 || m.pauses > 0 {
				t.Errorf("%q, %d bytes: %v, %d packets, %d pauses", window, size, err, m.packets, m.pauses)
			}
		}
	}
}

// One lost or doubled packet costs at most two windows, and does not double the rest of the transfer.
func TestSender_RFC1123_4_2_3_1_SorcerersApprentice(t *testing.T) {
	for _, window := range []string{"", "windowsize|4|"} {
		for odd := range 60 {
			seen := -1
			m, err := fetch(t, "blksize|8|"+window, 8*1000, func([]byte) int {
				if seen++; seen == odd/2 {
					return odd % 2 * 2
				}
				return 1
			})
			if err != nil || m.packets > 1002+2*m.window {
				t.Errorf("%q, fault %d: %v, %d packets for 1,001 blocks", window, odd, err, m.packets)
			}
		}
	}
}

func TestSender_RFC7440_4_LossNeedsNoTimeout(t *testing.T) {
	for block := byte(5); block < 8; block++ {
		lost := false
		m, err := fetch(t, "windowsize|4|", 10_000, func(b []byte) int {
			if !lost && operation(b) == opData && b[3] == block {
				lost = true
				return 0
			}
			return 1
		})
		if err != nil || m.pauses > 0 {
			t.Errorf("block %d is lost: %v, %d pauses", block, err, m.pauses)
		}
	}
}

func TestSender_ForgedSourceGetsLittle(t *testing.T) {
	for _, options := range []string{"", "blksize|1468|windowsize|64|tsize|0|"} {
		if m, err := fetch(t, options, 1<<20, func([]byte) int { return 0 }); !errors.Is(err, errUnanswered) ||
			m.octets > 1032 || m.packets < 2 {
			t.Errorf("%q: %v, %d octets in %d packets", options, err, m.octets, m.packets)
		}
	}
}

// Whatever is lost or doubled, a machine gets the file or the start of it.
func FuzzSender(f *testing.F) {
	for seed := range uint64(40) {
		f.Add("blksize|9|windowsize|5|"[:seed%2*13+10], uint16(seed*99), seed)
	}
	f.Fuzz(func(t *testing.T, options string, size uint16, seed uint64) {
		dice := rand.New(rand.NewPCG(seed, 0))
		_, _ = fetch(t, options, int(size), func([]byte) int { return (dice.IntN(20) + 17) / 18 })
	})
}
