// Package stories plays stories of faults to real nodes in virtual time, and lets package oracle judge what
// the clients see (design/testing.md#real-nodes-in-virtual-time).
//
//	whole_test.go    the tests and their flags; each world has its own process
//	evidence_test.go the log of a world, and the files that a failure leaves
//	draw_test.go     a seed draws a story
//	drawpair_test.go a seed draws a story of two nodes with an arbiter
//	story_test.go    the steps of a story, and the player
//	operator_test.go the steps that are commands of an operator
//	alarms_test.go   the steps that expect alarms and readiness
//	pair_test.go     the steps and the judge for a pair with an arbiter
//	arbiter_test.go  the arbiter in memory, and its faults
//	machine_test.go  machines, their disks and their processes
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
// This package is test machinery.
package stories
