package devices

import (
	"cmp"
	"context"
	"encoding/hex"
	"net/netip"
	"slices"
	"strings"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/storage/config"
	"port67/storage/lease"
)

// forecast adds and returns what the device would get now in one IP version. It returns nil if the device
// does not seem to use that version. link, if not empty, replaces the device's location.
func (s *Service) forecast(ctx context.Context, d *device, ipv6 bool, link string) *adminv1.ExplainResponse {
	req, f := d.question(ipv6, link)
	identified := req.GetHardware()+req.GetClientId()+req.GetDuid() != ""
	if f.GetGuessed() && (ipv6 && !identified || !ipv6 && d.out.GetDuid() != "" &&
		(!identified || len(d.last)+len(d.has) > 0)) {
		return nil
	}
	var err error
	if d.out.Forecasts = append(d.out.Forecasts, f); !identified {
		return nil
	} else if f.Explanation, err = s.Forecasts.explain(ctx, req, d); err != nil {
		f.Error = err.Error()
	}
	return f.GetExplanation()
}

// question describes the device by its last message, or else by its lease or its reservation. It also
// returns the forecast without its result.
func (d *device) question(ipv6 bool, link string) (*adminv1.ExplainRequest, *adminv1.DeviceForecast) {
	f := &adminv1.DeviceForecast{Family: adminv1.AddressFamily_ADDRESS_FAMILY_IPV4}
	l := lease.Lease{Client: lease.Key(d.identifier(byClient)), CHAddr: d.identifier(byHardware)}
	if i := slices.IndexFunc(d.has[:len(d.out.GetLeases())], func(l lease.Lease) bool {
		return l.Addr.Is6() == ipv6
	}); i >= 0 {
		l, f.Subnet = d.has[i], d.out.GetLeases()[i].GetSubnet()
	}
	req := &adminv1.ExplainRequest{Link: link}
	req.Iaid, _ = l.Client.IAID()
	i := slices.IndexFunc(d.last, func(m *api.LastMessage) bool { return m.IsIPv6() == ipv6 })
	// A last message is repeated only if the request says nothing but who the client is.
	req.Delegation = ipv6 && (i < 0 || link != "") && slices.ContainsFunc(d.has, func(held lease.Lease) bool {
		iaid, _ := held.Client.IAID()
		return held.Client.IsForPrefixes() && iaid == req.GetIaid()
	})
	if i >= 0 {
		l.Client, l.CHAddr, f.Subnet = d.last[i].Client, d.last[i].Hardware, d.out.GetLastMessages()[i].GetSubnet()
	} else if !l.Addr.IsValid() {
		for _, r := range d.out.GetReservations() {
			if p, err := netip.ParsePrefix(r.GetSubnet()); err == nil && p.Addr().Is6() == ipv6 {
				f.Subnet = cmp.Or(f.GetSubnet(), r.GetSubnet())
			}
		}
		req.Link, f.Guessed = cmp.Or(link, f.GetSubnet()), f.GetSubnet() == ""
	}
	if ipv6 {
		f.Family = adminv1.AddressFamily_ADDRESS_FAMILY_IPV6
		req.Duid = cmp.Or(hex.EncodeToString([]byte(l.Client.DUID())), d.out.GetDuid())
		return req, f
	}
	req.Hardware = config.FormatHardware([]byte(l.CHAddr))
	if id := l.Client.Identifier(); l.Client.IsClient() && l.Client == lease.ClientIDKey(id) {
		req.ClientId = hex.EncodeToString(id)
	}
	if link != "" { // Otherwise explain recalls option 82.
		circuit, _ := lease.RelayOption(l.RelayInfo, lease.SubOptionCircuitID)
		remote, _ := lease.RelayOption(l.RelayInfo, lease.SubOptionRemoteID)
		req.CircuitId, req.RemoteId = hex.EncodeToString([]byte(circuit)), hex.EncodeToString([]byte(remote))
	}
	return req, f
}

// addPools adds to each forecast the pool of the address that the device has, or else would get.
func (d *device) addPools(conf *config.Compiled) {
	for _, f := range d.out.GetForecasts() {
		address, ipv6 := f.GetExplanation().GetAddress(), f.GetFamily() == adminv1.AddressFamily_ADDRESS_FAMILY_IPV6
		if i := slices.IndexFunc(d.out.GetLeases(), func(l *adminv1.Lease) bool {
			return l.GetStatus() == adminv1.LeaseStatus_LEASE_STATUS_BOUND &&
				strings.Contains(l.GetAddress(), ":") == ipv6
		}); i >= 0 {
			address = d.out.GetLeases()[i].GetAddress()
		} else if f.GetGuessed() {
			continue
		}
		unit, _ := api.ParseUnit("address", address) // An invalid address is in no subnet.
		if sub, ok := conf.SubnetOf(unit.Addr); ok {
			f.PoolSubnet = sub.Home().Prefix.String()
			if pool, ok := sub.PoolOf(unit.Addr); ok {
				f.Pool, f.PoolName = pool.Range.String(), pool.Name
			}
		}
	}
}

// identifier returns the device's first identifier of a kind, or "".
func (d *device) identifier(kind identifierKind) string {
	if i := slices.IndexFunc(d.identifiers, func(id deviceIdentifier) bool { return id.kind == kind }); i >= 0 {
		return d.identifiers[i].value
	}
	return ""
}
