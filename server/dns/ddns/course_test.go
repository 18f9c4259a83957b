package ddns_test

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"port67/server/dns/ddns"
	"port67/server/dns/ddns/zonetest"
	"port67/storage/config"
	"port67/storage/lease"
)

const (
	laptop = "laptop.example.org"
	ptr    = "5.1.67.10.in-addr.arpa"
)

var (
	ours   = lease.HardwareKey(1, []byte{2, 0x67, 0, 0, 0, 5})
	theirs = lease.HardwareKey(1, []byte{2, 0x67, 0, 0, 0, 9})
	addr   = netip.MustParseAddr("10.67.1.5")
	addr6  = netip.MustParseAddr("2001:db8::5")
)

func dhcid(k lease.Key) ddns.RR {
	return ddns.RR{
		Name: laptop, Type: ddns.TypeDHCID, Class: ddns.ClassIN, Data: ddns.DHCID(k, laptop),
	}
}

func other(t ddns.Type, data string) ddns.RR {
	return ddns.RR{Name: laptop, Type: t, Class: ddns.ClassIN, Data: data}
}

var words = map[ddns.Step]string{
	ddns.Look: "look", ddns.Create: "create", ddns.Replace: "replace", ddns.Ask: "ask",
	ddns.Remove: "remove", ddns.Clear: "clear", ddns.Point: "point", ddns.Unpoint: "unpoint",
	ddns.Stands: "stands", ddns.Gone: "gone", ddns.Taken: "taken", ddns.Static: "static",
}

// play runs all steps of a change against a zone, and returns the steps.
func play(t *testing.T, z *zonetest.Zone, c ddns.Change) string {
	t.Helper()
	return finish(t, z, ddns.Begin(c))
}

// finish is play for a course that has begun.
func finish(t *testing.T, z *zonetest.Zone, course ddns.Course) string {
	t.Helper()
	steps := []string{words[course.Step]}
	for !course.Done() {
		var a ddns.Answer
		for _, kind := range course.Questions() {
			a.Found = append(a.Found, z.Query(course.Name, kind)...)
		}
		if len(course.Questions()) == 0 {
			a.Code = z.Update(course.Update())
		}
		course = course.After(a)
		steps = append(steps, words[course.Step])
		if len(steps) > 9 {
			t.Fatalf("no end: %v", steps)
		}
	}
	return strings.Join(steps, " ")
}

func TestCourse_RFC4703_5_3_EveryWayIntoAZone(t *testing.T) {
	a, elsewhere := zonetest.Address(laptop, "10.67.1.5"), zonetest.Address(laptop, "10.67.1.9")
	text, alias := other(16, "\x02hi"), other(ddns.TypeCNAME, "\x01a\x00")
	mine := []netip.Addr{netip.MustParseAddr("10.67.1.9")}
	for _, tt := range []struct {
		what     string
		conflict config.Conflict
		off      bool // no DHCID
		there    []ddns.RR
		ours     []netip.Addr
		steps    string
		then     string
	}{
		{"a new name", "newest", false, nil, nil, "create stands", "10.67.1.5 DHCID"},
		{"beside a text", "newest", false, []ddns.RR{text}, nil, "create stands", "10.67.1.5 16 026869 DHCID"},
		{"another client's", "newest", false, []ddns.RR{elsewhere, dhcid(theirs)}, nil, "create replace stands", "10.67.1.5 DHCID"},
		{"by hand", "newest", false, []ddns.RR{elsewhere}, nil, "create replace ask static", "10.67.1.9"},
		{"by hand, for the very address", "newest", false, []ddns.RR{a}, nil, "create replace ask static", "10.67.1.5"},
		{"an alias", "newest", false, []ddns.RR{alias}, nil, "create replace static", "5 016100"},
		{"written before", "newest", false, []ddns.RR{elsewhere, dhcid(ours)}, mine, "replace stands", "10.67.1.5 DHCID"},
		{"written before, the zone is empty", "newest", false, nil, mine, "replace create stands", "10.67.1.5 DHCID"},
		{"written before, only a text is left", "newest", false, []ddns.RR{text}, mine, "replace create stands", "10.67.1.5 16 026869 DHCID"},
		{"written before, by hand since", "newest", false, []ddns.RR{elsewhere}, mine, "replace create ask static", "10.67.1.9"},

		{"first: its own", "first", false, []ddns.RR{elsewhere, dhcid(ours)}, nil, "create replace stands", "10.67.1.5 DHCID"},
		{"first: another client's", "first", false, []ddns.RR{elsewhere, dhcid(theirs)}, nil, "create replace ask taken", "10.67.1.9 DHCID"},
		{"first: taken since", "first", false, []ddns.RR{elsewhere, dhcid(theirs)}, mine, "replace create ask taken", "10.67.1.9 DHCID"},
		{"first: by hand", "first", false, []ddns.RR{elsewhere}, nil, "create replace ask static", "10.67.1.9"},

		{"overwrite: by hand", "overwrite", false, []ddns.RR{elsewhere}, nil, "create look replace stands", "10.67.1.5 DHCID"},
		{"overwrite: an alias", "overwrite", false, []ddns.RR{alias}, nil, "create look static", "5 016100"},
		{"overwrite without DHCID", "overwrite", true, []ddns.RR{elsewhere}, nil, "create look replace stands", "10.67.1.5"},
		{"overwrite: beside a text", "overwrite", false, []ddns.RR{text}, nil, "create stands", "10.67.1.5 16 026869 DHCID"},
		{"overwrite: only a DHCID is left", "overwrite", false, []ddns.RR{dhcid(theirs)}, nil, "create look replace stands", "10.67.1.5 DHCID"},
		{"overwrite: written before", "overwrite", false, []ddns.RR{elsewhere}, mine, "look replace stands", "10.67.1.5 DHCID"},

		{"without DHCID: new", "newest", true, nil, nil, "look create stands", "10.67.1.5"},
		{"without DHCID: by hand", "newest", true, []ddns.RR{elsewhere}, nil, "look static", "10.67.1.9"},
		{"without DHCID: by hand, for the very address", "newest", true, []ddns.RR{a}, nil, "look static", "10.67.1.5"},
		{"without DHCID: an alias", "first", true, []ddns.RR{alias}, nil, "look static", "5 016100"},
		{"without DHCID: written before", "newest", true, []ddns.RR{elsewhere}, mine, "look replace stands", "10.67.1.5"},
	} {
		var z zonetest.Zone
		z.Add(tt.there...)
		got := play(t, &z, ddns.Change{
			Config: pooled(t),
			Zone:   &config.Zone{Name: "example.org", Conflict: tt.conflict, DHCID: !tt.off},
			Action: ddns.AddForward, Name: laptop, Addr: addr, Owner: ours, Ours: tt.ours, TTL: 600,
		})
		if got != tt.steps {
			t.Errorf("%s: %s, want %s", tt.what, got, tt.steps)
		}
		if got := strings.ReplaceAll(strings.Join(z.Lines(), " "), laptop+" ", ""); got != tt.then {
			t.Errorf("%s: the zone has %s, want %s", tt.what, got, tt.then)
		}
	}
}

