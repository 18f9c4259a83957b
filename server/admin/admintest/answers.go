package admintest

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net/netip"
	"time"

	adminv1 "port67/proto/admin/v1"
	peerv1 "port67/proto/peer/v1"
	"port67/server"
	"port67/server/admin"
	"port67/server/admin/activity"
	"port67/server/admin/alarms"
	"port67/server/admin/dnsnames"
	"port67/server/admin/members"
	"port67/server/diag/coverage"
	"port67/server/diag/lastseen"
	"port67/server/diag/tap"
	"port67/server/diag/waiting"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/membership"
	"port67/storage/receiver"
	"port67/storage/zone"
)

// Answers overrides single methods of the fakes of admin.DHCP and admin.Host. Without an override, they
// answer like a healthy node that has received no message, reads no reservation source and sends nothing.
type Answers struct {
	Explainer       *Explainer
	LastMessages    func(context.Context, storage.NodeID, *lastseen.Query) ([]lastseen.Message, error)
	Unserved        func() map[string]string
	UnservedClients func() []server.UnservedClients
	WaitingDevices  func() []waiting.Device
	Foreign         func() []server.ForeignServer
	Omissions       func() []server.Omission
	Exchanges       func() alarms.Exchanges
	Traffic         func() []members.Traffic
	Work            func() activity.Work
	SeenShared      func() []storage.SharedAddress

	Examine      func() (members.Examination, error)
	Outputs      func() map[string]error
	Leads        func() bool
	AskNode      func(context.Context, storage.NodeID) (alarms.NodeReport, error)
	AskReport    func(context.Context, storage.NodeID, *peerv1.ReportRequest) (*peerv1.ReportReply, error)
	CheckZone    func(context.Context, *config.Zone, *zone.Key) []dnsnames.ZoneCheck
	CheckKey     func(zone.Key) error
	TestReceiver func(context.Context, *config.Receiver, *receiver.Key, *adminv1.Event) error
	Denied       func()
}

// For returns the options of a server for c that gives these answers.
func (a Answers) For(c admin.Cluster) admin.Options { return a.Fill(admin.Options{Cluster: c}) }

// Fill returns o with a DHCP and a Host that give these answers, and with a fake in each other required field
// that is nil. o must have its cluster.
func (a Answers) Fill(o admin.Options) admin.Options {
	if a.Explainer == nil {
		a.Explainer = newExplainer(o.Cluster)
	}
	o.DHCP = fakeDHCP{a.Explainer, &a}
	o.Host = fakeHost{&a}
	if o.Sources == nil {
		o.Sources = noSources{}
	}
	if o.Boot == nil {
		o.Boot = noBootFolder{}
	}
	if o.Tap == nil {
		o.Tap = new(tap.Tap)
	}
	if o.Identity == nil {
		o.Identity = func() (tls.Certificate, *x509.CertPool, error) {
			return tls.Certificate{}, nil, errors.New("this node has no certificate")
		}
	}
	if o.Site == nil {
		o.Site = func() (*tls.Certificate, error) { return nil, nil }
	}
	return o
}

// answer returns the result of override, or the zero value if there is none.
func answer[T any](override func() T) (none T) {
	if override == nil {
		return none
	}
	return override()
}

// fakeDHCP implements admin.DHCP.
type fakeDHCP struct {
	*Explainer
	answers *Answers
}

func (f fakeDHCP) LastMessages(ctx context.Context, id storage.NodeID, q *lastseen.Query,
) ([]lastseen.Message, error) {
	if f.answers.LastMessages == nil {
		return nil, nil
	}
	return f.answers.LastMessages(ctx, id, q)
}

func (f fakeDHCP) Unserved() map[string]string { return answer(f.answers.Unserved) }

func (f fakeDHCP) UnservedClients() []server.UnservedClients {
	return answer(f.answers.UnservedClients)
}

func (f fakeDHCP) WaitingDevices() []waiting.Device { return answer(f.answers.WaitingDevices) }

func (f fakeDHCP) ForeignServers() []server.ForeignServer { return answer(f.answers.Foreign) }

func (f fakeDHCP) Omissions() []server.Omission { return answer(f.answers.Omissions) }

func (f fakeDHCP) Exchanges() alarms.Exchanges { return answer(f.answers.Exchanges) }

func (f fakeDHCP) Traffic() []members.Traffic { return answer(f.answers.Traffic) }

func (f fakeDHCP) Work() activity.Work { return answer(f.answers.Work) }

func (f fakeDHCP) SeenShared() []storage.SharedAddress { return answer(f.answers.SeenShared) }

// fakeHost implements admin.Host.
type fakeHost struct{ answers *Answers }

func (f fakeHost) Examine() (members.Examination, error) {
	if f.answers.Examine == nil {
		return healthyMachine(), nil
	}
	return f.answers.Examine()
}

func (f fakeHost) Outputs() map[string]error { return answer(f.answers.Outputs) }

func (f fakeHost) Leads() bool { return answer(f.answers.Leads) }

func (f fakeHost) AskNode(ctx context.Context, id storage.NodeID) (alarms.NodeReport, error) {
	if f.answers.AskNode == nil {
		return alarms.NodeReport{}, nil
	}
	return f.answers.AskNode(ctx, id)
}

func (f fakeHost) AskReport(ctx context.Context, id storage.NodeID, req *peerv1.ReportRequest,
) (*peerv1.ReportReply, error) {
	if f.answers.AskReport == nil {
		return nil, errors.New("this node cannot call other nodes")
	}
	return f.answers.AskReport(ctx, id, req)
}

func (f fakeHost) CheckZone(ctx context.Context, z *config.Zone, key *zone.Key) []dnsnames.ZoneCheck {
	if f.answers.CheckZone == nil {
		return checkZone(z)
	}
	return f.answers.CheckZone(ctx, z, key)
}

func (f fakeHost) CheckKey(key zone.Key) error {
	if f.answers.CheckKey == nil {
		return nil
	}
	return f.answers.CheckKey(key)
}

func (f fakeHost) TestReceiver(ctx context.Context, r *config.Receiver, key *receiver.Key, e *adminv1.Event,
) error {
	if f.answers.TestReceiver == nil {
		return testReceiver(r)
	}
	return f.answers.TestReceiver(ctx, r, key, e)
}

func (f fakeHost) Denied() {
	if f.answers.Denied != nil {
		f.answers.Denied()
	}
}

func (fakeHost) Missed() {}

// healthyMachine returns the examination of a machine without faults.
func healthyMachine() members.Examination {
	return members.Examination{
		DataFolder:         "/var/lib/port67",
		FreeBytes:          50 << 30,
		TotalBytes:         100 << 30,
		SyncTime:           time.Millisecond,
		CertificateExpires: certificateEnd(),
		Time:               time.Now(),
	}
}

// certificateEnd returns the time at which the certificates of the fake nodes expire.
func certificateEnd() time.Time { return time.Unix(epoch, 0).AddDate(10, 0, 0) }

// noSources implements alarms.Sources for nodes that have reported no relay agents or links.
type noSources struct{}

func (noSources) Reports(*membership.Status, time.Duration) map[storage.NodeID]*coverage.Report {
	return nil
}
func (noSources) Forget(*membership.Status, netip.Addr) {}

// noBootFolder implements alarms.BootServer for a node without boot files.
type noBootFolder struct{}

func (noBootFolder) Trouble() (trouble, remedy string)     { return "", "" }
func (noBootFolder) Serves() bool                          { return false }
func (noBootFolder) Folder() *adminv1.BootFolder           { return nil }
func (noBootFolder) Fetches([]string) []*adminv1.BootFetch { return nil }
