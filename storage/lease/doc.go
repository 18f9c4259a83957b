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
//	roots.go                    the roots of these sets, which are hidden from the compiler
//	allocate.go                 the choice of a free address or prefix
//	bucket.go                   the division of clients and addresses among the nodes
//	names.go client.go          leases by client, and by machine
//	index.go facet.go           leases by the other values that relay agents query
//	sift.go signature.go        the search for the leases with a name or an identifier
//	count.go                    counts of leases by key and by range
//	fork.go                     private tables that share their data with a frozen table
//	check.go                    consistency checks of the indexes, for tests
//
// # Time
//
// lease.Instant counts whole seconds of cluster time from a round number that nobody can mistake for a date.
// If it started at wall time, somebody would eventually compare the two. Wall time for people comes from the
// calendar, so a log entry alone cannot be dated.
//
// # The layout in memory
//
// A lease is kept in memory in its canonical encoding, the same bytes as in snapshots and under the digest.
// Structs in a B-tree take about three times the memory, and moving them dominates the cost of a command.
// Parsing a lease allocates nothing, but a scan has to parse every lease, and a string from a lease keeps its
// record alive.
//
// A lease occupies about 170 bytes. Operators plan 400 bytes, because garbage collection lets the heap grow
// to twice the live data.
//
// IPv4 leases are stored in a radix tree with blocks of 256 addresses, so a look-up needs no comparisons.
//
// Leases are found by client through a map of 64-bit hashes. The hash is seeded per process, so clients
// cannot choose identifiers that collide and slow the log down. Every look-up compares and sorts its results,
// so they do not depend on the hash or on map order.
//
// Packing records into larger blocks would relieve the garbage collector, but one lease that is never renewed
// would keep its whole block alive.
//
// # Free addresses
//
// A node must find a free address in given buckets quickly, and "exhausted" must be true. The radix tree
// records which addresses are taken, and each tree node knows which last octets are still free below it. An
// absent subtree is entirely free, so the tree does not depend on the configuration, and a change of pools
// rebuilds nothing.
//
// This package is pure.
package lease
