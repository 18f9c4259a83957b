package demo

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"port67/ops/load"
)

// A link counts as free only after every DISCOVER was sent and went unanswered.
func TestCheckNoAnswer(t *testing.T) {
	type attempt struct {
		answered bool
		err      error
	}
	silence, offer := attempt{err: load.ErrNoAnswer}, attempt{answered: true, err: context.Canceled}
	const found = "another DHCP server answers on this link, from 10.67.0.9"
	tests := []struct {
		name     string
		attempts []attempt
		want     string
	}{
		{"no server", []attempt{silence, silence}, "<nil>"},
		{"a server", []attempt{offer}, found},
		{"the first DISCOVER is lost", []attempt{silence, offer}, found},
		{"an answer that is not an offer", []attempt{{true, load.ErrNoAnswer}}, found},
		{"no privileges", []attempt{{err: unix.EPERM}}, "run as root or with CAP_NET_RAW"},
		{"the link goes down", []attempt{silence, {err: unix.ENETDOWN}}, "cannot probe"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			runs := 0
			err := checkNoAnswer(t.Context(), "eth0", func(_ context.Context, tell func(load.ProbeMessage)) error {
				a := tt.attempts[runs]
				runs++
				tell(load.ProbeMessage{}) // The probe's own DISCOVER.
				if a.answered {
					tell(load.ProbeMessage{From: netip.MustParseAddr("10.67.0.9")})
				}
				return a.err
			})
			if !strings.Contains(fmt.Sprint(err), tt.want) || runs != len(tt.attempts) {
				t.Errorf("got %v after %d attempts, want %q after %d", err, runs, tt.want, len(tt.attempts))
			}
		})
	}
}

func TestProbeFor(t *testing.T) {
	own := net.HardwareAddr{0x02, 0x67, 1, 2, 3, 4}
	link := netlink.LinkAttrs{Name: "eth0", EncapType: "ether", RawFlags: unix.IFF_LOWER_UP, HardwareAddr: own}
	if p, err := probeFor(&link); err != nil || p.Hardware != [6]byte(own) || p.Bind {
		t.Errorf("got %+v, %v; want a probe from %v that takes no lease", p, err, own)
	}
	unplugged, tunnel := link, link
	unplugged.RawFlags, tunnel.EncapType = 0, "none"
	for want, link := range map[string]*netlink.LinkAttrs{"without a carrier": &unplugged, "not an Ethernet": &tunnel} {
		if _, err := probeFor(link); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}
