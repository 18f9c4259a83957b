// Package demo simulates the network of port67d dev, so that the command is safe to run anywhere.
//
// Link is a virtual link in memory. It replaces the node's DHCP sockets, so it needs no privileges and no
// kernel feature: many systems forbid network namespaces to ordinary users. AttachLink connects it to the
// devices of the caller. Their messages pass the same rate limits, decisions and Raft log as the messages of
// real clients.
//
// CheckNoServer probes a real link for other DHCP servers.
//
// # The simulated site
//
// "port67d dev" runs three nodes in one process, so nothing outlives the command. They are built, joined and
// elected like other nodes, and run Raft over loopback. The relay agents of the devices reach the nodes in
// memory, because port 67 needs privileges.
//
// The site starts without faults, so that the first failover shows no alarm but its own.
//
// A stop disconnects the node before it ends its components, so the node hands nothing over. It still closes
// its data folder, so the simulation does not show the recovery from a torn write. A cut line holds back all
// peer traffic in both directions, and ends its connections after three seconds, as a node does without TCP
// acknowledgements. Calls between the admin ports do not use the lines.
//
// The console has one address on loopback. It refuses other host names than 127.0.0.1 and localhost, and
// changes that other sites request. A browser sends the cookie to all ports of that host, so do not open
// pages that other users serve there.
//
// Only this address has the controls, and they need the token of the link, as a cookie or as "Authorization:
// Bearer TOKEN". Each call returns the state:
//
//   - "GET /dev/state": returns the nodes, the lines and the measurements of the devices.
//   - "POST /dev/nodes/n1/stop", …/start: stops or starts a node; the name "leader" selects the leader. The
//     last running node cannot be stopped.
//   - "POST /dev/lines/n1/n2/cut", …/mend: cuts or mends a line.
//   - "POST /dev/devices?count=2000": switches on devices for ten minutes; at most 50,000 are on at a time.
//     2,000 start at once, and the others as fast as the nodes serve them.
//
// This package is a shell.
package demo
