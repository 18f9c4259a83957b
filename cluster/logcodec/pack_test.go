package logcodec_test

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"

	"port67/cluster/logcodec"
	raftlogv1 "port67/proto/raftlog/v1"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// A large configuration that only newer members read is compressed in the log, and is decoded unchanged.
func TestPack_LargeConfiguration(t *testing.T) {
	after := lease.Seconds(900)
	c := &config.Config{Settings: config.Settings{T1After: &after}}
	var text strings.Builder
	for i := range 5000 {
		a := netip.AddrFrom4([4]byte{10, 67, byte(i >> 8), byte(i)})
		c.Reservations = append(c.Reservations, config.Reservation{
			Hardware: [][]byte{{2, 0x67, 0, 0, byte(i >> 8), byte(i)}}, Address: a, Hostname: fmt.Sprintf("host-%d", i),
		})
		fmt.Fprintf(&text, "  - hardware: \"02:67:00:00:%02x:%02x\"\n    address: %s\n", i>>8, i&255, a)
	}
	want := storage.Command(storage.SetConfig{Config: c, Source: text.String(), Author: "ada"})
	b, err := logcodec.EncodeCommand(want)
	if err != nil {
		t.Fatal(err)
	}
	if len(b) > text.Len()/2 {
		t.Errorf("%d octets in the log for a text of %d", len(b), text.Len())
	}
	got, err := logcodec.DecodeCommand(b)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, got, sameAddr); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestUnpack_Damage(t *testing.T) {
	b, err := proto.Marshal(&raftlogv1.Command{Kind: &raftlogv1.Command_SetConfig{SetConfig: &raftlogv1.SetConfig{
		Packed: true, Config: []byte("no such thing"), Source: []byte{},
	}}})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := logcodec.DecodeCommand(b); !errors.Is(err, logcodec.ErrCorrupt) {
		t.Errorf("got %v, want %v", err, logcodec.ErrCorrupt)
	}
}
