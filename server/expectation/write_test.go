package expectation

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"port67/server/rehearsal"
	"port67/storage/configfile"
	"port67/storage/option"
)

// written plays a crowd on the old configuration and on the edited one, and returns the expectations. The
// writer is told that the import has resulted in imported.
func written(t *testing.T, old, imported, edited *rehearsal.Stage) *Written {
	t.Helper()
	c := old.View().Config()
	traffic := NewTraffic(imported.View().Config().Config, edited.View().Config().Config)
	var tally rehearsal.Tally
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
		o := rehearsal.Observation{Client: fmt.Sprint(link, id), Message: &m, Before: &before, After: &after}
		traffic.Observe(&o)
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
	w, err := traffic.Write(&tally, old.Now())
	if err != nil {
		t.Fatal(err)
	}
	return w
}

func TestWrite_OneExpectationPerDeviceAndKind(t *testing.T) {
	s := stageOf(t)
	w := written(t, s, s, s)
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
	w := written(t, old, wrong, wrong)
	got := outcome(wrong, w.Text)
	if !strings.Contains(got, "-boot-file-name: shim.efi\n") || !strings.Contains(got, "-server-name: none\n") {
		t.Errorf("got\n%s\nwant the boot file and the server name, from\n%s", got, w.Text)
	}
	if got := outcome(old, w.Text); got != "" {
		t.Errorf("got\n%s\nwant no difference, from\n%s", got, w.Text)
	}
}
