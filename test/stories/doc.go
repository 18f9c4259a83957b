// Package stories plays stories of faults to real nodes in virtual time, and lets package oracle judge what
// the clients see (design/testing.md#real-nodes-in-virtual-time).
//
//	whole_test.go    the tests and their flags; each world has its own process
//	evidence_test.go the log of a world, and the files that a failure leaves
//	draw_test.go     a seed draws a story
//	drawpair_test.go a seed draws a story of two nodes with an arbiter
//	drawminority_test.go a seed draws a story of take-overs without a majority
//	minority_test.go the steps for such take-overs
//	story_test.go    the steps of a story, and the player
//	operator_test.go the steps that are commands of an operator
//	alarms_test.go   the steps that expect alarms and readiness
//	pair_test.go     the steps and the judge for a pair with an arbiter
//	arbiter_test.go  the arbiter in memory, and its faults
//	machine_test.go  machines, their disks and their processes
//	disk_test.go     slow and full disks
//	host_test.go     a machine as the host of package node
//	network_test.go  TCP in memory
//	site_test.go     the links and their configuration
//	office_test.go   the administrator, who changes one link during the faults
//	times_test.go    the lease times of its pools, its class and its reservations
//	repair_test.go   how the administrator replaces and swaps devices
//	declaration_test.go how the administrator states that an old device is gone
//	denial_test.go   which denials of running leases are right
//	device_test.go   what the clients do, and which of them must get an answer
//	pings_test.go    the devices that answer pings; clones, changing cards and second cards
//	client*_test.go  the leases and messages of a client
//
// # Drawn worlds
//
// In each drawn world, an administrator keeps changing one link: its pools, masks, lease times and
// reservations. The administrator uses the admin API, and also replaces, swaps and replugs devices, whose
// addresses are reserved for cards or ports.
//
// Limits: all clients are behind relay agents, so no answer to a probe has a hardware address. A client
// answers no probe while it reboots. Leases last up to 140 s, so that the grace period of 11 s cannot hide a
// wrong booking. Clocks are exact, no process is paused, and a write survives a crash. A write takes no time,
// and a cut holds in both directions, except in the worlds of pairs. A restore looks for old nodes only from
// its first start on. No node holds a service address. DNS, bulk leasequery, event receivers, inventories and
// calls between admin ports use real sockets, so a story must not use them.
//
// # Pairs with an arbiter
//
// A third of the ordinary worlds of two nodes have an arbiter in memory. TestPairs draws shorter worlds that
// have nothing else: three episodes of crashes, freezes, cuts in one or both directions, slow and full
// disks, clean stops, removals, stalled winners and take-overs by hand. One in six begins with an upgrade.
//
// For each machine, the arbiter can be down, hung, empty or read-only. It can lose a request or a reply,
// answer late, and apply a swap twice or long after its call has failed. After a single failure, new clients
// of both families must get addresses within 10 s. The stories arbiter-*.story play one situation each, and
// find the bugs that "make mutants" plants in the rules.
//
//	go test ./test/stories -run Pairs -v -timeout 0 -worlds 500 -from 1
//
// Limits: a frozen machine is cut off from its partner, the clients and the arbiter, but its timers run. Only
// a winner's take-over really stalls.
//
// # Minorities
//
// TestMinorities draws worlds of two to five nodes, in which fewer than half of the nodes take over. The
// survivors keep running, restart, lag behind, or start from an old image. Their disks may be slow, and their
// power may fail during the command. The absent nodes return in any order, or form a majority of their own.
// The stories minority-*.story play one situation each.
//
//	go test ./test/stories -run Minorities -v -timeout 0 -worlds 500 -from 1
//
// Limit: while two sides have a quorum, clients reach only one of them, because safety.md excepts the rest.
//
// # Connections between components
//
// The command make mutants deletes some of the connections between the components of a node, and a story must
// fail for each of them. A story names the alarms that it expects, because a model that predicted them would
// be a second implementation.
//
// This package is test machinery.
package stories
