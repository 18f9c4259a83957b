package ddns

import (
	"encoding/base64"
	"encoding/hex"
	"testing"

	"port67/storage/lease"
)

func octets(t *testing.T, s string) []byte {
	t.Helper()
	b, err := hex.DecodeString(s)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestDHCID_RFC4701_3_6_Examples(t *testing.T) {
	duid := octets(t, "00010006412df166010203040506")
	for _, tt := range []struct {
		example string
		client  lease.Key
		name    string
		want    string
	}{
		{"1: a DUID", lease.AddressesKey(7, duid), "chi6.example.com", "AAIBY2/AuCccgoJbsaxcQc9TUapptP69lOjxfNuVAA2kjEA="},
		{
			"2: a client identifier", lease.ClientIDKey(octets(t, "010708090a0b0c")), "chi.example.com",
			"AAEBOSD+XR3Os/0LozeXVqcNc7FwCfQdWL3b/NaiUDlW2No=",
		},
		{
			"3: a hardware address", lease.HardwareKey(1, octets(t, "010203040506")), "Client.example.com.",
			"AAABxLmlskllE0MVjd57zHcWmEH3pCQ6VytcKD//7es/deY=",
		},
	} {
		if got := base64.StdEncoding.EncodeToString([]byte(DHCID(tt.client, tt.name))); got != tt.want {
			t.Errorf("example %s: %s, want %s", tt.example, got, tt.want)
		}
	}
}

// A host that also sends its DUID in DHCPv4 has the same DHCID for both protocols (RFC 4361 §4.2).
func TestDHCID_RFC4361_BothProtocolsAgree(t *testing.T) {
	duid := octets(t, "0003000102670000000a")
	by4 := lease.ClientIDKey(append(octets(t, "ff00000001"), duid...))
	if a, b := DHCID(by4, "laptop.example.org"), DHCID(lease.AddressesKey(9, duid), "laptop.example.org"); a != b {
		t.Errorf("%x by DHCPv4, %x by DHCPv6", a, b)
	}
	if a, b := DHCID(by4, "laptop.example.org"), DHCID(by4, "phone.example.org"); a == b {
		t.Error("the digest does not depend on the name")
	}
}
