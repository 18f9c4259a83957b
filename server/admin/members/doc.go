// Package members implements ClusterService and DoctorService: the status, and changes of the members.
//
// # The first loss of an address
//
// Without a quorum, the status shows when the first client loses its address. It asks the code that answers
// clients which leases the node still renews.
//
// The status subtracts 60 s, because the node does not give less than that, and udhcpc drops an address
// shortly before its lease ends if it gets no answer. Leases that had expired before the last log entry are
// omitted, although their bookings may still run. Otherwise a departed client would always put the time a few
// seconds ahead. A node without an upper bound on cluster time shows no time, because it does not know how
// old its leases are.
//
// The node reads all leases for this, because an index by the end of the booking would slow down every
// commit.
//
// # Counting voters
//
// The status "can lose 1 more node" counts the voters that acknowledge the leader's entries. A follower that
// can only call the leader reports that it is healthy, but adds nothing to a quorum. A node reports a lost
// quorum only if it has no contact with a majority in either direction. Otherwise an operator might restore a
// backup, and so discard a cluster that has all its data.
//
// # Changes of the members
//
// A removal, a drain, a transfer or a change of the authority waits at most 10 s for a quorum, and begins
// only while its caller waits. Otherwise a quorum that returns later would carry out a command that the
// operator has given up.
//
// This package is a shell.
package members
