//go:build linux

package main

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"port67/server/admin/admintest"
	"port67/test/bulk"
)

// stage is a program that asks for an address while a machine boots. The identities are those of the recordings
// in server/rehearsal/testdata. id is the client identifier, or the IAID and the DUID, in hex digits.
type stage struct {
	name, id string
	firmware bool
}

func stagesOf(six bool) []stage {
	if six {
		const uefi = "00010001320c8bef026700000021"
		return []stage{
			{"stack", "5cd577d6" + uefi, false},
			{"UEFI", "63ee778a" + uefi, true},
			{"iPXE", "2ab31a08000400000000000000000000000000000000", true},
			{"installer", "000000210001000132c670db026700000021", false},
			{"system", "577ce6a200020000ab1119f8bdfd3ee0b2f9", false},
		}
	}
	return []stage{
		{"UEFI", "", true},
		{"iPXE", "01026700000021", true},
		{"installer", "ff000000210001000132c66f68026700000021", false},
		{"system", "ff577ce6a200020000ab1119f8bdfd3ee0b2f9", false},
	}
}

// ask sends the message of s from the card 02:67:00:00:00:21 at the port p1, with rapid commit. card is the
// hardware address that a DHCPv6 relay agent adds.
func (s stage) ask(c *admintest.Cluster, six bool, card string, at time.Time, xid byte) {
	raw, _ := hex.DecodeString(s.id)
	id := string(raw)
	if !six {
		options := []string{"\x35\x01", "\x50"}
		if id != "" {
			options = append(options, "\x3d"+id)
		}
		if s.firmware {
			options = append(options, "\x3cPXEClient:Arch:00007:UNDI:003000", "\x5d\x00\x07")
		}
		m := admintest.Relayed(0x21, "10.72.0.1", append(options, "\x52\x01\x02p1")...)
		m[6] = xid
		c.Receive("n1", at, "10.72.0.1", m)
		return
	}
	option := func(code byte, data string) string { return string([]byte{0, code, 0, byte(len(data))}) + data }
	m := string([]byte{1, 0, 0, xid}) + option(1, id[4:]) + option(14, "") + option(6, "\x00\x17") + option(8, "\x03\x84") +
		option(3, id[:4]+strings.Repeat("\x00", 8))
	if s.firmware {
		m += option(61, "\x00\x07")
	}
	agent := string(netip.MustParseAddr("2001:db8:72::1").AsSlice())
	c.Receive("n1", at, "2001:db8:72::1", []byte("\x0c\x00"+agent+agent+option(18, "p1")+
		option(79, "\x00\x01"+card)+option(9, m)))
}

// A machine installs itself and reboots. If a stage does not get the reserved address, dhcpctl device names a
// setting, and after its advice every stage of later boots gets that address.
func TestDevice_NamesTheSettingForEachStage(t *testing.T) {
	const card = "02:67:00:00:00:21"
	for _, test := range []struct {
		six               bool
		by, more, setting string
	}{
		{false, "--hardware " + card, "", ""},
		{false, "--circuit-id 7031", "", "one-device"},
		{false, "circuit-id: text:p1", "", "one-device"},
		{false, "--circuit-id 7031", "identity: {firmware-handover: off}, ", "one-device"},
		{false, "--client-id ff577ce6a200020000ab1119f8bdfd3ee0b2f9", "", "--hardware"},
		{true, "--hardware " + card, "", "card-handover"},
		{true, "--hardware " + card, "identity: {firmware-handover: off}, ", "firmware-handover"},
		{true, "--circuit-id 7031", "", "one-device"},
		{true, "duid: 00020000ab1119f8bdfd3ee0b2f9", "", "card-handover"},
	} {
		for _, pooled := range []bool{false, true} {
			prefix, address, pool := "10.72.0.0/24", "10.72.0.21", "10.72.0.100-10.72.0.199"
			if test.six {
				prefix, address, pool = "2001:db8:72::/64", "2001:db8:72::21", "2001:db8:72::1000/116"
			}
			t.Run(fmt.Sprint(address, test.by, test.more, pooled), func(t *testing.T) {
				bulk.OneIn(t, 9)
				m := newBooter(t, test.six, address)
				if m.subnet = `prefix: "` + prefix + `", ` + test.more; pooled {
					m.subnet += `pools: ["` + pool + `"], `
				}
				if !strings.HasPrefix(test.by, "--") {
					m.subnet += `reservations: [{` + test.by + `, address: "` + address + `"}], `
				}
				if m.configure(); strings.HasPrefix(test.by, "--") {
					m.ctl(0, strings.Fields("reservation add --address "+address+" "+test.by)...)
				}
				if stages := stagesOf(test.six); strings.HasSuffix(test.by, "b2f9") { // Only the system matches.
					m.gets(stages[len(stages)-1])
				}
				if advice := m.boot(true) + m.boot(true); !strings.Contains(advice, test.setting) || test.setting == "" && advice != "" {
					t.Errorf("got the advice %q, want %q", advice, test.setting)
				}
				m.boot(false)
			})
		}
	}
}

