package importer

// This file holds the marks that importers leave in their results, and by which dhcpctl recognizes
// parts of these results.

const (
	// MarkSharedAddress begins the reason for merging two hosts.
	MarkSharedAddress = "another reservation has the same address"
	// MarkSurplus follows the name of an element that has too many words, after a colon.
	MarkSurplus = "surplus words"
	// MarkSentName is the DHCPv6 option with the client's name (RFC 4704). Importers add it to always-send6 of
	// their own accord, so dhcpctl may remove it for a cluster whose feature level is too low.
	MarkSentName = 39
)
