// Package alarms is the one judge of what keeps clients from being served, now or after a failure. The
// status, the doctor, the checks, the events, the metrics and the device page all show what its Evaluator has
// found.
//
// kinds.go has the table of all kinds, and order.go says which kind explains another. evaluator.go evaluates
// the alarms that all nodes derive (alarms.go, arbiter.go), and those that only one node can see
// (machine.go, unserved.go). mute.go applies the mutes, and history.go remembers past alarms. Package
// alarmid has the kinds and the subjects that other code looks for.
//
// # The age of an alarm
//
// Every node evaluates the alarms once per second, even if nobody looks at them, because the age of an alarm
// would otherwise begin with the first viewer. An alarm uses its true beginning if that is known, such as the
// last contact with a node. Otherwise the nodes exchange the ages of their alarms and keep the highest, so a
// restart of one node loses nothing. The log does not store the beginnings, because the most urgent alarms
// begin when nothing can be committed.
//
// After a pause of its process, a node keeps its earlier alarms for 5 s, because all contacts look overdue at
// that moment.
//
// # Clients without an address
//
// A cause of missing addresses is reported only for several clients, or for one that keeps asking, so that a
// stray packet raises no alarm.
//
// A router that gets no prefix is counted even if it gets an address, and its REQUEST confirms the cause at
// once, because the router does not ask again until it renews. A link without a prefix pool is only a notice
// unless its routers have had prefixes, because phones and home automation hubs ask for prefixes on ordinary
// links.
//
// A relay agent may reach only one node, so a node asks the others for their findings and alarms.
//
// # Reserved devices with other addresses
//
// The alarm reservation_booked follows the running leases, because a cause can end long before the device
// asks again. A new device at a reserved place or in a reserved class may be a replacement, so it counts
// until the log shows a later request of the holder.
//
// A device has asked since its reservation was changed if its lease, or a renewal that a node remembers, is
// newer than the last change of its record. A reservation in the file has the time of the last revision.
// Other changes also move these times, so a node remembers the devices that it has found. A node that
// restarts after such a change finds the device at its next request.
//
// # Mutes
//
// A mute needs no quorum, because operators mute during maintenance too.
//
// The number of devices does not end a mute, because that number grows by itself while a pool stays full. The
// mute of a node holds the node's ID, because a replacement has the same name.
//
// This package is a shell.
package alarms
