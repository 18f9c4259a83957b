package invocation

import (
	"context"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	adminv1 "port67/proto/admin/v1"
)

// API has the methods of the services that commands call on the connected node.
type API struct {
	adminv1.AccessServiceClient
	adminv1.AlarmServiceClient
	adminv1.BackupServiceClient
	adminv1.ClusterServiceClient
	adminv1.ConfigServiceClient
	adminv1.DeviceServiceClient
	adminv1.DoctorServiceClient
	adminv1.EventServiceClient
	adminv1.ExplainServiceClient
	adminv1.LeaseServiceClient
	adminv1.NameServiceClient
	adminv1.ReservationServiceClient
	adminv1.SourceServiceClient
	adminv1.SubnetServiceClient
}

// API returns the client of a command. The client connects at its first call. The timeout of each call is
// --timeout, or WaitDefault if the flag is not set. A stream has no timeout.
func (inv *Invocation) API(c *cobra.Command) API { return inv.APIWithin(c, WaitDefault) }

// APIWithin is like API, with def as the timeout if --timeout is not set.
func (inv *Invocation) APIWithin(c *cobra.Command, def time.Duration) API {
	conn := lazyConn{inv, c, def}
	return API{
		adminv1.NewAccessServiceClient(conn),
		adminv1.NewAlarmServiceClient(conn),
		adminv1.NewBackupServiceClient(conn),
		adminv1.NewClusterServiceClient(conn),
		adminv1.NewConfigServiceClient(conn),
		adminv1.NewDeviceServiceClient(conn),
		adminv1.NewDoctorServiceClient(conn),
		adminv1.NewEventServiceClient(conn),
		adminv1.NewExplainServiceClient(conn),
		adminv1.NewLeaseServiceClient(conn),
		adminv1.NewNameServiceClient(conn),
		adminv1.NewReservationServiceClient(conn),
		adminv1.NewSourceServiceClient(conn),
		adminv1.NewSubnetServiceClient(conn),
	}
}

// lazyConn passes calls to the current connection of an invocation, and connects if there is none.
type lazyConn struct {
	inv     *Invocation
	command *cobra.Command
	timeout time.Duration // applies if --timeout is not set
}

// Invoke implements grpc.ClientConnInterface.
func (l lazyConn) Invoke(ctx context.Context, method string, req, reply any, opts ...grpc.CallOption) error {
	conn, err := l.inv.Dial(l.command)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, l.inv.timeoutOr(l.timeout))
	defer cancel()
	return conn.Invoke(ctx, method, req, reply, opts...)
}

// NewStream implements grpc.ClientConnInterface.
func (l lazyConn) NewStream(ctx context.Context, desc *grpc.StreamDesc, method string,
	opts ...grpc.CallOption,
) (grpc.ClientStream, error) {
	conn, err := l.inv.Dial(l.command)
	if err != nil {
		return nil, err
	}
	return conn.NewStream(ctx, desc, method, opts...)
}
