// Package reservations implements ReservationService. A reservation is in the configuration file, or it is
// a record, which is changed individually through the log (design/clients.md). The package also
// implements SourceService, and makes records follow the tables of inventories (source*.go).
//
// # Expected revisions
//
// The API lets a program guard a change of a reservation with the revision of the configuration. A change of
// a record does not create a revision, so the number alone cannot show whether the caller has seen that
// change. A guarded change is therefore refused if the record was changed after the expected revision was
// written. That refusal, and each guarded change, writes the same text as a new revision. So a program that
// reads again and retries succeeds, and a program with an old number fails. A revision for every change of a
// record would push all real revisions out of the history.
//
// An addition with a comment stores a record, and then repeats the configuration as a new revision. Scripts
// read that number and roll back to the revision before it, so the number must not belong to somebody else's
// change. The reservation is not in the file, because tables and labels could not change it there.
//
// # The hosts of programs
//
// A record with extras, which are the settings of a host in Kea's API, belongs to a program. So no table
// changes it, and no source adopts it. A host without settings gets one unset extra, which needs no new
// feature level. These hosts are not in the file, because each addition would rewrite the configuration, and
// a rollback would remove them. Terraform asks for the mark with the field "managed", because the console
// uses the same call. The author of a record proves no owner, because people and programs can share an
// account.
//
// # Another mask
//
// A record with an address belongs to the subnet that contains the address, and commands, tables and
// Terraform resources that name the former prefix keep working. A record without an address applies in every
// subnet that overlaps its former prefix. After a split of the subnet, such a record can no longer be
// changed, so it has to be deleted and added again in the device's subnet.
//
// An account, a source or an event receiver that is limited to some subnets keeps its range of addresses,
// even if the subnet grows. Such an account can write a record without an address only if its rights cover
// the whole subnet.
//
// # Memory for tables
//
// A node holds one large table at a time, and collects garbage more often meanwhile. The rows may take a
// sixteenth of the node's memory, and so may an answer. A fixed limit would either end small nodes or refuse
// tables that large nodes can hold.
//
// No budget covers every cause, so a node notes in the log that it begins a large table. If the note stays,
// the table has probably ended the node's process. The other nodes then refuse large tables of that source
// until an operator resumes it. They do not compare digests, because a busy inventory sends another table
// each time. The note is stored like any other problem of a source, so it needs no feature level.
//
// # Sources
//
// The status of a source is replicated, so every node shows the same problems and alarms, but it is written
// only when it changes. No node can therefore show when the leader last read an unchanged table. The
// exception is a job with "every", whose absence is visible only if its deliveries are noted. A node does not
// parse a table that it has applied, unless the configuration or a record has changed since. For 100,000
// rows, skipping a known table takes 0.02 s of processor time, and a full comparison 2.8 s, much of it for
// the collector (medians of 7 on an AMD EPYC, "go test ./server/admin -run - -bench Source_Unchanged -count
// 7").
//
// With an interval of 2 s, a machine has its address 2.0 s after its row was added, and 2.4 to 2.8 s after if
// the leader is killed just before it would read the row ("sudo make lab LAB=TestSource_NetBox", 2 cores).
//
// Commands have 2,000 changes, so that leases do not wait, but rows that exchange addresses stay in one
// command.
//
// A table that removes or moves many reservations waits for a person, because NetBox omits objects without an
// error if the token may not see them. The losses of 10 minutes add up, in the memory of the node that
// applied them.
//
// Refused rows raise an alarm if they are all rows, or more than a tenth and more than 10. A few are normal
// in a large inventory, and an alarm for them would hide the others.
//
// The dry run of a source lists the changes of its table also during a pause, and also if memory is short
// until removals are accepted, because an operator needs that list to decide.
//
// # Withheld labels
//
// A withheld label keeps its key and gets an empty value, which no cell can give. So every node can tell that
// the label is withheld, and a lost column still counts as a loss.
//
// A label of a class or template gets the value of its cell only if the table has the column. All undamaged
// rows that name the record's device, and no other address, must also agree. A table whose rows are mixed up
// therefore gives no machine the labels of another.
//
// # Results of sync
//
// The log holds the result of the last run, so every node raises the same alarm, also after a change of the
// leader or a restore. A node commits an unchanged result only every two minutes, and writes no audit record.
// Silence is measured in cluster time, because no run can report during an outage of the cluster.
//
// This package is a shell.
package reservations
