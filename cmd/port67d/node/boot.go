package node

import (
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"port67/server/boot/bootserver"
)

// bootRate returns the limit for boot files in bits per second, or a negative number for no limit. The
// default leaves half of the link for heartbeats. sysNet is the folder /sys/class/net.
func (s *Settings) bootRate(sysNet string) int64 {
	if s.BootRate != 0 {
		return s.BootRate
	}
	var halves []int64
	all, _ := net.Interfaces() // After an error, the speed is unknown.
	for _, i := range all {
		own, _ := i.Addrs()
		text, _ := os.ReadFile(filepath.Join(sysNet, i.Name, "speed"))
		mbits, _ := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 32)
		if mbits > 0 && len(own) > 0 && HasAddress(own, s.PeerListen.Addr()) {
			halves = append(halves, mbits*1e6/2)
		}
	}
	if len(halves) == 0 {
		return 500e6
	}
	return slices.Min(halves)
}

// Secrets returns the files and folders that the node never sends as boot files.
func (s *Settings) Secrets() []bootserver.Secret {
	return []bootserver.Secret{
		{What: "the data folder", Path: s.Data},
		{What: "the node file", Path: s.File},
		{What: "the key in admin.tls-key", Path: s.SiteKey},
		{What: "the secret in sign-in.secret-file", Path: s.SignIn.SecretFile},
	}
}

// listenForBoot opens the sockets for boot files.
func (n *Node) listenForBoot() {
	s, rate := n.settings, int64(0)
	if s.BootFolder != "" { // A host can have thousands of interfaces.
		rate = s.bootRate("/sys/class/net")
	}
	for _, w := range bootserver.Overlaps(s.BootFolder, s.Secrets()) {
		n.log.Warn("boot.folder overlaps with private files of the node", "error", w)
	}
	n.boot = bootserver.New(bootserver.Options{
		Node: s.Name, Folder: s.BootFolder, Rate: rate, Read: n.readServed, Count: n.counts.BootRequest,
		NoQuorumCopy: n.NoQuorumCopy, Log: n.log,
		Witness: s.Witness, InTouch: func() bool { return n.cluster.InTouch() }, Secrets: s.Secrets(),
		BlockSize: s.BootBlockSize, SinglePort: s.BootOnePort,
		Opened: func(err error) { n.closed.Note("boot.folder", err) },
		VRFs: func() (served []int) {
			for _, in := range n.listener.Attached() {
				served = append(served, in.VRF)
			}
			return served
		},
	})
	n.boot.Listen()
}
