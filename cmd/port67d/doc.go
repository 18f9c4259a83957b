// Command port67d is one node of the service: it answers DHCP clients, keeps its copy of the cluster's state
// and takes part in every decision about an address.
//
// Start with main.go for the commands, build.go for the components of a node, and stop.go for its shutdown.
//
//	main.go commands.go         the commands, with their flags
//	build.go                    the components of a node, from the bottom up
//	agreement.go asked.go       adapters between packages cluster and server, and the packages that use them
//	dnsupdate.go                names in the zones of DNS servers
//	receivers.go reports.go     event receivers; the data of this node for other nodes
//	serve.go stop.go            startup and shutdown of a node and its components
//	program.go                  the installed program: its checks before a restart
//	log.go                      the log, and its queue
//	lastmessages.go             the last messages of clients: their file, and calls to other nodes
//	outputs.go                  optional outputs: their failures, and the space for the lease log
//	ready.go notify.go          readiness: /readyz, the ready file and systemd
//	found.go await.go           creating a cluster; waiting for the data folder
//	container.go                the addresses of hosts in manifests
//	rebuild.go                  the commands that create a new cluster from this node's data
//	nodefile.go settings.go yaml.go nearest.go  a node's local settings, from file, flags and environment
//	signin.go                   the settings for single sign-on
//	listener.go                 the choice between real sockets and the virtual link
//	witness.go                  the settings for rooms and witnesses; the listener of a witness
//	tcp.go                      TCP listeners on addresses that the host may not have yet
//	ports.go                    the check whether other programs have the ports
//	paths.go unit.go            the check whether the node, under its systemd unit, can use its paths
//	sources.go                  which relay agents and links the nodes receive
//	dev.go sample.go            port67d dev, and its configuration for a real link
//	devconsole.go               the link to the console that port67d dev prints for a real link
//	devcluster.go devnode.go    the cluster of port67d dev; its site, lines and console are below internal
//	devcontrols.go              the HTTP calls that stop its nodes, cut its lines and switch on its devices
//	sitecertificate.go          the site's own certificate
//	alone.go                    reservations that are served without a quorum
//	boot.go                     the server for boot files
//	kea.go                      Kea's command API, for programs written for Kea
//	foreign.go                  port67d check, for a Kea configuration
//	expect.go                   port67d check, for a file of expectations
//	faults.go nofaults.go       fault injection for tests, enabled by a build tag (design/testing.md)
//
// Exit status: 0 done, or stopped after draining; 1 refused or failed, with the reason on standard error; 2
// wrong usage; 3 this node was removed from its cluster; 4 an expectation does not hold.
//
// This package is a shell.
package main