func TestCourse_RFC4703_5_5_EveryWayOutOfAZone(t *testing.T) {
	a, a6 := zonetest.Address(laptop, "10.67.1.5"), zonetest.Address(laptop, "2001:db8::5")
	for _, tt := range []struct {
		what        string
		off         bool
		there       []ddns.RR
		steps, then string
	}{
		{"all of it", false, []ddns.RR{a, dhcid(ours)}, "remove clear gone", ""},
		{"IPv6 stays", false, []ddns.RR{a, a6, dhcid(ours)}, "remove clear gone", "2001:db8::5 DHCID"},
		{"another client's since", false, []ddns.RR{a, dhcid(theirs)}, "remove gone", "10.67.1.5 DHCID"},
		{"by hand since", false, []ddns.RR{a}, "remove gone", "10.67.1.5"},
		{"gone already", false, nil, "remove gone", ""},
		{"without DHCID", true, []ddns.RR{a, a6}, "remove gone", "2001:db8::5"},
	} {
		var z zonetest.Zone
		z.Add(tt.there...)
		got := play(t, &z, ddns.Change{
			Zone: &config.Zone{DHCID: !tt.off}, Action: ddns.RemoveForward, Name: laptop, Addr: addr, Owner: ours,
		})
		if then := strings.ReplaceAll(strings.Join(z.Lines(), " "), laptop+" ", ""); got != tt.steps || then != tt.then {
			t.Errorf("%s: %s, then %q; want %s, then %q", tt.what, got, then, tt.steps, tt.then)
		}
	}
}

func TestCourse_RFC4703_5_4_Reverse(t *testing.T) {
	var z zonetest.Zone
	change := func(action ddns.Action, name string) string {
		return play(t, &z, ddns.Change{Zone: &config.Zone{DHCID: true}, Action: action, Name: name, Addr: addr, Pointer: ptr})
	}
	change(ddns.AddReverse, "old.example.org")
	if got := change(ddns.AddReverse, laptop); got != "point stands" {
		t.Errorf("added: %s", got)
	}
	if got := change(ddns.RemoveReverse, "old.example.org"); got != "unpoint gone" {
		t.Errorf("the old name removed: %s", got)
	}
	if got := z.Lines(); !slices.Equal(got, []string{ptr + " PTR " + laptop}) {
		t.Errorf("the zone has %q, want the new name alone", got)
	}
	if change(ddns.RemoveReverse, laptop); len(z.Lines()) > 0 {
		t.Errorf("left: %q", z.Lines())
	}
}

