// Package load simulates thousands of DHCPv4 clients in one process, and checks the replies that they get.
//
// The clients are complete: they implement DISCOVER, OFFER, REQUEST, ACK, retransmission, renewal, rebinding,
// INIT-REBOOT, RELEASE, and lease timers that start at their own REQUEST. They send through relay agents,
// which are addresses of this machine, or directly as raw broadcasts. Checker records every ACK, and reports
// when two clients held the same address.
//
// The clients encode and parse messages with a library that the servers do not use, so that a bug in the
// servers' codec is not hidden by the same bug in the clients.
//
// Read client.go first: it has one client, which is driven only by the time and by the replies. fleet.go
// manages many clients, still without a clock or sockets. load.go and socket.go add both.
//
//	l, err := load.Open(load.Options{Clients: 3000, Rate: 500, Relays: []load.Relay{{
//		GIAddr: netip.MustParseAddr("10.70.0.1"), Servers: servers,
//	}}})
//	defer l.Close()
//	go l.Run(ctx)
//	err = l.WaitBound(ctx, 3000)
//	fmt.Println(l.Report())
//
// Probe is a single client that reports each message of its exchange.
//
// Open opens the sockets, so it must be called inside the network namespace. Unicast renewals and their
// replies use the clients' own addresses. The machine must therefore treat these addresses as local, for
// example after "ip route add local 10.70.0.0/16 dev lo".
//
// This package is a shell.
package load
