package keaapi

import (
	"context"
	"fmt"
	"math"
	"net/netip"

	"google.golang.org/protobuf/types/known/durationpb"

	adminv1 "port67/proto/admin/v1"
)

// hooks returns the Kea hook libraries whose commands are supported. Programs use this list to discover the
// commands.
func hooks() []object {
	var out []object
	for _, name := range []string{"lease_cmds", "stat_cmds", "host_cmds", "subnet_cmds"} {
		out = append(out, object{"library": "libdhcp_" + name + ".so"})
	}
	return out
}

// config answers config-get with the effective settings of each subnet. Inherited settings are repeated in
// each subnet, so the levels above are empty.
func (s *server) config(ctx context.Context, q *query) (answer, error) {
	hosts, err := s.hosts(ctx, q, "", hostKey{})
	if err != nil {
		return answer{}, err
	}
	reserved := bySubnet(hosts, q.v6)
	subnets, networks, err := s.onLinks(ctx, q, reserved, func(*adminv1.Subnet) bool { return true })
	if err != nil {
		return answer{}, err
	}
	top := "Dhcp4"
	if q.v6 {
		top = "Dhcp6"
	}
	conf := object{
		"hooks-libraries": hooks(), "interfaces-config": object{"interfaces": []string{"*"}, "re-detect": true},
		"lease-database": object{"type": "memfile", "persist": false},
		"option-data":    []object{}, "option-def": []object{}, "server-tag": "",
		"shared-networks": networks, q.subnetWord(): subnets,
	}
	if global := reserved[0]; len(global) > 0 {
		conf["reservations"] = global
	}
	return answer{Arguments: object{top: conf}}, nil
}

// onLinks returns the wanted subnets in the form of Kea's configuration: the standalone subnets, and the
// shared networks with their subnets.
func (s *server) onLinks(ctx context.Context, q *query, reserved map[uint32][]object,
	wanted func(*adminv1.Subnet) bool,
) (subnets, networks []object, err error) {
	all, err := s.subnetsOf(ctx, q)
	if err != nil {
		return nil, nil, err
	}
	conf, err := s.configuration(ctx)
	if err != nil {
		return nil, nil, err
	}
	subnets, networks = []object{}, []object{}
	members := map[string]int{} // index into networks, by name
	for _, sub := range all {
		if !wanted(sub) {
			continue
		}
		o, err := s.subnetObject(ctx, conf, sub, reserved)
		if err != nil {
			return nil, nil, err
		}
		name := sub.GetSharedNetwork()
		if name == "" {
			subnets = append(subnets, o)
			continue
		}
		i, known := members[name]
		if !known {
			i = len(networks)
			members[name] = i
			networks = append(networks, object{
				"name": name, "option-data": []object{}, "relay": object{"ip-addresses": []string{}},
				q.subnetWord(): []object{},
			})
		}
		networks[i][q.subnetWord()] = append(networks[i][q.subnetWord()].([]object), o)
	}
	return subnets, networks, nil
}

// networkList answers network4-list and network6-list.
func (s *server) networkList(ctx context.Context, q *query) (answer, error) {
	all, err := s.subnetsOf(ctx, q)
	list, told := []object{}, map[string]bool{"": true}
	for _, sub := range all {
		if name := sub.GetSharedNetwork(); !told[name] {
			told[name] = true
			list = append(list, object{"name": name})
		}
	}
	return found(len(list), fmt.Sprintf("%d %s network(s) found", len(list), q.family()),
		object{"shared-networks": list}), err
}

// network answers network4-get and network6-get.
func (s *server) network(ctx context.Context, q *query) (answer, error) {
	name, err := q.text("name")
	if err != nil {
		return answer{}, err
	}
	hosts, err := s.hosts(ctx, q, "", hostKey{})
	if err != nil {
		return answer{}, err
	}
	_, networks, err := s.onLinks(ctx, q, bySubnet(hosts, q.v6), func(sub *adminv1.Subnet) bool {
		return sub.GetSharedNetwork() == name
	})
	if err != nil || len(networks) == 0 {
		return answer{Result: empty, Text: "No '" + name + "' shared network found"}, err
	}
	return answer{
		Text:      fmt.Sprintf("Info about %s shared network '%s' returned", q.family(), name),
		Arguments: object{"shared-networks": networks},
	}, nil
}

