package main

import (
	"testing"

	"port67/cmd/port67d/node"
)

// The manifests append a port to the address of the host, which may be an IPv6 address.
func TestListen_AddressOfTheHost(t *testing.T) {
	for value, want := range map[string]string{
		"10.67.0.2:6701": "10.67.0.2:6701", "2001:db8::5:6701": "[2001:db8::5]:6701",
		"[2001:db8::5]:6701": "[2001:db8::5]:6701", "2001:db8::6701": "", "2001:db8::5:abcd": "",
	} {
		var s node.Settings
		if err := takePeerListen(&s, value); (err != nil) != (want == "") ||
			err == nil && s.PeerListen.String() != want {
			t.Errorf("peer.listen %s: %v, %v; want %q", value, s.PeerListen, err, want)
		}
		if got, err := listenAddress(value); got != want {
			t.Errorf("admin.listen %s: %q, %v; want %q", value, got, err, want)
		}
	}
}
