package dhcp4

import (
	"bytes"
	"strings"
	"testing"

	"port67/storage/config"
	"port67/storage/option/opt4"
)

// fqdnOf returns option 81 with the flags, the client's codes and a name.
func fqdnOf(flags byte, name string) Option {
	return Option{opt4.FQDN, append([]byte{flags, 1, 2}, name...)}
}

// TestReply_V4_069_FQDN: option 81 goes to clients that sent it, and reports that the DNS is not updated. N
// is set and S is not, and O is set if the client's S differs. E and the name are echoed, and both codes are
// 255 (RFC 4702 §2, §4).
func TestReply_V4_069_FQDN(t *testing.T) {
	const wired = "\x07printer\x07example\x03org\x00"
	const partial = "\x07printer"
	for _, c := range []struct {
		name     string
		sent     []Option
		want     []byte // without the codes and the name; nil: no option 81
		hostname string
	}{
		{"not sent", []Option{with(opt4.Hostname, "twelve")}, nil, "twelve"},
		{"not sent but asked for", []Option{with(opt4.ParameterList, []byte{opt4.FQDN, 12})}, nil, ""},
		{"S, ASCII", []Option{fqdnOf(0x01, "printer.example.org")}, []byte{0x0a}, "printer.example.org"},
		{"S, encoded", []Option{fqdnOf(0x05, wired)}, []byte{0x0e}, "printer.example.org"},
		{"neither S nor N", []Option{fqdnOf(0x04, wired)}, []byte{0x0c}, "printer.example.org"},
		{"neither, ASCII", []Option{fqdnOf(0x00, "printer.")}, []byte{0x08}, "printer"},
		{"N", []Option{fqdnOf(0x0c, wired)}, []byte{0x0c}, "printer.example.org"},
		{"S and N, which contradict", []Option{fqdnOf(0x0d, wired)}, []byte{0x0e}, "printer.example.org"},
		{"O from a client, and bits without a name", []Option{fqdnOf(0xf6, wired)}, []byte{0x0c}, "printer.example.org"},
		{"not complete", []Option{fqdnOf(0x05, partial)}, []byte{0x0e}, "printer"},
		{"empty", []Option{fqdnOf(0x05, "")}, []byte{0x0e}, ""},
		{"empty, option 12 beside it", []Option{fqdnOf(0x05, ""), with(opt4.Hostname, "twelve")}, []byte{0x0e}, "twelve"},
		{"option 12 beside it", []Option{fqdnOf(0x05, wired), with(opt4.Hostname, "twelve")}, []byte{0x0e}, "printer.example.org"},
		{"in the list, too", []Option{fqdnOf(0x05, wired), with(opt4.ParameterList, []byte{opt4.FQDN, 81})}, []byte{0x0e}, "printer.example.org"},
		{"odd octets in the name", []Option{fqdnOf(0x04, "\x03a b\x00")}, []byte{0x0c}, "a-b"},
		{"V4-016 too short", []Option{{opt4.FQDN, []byte{5, 0}}, with(opt4.Hostname, "twelve")}, nil, "twelve"},
		{"V4-016 a label that is cut off", []Option{fqdnOf(0x04, "\x09printer"), with(opt4.Hostname, "twelve")}, nil, "twelve"},
		{"V4-016 a pointer", []Option{fqdnOf(0x04, "\xc0\x0c"), with(opt4.Hostname, "twelve")}, nil, "twelve"},
		{"V4-016 octets behind the end", []Option{fqdnOf(0x04, "\x01a\x00b"), with(opt4.Hostname, "twelve")}, nil, "twelve"},
		{"V4-016 longer than a name", []Option{fqdnOf(0x00, strings.Repeat("a", 256)), with(opt4.Hostname, "twelve")}, nil, "twelve"},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(t, testConfig())
			offer, ackMsg := dora(t, w, query(Discover, 1, c.sent...), heard("", ""))
			var want []byte
			if c.want != nil {
				want = append(append(bytes.Clone(c.want), 255, 255), c.sent[0].Data[3:]...)
			}
			for _, m := range []Message{offer, ackMsg} {
				if got := m.option(opt4.FQDN); !bytes.Equal(got, want) || bytes.Count(m.codes(), []byte{opt4.FQDN}) > 1 {
					t.Errorf("%v: option 81 is %x, want %x once; options %v", m.Type, got, want, m.codes())
				}
			}
			if l := w.lease(ackMsg.YIAddr.String()); l.Hostname != c.hostname {
				t.Errorf("the lease has the name %q, want %q", l.Hostname, c.hostname)
			}
		})
	}
}

