package doctor

import (
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	adminv1 "port67/proto/admin/v1"
	"port67/server/diag/checks"
	"port67/server/listen/portowner"
)

func held(process, iface string) []portowner.Holder {
	return []portowner.Holder{{Process: process, Interface: iface}}
}

// healthy returns the facts of a healthy cluster of three nodes, as seen from n1.
func healthy() *Facts {
	now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	f := &Facts{Machine: &Machine{
		Holders: held("port67d (pid 7)", "eth0"), Ruleset: []byte(`{"nftables":[]}`), Interfaces: []string{"lo", "eth0"},
		Local: checks.Local{ClockSynchronised: true}, Ping: func(string) string { return "" },
	}}
	f.Facts = checks.Facts{
		Now:     now,
		Status:  &adminv1.GetStatusResponse{HasQuorum: true, FailureTolerance: 1, Revision: 1, Level: 3, LevelCommon: 3},
		Subnets: []*adminv1.Subnet{{Prefix: "10.67.0.0/16", Relays: []string{"10.67.0.1"}}},
	}
	for _, name := range []string{"n1", "n2", "n3"} {
		f.Status.Nodes = append(f.Status.Nodes, &adminv1.Node{Name: name, Alive: true, Version: "1.0"})
		f.Nodes = append(f.Nodes, checks.Node{ExamineNodeResponse: &adminv1.ExamineNodeResponse{
			NodeName: name, Interfaces: []*adminv1.ServedInterface{{Name: "eth0", Prefixes: []string{"10.67.0.2/16"}}},
			FreeBytes: 50 << 20, TotalBytes: 100 << 20, SyncTime: durationpb.New(time.Millisecond),
			CertificateExpireTime: timestamppb.New(now.Add(300 * 24 * time.Hour)),
		}})
	}
	return f
}

func TestExamine_Healthy(t *testing.T) {
	several := healthy()
	several.Subnets[0].Classes = []string{"phones"}
	several.Subnets = append(several.Subnets, &adminv1.Subnet{Prefix: "10.68.0.0/22", Interfaces: []string{"eth1"}},
		&adminv1.Subnet{Prefix: "10.71.0.0/22", Interfaces: []string{"eth2"}, Classes: []string{"phones"}, Pools: []*adminv1.Pool{{}}},
		&adminv1.Subnet{Prefix: "10.72.0.0/22", Interfaces: []string{"eth2"}, Pools: []*adminv1.Pool{{}}},
		&adminv1.Subnet{Prefix: "10.69.0.0/22", SharedNetwork: "floor", Pools: []*adminv1.Pool{{}}},
		&adminv1.Subnet{Prefix: "10.70.0.0/22", SharedNetwork: "floor", Pools: []*adminv1.Pool{{}}})
	several.Nodes[0].Interfaces[0].Prefixes = []string{"10.67.0.2/16", "10.69.0.2/22", "10.70.0.2/22"}
	several.Nodes[0].Interfaces = append(several.Nodes[0].Interfaces, &adminv1.ServedInterface{Name: "eth1"},
		&adminv1.ServedInterface{Name: "eth2", Prefixes: []string{"10.71.0.2/22"}})
	if worst := checks.Worst(Examine(several)); worst != checks.OK {
		t.Errorf("subnets by class, by interface, in a shared network: %v", Examine(several))
	}
	shared := healthy()
	shared.Machine.Holders = append(held("dnsmasq (pid 9)", "virbr0"), shared.Machine.Holders...)
	if worst := checks.Worst(Examine(shared)); worst != checks.OK {
		t.Errorf("with another server on a virtual network: %v", Examine(shared))
	}
	found := Examine(healthy())
	for _, f := range found {
		if f.Verdict != checks.OK || f.Remedy != "" {
			t.Errorf("%+v although nothing is wrong", f)
		}
	}
	if checks.Worst(found) != checks.OK || len(found) != 13 {
		t.Errorf("%d findings, the worst %v: want one of each check", len(found), checks.Worst(found))
	}
}

