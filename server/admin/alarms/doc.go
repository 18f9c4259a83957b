// Package alarms is the one judge of what keeps clients from being served, now or after a failure. The
// status, the doctor, the checks, the events, the metrics and the device page all show what its Evaluator has
// found.
//
// kinds.go has the table of all kinds, and order.go says which kind explains another. evaluator.go evaluates
// the alarms that all nodes derive (alarms.go, arbiter.go), and those that only one node can see
// (machine.go, unserved.go). mute.go applies the mutes, and history.go remembers past alarms.
//
// This package is a shell.
package alarms
