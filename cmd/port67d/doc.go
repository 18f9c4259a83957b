// Command port67d is one node of the service: it answers DHCP clients, keeps its copy of the cluster's state
// and takes part in every decision about an address.
//
// Read main.go for the commands, build.go for what a node is made of, stop.go for how it ends.
//
//	main.go commands.go         the commands, with their flags
//	build.go                    everything that a node is made of, from bottom to top
//	agreement.go asked.go       package cluster as the ports of package server, and both as others see them
//	dnsupdate.go                names in the zones of DNS servers
//	receivers.go                receivers of events
//	serve.go stop.go            how a node is begun, and how its parts run and end
//	ready.go notify.go          who is told that clients may come
//	found.go await.go           a new cluster; a node that waits for its data folder
//	rebuild.go                  the commands that make a new cluster from the data of this node
//	nodefile.go settings.go yaml.go nearest.go  what a node knows of itself, from file, flags and environment
//	signin.go                   the part of it that is about an identity provider
//	listener.go                 the choice between real sockets and the virtual link
//	dev.go sample.go            port67d dev, and its configuration for a real link
//	devconsole.go               the link to the console that port67d dev prints
//	kea.go                      the commands of Kea, for programs that were made for it
//	foreign.go                  port67d check, for a configuration of Kea
//	faults.go nofaults.go       what tests break in a node, built in by a tag (design/testing.md)
//
// Exit status: 0 done, or stopped after draining; 1 refused or failed, with the reason on standard error; 2
// wrong usage; 3 this node was removed from its cluster.
//
// This package is a shell.
package main
