package main

import (
	"encoding/hex"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"port67/cmd/dhcpctl/configchange"
	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/reservationapi"
	"port67/storage/lease"
)

// The values of lease reserve --by.
const (
	byHardware = "hardware"
	byClientID = "client-id"
	byBoth     = "both"
)

// leaseReserve returns the command that creates a reservation from a lease.
func leaseReserve(inv *invocation.Invocation) *cobra.Command {
	var e configchange.Flags
	var hostname, by string
	var place bool
	c := &cobra.Command{
		Use:   "reserve ADDRESS",
		Short: "Reserve an address for the client that has it",
		Long: `Create a reservation from a lease, so that the client keeps this address permanently.
The client keeps the lease and is not affected.

By default, a client with an Ethernet address is identified by that address, so that the
machine gets the reserved address with every operating system, and during network boot.
If another running device shows the same hardware address, as behind a wireless bridge,
the client is identified by its client identifier instead.

Use --by client-id if the hardware address may change, as with phones. Use --by both to
accept either identifier. --place reserves the address for any device at the same switch
port, as reported by the relay agent.

The reservation is stored in the same way as with dhcpctl reservation add.`,
		Example: "  dhcpctl lease reserve 10.67.1.5 --dry-run\n" +
			"  dhcpctl lease reserve 10.67.1.5 --hostname printer",
		Args: cli.Exactly("ADDRESS"),
		RunE: func(c *cobra.Command, args []string) error {
			found, err := getLease(inv, c, args[0])
			if status.Code(err) == codes.NotFound {
				return fmt.Errorf("lease %s: the address has no lease: use dhcpctl reservation add --address %s "+
					"--hardware …", args[0], args[0])
			}
			if err != nil {
				return err
			}
			l := found.GetLease()
			r, err := reservationOf(l)
			switch {
			case err != nil:
			case place:
				err = atPlace(r, l)
			case len(found.GetCardSharedWith()) > 0:
				err = identifyApart(inv, r, found, by != byClientID && c.Flags().Changed("by"))
			default:
				err = identify(inv, r, l, by)
			}
			if err != nil {
				return err
			}
			if c.Flags().Changed("hostname") {
				r.Hostname = hostname
			}
			return addReservation(inv, c, &e, oldDevice{}, r)
		},
	}
	c.Flags().StringVar(&hostname, "hostname", "",
		"host name for the client (default: the host name in the lease; empty: none)")
	cli.AllowEmpty(c.Flags(), "hostname")
	c.Flags().StringVar(&by, "by", byHardware, "identify the client by hardware, client-id or both")
	c.Flags().BoolVar(&place, "place", false,
		"reserve the address for the switch port (circuit ID and remote ID), not for the client")
	c.MarkFlagsMutuallyExclusive("by", "place")
	e.AddTo(c.Flags())
	return inv.Changes(c)
}

// atPlace makes r a reservation for the switch port at which the client of l is connected.
func atPlace(r *adminv1.Reservation, l *adminv1.Lease) error {
	if id, _ := lease.RelayOption(l.GetRelayAgentInfo(), lease.SubOptionCircuitID); len(id) > 0 {
		r.CircuitId = []string{hex.EncodeToString(id)}
	}
	if id, _ := lease.RelayOption(l.GetRelayAgentInfo(), lease.SubOptionRemoteID); len(id) > 0 {
		r.RemoteId = []string{hex.EncodeToString(id)}
	}
	if len(r.CircuitId) == 0 {
		return fmt.Errorf("lease %s: no relay agent has reported the circuit ID of its client: leave out --place",
			l.GetAddress())
	}
	return nil
}