// booter is a machine that boots from the network, with its cluster.
type booter struct {
	t               *testing.T
	c               *admintest.Cluster
	ctl             func(int, ...string) string
	six             bool
	address, subnet string
	identity, card  string
	sent            byte
}

func newBooter(t *testing.T, six bool, address string) *booter {
	c, ctl := deviceCluster(t)
	return &booter{t: t, c: c, ctl: ctl, six: six, address: address, card: admintest.Client(0x21, "").CHAddr}
}

func (m *booter) configure() {
	subnet := m.subnet
	if m.identity != "" {
		subnet = regexp.MustCompile(`identity: \{.*?\}, `).ReplaceAllString(subnet, "") + "identity: {" + m.identity + "}, "
	}
	configure(m.t, m.c, deviceSite+"  - {"+subnet+"rapid-commit: on}")
}

// gets lets s ask, and returns the output of dhcpctl device and whether s has got the reserved address.
func (m *booter) gets(s stage) (string, bool) {
	m.sent++
	m.c.Advance(5 * time.Second)
	s.ask(m.c, m.six, m.card, time.Now().Add(time.Duration(m.sent)*time.Second-2*time.Minute), m.sent)
	id := cmp.Or(s.id, "hw:")
	if m.six {
		iaid, _ := strconv.ParseUint(s.id[:8], 16, 32)
		id = fmt.Sprintf("%s/na:%d", s.id[8:], iaid)
	}
	lease := m.ctl(0, "lease", "list", "-o", "csv")
	has := regexp.MustCompile(`(?m)^` + m.address + `,.*` + id).MatchString(lease)
	return m.ctl(0, "device", "02:67:00:00:00:21"), has
}

// boot plays all stages. If follows is true, it follows the advice for each stage that fails, and returns it.
func (m *booter) boot(follows bool) (all string) {
	for _, s := range stagesOf(m.six) {
		got, has := m.gets(s)
		advice := regexp.MustCompile(`.*cannot get its reserved address.*`).FindString(got)
		if has && advice == "" {
			continue
		}
		if has || !follows || advice == "" {
			m.t.Fatalf("%s has the reserved address: %t, after the advice %q, and now:\n%s", s.name, has, all, got)
		}
		all += advice
		if setting := regexp.MustCompile(`identity: \{(.*?)\} in subnet`).FindStringSubmatch(advice); setting != nil {
			m.identity = strings.TrimPrefix(m.identity+", "+setting[1], ", ")
			m.configure()
		}
		for _, command := range regexp.MustCompile(`run dhcpctl (.*?)[,.] `).FindAllStringSubmatch(advice, -1) {
			m.ctl(0, strings.Fields(strings.Replace(command[1], "--force", "--force --yes", 1))...)
		}
		if got, has := m.gets(s); !has {
			m.t.Fatalf("%s lacks the reserved address after the advice %q:\n%s", s.name, advice, got)
		}
	}
	return all
}

