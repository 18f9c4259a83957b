package config

import (
	"strings"
	"testing"

	"port67/internal/feature"
	"port67/storage/lease"
)

// By-class settings override the general settings of their level. Inner levels, classes and reservations
// override them.
func TestEffectiveFor_ByClass(t *testing.T) {
	conf := layered(t)
	boot := func(file string, classes ...string) ClassSettings {
		return ClassSettings{Classes: classes, Settings: Settings{BootFile: file}}
	}
	conf.BootFile = "everybody"
	conf.ByClass = []ClassSettings{boot("global-efi", "efi"), boot("global-old", "not-efi", "not-plain")}
	conf.Subnets[0].ByClass = []ClassSettings{boot("efi", "efi"), boot("any", "efi", "plain")}
	conf.Subnets[0].Pools[1].ByClass = []ClassSettings{boot("pool", "plain")}
	conf.Subnets[0].Reservations[0].ByClass = []ClassSettings{boot("reserved", "red")}
	conf.Classes[1].Settings = Settings{BootFile: "red"}
	conf.Classes = append(conf.Classes, Class{Name: "efi", Test: "true"})
	for i := range conf.Classes {
		conf.Classes[i].Test = "true"
	}
	c, problems := Compile(conf)
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	sub, _ := c.SubnetOf(addr("10.67.0.1"))
	alone, _ := c.SubnetOf(addr("10.69.0.1"))
	for _, tt := range []struct {
		name    string
		sub     *CompiledSubnet
		pool    *CompiledPool
		res     *CompiledReservation
		classes []string
		want    string
	}{
		{"global, for a class", alone, nil, nil, []string{"efi"}, "global-efi"},
		{"global, for all others", alone, nil, nil, []string{"phones"}, "global-old"},
		{"global, for nobody of these", alone, nil, nil, []string{"plain"}, "everybody"},
		{"the first that fits", sub, nil, nil, []string{"plain", "efi"}, "efi"},
		{"any of several classes", sub, nil, nil, []string{"plain"}, "any"},
		{"the pool over its subnet", sub, sub.Pools[1], nil, []string{"efi", "plain"}, "pool"},
		{"a pool that says nothing of the class", sub, sub.Pools[1], nil, []string{"efi"}, "efi"},
		{"a class over the levels", sub, sub.Pools[1], nil, []string{"efi", "red"}, "red"},
		{"the reservation over the class", sub, nil, sub.Reserved[0], []string{"efi", "red"}, "reserved"},
		{"a reservation that says nothing of it", sub, nil, sub.Reserved[0], []string{"efi"}, "efi"},
	} {
		if got := c.EffectiveFor(tt.sub, tt.pool, tt.res, tt.classes).BootFile; got != tt.want {
			t.Errorf("%s: boot file %q, want %q", tt.name, got, tt.want)
		}
		levels := c.Levels(tt.sub, tt.pool, tt.res, tt.classes)
		said := ""
		for _, l := range levels {
			if l.Settings.BootFile != "" {
				said = l.Settings.BootFile
			}
		}
		if said != tt.want {
			t.Errorf("%s: the innermost of the levels says %q, want %q", tt.name, said, tt.want)
		}
	}
}

func TestValidate_ByClass(t *testing.T) {
	conf := office(t)
	conf.ByClass = []ClassSettings{
		{Classes: []string{"nowhere"}, Settings: Settings{BootFile: "a"}},
		{Settings: Settings{BootFile: "a"}},
		{Classes: []string{"pxe"}},
		{Classes: []string{"pxe"}, Settings: Settings{Lease: LeaseTimes{Min: ptr(lease.Seconds(90000))}}},
		{Classes: []string{"pxe"}, Settings: Settings{ByClass: []ClassSettings{{}}}},
		{Classes: []string{"pxe"}, Settings: Settings{Identity: Identity{Match: MatchStrict}}},
	}
	var got strings.Builder
	for _, p := range conf.Validate() {
		got.WriteString(p.String() + "\n")
	}
	for _, want := range []string{
		"by-class[0].classes[0]: unknown class nowhere", "by-class[1]: no classes", "by-class[2]: no settings",
		"by-class[3].lease: min 25h", "by-class[4].by-class: cannot be nested in another by-class", "by-class[5].identity: client identity cannot differ",
	} {
		if !strings.Contains(got.String(), want) {
			t.Errorf("no problem %q in\n%s", want, got.String())
		}
	}
}

func TestEffectiveFor_ValueOverItsTemplate(t *testing.T) {
	conf := office(t)
	file := func(name string) Settings { return Settings{BootFile: name} }
	conf.Classes = []Class{
		{Name: "first", Test: "true", Settings: Settings{ServerName: "first"}},
		{Name: "port", Template: "relay.circuit_id", Settings: file("all")},
		{Name: "other", Test: "true", Settings: file("other")},
		{Name: "port:7", Settings: file("seven")},
	}
	classes := []string{"port", "port:7", "other"}
	for level, want := range map[uint32]string{
		feature.ByClass - 1: "all", feature.ByClass: "seven", feature.Latest: "seven",
	} {
		c, problems := Compile(conf)
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		if got := c.asOf(level).EffectiveFor(nil, nil, nil, classes).BootFile; got != want {
			t.Errorf("at feature level %d: boot file %q, want %q", level, got, want)
		}
	}
}

// Members with an older release refuse such a configuration, so it must not be proposed to them.
func TestLevel_NamesWhatNeedsIt(t *testing.T) {
	if level, why := office(t).Level(); level != 1 || why != "" {
		t.Errorf("an ordinary configuration needs level %d for %q", level, why)
	}
	for want, change := range map[string]func(*Config){
		"by-class": func(c *Config) {
			c.Subnets[0].Pools[0].ByClass = []ClassSettings{{Classes: []string{"pxe"}, Settings: Settings{BootFile: "a"}}}
		},
		"a reservation by duid": func(c *Config) { c.Reservations = []Reservation{{DUID: [][]byte{{0, 3, 0, 1}}}} },
		"a sub-option 0": func(c *Config) {
			c.OptionSpaces = []OptionSpace{{Name: "junos", Options: []OptionDefinition{{Name: "image", Type: []string{"text"}}}}}
		},
		"mobile-ip-home-agent without an address": func(c *Config) { c.Subnets[0].Options = []Option{{Code: 68}} },
		"t1 or t2 as a duration":                  func(c *Config) { c.Subnets[1].T2After = ptr(lease.Seconds(900)) },
		"more than 1024 classes":                  func(c *Config) { c.Classes = make([]Class, 1025) },
		"interfaces of a subnet":                  func(c *Config) { c.Subnets[0].Interfaces = []string{"eth0"} },
		"a reservation with several host names, or with _ in one": func(c *Config) {
			c.Subnets[0].Reservations[0].Hostname = "printer_3"
		},
	} {
		c := office(t)
		change(c)
		if level, why := c.Level(); level != 3 || why != want {
			t.Errorf("needs level %d for %q, want 3 for %q", level, why, want)
		}
	}
}
