// Package trust authenticates the nodes of a cluster to each other. It holds the certificate authority, the
// identities in certificates, the join tokens, and the single TLS port for Raft, calls between nodes and
// joining.
//
// A certificate from the cluster's authority is not enough for access: its role must match the port, and the
// node must be a current member (safety.md §5; see CVE-2021-37219 for the consequences otherwise).
//
// This package is a shell.
package trust