// A refresh does not take a name back from a newer client that got it through another DHCP server.
func TestCourse_ARefreshTakesNothingBack(t *testing.T) {
	c := ddns.Change{
		Zone: &config.Zone{Conflict: "newest", DHCID: true}, Action: ddns.AddForward, Name: laptop, Addr: addr,
		Owner: ours, Ours: []netip.Addr{addr}, Refresh: true,
	}
	var z zonetest.Zone
	z.Add(zonetest.Address(laptop, "10.67.1.9"), dhcid(theirs))
	if got := play(t, &z, c); got != "replace create ask taken" {
		t.Errorf("%s, want the name to be taken", got)
	}
	z = zonetest.Zone{}
	if got := play(t, &z, c); got != "replace create stands" {
		t.Errorf("in a zone that was restored without it: %s", got)
	}
}

// A host has one name and one DHCID for both families. Each address is added and removed independently.
func TestCourse_BothFamiliesShareAName(t *testing.T) {
	var z zonetest.Zone
	c := ddns.Change{Zone: &config.Zone{DHCID: true}, Action: ddns.AddForward, Name: laptop, Addr: addr, Owner: ours}
	play(t, &z, c)
	c.Addr, c.Ours = addr6, []netip.Addr{addr}
	play(t, &z, c)
	want := []string{laptop + " 10.67.1.5", laptop + " 2001:db8::5", laptop + " DHCID"}
	if got := z.Lines(); !slices.Equal(got, want) {
		t.Errorf("both: %q, want %q", got, want)
	}
	c.Action = ddns.RemoveForward
	if play(t, &z, c); !slices.Equal(z.Lines(), []string{want[0], want[2]}) {
		t.Errorf("after IPv6 has gone: %q", z.Lines())
	}
	c.Addr = addr
	if play(t, &z, c); len(z.Lines()) > 0 {
		t.Errorf("left: %q", z.Lines())
	}
}

// pooled returns a configuration whose only pool is 10.67.1.1-10.67.1.99.
func pooled(t *testing.T) *config.Compiled {
	t.Helper()
	pool := config.AddrRange{First: netip.MustParseAddr("10.67.1.1"), Last: netip.MustParseAddr("10.67.1.99")}
	c, problems := config.Compile(&config.Config{Subnets: []config.Subnet{{
		Prefix: netip.MustParsePrefix("10.67.0.0/16"), Pools: []config.Pool{{Range: pool}},
	}}})
	if c == nil {
		t.Fatal(problems)
	}
	return c
}

// The answer to a query differs from the zone if the name changes afterwards, or if a wildcard matches.
func TestCourse_OverwriteDoesNotTrustItsQuery(t *testing.T) {
	at := func(addresses string) (out []ddns.RR) {
		for a := range strings.FieldsSeq(addresses) {
			out = append(out, zonetest.Address(laptop, a))
		}
		return out
	}
	for _, tt := range []struct {
		what, answer, there string
		want                ddns.Step
		then                string
	}{
		{"a server has taken the name", "10.67.1.9", "10.67.0.10", ddns.Static, "10.67.0.10"},
		{"a server has joined the name", "10.67.1.9", "10.67.0.10 10.67.1.9", ddns.Static, "10.67.0.10 10.67.1.9"},
		{"a server has taken a free name", "", "10.67.0.10", ddns.Static, "10.67.0.10"},
		{"a client has taken the name", "10.67.1.9", "10.67.1.8", ddns.Stands, "10.67.1.5"},
		{"the name is gone", "10.67.1.9", "", ddns.Stands, "10.67.1.5"},
		{"a wildcard", "10.67.0.10", "", ddns.Stands, "10.67.1.5"},
	} {
		var z zonetest.Zone
		z.Add(at(tt.there)...)
		course := ddns.Begin(ddns.Change{
			Config: pooled(t), Zone: &config.Zone{Conflict: config.ConflictOverwrite}, Action: ddns.AddForward,
			Name: laptop, Addr: addr, Ours: []netip.Addr{addr},
		})
		steps := finish(t, &z, course.After(ddns.Answer{Found: at(tt.answer)}))
		if !strings.HasSuffix(steps, words[tt.want]) {
			t.Errorf("%s: got %s, want %s at the end", tt.what, steps, words[tt.want])
		}
		if got := strings.ReplaceAll(strings.Join(z.Lines(), " "), laptop+" ", ""); got != tt.then {
			t.Errorf("%s: the zone has %s, want %s", tt.what, got, tt.then)
		}
	}
}

// A lease outside all pools does not make the record of its address the cluster's own, because the cluster
// would remove that record when the lease ends.
func TestCourse_OverwriteAdoptsNoStaticRecord(t *testing.T) {
	var z zonetest.Zone
	z.Add(zonetest.Address(laptop, "10.67.0.10"))
	got := play(t, &z, ddns.Change{
		Config: pooled(t), Zone: &config.Zone{Conflict: config.ConflictOverwrite}, Action: ddns.AddForward,
		Name: laptop, Addr: netip.MustParseAddr("10.67.0.10"),
	})
	if got != "look static" {
		t.Errorf("got %s, want look static", got)
	}
}