// Each fault is reported by exactly one check, with a remedy.
func TestExamine_Broken(t *testing.T) {
	for name, test := range map[string]struct {
		harm    func(*Facts)
		check   string
		verdict checks.Verdict
		text    string
	}{
		"port taken": {func(f *Facts) { f.Machine.Holders = held("dnsmasq (pid 9)", "") }, "port", checks.Problem, "dnsmasq (pid 9)"},
		"port free":  {func(f *Facts) { f.Machine.Holders = nil }, "port", checks.Problem, "no DHCP server runs"},
		"port free but for a virtual network": {func(f *Facts) { f.Machine.Holders = held("dnsmasq (pid 9)", "virbr0") },
			"port", checks.Problem, "dnsmasq (pid 9) on virbr0, but not by a node"},
		"port of IPv6 taken": {func(f *Facts) {
			f.Subnets = append(f.Subnets, &adminv1.Subnet{Prefix: "2001:db8:67::/64"})
			f.Machine.Holders6 = held("dnsmasq (pid 9)", "")
		}, "port", checks.Problem, "UDP port 547 is used by dnsmasq (pid 9)"},
		"port shared": {func(f *Facts) { f.Machine.Holders = append(f.Machine.Holders, held("dhcpd (pid 9)", "")...) },
			"port", checks.Warning, "on all interfaces by dhcpd (pid 9)"},
		"no nft": {func(f *Facts) { f.Machine.RulesetError = "not permitted" }, "firewall", checks.Warning, "not permitted"},
		"port free, because the interface is missing": {func(f *Facts) {
			f.Machine.Holders, f.Status.NodeName = nil, "n1"
			f.Status.Unserved = []*adminv1.ServedInterface{{Name: "eth0", Trouble: "it is gone"}}
		}, "port", checks.Problem, "port67d is running, but cannot serve eth0"},
		"interface down": {func(f *Facts) { f.Machine.Down = []string{"dummy0", "eth0"} }, "interfaces", checks.Warning, "interface eth0 is down"},
		"interface down, as its node says": {func(f *Facts) {
			f.Machine.Down, f.Nodes[0].Interfaces[0].Trouble = []string{"eth0"}, "it is down"
		}, "interfaces", checks.Warning, "interface eth0 is down"},
		"no subnet":         {func(f *Facts) { f.Nodes[1].Interfaces[0].Prefixes[0] = "10.9.0.3/24" }, "interfaces", checks.Warning, "unknown_link"},
		"relay away":        {func(f *Facts) { f.Machine.Ping = func(string) string { return "no route" } }, "relays", checks.Warning, "10.67.0.1 does not"},
		"clock not in step": {func(f *Facts) { f.Machine.ClockSynchronised = false }, "clocks", checks.Warning, "not synchronised"},
		"clock off":         {func(f *Facts) { f.Nodes[2].Ahead = -time.Minute }, "clocks", checks.Warning, "n3 differs from that of this machine by -1m0s"},
		"disk slow": {func(f *Facts) { f.Nodes[0].SyncTime = durationpb.New(80 * time.Millisecond) }, "disk", checks.Warning,
			"n1 takes 80ms"},
		"own certificate": {func(f *Facts) { f.OwnCertificate = f.Now }, "certificates", checks.Warning, "your own"},
		"an alarm of a node": {func(f *Facts) {
			f.Status.Problems = &adminv1.ListAlarmsResponse{Alarms: []*adminv1.Alarm{{
				Area: "disk", Details: "n3 has 9 MiB free", Remedy: "free some space",
				Severity: adminv1.AlarmSeverity_ALARM_SEVERITY_CRITICAL,
			}}}
		}, "disk", checks.Problem, "n3 has 9 MiB free"},
		"not asked": {func(f *Facts) { f.NotAsked = []string{"node n2: denied"} }, "access", checks.Warning, "n2: denied"},
	} {
		f := healthy()
		test.harm(f)
		bad := slices.DeleteFunc(Examine(f), func(f checks.Finding) bool { return f.Verdict == checks.OK })
		if len(bad) != 1 || bad[0].Check != test.check || bad[0].Verdict != test.verdict ||
			!strings.Contains(bad[0].Text, test.text) || bad[0].Remedy == "" {
			t.Errorf("%s: found %+v, want one %v of %s with %q", name, bad, test.verdict, test.check, test.text)
		}
	}
}

// Facts that only root can read do not cause a warning for other users, as long as a node answers.
func TestExamine_NotRoot(t *testing.T) {
	f := healthy()
	f.Machine.Holders, f.Machine.Ping = held(portowner.Unknown, ""), nil
	if found := Examine(f); checks.Worst(found) != checks.OK {
		t.Errorf("%+v", found)
	}
	f.Status, f.Nodes, f.Unreachable = nil, nil, "permission denied"
	if first := Examine(f)[0]; first.Verdict != checks.Warning || !strings.Contains(first.Remedy, "as root") {
		t.Errorf("without an answer from the node: %+v", first)
	}
}

