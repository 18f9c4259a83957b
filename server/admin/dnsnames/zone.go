package dnsnames

import (
	"context"
	"strings"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/dns/ddns"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/zone"
)

// ListZones returns the configured zones and their problems.
func (s *Service) ListZones(ctx context.Context, req *adminv1.ListZonesRequest,
) (*adminv1.ListZonesResponse, error) {
	resp, since := &adminv1.ListZonesResponse{}, []lease.Instant(nil)
	err := s.Read(ctx, req.GetStale(), func(v storage.View) {
		if v.Config() == nil {
			return
		}
		troubles := make(map[string]zone.Trouble)
		for _, t := range v.ZoneTroubles() {
			troubles[t.Zone] = t
		}
		for _, z := range v.Config().Zones() {
			out := &adminv1.Zone{Name: z.Name, Key: z.Key, Conflict: string(z.Conflict), Dhcid: z.DHCID}
			for _, server := range z.Servers {
				out.Servers = append(out.Servers, server.String())
			}
			t := troubles[z.Name]
			out.Trouble, since = t.Why, append(since, t.Since)
			if _, known := v.ZoneKey(z.Key); z.Key != "" && !known {
				out.Trouble = ddns.NoKeyText(&z)
			}
			resp.Zones = append(resp.Zones, out)
		}
	})
	for i, z := range resp.Zones {
		z.TroubleTime = s.Wall(since[i])
	}
	return resp, err
}

// CheckZone tests whether the servers of a zone accept updates.
func (s *Service) CheckZone(ctx context.Context, req *adminv1.CheckZoneRequest,
) (*adminv1.CheckZoneResponse, error) {
	name := strings.ToLower(strings.TrimSuffix(strings.TrimSpace(req.GetZone()), "."))
	var found *config.Zone
	var key *zone.Key
	err := s.Read(ctx, false, func(v storage.View) {
		if v.Config() == nil {
			return
		}
		if z, ok := v.Config().ZoneOf(name); ok && z.Name == name {
			found = z
			if k, ok := v.ZoneKey(z.Key); ok {
				key = &k
			}
		}
	})
	switch {
	case err != nil:
		return nil, err
	case found == nil:
		return nil, api.ErrNotFound("zone", name, "not listed under ddns-zones in the configuration: dhcpctl zone "+
			"list shows the configured zones")
	}
	resp := &adminv1.CheckZoneResponse{}
	for _, c := range s.Check(ctx, found, key) {
		answer := &adminv1.ZoneAnswer{Server: c.Server.String(), Ok: c.Err == nil}
		if c.Err != nil {
			answer.Text = c.Err.Error()
		}
		resp.Answers = append(resp.Answers, answer)
	}
	return resp, nil
}

// ListZoneKeys returns the keys without their secrets.
func (s *Service) ListZoneKeys(ctx context.Context, req *adminv1.ListZoneKeysRequest,
) (*adminv1.ListZoneKeysResponse, error) {
	resp := &adminv1.ListZoneKeysResponse{}
	err := s.Read(ctx, req.GetStale(), func(v storage.View) {
		for _, k := range v.ZoneKeys() {
			resp.Keys = append(resp.Keys, keyOf(v, &k))
		}
	})
	return resp, err
}

// keyOf converts a key for the API, without its secret and with the zones that use it.
func keyOf(v storage.View, k *zone.Key) *adminv1.ZoneKey {
	out := &adminv1.ZoneKey{Name: k.Name, Algorithm: k.Algorithm, Principal: k.Principal, Kdc: k.KDC}
	if v.Config() != nil {
		for _, z := range v.Config().Zones() {
			if z.Key == k.Name {
				out.Zones = append(out.Zones, z.Name)
			}
		}
	}
	return out
}

// PutZoneKey adds or replaces a key.
func (s *Service) PutZoneKey(ctx context.Context, req *adminv1.PutZoneKeyRequest,
) (*adminv1.PutZoneKeyResponse, error) {
	in := req.GetKey()
	k := zone.Key{
		Name:      strings.ToLower(strings.TrimSuffix(in.GetName(), ".")),
		Algorithm: strings.ToLower(strings.TrimSuffix(in.GetAlgorithm(), ".")),
		Secret:    req.GetSecret(), Principal: in.GetPrincipal(), KDC: in.GetKdc(),
	}
	if why := k.Wrong(); why != "" {
		return nil, api.ErrField("key", "%s", why)
	}
	if err := s.CheckKey(k); err != nil {
		return nil, api.ErrField("key", "%v", err)
	}
	resp := &adminv1.PutZoneKeyResponse{}
	if err := s.Read(ctx, false, func(v storage.View) { resp.Key = keyOf(v, &k) }); err != nil {
		return nil, err
	}
	_, err := s.Submit(ctx, "zone key "+k.Name, storage.PutZoneKey{Key: k}, req.GetValidateOnly())
	return resp, err
}

// DeleteZoneKey deletes a key that no zone uses.
func (s *Service) DeleteZoneKey(ctx context.Context, req *adminv1.DeleteZoneKeyRequest,
) (*adminv1.DeleteZoneKeyResponse, error) {
	name, resp := strings.ToLower(strings.TrimSuffix(req.GetName(), ".")), &adminv1.DeleteZoneKeyResponse{}
	err := s.Read(ctx, false, func(v storage.View) {
		if k, ok := v.ZoneKey(name); ok {
			resp.Key = keyOf(v, &k)
		}
	})
	switch {
	case err != nil:
		return nil, err
	case resp.Key == nil:
		return nil, api.ErrNotFound("zone key", name, "not found: dhcpctl zone key list shows the existing keys")
	case len(resp.Key.Zones) > 0:
		return nil, api.ErrState("STATE", name, "zone key "+name+": still used by these zones: "+
			strings.Join(resp.Key.Zones, ", ")+": give them another key in the configuration first")
	case req.GetValidateOnly():
		return resp, nil
	}
	_, err = s.Propose(ctx, "zone key "+name, storage.DeleteZoneKey{Name: name})
	return resp, err
}

// ZoneCheck is the result of testing whether a DNS server accepts updates for a zone.
type ZoneCheck struct {
	Server config.ZoneServer
	Err    error // why updates are refused, and what to do; nil if they are accepted
}
