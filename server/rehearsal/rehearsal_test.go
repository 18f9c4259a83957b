package rehearsal

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"port67/storage"
	"port67/storage/configfile"
	"port67/storage/lease"
)

const siteYAML = `
lease: {default: 1h}
options: {routers: [10.67.0.1], domain-name-servers: [10.67.0.53]}
subnets:
  - {prefix: 10.67.0.0/24, boot-file-name: a.0, pools: [{range: 10.67.0.10-10.67.0.19}]}
`

func stageOf(t *testing.T, state *storage.State, edits ...string) *Stage {
	t.Helper()
	c, problems := configfile.Decode("dhcp.yaml", []byte(strings.NewReplacer(edits...).Replace(siteYAML)))
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	s, err := NewStage(c, time.Unix(1_800_000_000, 0))
	if state != nil {
		s, err = StageOn(state, c, s.Now())
	}
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestStage_AChangedConfigurationOnTheSameState(t *testing.T) {
	old := stageOf(t, nil)
	a, hardware := netip.MustParseAddr("10.67.0.12"), []byte{2, 0x67, 0, 0, 0, 1}
	m := old.FirstMessage(Client{Key: lease.HardwareKey(1, hardware), Hardware: hardware}, a)
	before, d := old.Play(&m), old.View().Config().Config.Definitions()
	want := "[{address 10.67.0.12} {lease 1h} {boot-file-name a.0} {subnet-mask 255.255.255.0} " +
		"{routers 10.67.0.1} {domain-name-servers 10.67.0.53}]"
	if got := fmt.Sprint(before.Settings(d)); got != want {
		t.Errorf("got %s\nwant %s", got, want)
	}
	s := stageOf(t, old.ports.state, "0.53", "0.54")
	after := s.Play(&m)
	var tally Tally
	for n := range 4812 {
		o := Observation{Client: fmt.Sprint(n), Message: &m, Before: &after, After: &after}
		if n < 2 {
			o.Before = &before
		}
		tally.Add(s, &o, Compare(o.Before, o.After, d))
	}
	want = "4,812 clients: 4,810 keep their address and settings, 2 get another DNS server."
	if groups, _ := tally.Groups(); tally.Headline() != want || groups[0].Why != "The value comes from global." {
		t.Errorf("got %s %+v\nwant %s", tally.Headline(), groups[0], want)
	}
}

func TestCompare_Options(t *testing.T) {
	s := stageOf(t, nil)
	route := "\x08\x0a\x0a\x43\x00\x01"
	for _, c := range []struct {
		code                uint16
		before, after, want string
	}{
		{28, "", "\x0a\x43\x00\xff", "harmless"},
		{42, "", "\x0a\x43\x00\x01", "ntp-servers >10.67.0.1"},
		{121, route, route + "\x00\x0a\x43\x00\x01", "harmless"},
		{119, "\x01a\x03org\x00\x01b\x03org\x00", "\x01a\x03org\x00\x01b\xc0\x02", ""},
		{15, "example.org", "", "domain-name example.org>"},
	} {
		with := func(data string) *Answer {
			if data == "" {
				return &Answer{Kind: Information}
			}
			return &Answer{Kind: Information, Options: []Option{{c.code, []byte(data)}}}
		}
		got := ""
		for _, d := range Compare(with(c.before), with(c.after), s.View().Config().Config.Definitions()) {
			if got = d.What + " " + d.Before + ">" + d.After; d.Harmless != "" {
				got = "harmless"
			}
		}
		if got != c.want {
			t.Errorf("option %d: got %q, want %q", c.code, got, c.want)
		}
	}
}
