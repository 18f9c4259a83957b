// Package events implements EventService: streams of events and alarms, and their receivers.
//
// Limits: a node with "history.size: off" has no events. A caller that stops reading occupies one of 32
// streams until its connection ends.
//
// This package is a shell.
package events