// The advice does not depend on the last message, and there is none for a machine that has moved.
func TestDevice_NamesTheSettingAfterTheBoot(t *testing.T) {
	stages := stagesOf(false)
	firmware, system := stages[0], stages[3]
	m := newBooter(t, false, "10.72.0.21")
	m.subnet = `prefix: 10.72.0.0/24, pools: [10.72.0.100-10.72.0.100], `
	m.configure()
	m.ctl(0, "reservation", "add", "--address", m.address, "--circuit-id", "7031")
	m.gets(system)
	m.gets(firmware)
	got, _ := m.gets(system)
	wantMatch(t, "the system runs again", got, `has also got 10.72.0.100, as hw:.*--one-device`)

	m.c.Receive("n1", time.Now().Add(-time.Second), "10.72.0.1", admintest.Relayed(0x22, "10.72.0.1", "\x35\x01", "\x52\x01\x02p1"))
	wantMatch(t, "a new card at the port", m.ctl(0, "device", "02:67:00:00:00:22"), `booked for 02:67:00:00:00:21.*--one-device`)

	m.ctl(0, "lease", "delete", "10.72.0.100", "--force", "--yes")
	for i, relay := range []string{"10.72.0.1", "10.71.0.1"} {
		m.c.Receive("n1", time.Now(), relay, admintest.Relayed(0x21, relay, "\x35\x01", "\x52\x01\x02p"+"21"[i:i+1]))
		if got := m.ctl(0, "device", "02:67:00:00:00:21"); strings.Contains(got, "reserved address") {
			t.Errorf("at another place behind %s: got\n%s\nwant nothing about the reserved address", relay, got)
		}
	}
}

func TestDevice_NamesItsOwnLeaseInAFullPool(t *testing.T) {
	stages := stagesOf(false)
	m := newBooter(t, false, "10.72.0.100")
	m.subnet = `prefix: 10.72.0.0/24, pools: [10.72.0.100-10.72.0.100], `
	m.configure()
	m.gets(stages[2])
	got, _ := m.gets(stages[3])
	wantMatch(t, "the system", got, `10.72.0.100 is booked for id:ff00.*identity: \{match: mac\} in subnet 10.72.0.0/24`)
	m.identity = "match: mac"
	m.configure()
	m.boot(false)
}

// The operator learns of a value that a script refuses before the machine boots.
func TestDevice_NamesAValueThatAScriptRefuses(t *testing.T) {
	c, ctl := deviceCluster(t)
	configure(t, c, deviceSite+"next-server: node\nboot-scripts: {go.sh: \"echo '{{name}}'\"}")
	added := ctl(0, "reservation", "add", "--address", "10.71.0.5", "--hardware", "02:67:00:00:00:21", "--name", "Ann's")
	const want = `go.sh: the name would not stay text, because it contains .'.: remove`
	wantMatch(t, "device", ctl(0, "device", "10.71.0.5"), want)
	const named = `10.71.0.5 \("Ann's"\) cannot get the boot script ` + want
	wantMatch(t, "add", added, named)
	wantMatch(t, "update", ctl(0, "reservation", "update", "10.71.0.5", "--note", "spare"), named)
	wantMatch(t, "reserve", ctl(0, "device", "reserve", "10.71.0.5", "--label", "a=b"), named)
	wantMatch(t, "doctor", ctl(0, "doctor"), named)
	wantMatch(t, "alarms", ctl(0, "alarm", "list"), named)
	file := filepath.Join(t.TempDir(), "input")
	os.WriteFile(file, []byte("address,mac,name\n10.71.0.6,02:67:00:00:00:22,Bo's\n"), 0o600)
	wantMatch(t, "import", ctl(0, "import", "csv", file), `10.71.0.6 .* cannot get the boot script `+want)
	os.WriteFile(file, []byte(deviceSite+"next-server: node\nboot-scripts: {go.sh: \"logger '{{name}}'\"}"), 0o600)
	wantMatch(t, "diff", ctl(0, "config", "diff", file), named)
	wantMatch(t, "explain", ctl(1, "explain", "--hardware", "02:67:00:00:00:21", "--file", "go.sh"), want)
	ctl(0, "reservation", "update", "10.71.0.5", "--name", "Ann 1")
	wantMatch(t, "another name", ctl(0, "explain", "--hardware", "02:67:00:00:00:21", "--file", "go.sh"), "echo 'Ann 1'")
	if got := ctl(0, "alarm", "list"); strings.Contains(got, "boot script") {
		t.Errorf("after the correction: got\n%s\nwant no alarm about scripts", got)
	}
}

