// Package keaapi answers Kea's control commands over HTTP, so that programs written for Kea keep working: a
// POST of {"command", "service", "arguments"} returns [{"result", "text", "arguments"}]. It translates each
// command into calls of the admin API, with the rights of the caller's account.
//
//	handler.go answer.go       requests and answers
//	login.go                   authentication of callers
//	command.go arguments.go    the commands, and advice for unsupported ones; their arguments
//	narrow.go                  how spare arguments narrow a command
//	lease.go                   leases
//	bothversions.go            global hosts, which both services return
//	reservation.go newhost.go  reservations; the arguments of a new or changed reservation
//	context.go                 a host in Kea's form, and its user-context
//	deletedhosts.go            the descriptions of hosts between a deletion and an addition
//	ownhost.go                 hosts in the configuration file
//	subnet.go number.go        subnets, and their Kea subnet IDs
//	config.go                  the configuration
//	status.go statistic.go     version and status; statistics
//
// All answers have the format of Kea 2.2, whose real answers are in testdata.
//
// # Hosts
//
// Programs edit a host by deleting it and adding it again, so reservation-add must accept every returned host
// and store it as it was.
//
// An option is returned as comma-separated fields only if Kea 2.2 has the same definition, and if the fields
// give the same octets again. All other values are hex. The syntax of the configuration would be more
// readable, but no program for Kea can parse it.
//
// Stork drops or mislabels the hex data of options that it knows, such as 43 and 125, but keeps unknown keys
// of an option. So the option's user-context repeats the data.
//
// The parts of a reservation that Kea lacks, such as further identifiers and lease times, travel in the
// host's user-context, under the key port67. Stork does not return that key. So the node remembers the name,
// the note and the labels of a deleted host, and gives them to the same host if the same account adds it
// without that key. Stork sends both commands to one node, so the memory is not replicated. The node
// remembers no settings, because a host that is meant to be new must get only the settings of its command.
//
// Programs look up each of their machines, so a command that names one host or lease passes the address,
// identifier or name to the admin API. The admin API compares the reservations in the file one by one,
// because the file's indexes omit disabled reservations.
//
// # Spare arguments
//
// Kea ignores arguments that a command does not read, and scripts send whole hosts and leases. Refusing such
// arguments breaks these scripts. Ignoring them can delete the lease of another client, or list more than the
// caller meant. So an argument that names an identifying field is a condition on the results. Times and
// settings are ignored, because they can change between two commands.
//
// This package is a shell.
package keaapi

import (
	"encoding/json"
	"net/http"
	"path"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	adminv1 "port67/proto/admin/v1"
)

// Path is the URL path of the commands on a port that also serves other things. The dedicated Kea port
// accepts any path.
const Path = "/kea"

// server answers commands by calling the admin API.
type server struct {
	logins       *logins
	leases       adminv1.LeaseServiceClient
	subnets      adminv1.SubnetServiceClient
	reservations adminv1.ReservationServiceClient
	cluster      adminv1.ClusterServiceClient
	configs      adminv1.ConfigServiceClient
	configCache  configCache
	idCache      subnetIDCache
	deleted      deletedHosts
	started      time.Time
	addsHosts    atomic.Bool // the cluster has reached feature.AddedHosts; a level never falls
}

// New returns the handler for Kea commands. Its calls on api carry the request's context, which identifies
// the caller.
func New(api *grpc.ClientConn) http.Handler {
	return &server{
		logins: newLogins(adminv1.NewAccessServiceClient(api)),
		leases: adminv1.NewLeaseServiceClient(api), subnets: adminv1.NewSubnetServiceClient(api),
		reservations: adminv1.NewReservationServiceClient(api), cluster: adminv1.NewClusterServiceClient(api),
		configs: adminv1.NewConfigServiceClient(api),
		started: time.Now(),
	}
}

// The names of Kea's servers.
const (
	dhcp4 = "dhcp4"
	dhcp6 = "dhcp6"
	agent = "" // the Control Agent, which forwards commands to the servers
)

// commandMax is the maximum size of a command. The largest commands contain a reservation.
const commandMax = 1 << 20

// ServeHTTP implements http.Handler. The last element of the path may name the server, for programs that talk
// directly to kea-dhcp4 and kea-dhcp6, which is possible since Kea 3.0.
func (s *server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	ctx, err := s.logins.enter(r)
	if err != nil {
		refuse(w, err)
		return
	}
	var said any
	body := json.NewDecoder(http.MaxBytesReader(w, r.Body, commandMax))
	body.UseNumber()
	if r.Method != http.MethodPost || body.Decode(&said) != nil {
		writeOne(w, http.StatusBadRequest, `Bad Request: POST a command, as in {"command": "list-commands"}`)
		return
	}
	meant := path.Base(r.URL.Path)
	if meant != dhcp4 && meant != dhcp6 {
		meant = agent
	}
	writeAll(w, s.answerAll(ctx, withFloats(said), meant))
}
