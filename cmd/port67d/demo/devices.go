package demo

import (
	"context"
	"fmt"
	"time"

	"port67/internal/wallclock"
	"port67/ops/load"
)

// LinkConfig is the cluster configuration for the devices of Open. Its prefix is reserved for documentation
// (RFC 5737), so nobody can mistake a simulated device for a real one.
const LinkConfig = "" +
	`# The virtual link of port67d dev. Change this text to see how the simulated devices react.
lease: {default: 2m, min: 1m, max: 1h}
options:
  domain-name: example.org
  domain-name-servers: [192.0.2.53]
subnets:
  - prefix: 192.0.2.0/24
    name: Office
    pools:
      - range: 192.0.2.100-192.0.2.199
    options: {routers: [192.0.2.254]}
    reservations:
      - {hardware: "02:67:00:00:00:01", address: 192.0.2.10, hostname: printer}
`

const (
	// firstDevice is the last octet of the first device's hardware address, which Config has a reservation for.
	firstDevice = 1
	// renewAfter is the renewal interval of the first permanent device. It is far below T1, so that the console
	// always has traffic to show. Each further device waits one second longer, which spreads the renewals.
	renewAfter = 5 * time.Second
	// guestEvery is the time between the arrivals of two guests, and guestStay the time until a guest releases
	// its address.
	guestEvery = 15 * time.Second
	guestStay  = time.Minute
	// readyPoll is the interval at which the devices check whether the node has started.
	readyPoll = 20 * time.Millisecond
)

// permanentDevices returns the host names of the devices that stay on the link.
func permanentDevices() []string {
	return []string{"printer", "laptop-1", "laptop-2", "laptop-3", "phone-1", "phone-2", "camera", "scanner"}
}

// switchOnDevices starts the permanent devices, and then one guest after another until ctx ends. It first
// waits until the node is ready, because a client whose DISCOVER is lost only retransmits after four seconds.
func switchOnDevices(ctx context.Context, devices *load.Load, ready func() bool) {
	switchOn := func(hostname string, plan load.Plan) {
		plan.Hostname = hostname
		devices.Add(load.Group{Clients: 1, Plan: plan})
	}
	for !ready() {
		if !wallclock.Sleep(ctx, readyPoll) {
			return
		}
	}
	for i, name := range permanentDevices() {
		switchOn(name, load.Plan{RenewAfter: renewAfter + time.Duration(i)*time.Second})
	}
	for guest := 1; ctx.Err() == nil; guest++ {
		switchOn(fmt.Sprintf("guest-%d", guest), load.Plan{ReleaseAfter: guestStay})
		wallclock.Sleep(ctx, guestEvery)
	}
}
