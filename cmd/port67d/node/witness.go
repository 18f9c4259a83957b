package node

import (
	"context"
	"errors"
	"net/netip"
	"time"

	"port67/server/dhcp"
	"port67/server/dhcp4"
	"port67/server/listen"
)

// noClients is the ClientListener of a witness. It opens no socket, so it needs no capabilities.
type noClients struct{}

var errWitness = errors.New("this node is a witness, and serves no clients")

func (noClients) Send4(context.Context, []byte, dhcp.Dest) error { return errWitness }
func (noClients) Send6(context.Context, []byte, dhcp.Dest) error { return errWitness }
func (noClients) SendRARP(context.Context, int, []byte) error    { return errWitness }
func (noClients) Probe(context.Context, []dhcp4.Probe) ([]dhcp4.ProbeAnswer, error) {
	return nil, errWitness
}
func (noClients) Run(ctx context.Context) error                { <-ctx.Done(); return nil }
func (noClients) Rest()                                        {}
func (noClients) Behind() bool                                 { return false }
func (noClients) Resume()                                      {}
func (noClients) Close()                                       {}
func (noClients) Served() []dhcp.Ingress                       { return nil }
func (noClients) Unserved() map[string]string                  { return nil }
func (noClients) Unserved4() map[string]string                 { return nil }
func (noClients) Addresses() []netip.Addr                      { return nil }
func (noClients) Addresses6() []netip.Addr                     { return nil }
func (noClients) Reached() []netip.Addr                        { return nil }
func (noClients) Changed() <-chan struct{}                     { return nil }
func (noClients) HoldAmong([]netip.Addr, [][]netip.Addr) error { return nil }
func (noClients) Contested() map[netip.Addr]string             { return nil }
func (noClients) Stuck() error                                 { return nil }
func (noClients) Attached() []dhcp.Ingress                     { return nil }
func (noClients) Uplinks() map[string][]netip.Addr             { return nil }
func (noClients) LastingAddresses6() []netip.Addr              { return nil }
func (noClients) Routed() []netip.Addr                         { return nil }
func (noClients) Unheard(netip.Addr) string                    { return "" }

func (noClients) FurtherAddresses() map[netip.Addr]listen.FurtherAddress { return nil }
func (noClients) HoldWithoutQuorum([]netip.Addr, time.Duration) error    { return nil }
