// Package listen owns the sockets on which client messages are received and answered, and the goroutines that
// read them. It deals with interfaces, frames and concurrency limits, but does not interpret datagrams.
//
// Read listen.go first, then udp4.go for receiving, admit.go for overload control, and send4.go for sending.
// udp6.go and send6.go contain the differences for IPv6. senders.go and routed.go keep replies from being
// lost for lack of a hardware address. vrf.go and uplinks.go serve routed hosts. rarp.go serves RARP, which
// does not use UDP. standby.go handles the datagrams that other nodes should answer, and arrivals.go finds
// those that the machine's firewall drops. quiet.go and rawcalls.go spare the scheduler needless wake-ups.
//
// This package is a shell.
package listen
