package keaapi

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"port67/internal/memlimit"
	"port67/ops/importer/kea"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/reservationapi"
	"port67/storage/config"
	"port67/storage/configfile"
	"port67/storage/option"
)

// editsMax is the maximum number of attempts to write a reservation into the configuration when others change
// it concurrently.
const editsMax = 5

// configure writes a reservation with its own settings into the configuration. It replaces old, unless that
// is nil.
func (s *server) configure(ctx context.Context, n *newHost, old *config.Reservation) (err error) {
	for range editsMax {
		var now *adminv1.GetConfigResponse
		if now, err = s.configs.GetConfig(ctx, &adminv1.GetConfigRequest{AllParts: true}); err != nil {
			return err
		}
		var text string
		files := configfile.FilesOf(now.GetRevision(), now.GetParts())
		if text, err = withReservation(ctx, files, n, old); err != nil {
			return err
		}
		seen := now.GetRevision().GetRevision()
		for _, part := range now.GetParts() {
			seen = max(seen, part.GetRevision())
		}
		_, err = s.configs.ApplyConfig(ctx, &adminv1.ApplyConfigRequest{
			Source: text, ExpectedRevision: &seen, Comment: n.said.name,
		})
		if status.Code(err) != codes.FailedPrecondition {
			break
		}
	}
	return err
}

// withReservation returns the text of the subnet's part with the reservation of n, added or in place of
// replaced.
func withReservation(ctx context.Context, files []configfile.File, n *newHost, replaced *config.Reservation,
) (string, error) {
	const copies = 3 // the old and the new configuration, and the check of the new text
	ctx, release := memlimit.Step(ctx)
	defer release()
	if err := reserveTexts(ctx, files, copies); err != nil {
		return "", err
	}
	old, problems := configfile.Site{}.Decode(files, nil)
	updated, _ := configfile.Site{}.Decode(files, nil) // A copy.
	if old == nil {
		return "", fmt.Errorf("%v", problems[0])
	}
	edit, list := configfile.Edit{Subnet: configfile.Global}, &updated.Reservations
	if n.subnet != globalSubnet {
		edit.Subnet = slices.IndexFunc(old.Subnets, func(s config.Subnet) bool {
			return s.Prefix.String() == n.subnet
		})
		if edit.Subnet < 0 {
			return "", fmt.Errorf("subnet %s is not configured any more", n.subnet)
		}
		list = &updated.Subnets[edit.Subnet].Reservations
	}
	if replaced == nil {
		edit.Kind, edit.Index, *list = configfile.Add, len(*list), append(*list, n.Reservation)
	} else {
		was := jsonOf(replaced)
		edit.Kind, edit.Index = configfile.Change, slices.IndexFunc(*list, func(r config.Reservation) bool {
			return r.Address == replaced.Address && jsonOf(&r) == was
		})
		if edit.Index < 0 {
			return "", errors.New("reservation: somebody else has just changed this host: read it again")
		}
		(*list)[edit.Index] = n.Reservation
		(*list)[edit.Index].Keep = replaced.Keep
	}
	if problems := updated.Validate(); len(problems) > 0 {
		return "", fmt.Errorf("%v", problems[0])
	}
	own := slices.IndexFunc(files, func(f configfile.File) bool { return f.Part == edit.PartIn(old) })
	return edit.Rewrite(files[own].Text, old, updated)
}

// reserveTexts reserves the memory to parse the active configuration, and for some copies of the result.
func reserveTexts(ctx context.Context, files []configfile.File, copies int64) error {
	var size int64
	for _, f := range files {
		result, parsing := configfile.Memory(f.Text)
		size += result*copies + parsing
	}
	return memlimit.Reserve(ctx, "reading the configuration", size)
}

// configuration is one revision of the configuration, for what the admin API does not return: the octets of
// options, and the settings of reservations. It is never changed.
type configuration struct {
	revision uint64 // the texts are at least as new
	compiled *config.Compiled
	defined  *option.Definitions
	hosts    map[string]*config.Reservation // by fileKey
}

// configCache holds the configuration, so that it is read once per revision.
type configCache struct {
	mu   sync.Mutex
	last *configuration // nil at first
}

