package node

import (
	"net/http"

	"google.golang.org/grpc"

	"port67/ops/keaapi"
	"port67/server/admin"
	"port67/server/console"
)

// keaPort returns the port for programs in which only Kea's host and port can be configured, and no path.
func keaPort(s *Settings) admin.Port {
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
