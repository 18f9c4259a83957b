package dhcp4

import (
	"bytes"
	"net/netip"
	"testing"

	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option/opt4"
)

// circuit returns option 82 with a circuit ID and further sub-options.
func circuit(name string, more ...byte) Option {
	return Option{opt4.RelayInfo, append(append([]byte{1, byte(len(name))}, name...), more...)}
}

// circuitClass puts clients into the class of their circuit, from the current or the stored option 82.
type circuitClass struct{}

func (circuitClass) Of(_ *Query, _ *dhcp.Ingress, relayInfo []byte, _ bool) ([]string, []error) {
	b, _ := lease.RelayOption(relayInfo, 1)
	return []string{string(b)}, nil
}

// TestDecide_RelayTrust_W_045: depending on its sender, option 82 is trusted or ignored, or the message is
// dropped.
func TestDecide_RelayTrust_W_045(t *testing.T) {
	trust := func(rt config.RelayTrust) func(*config.Config) {
		return func(c *config.Config) { c.RelayTrust = rt }
	}
	only68 := []netip.Prefix{netip.MustParsePrefix("10.68.0.0/24")}
	far, other := "10.68.0.1", "10.69.0.1"
	for _, c := range []struct {
		name   string
		change func(*config.Config)
		giaddr string
		info   bool
		want   outcome.Outcome
		echo   bool
	}{
		{"all by default", trust(config.RelayTrust{}), far, true, 0, true},
		{"W-045 V4-055 a switch without giaddr by default", trust(config.RelayTrust{}), "", true, 0, true},
		{"W-045 the switch is ignored", trust(config.RelayTrust{Direct: config.RelayIgnore}), "", true, 0, false},
		{"W-045 the switch is dropped", trust(config.RelayTrust{Direct: config.RelayDrop}), "", true, outcome.RelayInfoAlone, false},
		{"a plain client is not", trust(config.RelayTrust{Direct: config.RelayDrop}), "", false, 0, false},
		{"named", trust(config.RelayTrust{Agents: only68}), far, true, 0, true},
		{"not named", trust(config.RelayTrust{Agents: only68}), other, true, 0, false},
		{"not named, taken", trust(config.RelayTrust{Agents: only68, Others: config.RelayTake}), other, true, 0, true},
		{"not named, dropped", trust(config.RelayTrust{Agents: only68, Others: config.RelayDrop}), other, true, outcome.UntrustedRelay, false},
		{"not named, dropped without option 82", trust(config.RelayTrust{Agents: only68, Others: config.RelayDrop}), other, false,
			outcome.UntrustedRelay, false},
		{"direct is another matter", trust(config.RelayTrust{Agents: only68, Others: config.RelayDrop}), "", true, 0, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(t, testConfig())
			w.reconfigure(c.change)
			w.self.Classes = circuitClass{}
			q, in := query(Discover, 1), heard("", "")
			if c.info {
				q = query(Discover, 1, circuit("port-7", lease.SubOptionLinkSelection, 4, 10, 69, 0, 0))
			}
			if c.giaddr != "" {
				q.GIAddr, in = ip(c.giaddr), relayed(c.giaddr)
			}
			sent := bytes.Clone(q.relayOctets())
			a := w.exchange(q, in)
			if a.why != c.want {
				t.Fatalf("got %v, want %d", a, c.want)
			}
			if !bytes.Equal(q.relayOctets(), sent) {
				t.Error("the message itself was changed")
			}
			if a.why != 0 {
				return
			}
			if echo := a.msg.option(opt4.RelayInfo) != nil; echo != c.echo {
				t.Errorf("option 82 returned: %v, want %v", echo, c.echo)
			}
			ignored := c.info && !c.echo
			if (a.d.Irregular == outcome.DistrustedRelayInfo) != ignored {
				t.Errorf("irregularity %v, want one if and only if it is ignored", a.d.Irregular)
			}
			if ignored && c.giaddr == "" && !pool67().Contains(a.msg.YIAddr) {
				t.Errorf("offered %v, want the link selection ignored", a.msg.YIAddr)
			}
			if believed := len(a.d.Classes) > 1 && a.d.Classes[1] == "port-7"; believed != c.echo {
				t.Errorf("classes %v, want the circuit believed: %v", a.d.Classes, c.echo)
			}
		})
	}
}

// A leaf relays from its loopback address, and relay-trust does not list it.
func TestDecide_IgnoredLinkSelection(t *testing.T) {
	const leaf = "192.0.2.4"
	selects := circuit("vlan10", lease.SubOptionLinkSelection, 4, 10, 69, 0, 0)
	for name, c := range map[string]struct {
		q      *Query
		change func(*config.Config)
		want   outcome.Outcome
	}{
		"link selection": {query(Discover, 1, selects), func(*config.Config) {}, outcome.UntrustedRelay},
		"a subnet for the loopbacks": {query(Discover, 1, selects), func(c *config.Config) {
			c.Subnets = append(c.Subnets, config.Subnet{Prefix: netip.MustParsePrefix("192.0.2.0/24")})
		}, outcome.UntrustedRelay},
		"only a circuit": {query(Discover, 1, circuit("vlan10")), func(*config.Config) {}, outcome.UnknownLink},
		"link selection is off": {query(Discover, 1, selects), func(c *config.Config) {
			c.Relays = []config.Relay{{Address: netip.MustParsePrefix(leaf + "/32"), LinkSelection: new(false)}}
		}, outcome.UnknownLink},
	} {
		w := newWorld(t, testConfig())
		w.reconfigure(func(conf *config.Config) {
			conf.RelayTrust.Agents = []netip.Prefix{netip.MustParsePrefix("192.0.2.1/32")}
			c.change(conf)
		})
		if a := w.exchange(c.q.from(leaf, ""), relayed(leaf)); a.why != c.want {
			t.Errorf("%s: got %v, want %v", name, a.why, c.want)
		}
	}
}

