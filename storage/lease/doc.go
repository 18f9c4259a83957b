// Package lease holds leases and the address space from which they are allocated.
//
// Read lease.go and instant.go first, then table.go. A Table stores the encoded leases by address. Everything
// else is derived from them and kept in indexes, which Put and Delete update.
//
//	lease.go key.go instant.go  leases, client identities, and cluster time
//	machines.go                 the machines that have used a lease
//	guid.go                     the GUID of an InfiniBand port in the identifiers of a client
//	calendar.go                 the dates of past instants
//	encode.go                   the encoding of a lease for snapshots and digests
//	table.go                    the table of all leases, and their expiry
//	records.go                  the leases themselves, by address; copied on write
//	overlap.go                  the state of an IPv6 address or prefix, including overlapping leases
//	block.go space.go           sets of addresses, with a fast search for a free address
//	unit.go region.go           the same for IPv6, where addresses are sparse and prefixes have lengths
//	allocate.go                 the choice of a free address or prefix
//	bucket.go                   the division of clients and addresses among the nodes
//	names.go client.go          leases by client, and by machine
//	index.go facet.go           leases by the other values that relay agents query
//	sift.go signature.go        the search for the leases with a name or an identifier
//	count.go                    counts of leases by key and by range
//	fork.go                     private tables that share their data with a frozen table
//	check.go                    consistency checks of the indexes, for tests
//
// This package is pure.
package lease