// reservationOf returns a reservation of the lease's address, without identifiers. It returns an error if the
// lease cannot be reserved.
func reservationOf(l *adminv1.Lease) (*adminv1.Reservation, error) {
	a := l.GetAddress()
	switch {
	case l.GetReserved():
		return nil, fmt.Errorf("lease %s: the address is already reserved: see dhcpctl reservation list --search "+
			"%s, and change the reservation with dhcpctl reservation update %s", a, a, a)
	case l.GetStatus() == adminv1.LeaseStatus_LEASE_STATUS_DECLINED:
		return nil, fmt.Errorf("lease %s: the address is in quarantine: make sure that no other device uses it, "+
			"then run dhcpctl lease clear-declined %s", a, a)
	case l.GetStatus() == adminv1.LeaseStatus_LEASE_STATUS_OFFERED:
		return nil, fmt.Errorf("lease %s: only offered, and not accepted by the client yet: wait until it is bound",
			a)
	case l.GetSubnet() == "":
		return nil, errors.New("lease " + a + ": its subnet is not configured: add the subnet first")
	}
	r := &adminv1.Reservation{Subnet: l.GetSubnet(), Address: a, Hostname: l.GetHostname()}
	isSubstitute := l.GetReservationName() == "" && output.DeviceName(l) != l.GetHostname()
	if isSubstitute && strings.Trim(l.GetHostname(), "x-") == "" {
		r.Hostname = "" // No letter is left of the name that the device has sent in another script.
	}
	if strings.Contains(a, "/") { // A delegated prefix.
		r.Address, r.Prefix = "", a
	}
	return r, nil
}

// identify adds the identifiers of l's client to r, as selected with --by. A client without an Ethernet
// address is identified by its client identifier.
func identify(inv *invocation.Invocation, r *adminv1.Reservation, l *adminv1.Lease, by string) error {
	hardware, id := reservationapi.IdentifiersOf(l.GetClient(), l.GetHardwareAddress())
	identified := id != ""
	switch {
	case by != byHardware && by != byClientID && by != byBoth:
		return fmt.Errorf("--by %s: must be hardware, client-id or both", by)
	case hardware == "" && !identified:
		return fmt.Errorf("lease %s: it has neither an Ethernet address nor a client identifier, and a "+
			"reservation needs one of them", l.GetAddress())
	case by == byClientID && !identified:
		return fmt.Errorf("lease %s: its client sends no client identifier: leave out --by", l.GetAddress())
	}
	if hardware != "" && by != byClientID {
		r.Hardware = []string{hardware}
	}
	if identified && (by != byHardware || hardware == "") {
		r.ClientId = []string{id}
	}
	if by == byHardware && identified && locallyAdministered(hardware) {
		fmt.Fprintf(inv.Err,
			"%s is a random hardware address, which may change; with --by both the client is also "+
				"identified by its client identifier\n", hardware)
	}
	return nil
}

// identifyApart adds the client identifier of a device whose card other running devices show too. wantsCard
// is true if --by asks for more than the identifier.
func identifyApart(inv *invocation.Invocation, r *adminv1.Reservation, found *adminv1.GetLeaseResponse,
	wantsCard bool,
) error {
	l, others := found.GetLease(), found.GetCardSharedWith()
	shared := "its hardware address also has a lease for " + output.Join(others)
	_, id := reservationapi.IdentifiersOf(l.GetClient(), l.GetHardwareAddress())
	if id != "" && !wantsCard {
		fmt.Fprintf(inv.Err, "%s is reserved by its client identifier, because %s\n", l.GetAddress(), shared)
		r.ClientId = []string{id}
		return nil
	}
	remedy := "leave out --by"
	if id == "" {
		remedy = "let this client send a client identifier"
	}
	return fmt.Errorf("lease %s: %s, and a reservation would give both devices one address: %s or, if the "+
		"other device no longer runs, run dhcpctl lease release %s", l.GetAddress(), shared, remedy, others[0])
}

// locallyAdministered reports whether a hardware address is locally administered (IEEE 802).
func locallyAdministered(hardware string) bool {
	return len(hardware) > 1 && strings.Contains("26aeAE", hardware[1:2])
}
