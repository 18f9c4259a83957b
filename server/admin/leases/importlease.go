package leases

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/admin/auditvalues"
	"port67/server/dhcp"
	"port67/storage"
	"port67/storage/access"
	"port67/storage/configfile"
	"port67/storage/lease"
)

// importMax is the maximum number of leases in one call.
const importMax = 1000

// ImportLeases imports leases that another server granted, with one command per lease. If a command cannot be
// proposed, the call fails. Repeating the call is harmless.
func (s *Service) ImportLeases(ctx context.Context, req *adminv1.ImportLeasesRequest,
) (*adminv1.ImportLeasesResponse, error) {
	if n := len(req.GetLeases()); n > importMax {
		return nil, api.ErrField("leases", "%d leases: send at most %d per call", n, importMax)
	}
	commands := make([]storage.TakeLease, len(req.GetLeases()))
	for i, l := range req.GetLeases() {
		var err error
		if commands[i], err = takeLeaseOf(l); err != nil {
			return nil, api.ErrField(fmt.Sprintf("leases[%d]", i), "%v", err)
		}
		commands[i].Author = api.AuthorOf(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, api.ChangeTime)
	defer cancel()
	var results []storage.Result
	err := s.Read(ctx, false, func(v storage.View) {
		for i, l := range req.GetLeases() {
			if age := l.GetFileAge(); age != nil {
				commands[i] = v.WithFileAge(commands[i], spanOf(age))
			}
			if l.GetAgeGuessed() {
				commands[i] = v.WithGuessedAge(commands[i])
			}
		}
		if req.GetValidateOnly() {
			results = v.DryRunImport(commands)
		}
	})
	if err == nil && !req.GetValidateOnly() {
		results, err = s.storeImport(ctx, commands)
	}
	if err != nil {
		return nil, err
	}
	resp := &adminv1.ImportLeasesResponse{}
	s.Cluster.Read(func(v storage.View) {
		for i := range results {
			resp.Results = append(resp.Results, importedResult(v, &commands[i], &results[i]))
		}
	})
	return resp, nil
}

// storeImport proposes the commands, and writes one audit record for all of them.
func (s *Service) storeImport(ctx context.Context, commands []storage.TakeLease) ([]storage.Result, error) {
	var results []storage.Result
	subject := fmt.Sprintf("%d leases", len(commands))
	err := s.Cluster.Act(ctx, subject, func() (err error) {
		results, err = s.proposeAll(ctx, commands)
		var diff access.Diff
		for i := range results {
			if results[i].Refusal == storage.Granted {
				auditvalues.ImportedLease(&diff, &commands[i])
			}
		}
		api.NoteDiff(ctx, &diff)
		return err
	})
	if err != nil {
		return nil, err
	}
	s.NoteChange(ctx, subject, "TakeLease")
	return results, nil
}

// proposeAll proposes the commands together.
func (s *Service) proposeAll(ctx context.Context, takes []storage.TakeLease) ([]storage.Result, error) {
	commands := make([]storage.Command, len(takes))
	for i, c := range takes {
		commands[i] = c
	}
	return s.Cluster.ProposeAll(ctx, commands)
}

// importedResult converts the result of importing one lease.
func importedResult(v storage.View, c *storage.TakeLease, r *storage.Result) *adminv1.ImportedResult {
	_, hasSubnet := v.Config().SubnetOf(c.Addr)
	out := &adminv1.ImportedResult{
		Address:     lease.FormatUnit(c.Addr, c.Bits),
		Taken:       r.Refusal == storage.Granted,
		Known:       r.Known,
		NoSubnet:    !hasSubnet,
		NodeAddress: r.Refusal == storage.NotInPool,
	}
	if !out.Taken {
		out.Reason = cmp.Or(r.Detail, api.RefusalText(r.Refusal))
	}
	return out
}

// takeLeaseOf converts one imported lease to a command.
func takeLeaseOf(l *adminv1.ImportedLease) (storage.TakeLease, error) {
	c := storage.TakeLease{
		Declined: l.GetDeclined(), Left: spanOf(l.GetRemaining()), AckedTime: spanOf(l.GetLeaseTime()),
	}
	u, err := api.ParseUnit("address", l.GetAddress())
	if err != nil {
		return c, err
	}
	c.Addr, c.Bits = u.Addr, u.Bits
	if l.GetAge() != nil {
		c.Age = spanOf(l.GetAge())
	}
	if l.GetClient() != "" {
		if c.Client.Key, err = lease.ParseKey(l.GetClient()); err != nil {
			return c, err
		}
	} else if !c.Declined {
		return c, fmt.Errorf("client: missing; only a declined address may have no client")
	}
	if hw := l.GetHardwareAddress(); hw != "" {
		octets, err := configfile.ParseHardware(hw)
		if err != nil {
			return c, err
		}
		c.Client.HType, c.Client.CHAddr = 1, string(octets)
	}
	if htype, octets, ok := c.Client.Key.Hardware(); ok {
		c.Client.HType, c.Client.CHAddr = htype, string(octets)
	}
	c.Client.Varies = l.GetIdentifierOptional()
	if c.Client.Varies && (c.Addr.Is6() || c.Client.Key.IsHardware() || c.Client.CHAddr == "") {
		return c, fmt.Errorf("identifier_optional: it needs an IPv4 address, a client identifier and a " +
			"hardware address")
	}
	// Other servers store the name as the client sent it, and the name becomes a DNS name here.
	c.Client.Hostname, c.Client.RelayInfo = dhcp.CleanHostname(l.GetHostname()), string(l.GetRelayAgentInfo())
	return c, nil
}

// spanOf converts a duration from the API. An unset duration is infinite, a duration that is too long for
// DHCP becomes the longest finite one, and a negative duration becomes 0.
func spanOf(d *durationpb.Duration) lease.Seconds {
	if d == nil {
		return lease.Infinite
	}
	seconds := (d.AsDuration() + time.Second - 1) / time.Second
	return lease.Seconds(min(max(seconds, 0), time.Duration(lease.Infinite-1)))
}
