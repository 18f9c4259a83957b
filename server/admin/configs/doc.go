// Package configs implements ConfigService: revisions, differences, their effect on clients, and the
// guard against lost updates.
//
// # Parts
//
// The node reads a request into the texts that it writes, and joins them with the other parts
// (design/configuration.md#parts). Everything below about a text, its base and its last file holds within one
// part.
//
// # URLs of receivers and sources
//
// The path or the query of such a URL is often a credential, and neither the format of a receiver nor the
// name of a parameter shows whether it is. So all that follows the host is a secret. A diff never
// contains that part, because diffs go into the audit trail, the history and the logs of jobs. The text of a
// configuration contains it only for callers who may apply configurations. The node replaces the value in the
// text instead of encoding the configuration again, so that comments stay. Audit records of release 1.1.0
// keep their URLs, because their hashes cover them. Every URL in a comment is hidden too, because the comment
// may be a receiver that was switched off. The same holds for the comment of a revision. The audit trail
// stores that comment with hidden URLs, because viewers may read and verify the trail.
//
// # The base of a text
//
// The base revision is a comment in the first line, because a comment survives files, mail, editors and API
// clients. It includes the time, so a text from another cluster or from before a restore is not mistaken for
// a local revision. A rollback needs no confirmation to undo the caller's own changes, because a script must
// be able to undo its own mistake.
//
// An account may have merged later revisions into its file. So only two kinds of changes by a file need
// confirmation: removing something that was added or changed since the account's last file, and restoring a
// value of one of the revisions since. The history marks a file with a base line that names revision 0.
// Earlier releases hide that line too, so the mark needs no feature level.
//
// An apply parses up to two more texts, which takes seconds with 50,000 reservations.
//
// To prove that a change is newer than the caller's last file, the state remembers that file from feature
// level 11 on (storage/lastfiles.go). A file that changes nothing counts too, because a job
// often applies what a colleague has applied before, and may revert it later. Lower levels cannot record such
// a file, so their history proves nothing.
//
// An account has one last file for its scripts, and one for its people. The file of a person is stored like
// an edit, and is then noted under a second name. So the state machine does not know the difference, and no
// feature level is needed.
//
// # Blocked devices and added reservations
//
// The node inserts the class of a blocked device into each text whose author has not seen the block. A file
// that has the class takes the block over, so a later file can remove it. Marking these blocks with a key of
// the class would need a feature level. Earlier releases of dhcpctl could not read that key, and people would
// copy it into their files together with the class.
//
// The node does the same for a reservation that a command has added to the file. Such a reservation is marked
// with the key keep, because the history forgets who added a reservation. A reservation from before feature
// level 7 has no mark. It is kept only if a stored revision shows its addition, and no later revision can be
// a file.
//
// A record that the file repeats belongs to the file, unless a source owns it. The answering node deletes the
// record when the file stops repeating it. If the node deleted the record as soon as the file repeats it, a
// rollback of that revision would leave the device without a reservation. The record stays if its whole
// subnet is removed, like the other records of that subnet, because no rollback would restore its labels.
//
// "dhcpctl reservation delete" removes only the record that the file repeats, and warns that the reservation
// keeps working. If a program has created the record, the command removes both copies.
//
// # Rehearsals
//
// A change needs confirmation if its rehearsal has failed or was cut short. After every import, there are
// leases for which no node remembers a message. They need confirmation only if the change restricts their
// addresses by something that a lease does not show: classes, relay agents or interfaces.
//
// A node runs one rehearsal at a time, on one processor. The rehearsal reuses its memory from one client to
// the next, because garbage collection delays real clients. A thread with a lower priority would prolong the
// phases in which the garbage collector stops all threads.
//
// This package is a shell.
package configs
