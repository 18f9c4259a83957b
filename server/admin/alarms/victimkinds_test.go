package alarms_test

import (
	"encoding/hex"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	adminv1 "port67/proto/admin/v1"
	"port67/server"
	"port67/server/admin"
	"port67/server/admin/admintest"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp6"
	"port67/storage"
	"port67/storage/shortage"
)

const (
	renew6         = 5
	rackAgent6     = "2001:db8:75::1"
	rackAddresses6 = "2001:db8:75::/64"
	rackPrefixes   = "{range: 2001:db8:7500::/48, length: 56}"
)

// wish is a kind of lease, with the way in which devices ask for it.
type wish struct {
	// site has a verb for the list of pools. pool is large, and single has one address or prefix.
	site, pool, single string
	// ias are the IAs of a DHCPv6 device. A device with both kinds gets an address in any case.
	ias string
}

func wishes() map[string]wish {
	const six = "subnets: [{prefix: 2001:db8:75::/64, name: rack, pools: [%s]}]"
	const onePrefix = "{range: 2001:db8:7500::/56, length: 56}"
	return map[string]wish{
		"IPv4": {
			"subnets: [{prefix: 10.67.0.0/16}, {prefix: 10.75.0.0/24, name: rack, pools: [%s]}]",
			"10.75.0.101-10.75.0.200", "10.75.0.101", "",
		},
		"an IPv6 address": {six, rackAddresses6, "2001:db8:75::101", admintest.IANA},
		"a prefix":        {six, rackPrefixes, onePrefix, admintest.IAPD},
		"a prefix next to an address": {
			strings.Replace(six, "%s", rackAddresses6+", %s", 1), rackPrefixes, onePrefix, admintest.IANA + admintest.IAPD,
		},
	}
}

// wishingRack is a rack whose devices have one wish.
type wishingRack struct {
	rack
	wish
}

func (s wishingRack) provide(pools, keys string) { s.Reconfigure(keys + fmt.Sprintf(s.site, pools)) }

func (s wishingRack) get(device byte) {
	if s.ias == "" {
		s.start(device)
		return
	}
	s.Ask6(device, rackAgent6, admintest.Request6, s.ias+admintest.ServerID6(s.Cluster), outcome.Acknowledged)
}

// insist lets the devices from first to last ask in vain, as real clients do: a router that has got an address
// waits for its renewal, and other devices repeat their first message. want4 and want6 are its outcomes.
func (s wishingRack) insist(first, last byte, want4, want6 outcome.Outcome) {
	for _, pause := range []int{15, 4, 8, 16} {
		s.pass(pause)
		for device := first; device <= last; device++ {
			switch {
			case s.ias == "":
				s.Send(device, rackAgent, want4)
			case s.ias != admintest.IANA+admintest.IAPD:
				s.Ask6(device, rackAgent6, admintest.Solicit6, s.ias, want6)
			case pause == 15:
				s.get(device)
			}
		}
	}
}

// alarms returns the alarms about clients, with their severities.
func (s wishingRack) alarms() (kinds, texts string) {
	s.T.Helper()
	conn := admintest.ConnectWith(s.T, admintest.Answers{UnservedClients: s.UnservedNow(), WaitingDevices: s.WaitingNow()}.Fill(admin.Options{Cluster: s.Cluster, Sources: s}))
	st, err := adminv1.NewClusterServiceClient(conn).GetStatus(admintest.Deadline(s.T), &adminv1.GetStatusRequest{AllNodes: true})
	if err != nil {
		s.T.Fatal(err)
	}
	for _, a := range st.GetProblems().GetAlarms() {
		if a.GetOutcome() != "" || a.GetKind() == "no_prefix_pool" {
			kinds += strings.TrimPrefix(a.GetSeverity().String(), "ALARM_SEVERITY_")
			texts += a.GetText()
		}
	}
	return kinds, texts
}

func (s wishingRack) want(waiting int, severity, text string) {
	s.T.Helper()
	devices := map[string]bool{}
	for _, d := range s.Server.WaitingDevices() {
		if d.Outcome != outcome.Offered {
			devices[d.Hardware] = true
		}
	}
	got, texts := s.alarms()
	if len(devices) != waiting || got != severity || !strings.Contains(texts, text) {
		s.T.Errorf("%d devices wait, with the alarms %q: %s\nwant %d, with %q: %s", len(devices), got, texts, waiting,
			severity, text)
	}
}

