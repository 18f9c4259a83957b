package main

import (
	"fmt"
	"strconv"
	"strings"

	"port67/cmd/port67d/node"
	"port67/server/boot/tftp"
	"port67/storage/config"
)

// bootKeys returns the node file keys for boot files.
func bootKeys(one func(func(*node.Settings, string) error) func(*node.Settings, rawValue) error,
	path func(func(*node.Settings) *string) func(*node.Settings, rawValue) error,
	onOff func(func(*node.Settings) *bool) func(*node.Settings, rawValue) error,
) []settingKey {
	return []settingKey{
		{path: "boot.folder", text: "folder whose files the node serves, together with boot-scripts, over TFTP " +
			"and on HTTP port 6780", value: absolutePath, example: "/usr/lib/ipxe", unset: "off",
			take: path(func(s *node.Settings) *string { return &s.BootFolder })},
		{path: "boot.rate", text: "maximum rate of all transfers of boot files together",
			value: "rate in Mbit/s, or off", example: "100Mbit/s", take: one(takeBootRate),
			unset: "half the speed of the interface of peer.listen, or 500Mbit/s if that is unknown"},
		{path: "boot.tftp-block-size", text: "maximum size of a TFTP block, for jumbo frames, or for a path " +
			"whose MTU is smaller than the node knows. Subtract 32 from the MTU, or 52 for IPv6", value: "octets, from 512 to 65464",
			example: "1368", unset: "what fits into the MTU of the route, up to an MTU of 1500", take: one(takeBootBlockSize)},
		{path: "boot.tftp-single-port", text: "whether TFTP uses only port 69, for firewalls and containers. " +
			"Transfers are then slower, because they have no windows", value: switchValue, example: "on",
			preset: "off", take: onOff(func(s *node.Settings) *bool { return &s.BootOnePort })},
	}
}

func takeBootBlockSize(s *node.Settings, v string) (err error) {
	if s.BootBlockSize, err = strconv.Atoi(v); err != nil || s.BootBlockSize < tftp.BlockDefault ||
		s.BootBlockSize > tftp.BlockMax {
		return fmt.Errorf("%q: must be a number from %d to %d, such as 1368", v, tftp.BlockDefault, tftp.BlockMax)
	}
	return nil
}

func takeBootRate(s *node.Settings, v string) error {
	if on, err := config.ParseBool(v); err == nil && !on {
		s.BootRate = -1
		return nil
	}
	number, unit := strings.CutSuffix(v, "Mbit/s")
	n, err := strconv.ParseUint(strings.TrimSpace(number), 10, 20)
	if !unit || err != nil || n == 0 {
		return fmt.Errorf("%q: must be a rate such as 100Mbit/s, or off", v)
	}
	s.BootRate = int64(n) * 1e6
	return nil
}
