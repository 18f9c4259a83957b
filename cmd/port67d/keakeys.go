package main

import "port67/ops/keaapi"

// keaKeys returns the node file keys for Kea's command API.
func keaKeys(listen func(func(*nodeSettings) *string) func(*nodeSettings, rawValue) error,
	onOff func(func(*nodeSettings) *bool) func(*nodeSettings, rawValue) error,
) []settingKey {
	return []settingKey{
		{path: "kea.listen", text: "address and port for Kea's commands, in addition to " + keaapi.Path +
			" at admin.listen", value: listenValue, example: "127.0.0.1:8000", unset: "off",
			take: listen(func(s *nodeSettings) *string { return &s.KeaListen })},
		{path: "kea.tls", text: "whether kea.listen uses HTTPS (if off, passwords are sent unencrypted)",
			value: switchValue, example: "off", preset: "on",
			take: onOff(func(s *nodeSettings) *bool { return &s.KeaTLS })},
	}
}