func TestVictims_OfEveryKindOfLease(t *testing.T) {
	t.Parallel()
	for name, story := range map[string]func(wishingRack){
		"a full pool": func(s wishingRack) {
			s.provide(s.single, "")
			s.get(1)
			s.insist(2, 2, outcome.Exhausted, outcome.ExhaustedTold)
			s.want(1, "CRITICAL", "")
			s.provide(s.pool, "")
			s.get(2)
			s.want(0, "", "")
		},
		"a limit": func(s wishingRack) {
			const class = "classes: [{name: tenants, test: 'true', limit: %d}]\n"
			most := 1
			if s.ias == admintest.IANA+admintest.IAPD { // Leave room for the addresses of all routers.
				most = 12
			}
			s.provide(s.pool, fmt.Sprintf(class, most))
			s.get(1)
			for device := byte(2); s.ias == admintest.IANA+admintest.IAPD && device <= 11; device++ {
				s.Ask6(device, rackAgent6, admintest.Request6, admintest.IANA+admintest.ServerID6(s.Cluster), outcome.Acknowledged)
			}
			s.insist(2, 11, outcome.OverLimit, outcome.OverLimit)
			s.want(10, "CRITICAL", "the limit of class tenants")
		},
		"a removed pool": func(s wishingRack) {
			s.provide(s.pool, "")
			s.play(3, s.get, 0)
			s.provide("", "")
			s.insist(1, 3, outcome.NoOpenPool, outcome.NoOpenPoolTold)
			s.want(3, "CRITICAL", "")
			s.provide(s.pool, "")
			s.play(3, s.get, 1)
			s.want(0, "", "")
		},
		"strangers on a link without a pool": func(s wishingRack) {
			s.provide("", "")
			s.insist(1, 12, outcome.NoOpenPool, outcome.NoOpenPoolTold)
			s.want(12, "NOTICE", "")
		},
	} {
		for kind, w := range wishes() {
			t.Run(name+"/"+kind, func(t *testing.T) { story(wishingRack{newRack(t), w}) })
		}
	}
}

// A router that has an address asks for its missing prefix only when it renews, here every 30 minutes.
func TestVictims_RoutersThatRenew(t *testing.T) {
	t.Parallel()
	const hour = "lease: 1h\n"
	renew := func(s wishingRack, device byte) {
		s.Ask6(device, rackAgent6, renew6, s.ias+admintest.ServerID6(s.Cluster), outcome.Acknowledged)
	}
	keep := func(s wishingRack, device byte) { // The booking still covers the prefix.
		s.Ask6(device, rackAgent6, renew6, s.ias+admintest.ServerID6(s.Cluster), outcome.Renewed)
	}
	lose := func(s wishingRack) {
		s.provide(s.pool, hour)
		s.play(3, s.get, 0)
		s.provide("", hour)
		for device := range byte(3) {
			s.pass(14 * 60)
			renew(s, device+1)
		}
		s.want(3, "CRITICAL", "no prefix pool")
	}
	for name, story := range map[string]func(wishingRack){
		"they get prefixes again": func(s wishingRack) {
			lose(s)
			s.provide(s.pool, hour)
			s.want(3, "", "")
			s.play(3, func(device byte) { keep(s, device) }, 60)
			s.want(0, "", "")
		},
		"they stop asking for prefixes": func(s wishingRack) {
			lose(s)
			for device := range byte(3) {
				s.Ask6(device+1, rackAgent6, admintest.Request6, admintest.IANA+admintest.ServerID6(s.Cluster), outcome.Acknowledged)
			}
			s.want(0, "", "")
		},
		"they are switched off": func(s wishingRack) {
			lose(s)
			s.pass(3600)
			s.want(0, "", "")
		},
		"a phone starts with a rapid commit": func(s wishingRack) {
			const rapidCommit = 14
			s.provide("", hour+"rapid-commit: on\n")
			s.Ask6(1, rackAgent6, admintest.Solicit6, s.ias+admintest.Option6(rapidCommit, ""), outcome.Acknowledged)
			s.want(1, "", "")
		},
		"phones have never had a prefix": func(s wishingRack) {
			s.provide("", hour)
			s.play(12, s.get, 0)
			s.pass(11 * 60)
			s.want(0, "", "")
			s.play(12, func(device byte) { renew(s, device) }, 19*60, 30*60)
			s.want(0, "", "")
		},
		"phones ask after a pool of addresses has closed": func(s wishingRack) {
			s.Reconfigure("subnets: [{prefix: 2001:db8:75::/64, pools: [2001:db8:75::1:0/112, " +
				"{range: 2001:db8:75::2:0/112, until: " + s.Now().UTC().Format("2006-01-02T15:04:05Z") + "}]}]")
			s.play(12, s.get, 60)
			s.want(12, "NOTICE", "")
		},
	} {
		t.Run(name, func(t *testing.T) {
			story(wishingRack{newRack(t), wishes()["a prefix next to an address"]})
		})
	}
}

