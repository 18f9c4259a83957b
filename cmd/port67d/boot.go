package main

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"port67/internal/server/bootserver"
	"port67/internal/server/tftp"
	"port67/storage/config"
)

// bootKeys returns the node file keys for boot files.
func bootKeys(one func(func(*nodeSettings, string) error) func(*nodeSettings, rawValue) error,
	path func(func(*nodeSettings) *string) func(*nodeSettings, rawValue) error,
	onOff func(func(*nodeSettings) *bool) func(*nodeSettings, rawValue) error,
) []settingKey {
	return []settingKey{
		{path: "boot.folder", text: "folder whose files the node serves, together with boot-scripts, over TFTP " +
			"and on HTTP port 6780", value: absolutePath, example: "/usr/lib/ipxe", unset: "off",
			take: path(func(s *nodeSettings) *string { return &s.BootFolder })},
		{path: "boot.rate", text: "maximum rate of all transfers of boot files together",
			value: "rate in Mbit/s, or off", example: "100Mbit/s", take: one(takeBootRate),
			unset: "half the speed of the interface of peer.listen, or 500Mbit/s if that is unknown"},
		{path: "boot.tftp-block-size", text: "maximum size of a TFTP block, for jumbo frames, or for a path " +
			"whose MTU is smaller than the node knows. Subtract 32 from the MTU, or 52 for IPv6", value: "octets, from 512 to 65464",
			example: "1368", unset: "what fits into the MTU of the route, up to an MTU of 1500", take: one(takeBootBlockSize)},
		{path: "boot.tftp-single-port", text: "whether TFTP uses only port 69, for firewalls and containers. " +
			"Transfers are then slower, because they have no windows", value: switchValue, example: "on",
			preset: "off", take: onOff(func(s *nodeSettings) *bool { return &s.BootOnePort })},
	}
}

func takeBootBlockSize(s *nodeSettings, v string) (err error) {
	if s.BootBlockSize, err = strconv.Atoi(v); err != nil || s.BootBlockSize < tftp.BlockDefault ||
		s.BootBlockSize > tftp.BlockMax {
		return fmt.Errorf("%q: must be a number from %d to %d, such as 1368", v, tftp.BlockDefault, tftp.BlockMax)
	}
	return nil
}

func takeBootRate(s *nodeSettings, v string) error {
	if on, err := config.ParseBool(v); err == nil && !on {
		s.BootRate = -1
		return nil
	}
	number, unit := strings.CutSuffix(v, "Mbit/s")
	n, err := strconv.ParseUint(strings.TrimSpace(number), 10, 20)
	if !unit || err != nil || n == 0 {
		return fmt.Errorf("%q: must be a rate such as 100Mbit/s, or off", v)
	}
	s.BootRate = int64(n) * 1e6
	return nil
}

// bootRate returns the limit for boot files in bits per second, or a negative number for no limit. The
// default leaves half of the link for heartbeats. sysNet is the folder /sys/class/net.
func (s *nodeSettings) bootRate(sysNet string) int64 {
	if s.BootRate != 0 {
		return s.BootRate
	}
	var halves []int64
	all, _ := net.Interfaces() // After an error, the speed is unknown.
	for _, i := range all {
		own, _ := i.Addrs()
		text, _ := os.ReadFile(filepath.Join(sysNet, i.Name, "speed"))
		mbits, _ := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 32)
		if mbits > 0 && len(own) > 0 && has(own, s.PeerListen.Addr()) {
			halves = append(halves, mbits*1e6/2)
		}
	}
	if len(halves) == 0 {
		return 500e6
	}
	return slices.Min(halves)
}

// secrets returns the files and folders that the node never sends as boot files.
func (s *nodeSettings) secrets() []bootserver.Secret {
	return []bootserver.Secret{
		{What: "the data folder", Path: s.Data},
		{What: "the node file", Path: s.File},
		{What: "the key in admin.tls-key", Path: s.SiteKey},
		{What: "the secret in sign-in.secret-file", Path: s.SignIn.SecretFile},
	}
}

// listenForBoot opens the sockets for boot files.
func (n *node) listenForBoot() {
	s, rate := n.settings, int64(0)
	if s.BootFolder != "" { // A host can have thousands of interfaces.
		rate = s.bootRate("/sys/class/net")
	}
	for _, w := range bootserver.Overlaps(s.BootFolder, s.secrets()) {
		n.log.Warn("boot.folder overlaps with private files of the node", "error", w)
	}
	n.boot = bootserver.New(bootserver.Options{
		Node: s.Name, Folder: s.BootFolder, Rate: rate, Read: n.readServed, Count: n.counts.BootRequest,
		Alone: n.Alone, Log: n.log,
		Witness: s.Witness, InTouch: func() bool { return n.cluster.InTouch() }, Secrets: s.secrets(),
		BlockSize: s.BootBlockSize, SinglePort: s.BootOnePort,
		Opened: func(err error) { n.closed.Note("boot.folder", err) },
		VRFs: func() (served []int) {
			for _, in := range n.attached() {
				served = append(served, in.VRF)
			}
			return served
		},
	})
	n.boot.Listen()
}
