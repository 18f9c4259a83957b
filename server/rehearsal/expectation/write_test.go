package expectation

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"port67/server/rehearsal"
	"port67/storage/configfile"
	"port67/storage/option"
	"port67/test/bulk"
)

// written plays a crowd on the old configuration and on the edited one, and returns the expectations. The
// writer is told that the import has resulted in imported.
func written(t *testing.T, old, imported, edited *rehearsal.Stage, more ...[2]string) (*Written, *rehearsal.Tally) {
	t.Helper()
	c := old.View().Config()
	traffic := NewTraffic(imported.View().Config().Config, edited.View().Config().Config)
	tally := rehearsal.Tally{KeepsCases: true}
	send := func(link string, id int, described string) {
		text := fmt.Sprintf(`{hardware: "00:67:00:00:00:%02x", hostname: h%[1]d, %s}`, id, described)
		n, _ := configfile.ReadNodes("crowd", []byte(text))
		r, definitions := reader{config: c}, c.Config.Definitions()
		var who client
		r.each(n, clientKeys(), func(group string, n *configfile.Node) {
			if _, err := who.set(definitions, entry{group, n.Key, n.Value}); err != nil {
				t.Fatal(err)
			}
		})
		sub, _ := c.SubnetOf(netip.MustParseAddr(link))
		d := who.description(versionOf(sub.Prefix.Addr()), nil)
		m := old.MessageOf(&d, sub)
		before, after := old.Try(&m).Answer, edited.Try(&m).Answer
		if before.HasAddress() && after.HasAddress() { // Only the lease time of a grant is compared.
			before.Kind, after.Kind = rehearsal.Grant, rehearsal.Grant
		}
		o := rehearsal.Observation{Client: fmt.Sprint(link, id), Message: &m, Before: &before, After: &after}
		if answered(&rehearsal.Trial{Answer: before}) {
			traffic.Observe(&o)
		}
		tally.Add(edited, &o, rehearsal.Compare(&before, &after, option.NewDefinitions(nil, nil)))
	}
	for i := 100; i < 104; i++ {
		send("10.67.0.1", i, fmt.Sprintf("request: [1, 3, 6], requested-address: 10.67.0.%d", i))
		send("10.67.0.1", i+10, fmt.Sprintf("request: [1, 3, 15], requested-address: 10.67.1.%d", i))
		send("10.68.0.1", i, fmt.Sprintf("request: [1, 6], circuit-id: 'text:p%d', vendor-class: MSFT 5.0", i))
		send("10.68.0.1", i+10, "request: [6, 1]")
		send("10.68.0.1", i+20, "request: [67], vendor-class: 'PXEClient:Arch:00007', arch: 7, options: {57: 1464}")
		send("2001:db8:67::1", i, "request: [23]")
		send("2001:db8:67::1", i+10, "request: [23], message: inform")
	}
	send("10.67.0.1", 7, "request: [3, 12], client-id: '01:00:67:00:00:00:07'")
	send("10.67.0.1", 8, "request: [3]")
	send("10.68.0.1", 1, "request: [6], circuit-id: 'text:ge-0/0/1'")
	send("2001:db8:67::1", 7, "request: [23], duid: '00:03:00:01:00:67:00:00:00:07'")
	for i, c := range more {
		send(c[0], 200+i, c[1])
	}
	w, err := traffic.Write(&tally, old.Now())
	if err != nil {
		t.Fatal(err)
	}
	return w, &tally
}

