package zones

import (
	"strings"
	"testing"

	"golang.org/x/net/dns/dnsmessage"
)

func TestAsksForInnerName(t *testing.T) {
	for name, want := range map[string]bool{
		"1.67.10.IN-ADDR.arpa.":                true,
		"5.1.67.10.in-addr.arpa.":              false,
		strings.Repeat("0.", 31) + "ip6.arpa.": true,
		strings.Repeat("0.", 32) + "ip6.arpa.": false,
		"laptop.dhcp.example.org.":             false,
	} {
		m := dnsmessage.Message{Questions: []dnsmessage.Question{{Name: dnsmessage.MustNewName(name)}}}
		message, err := m.Pack()
		if err != nil {
			t.Fatal(err)
		}
		if got := AsksForInnerName(message); got != want {
			t.Errorf("%s: got %t, want %t", name, got, want)
		}
		for n := range len(message) {
			if AsksForInnerName(message[:n]) {
				t.Errorf("%s: got true for the first %d octets", name, n)
			}
		}
	}
}
