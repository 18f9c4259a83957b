// Package node builds a node from its components, and runs it. The daemon, the demo and the tests of whole
// nodes all call Run, each with its own Host.
//
// Start with run.go, then read build.go for the components, and stop.go for the shutdown.
//
//	run.go settings.go       Run, and its arguments
//	build.go                 the components, from the bottom up
//	components.go stop.go    the components that run; the order in which they start and stop
//	selfreport.go            the readiness and the statistics of this node
//	wires.go                 the notices between the servers of the nodes
//	adapters.go              adapters between packages cluster and server, and the packages that use them
//	names.go                 the DNS server for client names
//	admin.go                 what the admin API asks the server and the machine
//	listener.go witness.go   the connection to the clients, and service addresses; the listener of a witness
//	addresses.go             the warning about listen addresses that the machine lacks
//	sources.go               which relay agents and links the nodes receive
//	noquorum.go              reservations that are served without a quorum
//	boot.go                  the server for boot files
//	dnsupdate.go             names in the zones of DNS servers
//	kea.go                   the console, and Kea's command API
//	sitecertificate.go       the site's own certificate
//	receivers.go reports.go  event receivers; the data of this node for other nodes
//	lastmessages.go          the last messages of clients: their file, and calls to other nodes
//	logqueue.go outputs.go   the queue of the log; failures of optional outputs, and space for the lease log
//	ready.go notify.go       readiness: /readyz, the ready file and systemd
//
// # Readiness and the watchdog
//
// Lost routes make a node unready only if another node has these routes, because a route that is missing on
// all nodes would otherwise take the whole cluster out of service.
//
// For the watchdog, the commit path counts as stuck only if the leader answers, and the node's proposals have
// had no result for 30 s. A node without a leader keeps feeding the watchdog, because it could not renew
// leases after a restart.
//
// A node that stops waits for its listeners and background tasks for 5 s at most, so that a hung file cannot
// prevent a restart.
//
// Go's runtime bypasses the queue of the log to report a crash, so a crash can lose the queued lines.
//
// # One assembly
//
// Most connections between the components of a node are optional, so the compiler does not notice if one is
// missing. That is why there is only one Run.
//
// cmd/port67d/keys_test.go has a row for each key of the node file, and its test fails for a key without a
// row. The rows write the files of a few nodes, and observe the effect of each key while these nodes run. If
// only the lab can show an effect, the row checks that the lab's test exists and uses the key.
//
// This package is a shell.
package node