// The machine is examined even if no node answers, and the nodes are examined even if the machine is not.
func TestExamine_HalfOfTheFacts(t *testing.T) {
	f := healthy()
	f.Status, f.Subnets, f.Nodes, f.Unreachable = nil, nil, nil, "connection refused"
	f.Machine.Holders = held("dhcpd (pid 9)", "")
	bad := slices.DeleteFunc(Examine(f), func(f checks.Finding) bool { return f.Verdict == checks.OK })
	if len(bad) != 2 || bad[0].Check != "port" || !strings.Contains(bad[1].Text, "connection refused") {
		t.Errorf("without a node: %+v", bad)
	}
	f = healthy()
	f.Machine = nil
	if worst := checks.Worst(Examine(f)); worst != checks.OK {
		t.Errorf("from a remote host: %v", Examine(f))
	}
}

// A node on the virtual link of port67d dev has no socket, so the port and the firewall are not its problem.
func TestExamine_VirtualLink(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Facts)
		want   checks.Verdict
	}{
		"port free":           {func(*Facts) {}, checks.OK},
		"another DHCP server": {func(f *Facts) { f.Machine.Holders = held("dnsmasq (pid 9)", "") }, checks.OK},
		"closed firewall":     {func(f *Facts) { f.Machine.Ruleset = []byte(strings.ReplaceAll(firewalld, "eth0", "eth9")) }, checks.OK},
		"real interface":      {func(f *Facts) { f.Nodes[0].Interfaces[0].Name = "eth0" }, checks.Problem},
		"missing interface":   {func(f *Facts) { f.Nodes[0].Interfaces[0].Trouble = "missing" }, checks.Problem},
		"no interface":        {func(f *Facts) { f.Nodes[0].Interfaces = nil }, checks.Problem},
		"interfaces unknown":  {func(f *Facts) { f.Machine.Interfaces = nil }, checks.Problem},
	} {
		f := healthy()
		f.Nodes, f.Machine.Holders = f.Nodes[:1], nil
		f.Nodes[0].Interfaces[0].Name = "virtual0"
		c.change(f)
		local := slices.DeleteFunc(Examine(f), func(f checks.Finding) bool {
			return f.Check != "port" && f.Check != "firewall"
		})
		if got := checks.Worst(local); got != c.want {
			t.Errorf("%s: got %+v, want %v", name, local, c.want)
		}
	}
}

// firewalld is the default input ruleset of a Red Hat host, without the handles.
const firewalld = `{"nftables": [
 {"chain": {"family": "inet", "table": "firewalld", "name": "filter_INPUT", "hook": "input", "prio": 10, "policy": "accept"}},
 {"rule": {"family": "inet", "table": "firewalld", "chain": "filter_INPUT", "expr": [
  {"match": {"op": "in", "left": {"ct": {"key": "state"}}, "right": ["established", "related"]}}, {"accept": null}]}},
 {"rule": {"family": "inet", "table": "firewalld", "chain": "filter_INPUT", "expr": [
  {"match": {"op": "in", "left": {"ct": {"key": "status"}}, "right": "dnat"}}, {"accept": null}]}},
 {"rule": {"family": "inet", "table": "firewalld", "chain": "filter_INPUT", "expr": [
  {"match": {"op": "==", "left": {"meta": {"key": "iifname"}}, "right": "lo"}}, {"accept": null}]}},
 {"rule": {"family": "inet", "table": "firewalld", "chain": "filter_INPUT", "expr": [
  {"match": {"op": "in", "left": {"ct": {"key": "state"}}, "right": "invalid"}}, {"drop": null}]}},
 {"rule": {"family": "inet", "table": "firewalld", "chain": "filter_INPUT", "expr": [
  {"jump": {"target": "filter_INPUT_ZONES"}}]}},
 {"rule": {"family": "inet", "table": "firewalld", "chain": "filter_INPUT", "expr": [
  {"reject": {"type": "icmpx", "expr": "admin-prohibited"}}]}},
 {"rule": {"family": "inet", "table": "firewalld", "chain": "filter_INPUT_ZONES", "expr": [
  {"match": {"op": "==", "left": {"meta": {"key": "iifname"}}, "right": "eth0"}}, {"goto": {"target": "filter_IN_public"}}]}},
 {"rule": {"family": "inet", "table": "firewalld", "chain": "filter_IN_public", "expr": [
  {"jump": {"target": "filter_IN_public_allow"}}]}},
 {"rule": {"family": "inet", "table": "firewalld", "chain": "filter_IN_public", "expr": [
  {"reject": {"type": "icmpx", "expr": "admin-prohibited"}}]}},
 {"rule": {"family": "inet", "table": "firewalld", "chain": "filter_IN_public_allow", "expr": [
  {"match": {"op": "==", "left": {"payload": {"protocol": "tcp", "field": "dport"}}, "right": 22}}, {"accept": null}]}},
 {"rule": {"family": "inet", "table": "firewalld", "chain": "filter_IN_public_allow", "expr": [
  {"match": {"op": "==", "left": {"payload": {"protocol": "ip6", "field": "daddr"}}, "right": {"prefix": {"addr": "fe80::", "len": 64}}}},
  {"match": {"op": "==", "left": {"payload": {"protocol": "udp", "field": "dport"}}, "right": 546}}, {"accept": null}]}}
]}`

