package dhcp

import "testing"

// Nodes of different releases must use the same number for a kind of message.
func TestKind_Number(t *testing.T) {
	for _, tt := range []struct {
		kind Kind
		want uint8
	}{
		{Kind{DHCPv4, 0}, 0}, {Kind{DHCPv4, 3}, 3}, {Kind{DHCPv4, 18}, 18}, {Kind{DHCPv6, 1}, 0x81}, {Kind{RARP, 0}, 255},
	} {
		if got := tt.kind.Number(); got != tt.want {
			t.Errorf("%v has the number %d, want %d", tt.kind, got, tt.want)
		}
		if got := KindOf(tt.want); got != tt.kind {
			t.Errorf("%d is %v, want %v", tt.want, got, tt.kind)
		}
	}
}
