// Package whole plays stories of faults to real nodes in virtual time, and lets package promise judge what
// the clients see (design/testing.md#real-nodes-in-virtual-time).
//
//	whole_test.go    the tests and their flags; each world has its own process
//	draw_test.go     a seed draws a story
//	story_test.go    the steps of a story, and the player
//	operator_test.go the steps that are commands of an operator
//	machine_test.go  machines, their disks and their processes
//	network_test.go  TCP in memory
//	client_test.go   the clients and their links
//
// This package is test machinery.
package whole