// fileKey identifies a reservation in the configuration file.
func fileKey(subnet string, m *adminv1.Reservation) string {
	return fmt.Sprintf("%s %s %s %q", subnet, m.GetAddress(), m.GetPrefix(), [][]string{
		m.GetHardware(), m.GetClientId(), m.GetCircuitId(), m.GetRemoteId(), m.GetRelayId(),
	})
}

// configuration returns the configuration on this node. It is at least as new as earlier reads.
func (s *server) configuration(ctx context.Context) (*configuration, error) {
	// The text can have megabytes, so a short list provides the revision first.
	brief, err := s.subnets.ListSubnets(ctx, &adminv1.ListSubnetsRequest{PageSize: 1, Stale: true})
	if err != nil {
		return nil, err
	}
	s.configCache.mu.Lock()
	known := s.configCache.last
	s.configCache.mu.Unlock()
	if known != nil && known.revision == brief.GetRevision() {
		return known, nil
	}
	now, err := s.configs.GetConfig(ctx, &adminv1.GetConfigRequest{Stale: true, AllParts: true})
	if err != nil {
		return nil, err
	}
	s.configCache.mu.Lock()
	defer s.configCache.mu.Unlock()
	if last := s.configCache.last; last != nil && last.revision == brief.GetRevision() {
		return last, nil
	}
	const copies = 2         // parsed and compiled
	s.configCache.last = nil // Its memory is needed now.
	ctx, release := memlimit.Step(ctx)
	defer release()
	files := configfile.FilesOf(now.GetRevision(), now.GetParts())
	if err := reserveTexts(ctx, files, copies); err != nil {
		return nil, err
	}
	file, _ := configfile.Site{}.Decode(files, nil)
	if file == nil {
		file = &config.Config{} // There is no configuration yet.
	}
	c := &configuration{
		revision: brief.GetRevision(), defined: file.Definitions(),
		hosts: map[string]*config.Reservation{},
	}
	c.compiled, _ = config.Compile(file)
	index := func(subnet string, list []config.Reservation) {
		for i := range list {
			c.hosts[fileKey(subnet, (&reservationapi.Entry{Reservation: list[i]}).Message())] = &list[i]
		}
	}
	index(globalSubnet, file.Reservations)
	for i := range file.Subnets {
		index(file.Subnets[i].Prefix.String(), file.Subnets[i].Reservations)
	}
	s.configCache.last = c
	return c, nil
}

// options returns the converter for the options of one IP version.
func (c *configuration) options(v6 bool) kea.OptionData {
	return kea.OptionData{Definitions: c.defined, IPv6: v6}
}

// settingsOf returns the options and boot settings that the clients of a subnet get.
func (c *configuration) settingsOf(subnet string) (s config.Settings) {
	prefix, err := netip.ParsePrefix(subnet)
	if err != nil || c.compiled == nil {
		return s
	}
	sub, ok := c.compiled.Subnet(prefix)
	if !ok {
		return s
	}
	e := sub.Effective
	s = config.Settings{
		Options: e.Options, NextServer: e.NextServer, ServerName: e.ServerName, BootFile: e.BootFile,
	}
	for code, always := range e.AlwaysSend {
		if always {
			s.AlwaysSend = append(s.AlwaysSend, uint8(code))
		}
	}
	if e.Options6 != nil {
		s.Options6, s.AlwaysSend6 = e.Options6.Options, e.Options6.AlwaysSend
	}
	return s
}

// inherits reports whether the clients of a subnet get all of own anyway.
func (c *configuration) inherits(subnet string, own config.Settings) bool {
	has := c.settingsOf(subnet)
	own.Options, own.Options6 = beyond(own.Options, has.Options), beyond(own.Options6, has.Options6)
	own.AlwaysSend = beyond(own.AlwaysSend, has.AlwaysSend)
	own.AlwaysSend6 = beyond(own.AlwaysSend6, has.AlwaysSend6)
	if own.NextServer == has.NextServer {
		own.NextServer = netip.Addr{}
	}
	if own.ServerName == has.ServerName {
		own.ServerName = ""
	}
	if own.BootFile == has.BootFile {
		own.BootFile = ""
	}
	return isEmpty(&own)
}

// beyond returns the elements of list that are not in others.
func beyond[T any](list, others []T) []T {
	return slices.DeleteFunc(slices.Clone(list), func(v T) bool {
		return slices.ContainsFunc(others, func(o T) bool { return jsonOf(o) == jsonOf(v) })
	})
}
