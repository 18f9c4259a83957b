package main

import (
	"port67/cmd/port67d/node"
	"port67/ops/keaapi"
)

// keaKeys returns the node file keys for Kea's command API.
func keaKeys(listen func(func(*node.Settings) *string) func(*node.Settings, rawValue) error,
	onOff func(func(*node.Settings) *bool) func(*node.Settings, rawValue) error,
) []settingKey {
	return []settingKey{
		{path: "kea.listen", text: "address and port for Kea's commands, in addition to " + keaapi.Path +
			" at admin.listen", value: listenValue, example: "127.0.0.1:8000", unset: "off",
			take: listen(func(s *node.Settings) *string { return &s.KeaListen })},
		{path: "kea.tls", text: "whether kea.listen uses HTTPS (if off, passwords are sent unencrypted)",
			value: switchValue, example: "off", preset: "on",
			take: onOff(func(s *node.Settings) *bool { return &s.KeaTLS })},
	}
}
