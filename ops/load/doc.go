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
// # The codec
//
// The library that encodes the messages is slow, and the clients usually share a machine with the servers. So
// it encodes each message layout once, and later messages are patched copies. The clients add what it lacks:
// options in "file" and "sname", and replies without an End option.
//
// # The judge
//
// Unique addresses do not prove that clients are served, so the judge also tracks offers. An address with two
// clients is always a failure. So is a NAK during a running lease, unless the client boots with an address
// that the changes of the run exclude or reserve at times. Such a client must have got another address by the
// end of the run. Two more answers are failures while nothing is broken, from ten seconds after a repair:
//
//   - A NAK within two seconds of the offer. It is excused and counted if another node offered the address to
//     another client within two minutes, or if the same node did so afterwards through the log, which does
//     not know the nodes' own offers.
//   - An offer of an address that the client has declined. During a fault this is allowed, because a DECLINE
//     is sent once and is lost without a quorum.
//
// A stricter judge would be wrong. Partitioned nodes may offer the same address, and a returning node may
// offer an address that was just granted. The judge ignores addresses that a configuration change may take
// away, because chaos runs change the configuration constantly. It identifies clients by identifier, as the
// server does.
//
// This package is a shell.
package load
