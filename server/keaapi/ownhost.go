package keaapi

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	adminv1 "port67/proto/admin/v1"
	"port67/storage/config"
	"port67/storage/configfile"
	"port67/storage/importer"
	"port67/storage/importer/kea"
)

// editsMax is the maximum number of attempts to write a reservation into the configuration when others change
// it concurrently.
const editsMax = 5

// configure writes a reservation with its own settings into the configuration, which is the only place that
// can store them. The settings are converted as in an import of a Kea configuration.
func (s *server) configure(ctx context.Context, q *query, subnet string) error {
	made, err := q.imported(subnet)
	if err != nil {
		return err
	}
	for range editsMax {
		var now *adminv1.GetConfigResponse
		if now, err = s.configs.GetConfig(ctx, &adminv1.GetConfigRequest{}); err != nil {
			return err
		}
		revision := now.GetRevision()
		var text string
		if text, err = withReservation(revision.GetSource(), subnet, made); err != nil {
			return err
		}
		_, err = s.configs.ApplyConfig(ctx, &adminv1.ApplyConfigRequest{
			Source: text, ExpectedRevision: &revision.Revision, Comment: q.name,
		})
		if status.Code(err) != codes.FailedPrecondition {
			break
		}
	}
	return err
}

// imported returns the reservation that the arguments of a new host describe, with its settings.
func (q *query) imported(subnet string) (*config.Reservation, error) {
	host := object{}
	for name, v := range q.arguments {
		if name != "subnet-id" {
			host[name] = v
		}
	}
	top := "Dhcp4"
	if q.v6 {
		top = "Dhcp6"
	}
	file, err := json.Marshal(object{top: object{
		q.subnetWord(): []object{{"id": 1, "subnet": subnet, "reservations": []object{host}}},
	}})
	if err != nil {
		return nil, err
	}
	noFiles := func(string) ([]byte, error) { return nil, errors.New("files cannot be included") }
	in, err := kea.Import(q.name, file, noFiles)
	if err != nil {
		return nil, err
	}
	for _, e := range in.Report.Entries {
		if _, what, ok := strings.Cut(e.Element, ".reservations[0]."); ok && e.Verdict == importer.Omitted {
			return nil, fmt.Errorf("%s: %s", what, e.Reason())
		}
	}
	if len(in.Config.Subnets) != 1 || len(in.Config.Subnets[0].Reservations) != 1 {
		return nil, errors.New("reservation: the cluster cannot store this reservation: dhcpctl import kea " +
			"reports the reason")
	}
	return &in.Config.Subnets[0].Reservations[0], nil
}

// withReservation returns the text of a configuration with a reservation added to a subnet.
func withReservation(text, subnet string, made *config.Reservation) (string, error) {
	old, problems := configfile.Decode("the active configuration", []byte(text))
	updated, _ := configfile.Decode("", []byte(text)) // A copy.
	if old == nil {
		return "", fmt.Errorf("%v", problems[0])
	}
	i := slices.IndexFunc(updated.Subnets, func(s config.Subnet) bool { return s.Prefix.String() == subnet })
	if i < 0 {
		return "", fmt.Errorf("subnet %s is not configured any more", subnet)
	}
	list := &updated.Subnets[i].Reservations
	*list = append(*list, *made)
	return configfile.Edit{Subnet: i, Index: len(*list) - 1, Kind: configfile.Add}.Rewrite(text, old, updated)
}

// bootCache caches the boot settings of the reservations in the configuration, which the admin API does not
// return. They are read once per revision.
type bootCache struct {
	mu       sync.Mutex
	revision uint64
	boot     map[string]*config.Settings // by address
}

// bootOf returns the boot settings of reservations by reserved address.
func (s *server) bootOf(ctx context.Context) (map[string]*config.Settings, error) {
	now, err := s.configs.GetConfig(ctx, &adminv1.GetConfigRequest{Stale: true})
	if err != nil {
		return nil, err
	}
	c := &s.bootCache
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.revision == now.GetRevision().GetRevision() {
		return c.boot, nil
	}
	conf, _ := configfile.Decode("", []byte(now.GetRevision().GetSource()))
	if conf == nil {
		return nil, nil // There is no configuration yet.
	}
	c.revision, c.boot = now.GetRevision().GetRevision(), map[string]*config.Settings{}
	for i := range conf.Subnets {
		for j := range conf.Subnets[i].Reservations {
			r := &conf.Subnets[i].Reservations[j]
			if r.Address.IsValid() && (r.NextServer.IsValid() || r.BootFile != "" || r.ServerName != "") {
				c.boot[r.Address.String()] = &r.Settings
			}
		}
	}
	return c.boot, nil
}
