package imports

import (
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
)

var (
	prefixes = regexp.MustCompile(`subnet\s+(\d+\.\d+\.\d+\.\d+)\s+netmask\s+(\d+\.\d+\.\d+\.\d+)`)
	slashed  = regexp.MustCompile(`"subnet"\s*:\s*"(\d+\.\d+\.\d+\.\d+/\d+)"`)
	devices  = regexp.MustCompile(`\b(?:[0-9a-fA-F]{1,2}:){5}[0-9a-fA-F]{1,2}\b`)
	quoted   = regexp.MustCompile(`(?:vendor-class-identifier|user-class)[^;"\n]*"([^"\n]+)"`)
)

// Guess generates clients from the text of a configuration, without parsing it. Every network gets an
// ordinary client, network boot clients, each device that the file names, and a client for each quoted vendor
// or user class. at is the server's address. Clients on other links use a relay agent.
func Guess(text string, at netip.Prefix) []Client {
	var out []Client
	for _, p := range networks(text) {
		relay := p.Addr().Next().String()
		if p.Contains(at.Addr()) {
			relay = ""
		}
		add := func(c Client) {
			c.Name, c.Relay = fmt.Sprintf("%v %s", p, c.Name), relay
			out = append(out, c)
		}
		add(Client{Name: "somebody"})
		add(Client{Name: "without a list", Asks: []byte{}, Lease: 100_000_000})
		add(Client{Name: "BIOS", Vendor: "PXEClient:Arch:00000:UNDI:002001", Firmware: "\x00\x00"})
		add(Client{Name: "UEFI", Vendor: "PXEClient:Arch:00007:UNDI:003016", Firmware: "\x00\x07", Lease: 60})
		add(Client{Name: "iPXE", Vendor: "PXEClient:Arch:00007:UNDI:003016", Firmware: "\x00\x07", User: "iPXE"})
		for _, m := range unique(quoted.FindAllStringSubmatch(text, -1)) {
			add(Client{Name: fmt.Sprintf("vendor %q", m), Vendor: m})
			add(Client{Name: fmt.Sprintf("user %q", m), User: m})
		}
		for _, m := range unique(devices.FindAllStringSubmatch(text, -1)) {
			mac, err := net.ParseMAC(padded(m))
			if err == nil && mac[0]&1 == 0 {
				add(Client{Name: m, Hardware: mac.String()})
			}
		}
	}
	return out
}

// networks returns the prefixes of the subnets.
func networks(text string) []netip.Prefix {
	var out []netip.Prefix
	add := func(p netip.Prefix) {
		if p = p.Masked(); p.IsValid() && !slices.Contains(out, p) {
			out = append(out, p)
		}
	}
	for _, m := range prefixes.FindAllStringSubmatch(text, -1) {
		a, err := netip.ParseAddr(m[1])
		ones, _ := net.IPMask(net.ParseIP(m[2]).To4()).Size()
		if err == nil && ones > 0 {
			add(netip.PrefixFrom(a, ones))
		}
	}
	for _, m := range slashed.FindAllStringSubmatch(text, -1) {
		if p, err := netip.ParsePrefix(m[1]); err == nil {
			add(p)
		}
	}
	return out
}

// unique returns the last group of each match, without duplicates.
func unique(matches [][]string) []string {
	var out []string
	for _, m := range matches {
		if s := m[len(m)-1]; !slices.Contains(out, s) {
			out = append(out, s)
		}
	}
	return out
}

// padded formats an address such as 2:67:0:0:0:1 with two digits per octet.
func padded(mac string) string {
	var octets [6]byte
	if _, err := fmt.Sscanf(mac, "%x:%x:%x:%x:%x:%x", &octets[0], &octets[1], &octets[2], &octets[3], &octets[4],
		&octets[5]); err != nil {
		return ""
	}
	return net.HardwareAddr(octets[:]).String()
}
