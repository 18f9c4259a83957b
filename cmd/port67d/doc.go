// Command port67d is one node of the service: it answers DHCP clients, keeps its copy of the cluster's state
// and takes part in every decision about an address.
//
// This package has the commands, the node file and the signals. Package cmd/port67d/node builds the node.
//
//	main.go commands.go                         the commands, with their flags
//	serve.go host.go                            the signals and the heap of a running node; this machine as its host
//	program.go                                  the installed program: its checks before a restart
//	log.go                                      the log of the process
//	found.go await.go                           creating a cluster; waiting for the data folder
//	withdrawn.go                                the list of what may have been withdrawn after a backup
//	container.go                                the addresses of hosts in manifests
//	oldfolder.go                                the data folder from which init restores
//	nodefile.go settings.go yaml.go nearest.go  a node's local settings, from file, flags and environment
//	ports.go                                    the check whether other programs have the ports
//	paths.go unit.go                            the check whether the node, under its systemd unit, can use its paths
//	arbiter.go                                  the check whether it can use its arbiter
//	dev.go sample.go                            port67d dev, and its configuration for a real link
//	devconsole.go                               the link to the console that port67d dev prints for a real link
//	devcluster.go devnode.go                    the cluster of port67d dev; package demo simulates its network
//	devcontrols.go                              the HTTP calls that stop its nodes, cut its lines and switch on its devices
//	foreign.go                                  port67d check, for a Kea configuration
//	expect.go                                   port67d check, for a file of expectations
//	faults.go nofaults.go                       fault injection for tests, enabled by a build tag (design/testing.md)
//
// Exit status: 0 done, or stopped after draining; 1 refused or failed, with the reason on standard error; 2
// wrong usage; 3 this node was removed from its cluster; 4 an expectation does not hold.
//
// This package is a shell.
package main
