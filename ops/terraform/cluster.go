package main

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"port67/client/failover"
	adminv1 "port67/proto/admin/v1"
)

const (
	// callTime is the time limit of a call. It allows for the election of a leader.
	callTime = 40 * time.Second
	// pageSize is the largest page that the API returns.
	pageSize = 5000
)

// cluster is the provider's client of the admin API.
type cluster struct {
	reservations adminv1.ReservationServiceClient
	subnets      adminv1.SubnetServiceClient
	leases       adminv1.LeaseServiceClient
	configs      adminv1.ConfigServiceClient

	// configuring allows one change of a part at a time, so that each preview includes the earlier changes.
	configuring sync.Mutex

	mu sync.Mutex
	// known caches all reservations. It is nil before the first lookup and after each change. Terraform reads
	// each resource separately, and starts a new provider for each plan.
	known []*adminv1.Reservation
}

func newCluster(conn grpc.ClientConnInterface) *cluster {
	return &cluster{
		reservations: adminv1.NewReservationServiceClient(conn),
		subnets:      adminv1.NewSubnetServiceClient(conn),
		leases:       adminv1.NewLeaseServiceClient(conn),
		configs:      adminv1.NewConfigServiceClient(conn),
	}
}

// find returns the matching reservation, or nil if there is none.
func (c *cluster) find(ctx context.Context, fits func(*adminv1.Reservation) bool) (*adminv1.Reservation,
	error,
) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.known == nil {
		all, err := c.list(ctx)
		if err != nil {
			return nil, err
		}
		c.known = all
	}
	for _, r := range c.known {
		if fits(r) {
			return r, nil
		}
	}
	return nil, nil
}

func (c *cluster) list(ctx context.Context) ([]*adminv1.Reservation, error) {
	ctx, cancel := context.WithTimeout(ctx, callTime)
	defer cancel()
	all := []*adminv1.Reservation{}
	req := &adminv1.ListReservationsRequest{PageSize: pageSize}
	for {
		page, err := c.reservations.ListReservations(ctx, req)
		if err != nil {
			return nil, err
		}
		all = append(all, page.GetReservations()...)
		if req.PageToken = page.GetNextPageToken(); req.GetPageToken() == "" {
			return all, nil
		}
	}
}

// numbered returns a predicate for find that matches the reservation with number n.
func numbered(n uint64) func(*adminv1.Reservation) bool {
	return func(r *adminv1.Reservation) bool { return n != 0 && r.GetNumber() == n }
}

// change creates, updates or deletes one reservation, and returns its new state.
func (c *cluster) change(ctx context.Context, change *adminv1.ReservationChange,
) (*adminv1.Reservation, error) {
	ctx, cancel := context.WithTimeout(ctx, callTime)
	defer cancel()
	resp, err := c.reservations.ChangeReservations(ctx, &adminv1.ChangeReservationsRequest{
		Changes: []*adminv1.ReservationChange{change},
	})
	c.forgetReservations()
	if err != nil {
		return nil, err
	}
	if len(resp.GetReservations()) != 1 {
		return nil, fmt.Errorf("the cluster returned %d reservations for one change", len(resp.GetReservations()))
	}
	return resp.GetReservations()[0], nil
}

// forgetReservations empties the cache after a change.
func (c *cluster) forgetReservations() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.known = nil
}

// describeError converts an error into the summary and detail of a diagnostic.
func describeError(err error) (summary, detail string) {
	s := status.Convert(err)
	if failover.IsMissing(err) {
		return "The node has no quorum", s.Message() +
			"\n\nIf the provider lists further nodes, try again. Otherwise run on a node: dhcpctl cluster status"
	}
	switch s.Code() {
	case codes.Unavailable, codes.DeadlineExceeded:
		return "No node of the cluster answers", s.Message() +
			"\n\nCheck the provider's settings, and run on a node: dhcpctl cluster status"
	case codes.Unauthenticated, codes.PermissionDenied:
		return "Access to the cluster was denied", s.Message()
	}
	return "The cluster refused the request", s.Message()
}

// report adds a diagnostic for a failed call, at the attribute of m that the cluster names as the cause.
func report(to *diag.Diagnostics, m reservation, err error) {
	summary, detail := describeError(err)
	at := m.attribute(err)
	if at == "" {
		to.AddError(summary, detail)
		return
	}
	if at == m.identifiedBy() {
		detail += "\n\nIf that reservation is not in the configuration file, import it by its address."
	}
	to.AddAttributeError(path.Root(at), summary, detail)
}

// attribute returns the attribute of m that a refusal refers to, such as changes[0].reservation.labels, or ""
// if it refers to none.
func (m reservation) attribute(err error) string {
	for _, d := range status.Convert(err).Details() {
		bad, ok := d.(*errdetails.BadRequest)
		if !ok || len(bad.GetFieldViolations()) == 0 {
			continue
		}
		_, name, _ := strings.Cut(bad.GetFieldViolations()[0].GetField(), "reservation.")
		if name == "client_id" && meaning(m["client_id"], plain) == "" { // The API lists DUIDs in this field, too.
			name = "duid"
		}
		return name
	}
	return ""
}

// unconfiguredConn replaces the connection while the provider's settings depend on resources that do not
// exist yet. New resources can be planned without a connection.
type unconfiguredConn struct{}

var errUnready = status.Error(codes.FailedPrecondition, "the settings of the provider depend on resources "+
	"that do not exist yet: create them first, with -target")

// Invoke implements grpc.ClientConnInterface.
func (unconfiguredConn) Invoke(context.Context, string, any, any, ...grpc.CallOption) error {
	return errUnready
}

// NewStream implements grpc.ClientConnInterface.
func (unconfiguredConn) NewStream(context.Context, *grpc.StreamDesc, string, ...grpc.CallOption,
) (grpc.ClientStream, error) {
	return nil, errUnready
}
