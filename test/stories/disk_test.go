package stories

import (
	"errors"
	"time"
)

// This file plays slow disks, and the votes that bad disks cost.

// slowDisks plays the words after the verb slow-disk.
func (w *world) slowDisks(args []string) error {
	if len(args) < 2 {
		return errors.New("this step needs a duration and machines: see story_test.go")
	}
	d, err := time.ParseDuration(args[0])
	if err != nil {
		return err
	}
	return w.each(args[1:], func(m *machine) error {
		m.syncTime.Store(int64(d))
		return nil
	})
}

// sync delays a write to the log.
func (m *machine) sync() error {
	if d := time.Duration(m.syncTime.Load()); d > 0 {
		pass(d)
	}
	return nil
}

// fillDisk leaves too little space for new leases, so the partner of a pair may take the vote of the node.
func (m *machine) fillDisk() error {
	m.diskFull.Store(true)
	m.mayHaveYielded = true
	return nil
}

// expectOnlyVoter requires that the node becomes the only voter, and remains so for longer than a vote needs
// to return.
func (m *machine) expectOnlyVoter() error {
	alone := func() bool { return m.leads() && m.isOnlyVoter() }
	if !m.w.happens(2*servedWithin, alone) {
		return errors.New("the node is not the only voter")
	}
	if m.w.happens(servedWithin, func() bool { return !alone() }) {
		return errors.New("the node has not remained the only voter")
	}
	return nil
}