// An INFORM has no lease that a name could belong to, and a NAK has no option 81 (V4-053).
func TestReply_V4_069_V4_190_FQDNWithoutALease(t *testing.T) {
	w := newWorld(t, testConfig())
	w.reconfigure(func(*config.Config) {})
	inform := w.exchange(query(Inform, 1, fqdnOf(0x04, "\x01a\x00")).from("", "10.67.0.20"), heard("10.67.0.20", ""))
	denied := w.exchange(query(Request, 1, fqdnOf(0x04, "\x01a\x00"), with(opt4.RequestedAddress, "10.68.0.9")), heard("", ""))
	for _, a := range []answer{inform, denied} {
		if a.why != 0 || a.msg.option(opt4.FQDN) != nil {
			t.Errorf("got %v with options %v, want an answer without 81", a, a.msg.codes())
		}
	}
}

// If clients have names, option 81 reports the client's name, and that the servers update the DNS. If the
// name belongs to another client, it reports that they do not (RFC 4702 §4).
func TestReply_DD_001_FQDNOfTheDNS(t *testing.T) {
	const found = "\x06laptop\x03lab\x07example\x03org\x00"
	for _, c := range []struct {
		name string
		sent Option
		want string // flags, codes and name
	}{
		{"S", fqdnOf(0x05, "\x06Laptop"), "\x05\xff\xff" + found},
		{"S, ASCII", fqdnOf(0x01, "laptop.at.home"), "\x01\xff\xfflaptop.lab.example.org"},
		{"it would do it itself", fqdnOf(0x04, "\x06laptop\x00"), "\x07\xff\xff" + found},
		{"DD-003 it wants none", fqdnOf(0x0c, "\x06laptop\x00"), "\x0c\xff\xff\x06laptop\x00"},
		{"DD-004 it wants none, and an update", fqdnOf(0x0d, "\x06laptop\x00"), "\x05\xff\xff" + found},
		{"reserved for another", fqdnOf(0x05, "\x07printer\x00"), "\x0e\xff\xff\x07printer\x00"},
		{"not for the taking", fqdnOf(0x04, "\x04wpad\x00"), "\x0c\xff\xff\x04wpad\x00"},
		{"the name of a node", fqdnOf(0x05, "\x02N2\x00"), "\x0e\xff\xff\x02N2\x00"},
	} {
		conf := testConfig()
		conf.DDNS.Domain = ptr("lab.example.org")
		w := newWorld(t, conf)
		offer, ackMsg := dora(t, w, query(Discover, 1, c.sent), heard("", ""))
		for _, m := range []Message{offer, ackMsg} {
			if got := m.option(opt4.FQDN); string(got) != c.want {
				t.Errorf("%s: %v has option 81 %q, want %q", c.name, m.Type, got, c.want)
			}
		}
		if l, want := w.lease(ackMsg.YIAddr.String()), c.sent.Data[0] == 0x0c; l.Unnamed != want || l.Hostname == "" {
			t.Errorf("%s: the lease is %+v, want the name for people alone: %t", c.name, l, want)
		}
	}
}

// If two clients use the same name, the earlier client learns at its next renewal that it has lost the name.
func TestReply_DD_001_FQDNOfAnotherClient(t *testing.T) {
	conf := testConfig()
	conf.DDNS.Domain = ptr("lab.example.org")
	w := newWorld(t, conf)
	laptop := fqdnOf(0x05, "\x06laptop\x00")
	_, first := dora(t, w, query(Discover, 1, laptop), heard("", ""))
	w.now = w.now.Add(60)
	_, second := dora(t, w, query(Discover, 2, laptop), heard("", ""))
	for n, m := range []Message{first, second} {
		a := m.YIAddr.String()
		renewed := w.exchange(query(Request, byte(n+1), laptop).from("", a), heard(a, ""))
		got, before := renewed.msg.option(opt4.FQDN), m.option(opt4.FQDN)
		if want := []byte{0x0e, 0x05}[n]; len(got) == 0 || got[0] != want || before[0] != 0x05 {
			t.Errorf("client %d renews: option 81 is %x, want flags %x; before, %x", n+1, got, want, before)
		}
	}
}