// relayOctets returns option 82 as it is in the message.
func (q *Query) relayOctets() []byte {
	b, _ := q.Options.Get(opt4.RelayInfo)
	return b
}

// TestReply_W_046_RelayQuirks: per relay agent, the configuration can redirect the reply, omit option 82, or
// ignore the link selection.
func TestReply_W_046_RelayQuirks(t *testing.T) {
	off := ptr(false)
	at := func(s string) netip.Prefix { return netip.MustParsePrefix(s) }
	for _, c := range []struct {
		name  string
		relay config.Relay
		want  string // where the reply goes
		echo  bool
		pool  byte // second octet of the address: 68 or 69
	}{
		{"another agent", config.Relay{Address: at("10.99.0.0/24"), ReplyTo: config.RelaySource}, "10.68.0.1:67", true, 69},
		{"as usual, by name", config.Relay{Address: at("10.68.0.1/32"), ReplyTo: config.RelayGIAddr, ReplyPort: config.RelayServer},
			"10.68.0.1:67", true, 69},
		{"to the source", config.Relay{Address: at("10.68.0.0/24"), ReplyTo: config.RelaySource}, "192.0.2.7:67", true, 69},
		{"to the source's port", config.Relay{Address: at("10.68.0.0/24"), ReplyPort: config.RelaySource}, "10.68.0.1:1067", true, 69},
		{"behind address translation, by its source",
			config.Relay{Address: at("192.0.2.7/32"), ReplyTo: config.RelaySource, ReplyPort: config.RelaySource},
			"192.0.2.7:1067", true, 69},
		{"without option 82", config.Relay{Address: at("10.68.0.0/24"), ReturnRelayInfo: off}, "10.68.0.1:67", false, 69},
		{"without link selection", config.Relay{Address: at("0.0.0.0/0"), LinkSelection: off}, "10.68.0.1:67", true, 68},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(t, testConfig())
			w.reconfigure(func(cfg *config.Config) { cfg.Relays = []config.Relay{c.relay} })
			in := relayed("192.0.2.7")
			in.Src = netip.MustParseAddrPort("192.0.2.7:1067")
			q := query(Discover, 1, circuit("x", lease.SubOptionLinkSelection, 4, 10, 69, 0, 0)).from("10.68.0.1", "")
			offer := w.exchange(q, in)
			request := query(Request, 1, circuit("x", lease.SubOptionLinkSelection, 4, 10, 69, 0, 0), with(opt4.ServerID, addrN1),
				with(opt4.RequestedAddress, offer.msg.YIAddr)).from("10.68.0.1", "")
			denied := query(Request, 1, circuit("x"), with(opt4.RequestedAddress, "10.67.0.9")).from("10.68.0.1", "")
			for _, a := range []answer{offer, w.exchange(request, in), w.exchange(denied, in)} {
				to := netip.AddrPortFrom(a.dest.Addr, a.dest.Port)
				if a.why != 0 || a.dest.Kind != dhcp.DestRouted || to != netip.MustParseAddrPort(c.want) {
					t.Errorf("%v goes to %v, want %s", a, to, c.want)
				}
				if echo := a.msg.option(opt4.RelayInfo) != nil; echo != c.echo {
					t.Errorf("%v: option 82 returned: %v, want %v", a, echo, c.echo)
				}
				if a.msg.Type != NAK && a.msg.YIAddr.As4()[1] != c.pool {
					t.Errorf("%v, want an address of 10.%d.0.0/24", a, c.pool)
				}
			}
		})
	}
}

// By default, Cisco's agents send link selection and server identifier override with their own codes. The
// standard codes take precedence.
func TestReply_V4_059_V4_112_SubOptionsOfCisco(t *testing.T) {
	to69, by69 := []byte{150, 4, 10, 69, 0, 0}, []byte{152, 4, 10, 69, 0, 1}
	for _, c := range []struct {
		name   string
		rai    [][]byte
		net    byte // of the address, 10.68 or 10.69
		server string
	}{
		{"both", [][]byte{to69, by69}, 69, "10.69.0.1"},
		{"beside the standard ones", [][]byte{to69, by69, {lease.SubOptionLinkSelection, 4, 10, 68, 0, 0}, {raiServerID, 4, 10, 68, 0, 1}},
			68, "10.68.0.1"},
		{"VSS-Control", [][]byte{{152, 0}}, 68, addrN1.String()},
	} {
		t.Run(c.name, func(t *testing.T) {
			q := query(Discover, 1, with(opt4.RelayInfo, bytes.Join(c.rai, nil))).from("10.68.0.1", "")
			a := newWorld(t, testConfig()).exchange(q, relayed("10.68.0.1"))
			if a.why != 0 || a.msg.YIAddr.As4()[1] != c.net || a.dest.Addr != relayG {
				t.Errorf("got %v to %v, want an address of 10.%d.0.0/24, to the agent", a, a.dest.Addr, c.net)
			}
			wantOption(t, &a.msg, opt4.ServerID, ip(c.server).AsSlice())
		})
	}
}

