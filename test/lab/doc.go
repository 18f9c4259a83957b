// Package lab builds a small network from network namespaces and runs real port67d processes in it: a bridge
// with three servers, clients on the same link, and a second link behind a relay agent. It needs root and the
// commands ip and nft; some features also need udhcpc, dhcrelay and tshark. The lab has no effect outside its
// namespaces, and Close leaves nothing behind.
//
//	                    far  10.68.0.0/24          lan  10.67.0.0/16
//	far clients ──────────────┬───────── relay ──────────┬──────────┬──────────┬───────── lan clients
//	                     10.68.0.1   10.67.0.1           n1         n2         n3
//	                                                 10.67.0.2  10.67.0.3  10.67.0.4
//
// With Options.Racks, the nodes are placed in racks. Each rack is a link with its own network (10.71.0.0/16
// and so on), and the link lan connects the racks' routers.
//
// Tests wait for a condition with Poll instead of sleeping for a fixed time.
//
//	l, err := lab.New(ctx, lab.Options{Log: t.Output()})
//	defer l.Close()
//	leader, err := l.Leader(ctx)
//	l.Node(leader).Kill()
//	out, err := l.Ctl(ctx, 2, "lease", "list", "-o", "json")
//
// Nodes are numbered from 1, like their names n1, n2 and n3. A Host is any namespace: a node, a client, the
// relay or a load generator. Host.In runs Go code inside the namespace, so that the code can open sockets
// there.
//
// A test says what it needs in the last lines of its comment. A test without a directive mostly waits.
//
//	//lab:alone   it floods the nodes, or judges a tight delay or a rate, so it gets the whole machine
//	//lab:heavy   it keeps about one processor busy
//	//lab:long    it mostly waits, but for minutes, so it starts early
//	//lab:first   it builds programs for the other tests, before they start
//	//lab:quick   it belongs to the few tests that check every change
//
// A test with many variants plays a sample, with the same limits. With LAB_FULL=1 in the environment, it plays
// all variants at full size.
//
// This package is test machinery.
package lab