// writeConfig answers config-write, which programs send after each change. It has nothing to do, because the
// cluster stores every change immediately.
func (s *server) writeConfig(context.Context, *query) (answer, error) {
	return answer{Text: "The cluster has already stored its configuration."}, nil
}

// agentConfig answers config-get for the Control Agent. Programs use the answer to discover the servers.
func (s *server) agentConfig(context.Context) (answer, error) {
	socket := func(name string) object { return object{"socket-type": "unix", "socket-name": name} }
	return answer{Arguments: object{"Control-agent": object{
		"control-sockets": object{dhcp4: socket(dhcp4), dhcp6: socket(dhcp6)}, "hooks-libraries": []object{},
	}}}, nil
}

// subnetObject returns a subnet in the form of Kea's configuration, with its reservations.
func (s *server) subnetObject(ctx context.Context, conf *configuration, sub *adminv1.Subnet,
	reserved map[uint32][]object,
) (object, error) {
	// A stale read is enough, because sub comes from a consistent read on this node.
	full, err := s.subnets.GetSubnet(ctx, &adminv1.GetSubnetRequest{Prefix: sub.GetPrefix(), Stale: true})
	if err != nil {
		return nil, err
	}
	v6, set := isIPv6(sub.GetPrefix()), full.GetSubnet().GetSettings()
	options, _ := conf.options(v6).Split(conf.settingsOf(sub.GetPrefix()))
	for _, o := range options {
		delete(o, "user-context") // No command accepts a subnet.
	}
	o := object{
		"id": sub.GetKeaId(), "subnet": sub.GetPrefix(), "option-data": options,
		"relay":              object{"ip-addresses": orNone(sub.GetRelays())},
		"reservations":       append([]object{}, reserved[sub.GetKeaId()]...),
		"valid-lifetime":     secondsOf(set.GetLeaseDefault()),
		"min-valid-lifetime": secondsOf(set.GetLeaseMin()), "max-valid-lifetime": secondsOf(set.GetLeaseMax()),
		"calculate-tee-times": true, "t1-percent": float64(set.GetT1Permille()) / 1000,
		"t2-percent": float64(set.GetT2Permille()) / 1000, "store-extended-info": false,
	}
	pools, delegated := []object{}, []object{}
	for _, p := range sub.GetPools() {
		prefix, err := netip.ParsePrefix(p.GetRange())
		if p.GetLength() == 0 || err != nil {
			pools = append(pools, object{
				"pool": rangeOf(p.GetRange()), "pool-id": len(pools), "option-data": []object{},
			})
			continue
		}
		delegated = append(delegated, object{
			"prefix": prefix.Addr().String(), "prefix-len": prefix.Bits(), "delegated-len": p.GetLength(),
			"pool-id": len(delegated), "option-data": []object{},
		})
	}
	o["pools"] = pools
	if len(sub.GetInterfaces()) == 1 {
		o["interface"] = sub.GetInterfaces()[0]
	}
	if v6 {
		o["pd-pools"], o["rapid-commit"] = delegated, set.GetRapidCommit()
		return o, nil
	}
	for name, value := range bootSettings(set) {
		if value != "" {
			o[name] = value
		}
	}
	return o, nil
}

// bootSettings returns the network boot settings under Kea's names.
func bootSettings(set *adminv1.EffectiveSettings) map[string]string {
	return map[string]string{
		"next-server": set.GetNextServer(), "server-hostname": set.GetServerName(),
		"boot-file-name": set.GetBootFile(),
	}
}

// noAddress is Kea's value for an IPv4 address that is not set.
const noAddress = "0.0.0.0"

// orNone returns a non-nil list, so that an empty list is encoded as [] rather than null.
func orNone(list []string) []string { return append([]string{}, list...) }

// secondsOf returns a lease time in Kea's form, in which the maximum number means infinite.
func secondsOf(d *durationpb.Duration) int64 {
	if d == nil {
		return math.MaxUint32
	}
	return min(d.GetSeconds(), math.MaxUint32)
}
