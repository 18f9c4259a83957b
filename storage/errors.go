package storage

import "errors"

// The errors of proposing a command, by what the caller may assume. After the first three, a DHCP caller does
// not answer: the client retransmits, and Apply recognizes the repeated command.
var (
	// ErrNoLeader means that the command was not proposed; nothing happened.
	ErrNoLeader = errors.New("no leader: the cluster has no quorum, or is electing")
	// ErrOverloaded means that the command was not proposed because a queue is full.
	ErrOverloaded = errors.New("overloaded: the queue of proposals is full")
	// ErrUnknown means that the command may be committed now, later or never.
	ErrUnknown = errors.New("outcome unknown: the command may or may not have been committed")
	// ErrRefused is wrapped when an operation of several commands, such as removing a member, is definitely
	// refused. The wrapping text gives the reason and the remedy. Nothing happened.
	ErrRefused = errors.New("refused")
)