// TestReply_W_003_AlwaysBroadcastByARelay: a relay agent follows the broadcast bit.
func TestReply_W_003_AlwaysBroadcastByARelay(t *testing.T) {
	w := newWorld(t, testConfig())
	w.reconfigure(func(c *config.Config) { c.AlwaysBroadcast = ptr(true) })
	a := w.exchange(query(Discover, 1).from("10.68.0.1", ""), relayed("10.68.0.1"))
	if a.msg.Flags&BroadcastFlag == 0 || a.dest.Kind != dhcp.DestRouted {
		t.Errorf("flags %04x to %+v, want the broadcast bit, to the relay agent", a.msg.Flags, a.dest)
	}
	if a = w.exchange(query(Discover, 2), heard("", "")); a.msg.Flags != 0 || a.dest.Kind != dhcp.DestBroadcast {
		t.Errorf("flags %04x to %+v, want the client's flags, by broadcast", a.msg.Flags, a.dest)
	}
}

// TestDecide_V4_155_MovedRelay: the stored relay agent information applies to renewals that bypass the agent,
// until the client comes through another agent, or directly.
func TestDecide_V4_155_MovedRelay(t *testing.T) {
	w := newWorld(t, testConfig())
	w.self.Classes = circuitClass{}
	const addr = "10.68.0.120"
	far := relayed("10.68.0.1")
	select_ := func(o ...Option) *Query {
		o = append(o, with(opt4.ServerID, addrN1), with(opt4.RequestedAddress, addr))
		return query(Request, 1, o...).from("10.68.0.1", "")
	}
	renew, byUnicast := query(Request, 1).from("", addr), heard(addr, addrN1.String())
	wantClass := func(when, want string) {
		t.Helper()
		a := w.exchange(renew, byUnicast)
		if a.why != 0 || a.msg.Type != ACK || len(a.d.Classes) < 2 || a.d.Classes[1] != want {
			t.Errorf("%s: got %v in classes %q, want an ACK in %q", when, a, a.d.Classes, want)
		}
		if a.msg.option(opt4.RelayInfo) != nil {
			t.Errorf("V4-057 %s: the stored information was sent", when)
		}
	}
	if a := w.exchange(select_(circuit("one")), far); a.verdict() != ack {
		t.Fatalf("got %v", a)
	}
	wantClass("bound by circuit one", "one")

	rebind := query(Request, 1, circuit("two")).from("10.68.0.1", addr)
	a := w.exchange(rebind, far)
	if a.verdict() != ack || a.d.Answer.Extend == nil || a.d.Answer.Extend.RelayInfo != string(circuit("two").Data) {
		t.Fatalf("rebinding by another circuit: got %v, later %+v, want the log to be told", a, a.d.Answer.Extend)
	}
	if r := w.apply(*a.d.Answer.Extend); r.Refusal != storage.Granted {
		t.Fatalf("refused: %+v", r)
	}
	wantClass("moved to circuit two", "two")
	if a := w.exchange(rebind, far); a.d.Answer.Extend != nil {
		t.Errorf("the same circuit again: later %+v, want nothing to tell", a.d.Answer.Extend)
	}

	if a := w.exchange(select_(), far); a.verdict() != ack {
		t.Fatalf("got %v", a)
	}
	wantClass("bound anew by an agent without option 82", "")
}

// TestDecide_V4_155_W_045_Switch: the same holds for a switch on the servers' link that adds option 82 to
// broadcasts (W-045). The option may be missing in a rebinding.
func TestDecide_V4_155_W_045_Switch(t *testing.T) {
	w := newWorld(t, testConfig())
	w.self.Classes = circuitClass{}
	const addr = "10.67.0.120"
	bind := query(Request, 1, circuit("one"), with(opt4.ServerID, addrN1), with(opt4.RequestedAddress, addr))
	if a := w.exchange(bind, heard("", "")); a.verdict() != ack || a.msg.option(opt4.RelayInfo) == nil {
		t.Fatalf("got %v, want an ACK with option 82", a)
	}
	for _, in := range []*dhcp.Ingress{heard(addr, addrN1.String()), heard(addr, "")} { // renewing, rebinding
		a := w.exchange(query(Request, 1).from("", addr), in)
		if a.verdict() != ack || len(a.d.Classes) < 2 || a.d.Classes[1] != "one" {
			t.Errorf("sent to %v: got %v in classes %q, want an ACK in \"one\"", in.Dst, a, a.d.Classes)
		}
	}
}