// The alarm reads only the records that have changed, so it must remember the others.
func TestAlarms_FollowEachRefusedValue(t *testing.T) {
	c, ctl := deviceCluster(t)
	const script = "next-server: node\nboot-scripts: {user-data: 'room: {{name}}'}"
	configure(t, c, deviceSite+script)
	after := func(want string, command ...string) {
		t.Helper()
		ctl(0, append([]string{"reservation"}, command...)...)
		named := regexp.MustCompile(`\("(.*?)"\) cannot get`).FindAllStringSubmatch(ctl(0, "alarm", "list"), -1)
		var got string
		for _, m := range named {
			got += m[1] + ";"
		}
		if got != want {
			t.Errorf("after %q: the alarm names %q, want %q", command, got, want)
		}
	}
	after("B #2;", "add", "--address", "10.71.0.6", "--hardware", "02:67:00:00:00:22", "--name", "B #2")
	after("B #2;", "add", "--address", "10.71.0.5", "--hardware", "02:67:00:00:00:21", "--name", "A 1")
	after("A #1;B #2;", "update", "10.71.0.5", "--name", "A #1")
	after("A #1;", "delete", "10.71.0.6", "--yes")
	configure(t, c, deviceSite+strings.Replace(script, "{{name}}", `"{{name}}"`, 1))
	after("", "update", "10.71.0.5", "--note", "spare")
}

func TestAlarms_SpareValuesThatReachNoScript(t *testing.T) {
	for why, more := range map[string]string{
		"no subnet boots":      "boot-scripts: {go.sh: 'echo {{name}}'}",
		"the label is missing": "next-server: node\nboot-scripts: {go.sh: 'echo {{name}} {{label.image}}'}",
	} {
		c, ctl := deviceCluster(t)
		configure(t, c, deviceSite+more)
		got := ctl(0, "reservation", "add", "--address", "10.71.0.5", "--hardware", "02:67:00:00:00:21", "--name", "R&D")
		got += ctl(0, "alarm", "list")
		if strings.Contains(got, "boot script") {
			t.Errorf("%s: got\n%s\nwant nothing about scripts", why, got)
		}
	}
}

// Without the card's address, only the DUIDs show that two stages belong to one reservation.
func TestDevice_NamesTheRelayAgentThatHidesTheCard(t *testing.T) {
	stages := stagesOf(true)
	m := newBooter(t, true, "2001:db8:72::21")
	m.card, m.subnet = "", `prefix: "2001:db8:72::/64", `
	m.configure()
	m.ctl(0, "reservation", "add", "--address", m.address, "--hardware", "02:67:00:00:00:21")
	m.gets(stages[1])
	byCard, _ := m.gets(stages[3])
	const want = `booked for duid:00010001320c8bef.*RFC 6939.*card-handover`
	wantMatch(t, "by DUID", m.ctl(0, "device", "duid:"+stages[3].id[8:]), want)
	wantMatch(t, "by card", byCard, want)
}
