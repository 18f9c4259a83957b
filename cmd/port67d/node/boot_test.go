package node

import (
	"net/netip"
	"os"
	"path/filepath"
	"testing"
)

func TestBootRate_FollowsTheLink(t *testing.T) {
	for _, c := range []struct {
		speed, peer string
		set, want   int64
	}{
		{"25000\n", "127.0.0.1:6701", 0, 12_500e6},
		{"100\n", "0.0.0.0:6701", 0, 50e6},
		{"-1\n", "127.0.0.1:6701", 0, 500e6}, // virtio
		{"100\n", "192.0.2.1:6701", 0, 500e6},
		{"25000\n", "127.0.0.1:6701", 100e6, 100e6},
		{"100\n", "127.0.0.1:6701", -1, -1},
	} {
		dir := t.TempDir()
		if err := os.Mkdir(filepath.Join(dir, "lo"), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, "lo", "speed"), []byte(c.speed), 0o600); err != nil {
			t.Fatal(err)
		}
		s := Settings{BootRate: c.set, PeerListen: netip.MustParseAddrPort(c.peer)}
		if got := s.bootRate(dir); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}
