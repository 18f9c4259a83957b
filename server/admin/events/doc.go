// Package events implements EventService: streams of events and alarms, and their receivers.
//
// This package is a shell.
package events