func TestWrite_OneExpectationPerDeviceAndKind(t *testing.T) {
	s := stageOf(t)
	w, _ := written(t, s, s, s)
	if got := outcome(s, w.Text); got != "" || w.Devices != 6 || w.Kinds != 7 || w.LeftOut != 0 {
		t.Errorf("got %+v\n%s\nwant 6 devices, 7 kinds and no difference", w, got)
	}
	for _, want := range []string{
		"name: printer\n    client: {hardware: \"00:67:00:00:00:07\"}\n",
		"gets:\n      address: 10.67.0.8\n      lease: 2h\n  - ",
		"gets: {address: 10.67.0.9}\n", // It is not in the traffic.
		"client: {circuit-id: \"text:ge-0/0/1\"}\n",
		"client: {requested-address: 10.67.1.100}\n",
		"name: other clients # 4 clients\n    link: 10.68.0.0/24\n",
		"name: class tills # 4 clients\n    client: {request: [6, 1]}\n",
		"client: {vendor-class: \"PXEClient:Arch:00007\", arch: 7}\n",
		"client: {message: inform}\n",
		"address: \"2001:db8:67::7\"\n",
	} {
		if !strings.Contains(w.Text, want) {
			t.Errorf("got\n%s\nwant %q", w.Text, want)
		}
	}
	for _, c := range [][3]string{
		{"shim.efi", "grub.efi", "+boot-file-name: grub.efi"},
		{"routers: 10.67.1.1", "routers: 10.67.1.2", "+routers: 10.67.1.2"},
		{"db8::53", "db8::54", "+dns-servers: 2001:db8::54"},
		{"address: 10.67.0.9", "address: 10.67.0.10", "+address: 10.67.0.10"},
	} {
		if got := outcome(stageOf(t, c[0], c[1]), w.Text); !strings.Contains(got, c[2]) {
			t.Errorf("with %s: got\n%s\nwant %q", c[1], got, c[2])
		}
	}
}

// The file has the old server's answers, even if the import has lost a class or has added a setting.
func TestWrite_AWrongImportFails(t *testing.T) {
	old := stageOf(t)
	wrong := stageOf(t, ", boot-file-name: shim.efi", "", "    relays:", "    server-name: extra\n    relays:")
	w, _ := written(t, old, wrong, wrong)
	got := outcome(wrong, w.Text)
	if !strings.Contains(got, "-boot-file-name: shim.efi\n") || !strings.Contains(got, "-server-name: none\n") {
		t.Errorf("got\n%s\nwant the boot file and the server name, from\n%s", got, w.Text)
	}
	if got := outcome(old, w.Text); got != "" {
		t.Errorf("got\n%s\nwant no difference, from\n%s", got, w.Text)
	}
}

var seed = flag.Uint64("seed", 67, "selects the pairs of mistakes in TestWrite_KeepsEveryDifference")