func generatingConfig() *config.Config {
	conf := testConfig()
	conf.DDNS.Domain = ptr("lab.example.org")
	conf.DDNS.Generate = ptr("ip")
	return conf
}

// A client without a name of its own gets a generated name in options 12 and 81. Its lease does not store
// that name, so dhcpctl lease reserve cannot copy it.
func TestReply_GeneratedName(t *testing.T) {
	const (
		generated = "ip-10-67-0-120.lab.example.org"
		adopted   = "ip-10-68-0-7.lab.example.org"
		updated   = "\x01\xff\xff"
	)
	for _, c := range []struct {
		name                   string
		sent                   []Option
		hostname, fqdn, stored string
	}{
		{"no name", nil, generated, "", ""},
		{"localhost", []Option{with(opt4.Hostname, "localhost")}, generated, "", "localhost"},
		{"an empty option 81", []Option{fqdnOf(0x01, "")}, generated, updated + generated, ""},
		{"adopted, in option 12", []Option{with(opt4.Hostname, adopted)}, generated, "", ""},
		{"adopted, in option 81", []Option{fqdnOf(0x01, adopted)}, generated, updated + generated, ""},
		{"its own", []Option{fqdnOf(0x01, "laptop")}, "", updated + "laptop.lab.example.org", "laptop"},
		{"it wants none", []Option{fqdnOf(0x08, "")}, "", "\x08\xff\xff", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			conf := generatingConfig()
			conf.Subnets[0].Pools = []config.Pool{pool("10.67.0.120", "10.67.0.120")}
			w := newWorld(t, conf)
			sent := append(c.sent, with(opt4.ParameterList, []byte{opt4.Hostname}))
			offer, ackMsg := dora(t, w, query(Discover, 1, sent...), heard("", ""))
			renewal := query(Request, 1, sent...).from("", "10.67.0.120")
			renewed := w.exchange(renewal, heard("10.67.0.120", ""))
			for _, m := range []Message{offer, ackMsg, renewed.msg} {
				hostname, fqdn := m.option(opt4.Hostname), m.option(opt4.FQDN)
				if string(hostname) != c.hostname || string(fqdn) != c.fqdn {
					t.Errorf("%v: got %q and %q, want %q and %q", m.Type, hostname, fqdn, c.hostname, c.fqdn)
				}
			}
			if got := w.lease("10.67.0.120").Hostname; got != c.stored {
				t.Errorf("the lease has the name %q, want %q", got, c.stored)
			}
		})
	}
}

// A reserved name takes precedence, and an INFORM has no lease that a name could belong to.
func TestReply_NoGeneratedName(t *testing.T) {
	w := newWorld(t, generatingConfig())
	asks := with(opt4.ParameterList, []byte{opt4.Hostname})
	_, reserved := dora(t, w, query(Discover, 0x51, asks), heard("", ""))
	wantOption(t, &reserved, opt4.Hostname, []byte("printer"))
	inform := w.exchange(query(Inform, 1, asks).from("", "10.67.0.20"), heard("10.67.0.20", ""))
	if inform.why != 0 || bytes.Contains(inform.msg.codes(), []byte{opt4.Hostname}) {
		t.Errorf("got %v with options %v, want an answer without 12", inform, inform.msg.codes())
	}
}

// A lease from before ddns.generate can have a name that fits the pattern. The next boot removes that name.
func TestReply_GeneratedNameReplacesAStoredOne(t *testing.T) {
	w := newWorld(t, testConfig())
	dora(t, w, query(Discover, 1, with(opt4.Hostname, "ip-10-68-0-7")), heard("", ""))
	w.reconfigure(func(c *config.Config) { c.DDNS = generatingConfig().DDNS })
	w.advance(86400)
	_, ackMsg := dora(t, w, query(Discover, 1), heard("", ""))
	if got := w.lease(ackMsg.YIAddr.String()).Hostname; got != "" {
		t.Errorf("the lease has the name %q, want none", got)
	}
}
