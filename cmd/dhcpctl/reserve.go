package main

import (
	"encoding/hex"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	adminv1 "port67/proto/admin/v1"
	"port67/storage/lease"
)

// What lease reserve may know a client by.
const (
	byHardware = "hardware"
	byClientID = "client-id"
	byBoth     = "both"
)

// leaseReserve makes a reservation out of a lease.
func (t *tool) leaseReserve() *cobra.Command {
	var e edit
	var hostname, by string
	var place bool
	c := &cobra.Command{
		Use:   "reserve ADDRESS",
		Short: "Reserve an address for the client that has it",
		Long: `Create a reservation from a lease, so that its client always gets this address. The
client keeps the lease and does not notice it.

By default the client is identified by its hardware address, so that the machine gets
the address with every operating system, and during network boot. Use --by client-id if
the hardware address may change, as with phones, or if several hosts share one; --by
both to accept either. --place reserves the address for any device at the same switch
port, as reported by the relay agent.

The reservation is stored like one from dhcpctl reservation add.`,
		Example: "  dhcpctl lease reserve 10.67.1.5 --dry-run\n" +
			"  dhcpctl lease reserve 10.67.1.5 --hostname printer",
		Args: exactly("ADDRESS"),
		RunE: func(c *cobra.Command, args []string) error {
			l, err := t.getLease(c, args[0])
			if status.Code(err) == codes.NotFound {
				return fmt.Errorf("lease %s: nobody has had this address: use dhcpctl reservation add --address %s "+
					"--hardware …", args[0], args[0])
			}
			if err != nil {
				return err
			}
			r, err := reservationOf(l)
			if err == nil && place {
				err = atPlace(r, l)
			} else if err == nil {
				err = t.identify(r, l, by)
			}
			if err != nil {
				return err
			}
			if c.Flags().Changed("hostname") {
				r.Hostname = hostname
			}
			return t.addReservation(c, &e, r)
		},
	}
	c.Flags().StringVar(&hostname, "hostname", "",
		"host name for the client (default: the one that it sends; empty: none)")
	c.Flags().StringVar(&by, "by", byHardware, "identify the client by hardware, client-id or both")
	c.Flags().BoolVar(&place, "place", false,
		"reserve it for the switch port (circuit ID and remote ID), not for the client")
	c.MarkFlagsMutuallyExclusive("by", "place")
	e.flags(c.Flags())
	return t.changes(c)
}

// atPlace makes r, which is for the client of l, a reservation for the place where the client is.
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

// reservationOf returns the reservation that promises a lease's address to its client, or why there can be
// none.
func reservationOf(l *adminv1.Lease) (*adminv1.Reservation, error) {
	a := l.GetAddress()
	switch {
	case l.GetReserved():
		return nil, fmt.Errorf("lease %s: the address has a reservation already: see dhcpctl reservation list "+
			"--search %s, change it with dhcpctl reservation update %s", a, a, a)
	case l.GetStatus() == adminv1.LeaseStatus_LEASE_STATUS_DECLINED:
		return nil, fmt.Errorf("lease %s: declined, because another device uses the address: find that device, "+
			"then dhcpctl lease clear-declined %s", a, a)
	case l.GetStatus() == adminv1.LeaseStatus_LEASE_STATUS_OFFERED:
		return nil, fmt.Errorf("lease %s: only offered, and not accepted by the client yet: wait until it is bound",
			a)
	case l.GetSubnet() == "":
		return nil, errors.New("lease " + a + ": its subnet is not configured any more: add it first")
	}
	r := &adminv1.Reservation{Subnet: l.GetSubnet(), Address: a, Hostname: l.GetHostname()}
	if strings.Contains(a, "/") { // A prefix that is delegated.
		r.Address, r.Prefix = "", a
	}
	return r, nil
}

// ethernetWords is the length of an Ethernet address as text. InfiniBand and others show none that would fit
// (RFC 4390 §2.1).
const ethernetWords = len("02:67:00:00:00:01")

// identify makes r a reservation for the client of l, known by what by says. A client that has no Ethernet
// address is known by its identifier.
func (t *tool) identify(r *adminv1.Reservation, l *adminv1.Lease, by string) error {
	id, identified := strings.CutPrefix(l.GetClient(), "id:")
	if l.Iaid != nil { // Reservations of IPv6 are for a machine, whatever its IAs.
		id, identified = "duid:"+l.GetDuid(), true
	}
	hardware := l.GetHardwareAddress()
	if len(hardware) != ethernetWords || strings.HasPrefix(l.GetClient(), "hw:") &&
		!strings.HasPrefix(l.GetClient(), "hw:1:") {
		hardware = ""
	}
	switch {
	case by != byHardware && by != byClientID && by != byBoth:
		return fmt.Errorf("--by %s: hardware, client-id or both", by)
	case hardware == "" && !identified:
		return fmt.Errorf("lease %s: client %s has no Ethernet address and no identifier: reservations know "+
			"clients by one of them", l.GetAddress(), l.GetClient())
	case by == byClientID && !identified:
		return fmt.Errorf("lease %s: its client sends no client identifier: leave out --by", l.GetAddress())
	}
	if hardware != "" && by != byClientID {
		r.Hardware = []string{hardware}
	}
	if identified && (by != byHardware || hardware == "") {
		r.ClientId = []string{id}
	}
	if by == byHardware && identified && madeUp(hardware) {
		fmt.Fprintf(t.err, "%s is a random hardware address, which may change; with --by both the client is also "+
			"identified by its client identifier\n", hardware)
	}
	return nil
}

// madeUp says whether a hardware address is a locally administered one (IEEE 802).
func madeUp(hardware string) bool {
	return len(hardware) > 1 && strings.Contains("26aeAE", hardware[1:2])
}