// Whatever the rehearsal reports fails an expectation, until the last of the mistakes is corrected. Then all
// expectations hold.
func TestWrite_KeepsEveryDifference(t *testing.T) {
	const dns, relays, v6 = "options: {domain-name-servers: [10.67.0.53], ", "    relays:", "options6: {"
	more := [][2]string{
		{"10.67.0.1", "request: none, requested-address: 10.67.0.150"},
		{"10.67.0.1", "request: [3], requested-address: 10.67.0.198, options: {51: 600}"},
		{"10.67.0.1", "request: [15], message: inform, requested-address: 10.67.0.50"},
		{"10.67.0.1", "request: [42, 43, 66, 121], vendor-class: acme-phone, requested-address: 10.67.0.151"},
		{"10.68.0.1", "request: [1], vendor-class: acme-phone"},
		{"10.68.0.1", "request: [6], message: bootp"},
		{"2001:db8:67::1", "request: [23, 24], delegation: on"},
	}
	mistakes := []struct{ at, right, wrong string }{
		{dns, "always-send: [ntp-servers]\n" + dns + "ntp-servers: 10.67.0.3, ", dns + "ntp-servers: 10.67.0.3, "},
		{"shared-networks:", "", "never-send: [domain-name]\nshared-networks:"},
		{"lease: {default: 1h}", "lease: {default: 1h, min: 5m}", "lease: {default: 1h, min: 30m}"},
		{"lease: {default: 8h}", "", "lease: {default: 9h}"},
		{"lease: {default: 2h}", "", "lease: {default: 1h}"},
		{", boot-file-name: shim.efi", "", ", next-server: 10.67.0.9"},
		{"next-server: 10.67.0.8", "", "next-server: 10.67.0.88"},
		{relays, "", "    server-name: extra\n" + relays},
		{"[192.0.2.53, 192.0.2.54]}", "[192.0.2.53, 192.0.2.54], 150: 10.67.0.4}", "[192.0.2.54, 192.0.2.53], 150: 10.67.0.4}"},
		{"{routers: 10.67.1.1}", "{routers: 10.67.1.1, 150: 10.67.0.4}", "{routers: 10.67.1.1, 150: 10.67.0.4}\n    always-send: [150]"},
		{"{routers: 10.67.0.1}", "{routers: 10.67.0.1, 43: 0x010203, 121: [10.0.0.0/8 via 10.67.0.9]}", "{routers: 10.67.0.1}"},
		{"hostname: printer", "", "hostname: scanner"},
		{"10.67.0.100-10.67.0.199", "", "10.67.0.102-10.67.0.160"},
		{"10.67.1.100-10.67.1.199", "", "10.67.1.100-10.67.1.101, 10.67.1.103-10.67.1.199"},
		{"address: 10.67.0.8", "", "address: 10.67.0.18"},
		{`"text:ge-0/0/1"`, "", `"text:ge-0/0/9"`},
		{", classes: [not-phones]", "", ""},
		{"db8::53", "", "db8::54"},
		{v6, v6 + "domain-search: [example.org], ", v6},
		{"2001:db8:67::100-2001:db8:67::1fe", "", "2001:db8:67::200-2001:db8:67::2fe"},
		{"length: 56", "", "length: 64"},
		{`address: "2001:db8:67::7"`, "", `address: "2001:db8:67::77"`},
	}
	with := func(wrong ...int) *rehearsal.Stage {
		var edits []string
		for i, m := range mistakes {
			if slices.Contains(wrong, i) {
				edits = append(edits, m.at, m.wrong)
			} else {
				edits = append(edits, m.at, cmp.Or(m.right, m.at))
			}
		}
		return stageOf(t, edits...)
	}
	// An import does not invent reservations, and the expectations of absent devices rely on that.
	reserves := func(i int) bool { return strings.Contains(mistakes[i].at, "address:") || mistakes[i].at[0] == '"' }
	old, random := with(), rand.New(rand.NewPCG(*seed, 67))
	for made := range slices.Chunk(random.Perm(len(mistakes))[:bulk.Size(len(mistakes), 4)], 2) {
		edited, imported := with(made...), old
		if random.IntN(2) == 0 && !slices.ContainsFunc(made, reserves) {
			imported = edited
		}
		w, tally := written(t, old, imported, edited, more...)
		if noticed, _ := tally.Groups(); len(noticed) == 0 || len(w.Untested) > 0 {
			t.Errorf("%v: got %d groups, and no test of %q", made, len(noticed), w.Untested)
		}
		for _, left := range made {
			if outcome(with(left), w.Text) == "" {
				t.Errorf("%v: %q passes\n%s", made, mistakes[left].wrong, w.Text)
			}
		}
		if got := outcome(old, w.Text); got != "" {
			t.Errorf("%v: the right configuration fails\n%s", made, got)
		}
	}
}

func TestWrite_NamesADifferenceThatDependsOnLeases(t *testing.T) {
	s := stageOf(t)
	sub, _ := s.View().Config().SubnetOf(netip.MustParseAddr("10.67.0.1"))
	m := s.MessageOf(&rehearsal.Description{Hardware: []byte{0, 0x67, 0, 0, 0, 1}}, sub)
	before, after := s.Try(&m).Answer, rehearsal.Answer{}
	var tally rehearsal.Tally
	tally.Add(s, &rehearsal.Observation{Client: "late", Message: &m, Before: &before, After: &after},
		rehearsal.Compare(&before, &after, nil))
	w, err := NewTraffic(s.View().Config().Config, nil).Write(&tally, s.Now())
	if err != nil || !strings.Contains(w.Text, "# Only a rehearsal can test this: late gets no answer\n") {
		t.Errorf("got %+v, %v", w, err)
	}
}
