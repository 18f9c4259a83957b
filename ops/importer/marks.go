package importer

// This file holds the marks that importers leave in their results, and by which dhcpctl recognizes
// parts of these results.

const (
	// MarkSharedAddress begins the reason for merging two hosts.
	MarkSharedAddress = "another reservation has the same address"
	// MarkSurplus follows the name of an element that has too many words, after a colon.
	MarkSurplus = "surplus words"
)
