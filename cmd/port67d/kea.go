package main

import (
	"net/http"

	"google.golang.org/grpc"

	"port67/server/admin"
	"port67/server/console"
	"port67/server/keaapi"
)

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

// keaPort returns the port for programs in which only Kea's host and port can be configured, and no path.
func keaPort(s *nodeSettings) admin.Port {
	return admin.Port{Key: "kea.listen", Listen: s.KeaListen, TLS: s.KeaTLS, Answer: keaapi.New}
}

// web returns the HTTP handler for admin.listen, which serves the console and Kea's commands.
func web(api *grpc.ClientConn) (http.Handler, error) {
	pages, err := console.New(api)
	if err != nil {
		return nil, err
	}
	commands := keaapi.New(api)
	mux := http.NewServeMux()
	mux.Handle("/", pages)
	mux.Handle(keaapi.Path, commands)
	mux.Handle(keaapi.Path+"/", commands)
	return mux, nil
}