func TestFirewall(t *testing.T) {
	const (
		input   = `{"chain":{"family":"inet","table":"f","name":"in","hook":"input","policy":"accept"}}`
		closed  = `{"chain":{"family":"inet","table":"f","name":"in","hook":"input","policy":"drop"}}`
		rule    = `{"rule":{"family":"inet","table":"f","chain":"in","expr":[`
		dport   = `{"match":{"op":"==","left":{"payload":{"protocol":"udp","field":"dport"}},"right":`
		state   = `{"match":{"op":"in","left":{"ct":{"key":"state"}},"right":["established","related"]}}`
		unknown = `{"match":{"op":"==","left":{"meta":{"key":"mark"}},"right":1}}`
		end     = `]}}`
	)
	for name, test := range map[string]struct {
		objects []string
		bad     string
	}{
		"no rule":            {[]string{input}, ""},
		"dropped":            {[]string{input, rule + dport + `67}},{"drop":null}` + end}, "a rule with the verdict drop in chain inet f in"},
		"rejected in a set":  {[]string{input, rule + dport + `{"set":[53,67]}}},{"reject":null}` + end}, "verdict reject"},
		"dropped in a range": {[]string{input, rule + dport + `{"range":[60,70]}}},{"drop":null}` + end}, "verdict drop"},
		"another port":       {[]string{input, rule + dport + `53}},{"drop":null}` + end}, ""},
		"accepted before":    {[]string{input, rule + dport + `67}},{"accept":null}` + end, rule + `{"drop":null}` + end}, ""},
		"closed":             {[]string{closed, rule + state + `,{"accept":null}` + end}, "no rule of chain inet f in accepts them"},
		"closed but for us":  {[]string{closed, rule + dport + `67}},{"accept":null}` + end}, ""},
		"who knows":          {[]string{input, rule + unknown + `,{"drop":null}` + end}, ""},
		"another interface": {[]string{input,
			rule + `{"match":{"op":"==","left":{"meta":{"key":"iifname"}},"right":"eth1"}},{"drop":null}` + end}, ""},
		"in another chain": {[]string{input, rule + `{"jump":{"target":"more"}}` + end,
			strings.Replace(rule, `"in"`, `"more"`, 1) + `{"counter":{"packets":1}},{"drop":null}` + end}, "verdict drop"},
	} {
		f := healthy()
		f.Machine.Ruleset = []byte(`{"nftables":[{"metainfo":{"version":"1"}},` + strings.Join(test.objects, ",") + `]}`)
		r := checks.Report{}
		checkFirewall(f, &r)
		got := r.Findings[0]
		if (got.Verdict == checks.Problem) != (test.bad != "") || !strings.Contains(got.Text, test.bad) || len(r.Findings) != 1 {
			t.Errorf("%s: %+v, want %q", name, r.Findings, test.bad)
		}
	}
	f := healthy()
	f.Machine.Ruleset = []byte(firewalld)
	r := checks.Report{}
	checkFirewall(f, &r)
	if got := r.Findings[0]; got.Verdict != checks.Problem || !strings.HasPrefix(got.Remedy, "firewall-cmd ") {
		t.Errorf("default firewalld: %+v, want a problem with a firewall-cmd remedy", got)
	}
	f = healthy()
	f.Machine.Ruleset = []byte("nonsense")
	r = checks.Report{}
	checkFirewall(f, &r)
	if r.Findings[0].Verdict != checks.Warning {
		t.Errorf("nonsense: %+v", r.Findings)
	}
}

// A node that has restarted without a quorum knows no subnets, so its interfaces cannot be compared with them.
func TestExamine_InterfacesWithoutState(t *testing.T) {
	f := healthy()
	f.Status.Revision, f.Status.HasQuorum, f.Subnets = 0, false, nil
	found := slices.DeleteFunc(Examine(f), func(f checks.Finding) bool { return f.Check != "interfaces" })
	if len(found) != 1 || found[0].Verdict != checks.OK || !strings.Contains(found[0].Text, "not applied the log") {
		t.Errorf("got %+v, want one finding that says why the subnets are not checked", found)
	}
}
