// Package demo simulates the network of port67d dev, so that the command is safe to run anywhere.
//
// Link is a virtual link in memory. It replaces the node's DHCP sockets, so it needs no privileges and no
// kernel feature: many systems forbid network namespaces to ordinary users. AttachLink connects it to the
// devices of the caller. Their messages pass the same rate limits, decisions and Raft log as the messages of
// real clients.
//
// CheckNoServer probes a real link for other DHCP servers.
//
// This package is a shell.
package demo
