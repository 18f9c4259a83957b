// Package alarmid names the kinds and the subjects of alarms for the code that looks for particular alarms.
// Package alarms has the table of all kinds.
//
// A subject is an identifier, although it reads like text. Mutes, the history and the log store subjects, and
// nodes of different releases exchange them. So the form of a subject never changes, whereas the title, the
// text, the details and the remedy of an alarm may be reworded.
//
// This package is pure.
package alarmid

import (
	"net/netip"
	"strings"
)

// The kinds that code outside package alarms looks for.
const (
	QuorumLost         = "quorum_lost"
	DisksFull          = "disks_full"
	ForeignServer      = "foreign_server"
	NodeNotResponding  = "node_not_responding"
	InterfaceUnserved  = "interface_unserved"
	OffersUntaken      = "offers_untaken"
	DiskFull           = "disk_full"
	DiskLow            = "disk_low"
	BootFilesMissing   = "boot_files_missing"
	ScriptRefused      = "script_refused"
	CertificateExpires = "certificate_expires"
	LeaderChanged      = "leader_changed" // only in the history
)

// QuorumSubject is the subject of the alarm about a lost quorum.
const QuorumSubject = "quorum"

// NodeSubject returns the subject of the alarm about a node that is not responding, or reports trouble.
func NodeSubject(name string) string { return "node " + name }

// NamesNode reports whether a subject is about the named node or one of its parts, such as its disk. Every
// such subject ends in the name of the node.
func NamesNode(subject, node string) bool { return strings.HasSuffix(subject, " "+node) }

// ReceiverSubject returns the subject of the alarm about an event receiver.
func ReceiverSubject(name string) string { return "receiver " + name }

// ServerSubject returns the subject of the alarm about another DHCP server.
func ServerSubject(server netip.Addr) string { return "DHCP server " + server.String() }

// SubnetSubject returns the subject of the alarm about the subnet with a prefix.
func SubnetSubject(prefix string) string { return "subnet " + prefix }

// PoolSubject returns the subject of the alarm about the pool with a range of addresses.
func PoolSubject(addresses string) string { return "pool " + addresses }

const (
	interfacePrefix = "interface "
	beforeNode      = " of "
)

// InterfaceSubject returns the subject of the alarm about an interface of a node. An empty name stands for
// all interfaces, and an empty node for all nodes.
func InterfaceSubject(name, node string) string {
	subject := "interfaces"
	if name != "" {
		subject = interfacePrefix + name
	}
	if node != "" {
		subject += beforeNode + node
	}
	return subject
}

// InterfaceIn returns the name in a result of InterfaceSubject for node. It returns "" for other subjects.
func InterfaceIn(subject, node string) string {
	name, found := strings.CutPrefix(subject, interfacePrefix)
	if !found {
		return ""
	}
	return strings.TrimSuffix(name, beforeNode+node)
}

const (
	linkPrefix = "link "
	beforeLink = " for "
)

// SegmentSubject returns the subject of the alarm about the clients that reach the nodes from a link through
// relay agents. relays is empty for clients that reach the nodes directly.
func SegmentSubject(link, relays string) string {
	if relays == "" {
		return linkPrefix + link
	}
	return "relay agent " + relays + beforeLink + link
}

// LinkIn returns the link in a result of SegmentSubject.
func LinkIn(subject string) string {
	link, direct := strings.CutPrefix(subject, linkPrefix)
	if !direct {
		_, link, _ = strings.Cut(subject, beforeLink)
	}
	return link
}
