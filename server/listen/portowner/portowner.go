// Package portowner finds the processes that use a port.
//
// This package is a shell.
package portowner

import (
	"bufio"
	"bytes"
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// Unknown describes a process that this process is not permitted to inspect.
const Unknown = "another process"

// Holder describes a process's socket that is bound to a port.
type Holder struct {
	// Process is a description such as "dnsmasq (pid 67)", or Unknown.
	Process string
	// Interface is the interface to which the socket is bound. Empty means all, or unknown.
	Interface string
	// Serves lists the interfaces on which the process has other sockets, unless one of those sockets covers
	// all interfaces. Such a server receives on all interfaces but answers only on these. Empty means
	// unknown.
	Serves []string
}

// String returns the process, and its interfaces if it serves only some.
func (h Holder) String() string {
	switch {
	case h.Interface != "":
		return h.Process + " on " + h.Interface
	case len(h.Serves) > 0:
		return h.Process + " for " + strings.Join(h.Serves, ", ")
	}
	return h.Process
}

// Meets reports whether the process might serve clients on the named interface.
func (h Holder) Meets(name string) bool {
	if h.Interface != "" {
		return h.Interface == name
	}
	return len(h.Serves) == 0 || slices.Contains(h.Serves, name)
}

// UDP returns the holders of an IPv4 UDP port in this thread's network namespace, as far as this process can
// see them.
func UDP(port uint16) []Holder { return holders(port, syscall.AF_INET, "udp") }

// UDP6 is like UDP, for an IPv6 port.
func UDP6(port uint16) []Holder { return holders(port, syscall.AF_INET6, "udp6") }

// TCP returns the processes that listen on a TCP port, on any address.
func TCP(port uint16) (out []Holder) {
	for _, s := range append(socketsFromProc(port, "tcp"), socketsFromProc(port, "tcp6")...) {
		if s.listens {
			process, _ := processOf(s.inode)
			out = append(out, Holder{Process: cmp.Or(process, Unknown)})
		}
	}
	return out
}

// holders returns the holders of a UDP port of an address family. table names the family's file in /proc,
// which is the fallback.
func holders(port uint16, family uint8, table string) []Holder {
	sockets := socketsFromDiag(family)
	if sockets == nil {
		sockets = socketsFromProc(port, table)
	}
	var out []Holder
	for _, s := range sockets {
		if s.port != port {
			continue
		}
		h := Holder{Process: Unknown, Interface: s.device}
		if process, descriptors := processOf(s.inode); process != "" {
			h.Process = process
			if s.device == "" {
				h.Serves = serves(descriptors, sockets)
			}
		}
		out = append(out, h)
	}
	return out
}

// socket is a UDP or TCP socket.
type socket struct {
	inode, device string
	port          uint16
	addr          netip.Addr
	listens       bool // TCP only
}

func nameOf(index int) string {
	if i, err := net.InterfaceByIndex(index); err == nil {
		return i.Name
	}
	return "interface " + strconv.Itoa(index)
}

// serves returns the interfaces on which a process has packet sockets, as DHCP servers do, or sockets bound
// to an address. inodes identifies the sockets of the process. A DNS socket (port 53) on the wildcard address
// means that the process serves all interfaces, and the result is nil.
func serves(inodes map[string]bool, sockets []socket) []string {
	var out []string
	add := func(name string) {
		if !slices.Contains(out, name) {
			out = append(out, name)
		}
	}
	for inode, index := range packetSockets() {
		if inodes[inode] && index != 0 {
			add(nameOf(index))
		}
	}
	const dns = 53
	for _, s := range sockets {
		switch {
		case !inodes[s.inode] || s.addr.IsLoopback():
		case s.addr.IsUnspecified() && s.port == dns:
			return nil
		case !s.addr.IsUnspecified():
			if name := interfaceAt(s.addr); name != "" {
				add(name)
			}
		}
	}
	slices.Sort(out)
	return out
}

// packetSockets returns the interface index of each packet socket by inode; 0 means all interfaces.
func packetSockets() map[string]int {
	out := make(map[string]int)
	table, err := os.ReadFile("/proc/thread-self/net/packet")
	if err != nil {
		return out
	}
	for line := range strings.Lines(string(table)) {
		// sk RefCnt Type Proto Iface R Rmem User Inode
		if columns := strings.Fields(line); len(columns) == 9 {
			out[columns[8]], _ = strconv.Atoi(columns[4]) // The heading matches no inode.
		}
	}
	return out
}

// interfaceAt returns the name of the interface that has address a, or "".
func interfaceAt(a netip.Addr) string {
	all, _ := net.Interfaces()
	for _, i := range all {
		addrs, _ := i.Addrs()
		for _, own := range addrs {
			if p, err := netip.ParsePrefix(own.String()); err == nil && p.Addr().Unmap() == a {
				return i.Name
			}
		}
	}
	return ""
}

// socketsFromProc reads a table of sockets in /proc. These tables do not show interfaces.
func socketsFromProc(port uint16, name string) []socket {
	table, err := os.Open("/proc/thread-self/net/" + name)
	if err != nil {
		return nil
	}
	defer table.Close()
	var out []socket
	for lines := bufio.NewScanner(table); lines.Scan(); {
		// sl local_address rem_address st tx_queue:rx_queue tr:tm->when retrnsmt uid timeout inode …
		columns := strings.Fields(lines.Text())
		if len(columns) > 9 && strings.HasSuffix(columns[1], fmt.Sprintf(":%04X", port)) {
			out = append(out, socket{inode: columns[9], port: port, listens: columns[3] == "0A"})
		}
	}
	return out
}

// processOf returns a description of the process that owns a socket, and the inodes of all its sockets. Only
// root can see the sockets of other users; without that right the results are empty.
func processOf(inode string) (text string, inodes map[string]bool) {
	descriptors, err := filepath.Glob("/proc/[0-9]*/fd/*")
	if err != nil {
		return "", nil
	}
	for _, d := range descriptors {
		if inodeOf(d) != inode {
			continue
		}
		process := filepath.Dir(filepath.Dir(d))
		name, err := os.ReadFile(filepath.Join(process, "comm"))
		if err != nil {
			continue
		}
		inodes = make(map[string]bool)
		own, _ := filepath.Glob(filepath.Join(process, "fd", "*"))
		for _, d := range own {
			inodes[inodeOf(d)] = true
		}
		return fmt.Sprintf("%s (pid %s)", bytes.TrimSpace(name), filepath.Base(process)), inodes
	}
	return "", nil
}

// inodeOf returns the inode of the socket to which a descriptor refers, or "".
func inodeOf(descriptor string) string {
	target, err := os.Readlink(descriptor)
	inode, is := strings.CutPrefix(target, "socket:[")
	if err != nil || !is {
		return ""
	}
	return strings.TrimSuffix(inode, "]")
}