// dhclient ignores lifetimes of 0 next to a status, so a prefix of another router must come without one.
func TestRenew_APrefixIsLost(t *testing.T) {
	t.Parallel()
	s := wishingRack{newRack(t), wishes()["a prefix next to an address"]}
	s.provide(s.single, "")
	s.get(1)
	named := admintest.Option6(26, strings.Repeat("\x00", 8)+"\x38"+string(netip.MustParseAddr("2001:db8:7500::").AsSlice()))
	renew := func(device byte, want dhcp6.StatusCode) {
		t.Helper()
		in := new(admintest.Explainer).Served()[0]
		in.Src = netip.AddrPortFrom(netip.MustParseAddr(rackAgent6), 547)
		options := admintest.Option6(25, strings.Repeat("\x00", 12)+named) + admintest.ServerID6(s.Cluster)
		x := s.Server.Explain6(t.Context(), server.Datagram{
			Payload: admintest.Relayed6(device, rackAgent6, renew6, 1, options), Ingress: in,
		})
		ias := x.Reply.IAs
		if len(ias) != 1 || len(ias[0].Leases) != 1 || ias[0].Leases[0].Valid != 0 || ias[0].Status.Code != want {
			t.Errorf("router %d got %+v, want lifetimes of 0 and the status %d", device, ias, want)
		}
	}
	renew(2, dhcp6.Success)
	s.provide("", "")
	renew(1, dhcp6.NoPrefixAvail)
}

func TestExplain_NamesTheLimitThatRefusesAPrefix(t *testing.T) {
	t.Parallel()
	s := wishingRack{newRack(t), wishes()["a prefix next to an address"]}
	s.provide(s.pool, "classes: [{name: tenants, test: 'true', limit: 1}]\n")
	s.get(1)
	resp, err := admintest.ExplainClient(t, s.Cluster, s.Explainer()).Explain(admintest.Deadline(t), &adminv1.ExplainRequest{
		Duid: hex.EncodeToString(admintest.DUID(1)), Link: rackAgent6, Delegation: true,
	})
	const want = "no prefix, because a limit on addresses and prefixes together is reached (the limit of class tenants is 1)"
	if steps := fmt.Sprint(resp.GetSteps()); err != nil || !strings.Contains(steps, want) {
		t.Errorf("got %s, %v; want %q", steps, err, want)
	}
}

func TestUsage_LeavesOutWhatNodesHave(t *testing.T) {
	t.Parallel()
	s := admintest.NewRelaySite(t)
	s.Reconfigure("subnets: [{prefix: 10.75.0.0/24, pools: [10.75.0.4/30]}, " +
		"{prefix: 2001:db8:75::/64, pools: [2001:db8:75::4/126, {range: 2001:db8:7500::/54, length: 56}]}]")
	var self storage.Node
	s.Read(func(v storage.View) { self, _ = v.Node(admintest.Self) })
	self.Addresses = append(self.Addresses, netip.MustParseAddr("10.75.0.5"))
	for _, a := range []string{"2001:db8:75::5", "2001:db8:7500:1::5", "2001:db8:7500:2::5"} {
		self.Addresses6 = append(self.Addresses6, netip.MustParseAddr(a))
	}
	s.Apply(storage.PutNode{Node: self})
	for _, first := range []string{"10.75.0.4", "2001:db8:75::4", "2001:db8:7500::"} {
		s.Read(func(v storage.View) {
			sub, _ := v.Config().SubnetOf(netip.MustParseAddr(first))
			if got := shortage.Usage(v, sub.Pools[0]).Size; got != 3 {
				t.Errorf("the pool at %s has the size %d, want 3", first, got)
			}
		})
	}
}
