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
//	ownhost.go                 hosts in the configuration file
//	subnet.go number.go        subnets, and their Kea subnet IDs
//	config.go                  the configuration
//	status.go statistic.go     version and status; statistics
//
// All answers have the format of Kea 2.2, whose real answers are in testdata.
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
