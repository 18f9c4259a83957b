package main

import (
	"fmt"
	"time"

	"port67/cluster"
	"port67/cmd/port67d/node"
)

// roundTripMax is the largest value of peer.round-trip. A node counts as out of touch after 3 s.
const roundTripMax = 300 * time.Millisecond

// roomKeys returns the keys that say where a node is. one and onOff build parsers for single values.
func roomKeys(one func(func(*node.Settings, string) error) func(*node.Settings, rawValue) error,
	onOff func(func(*node.Settings) *bool) func(*node.Settings, rawValue) error,
) []settingKey {
	return []settingKey{
		{
			path: "room", text: "name of the room or site of this node; nodes in one room can fail together",
			value: "1 to 63 letters, digits, hyphens and dots", example: "east", unset: "none", take: one(takeRoom),
		},
		{
			path: "witness", text: "vote and store the leases, but serve no clients", value: switchValue,
			example: "off", preset: "off", take: onOff(func(s *node.Settings) *bool { return &s.Witness }),
		},
		{
			path: "peer.round-trip", text: "longest round trip between two nodes, which lengthens the timeouts",
			value: "duration of at most 300ms", example: "80ms", unset: "the nodes are on one site",
			take: one(takeRoundTrip),
		},
	}
}

func takeRoom(s *node.Settings, v string) error {
	if !cluster.ValidName(v) {
		return fmt.Errorf("%q: a room must consist of 1 to 63 letters, digits, hyphens and dots, as in east", v)
	}
	s.Room = v
	return nil
}

func takeRoundTrip(s *node.Settings, v string) (err error) {
	if s.RoundTrip, err = time.ParseDuration(v); err != nil || s.RoundTrip < 0 || s.RoundTrip > roundTripMax {
		return fmt.Errorf("%q: must be a duration of at most %v, as in 80ms; ping shows it", v, roundTripMax)
	}
	return nil
}
