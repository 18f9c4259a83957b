//go:build linux

package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"port67/server/admin/admintest"
	"port67/storage"
	"port67/storage/lease"
)

func wantNoMatch(t *testing.T, what, got, pattern string) {
	t.Helper()
	if regexp.MustCompile(pattern).MatchString(got) {
		t.Errorf("%s: got\n%s\nwant no %s", what, got, pattern)
	}
}

// officeCard is the hardware address of the device of officeDevice.
const officeCard = "02:67:00:00:00:30"

// officeDevice is deviceCluster with a device that has sent a name, and has got 10.71.0.10.
func officeDevice(t *testing.T, name string) (*admintest.Cluster, func(code int, args ...string) string) {
	c, ctl := deviceCluster(t)
	c.Receive("n1", time.Now(), "10.71.0.1", admintest.Relayed(0x30, "10.71.0.1", "\x35\x03",
		"\x32\x0a\x47\x00\x0a", "\x36\x0a\x43\x00\x02", "\x0c"+name))
	return c, ctl
}

// configFile returns the name of a new file with a text.
func configFile(t *testing.T, text string) string {
	name := filepath.Join(t.TempDir(), "dhcp.yaml")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// followAdvice runs the command that the group of pattern finds in output.
func followAdvice(t *testing.T, ctl func(code int, args ...string) string, output, pattern string) {
	t.Helper()
	m := regexp.MustCompile(pattern).FindStringSubmatch(output)
	if m == nil {
		t.Fatalf("got\n%s\nwant %s", output, pattern)
	}
	ctl(0, append(strings.Fields(m[1]), "--yes")...)
}

func TestStatement_AfterAForcedDeletion(t *testing.T) {
	_, ctl := officeDevice(t, "desk")
	ctl(0, "lease", "delete", "10.71.0.10", "--force", "--yes")
	for _, verb := range []string{"show", "reserve", "release", "delete"} {
		wantNoMatch(t, verb, ctl(1, "lease", verb, "10.71.0.10"), `has had this address(:|\n)`)
	}
	wantMatch(t, "device", ctl(0, "device", officeCard), `may use 10.71.0.10 until it renews`)
}

func TestStatement_QuarantineByAnOperator(t *testing.T) {
	c, ctl := officeDevice(t, "desk")
	ctl(0, "reservation", "add", "--address", "10.71.0.10", "--hardware", officeCard)
	ctl(0, "reservation", "add", "--address", "10.71.0.11", "--hardware", "02:67:00:00:00:31")
	c.Advance(time.Second)
	ctl(0, "lease", "quarantine", "10.71.0.10")
	ctl(0, "lease", "quarantine", "10.71.0.11")
	c.Advance(time.Second)
	const blame = `device declined|found it in use|: in use by another|find the other device|lease ended`
	page := ctl(0, "device", officeCard)
	wantMatch(t, "device", page, `An operator has quarantined 10.71.0.10`)
	wantNoMatch(t, "device", page, blame)
	wantNoMatch(t, "alarms", ctl(0, "alarm", "list", "-o", "wide"), blame)
	wantMatch(t, "subnet", ctl(0, "subnet", "show", "office", "-o", "json"),
		`10.71.0.11, which is reserved.*: an operator has quarantined it`)
	followAdvice(t, ctl, page, `dhcpctl (lease clear-declined 10.71.0.10)\.`)
	wantNoMatch(t, "device", ctl(0, "device", officeCard), `quarantined 10.71.0.10`)
}

func TestStatement_BlockedDeviceAfterItsLease(t *testing.T) {
	c, ctl := officeDevice(t, "desk")
	ctl(0, "block", "add", officeCard, "--yes")
	c.Receive("n1", time.Now(), "10.71.0.1", admintest.Relayed(0x30, "10.71.0.1", "\x35\x01"))
	wantMatch(t, "during the lease", ctl(0, "device", "list", "--search", officeCard), `with address`)
	c.Advance(61 * time.Minute)
	wantMatch(t, "the booking", ctl(0, "lease", "show", "10.71.0.10"), `status +bound`)
	wantMatch(t, "after the lease", ctl(0, "device", "list", "--search", officeCard), `inactive`)
	wantMatch(t, "block", ctl(0, "block", "add", officeCard, "--dry-run"), `has no running lease`)
	explained := ctl(0, "explain", "--hardware", officeCard)
	wantMatch(t, "explain", explained, `^Asked .*the device is blocked\n(?s:.*)filtered: The device is blocked.`)
	followAdvice(t, ctl, explained, `dhcpctl (block delete \S+)`)
	wantMatch(t, "explain", ctl(0, "explain", "--hardware", officeCard), `outcome +offered`)
}

func TestStatement_AnEndInThePast(t *testing.T) {
	c, ctl := officeDevice(t, "desk")
	var now lease.Instant
	c.Read(func(v storage.View) { now = v.Clock() })
	c.Stand(time.Since(c.Wall(now)) - 61*time.Minute) // The lease began 61 minutes ago.
	c.ForgetClients("n1")
	wantMatch(t, "device", ctl(0, "device", officeCard), `address +10.71.0.10, lease ended 2`)
}

func TestStatement_ExcludedRange(t *testing.T) {
	_, ctl := officeDevice(t, "desk")
	text := strings.Replace(deviceSite, "name: office,", "name: office, exclude: [10.71.0.10-10.71.0.19],", 1)
	preview := ctl(0, "config", "diff", configFile(t, text))
	wantMatch(t, "preview", preview, `: it is excluded\n(?s:.*)cause: +The address is excluded`)
	wantNoMatch(t, "preview", preview, `no pool|Enlarge`)
}

func TestStatement_SearchByCircuitID(t *testing.T) {
	_, ctl := deviceCluster(t)
	ctl(0, "reservation", "add", "--address", "10.71.0.5", "--circuit-id", "text:Gi1/0/7")
	wantMatch(t, "reservations", ctl(0, "reservation", "list", "--search", "gi1/0/7"), `10.71.0.5`)
	wantMatch(t, "devices", ctl(0, "device", "list", "--search", "Gi1/0"), `10.71.0.5`)
	ctl(0, "reservation", "add", "--address", "10.71.0.6", "--circuit-id", "text:Gi1/0/70")
	page := ctl(0, "device", "Gi1/0/7")
	wantMatch(t, "device", page, `10.71.0.5`)
	wantNoMatch(t, "device", page, `10.71.0.6`)
}

func TestStatement_AuditFilters(t *testing.T) {
	_, ctl := officeDevice(t, "desk")
	ctl(0, "lease", "release", "10.71.0.10")
	ctl(0, "config", "apply", "--yes", configFile(t, strings.Replace(deviceSite, "office,", "office, lease: 2h,", 1)))
	ctl(0, "reservation", "add", "--address", "10.70.0.5", "--hardware", "02:67:00:00:00:31")
	user := regexp.MustCompile(`(\S+) via socket`).FindStringSubmatch(ctl(0, "audit", "list"))[1]
	wantMatch(t, "user", ctl(0, "audit", "list", "--user", user), `ReleaseLease`)
	wantNoMatch(t, "a part of the user", ctl(0, "audit", "list", "--user", user[1:]), `ReleaseLease`)
	found := ctl(0, "audit", "list", "--search", "Office")
	wantMatch(t, "subnet", found, `(?s)ApplyConfig.*ReleaseLease`)
	wantNoMatch(t, "subnet", found, `10.70.0.5`)
}

func TestStatement_TokensFollowTheirAccount(t *testing.T) {
	_, ctl := deviceCluster(t)
	ctl(0, "user", "add", "robot", "--role", "editor", "--no-password")
	ctl(0, "user", "token", "add", "robot")
	ctl(0, "user", "update", "robot", "--role", "viewer")
	wantMatch(t, "lowered", ctl(0, "user", "token", "list", "robot"), `robot +viewer `)
	wantMatch(t, "JSON", ctl(0, "user", "token", "list", "robot", "-o", "json"), `"role": +"ROLE_EDITOR"`)
	ctl(0, "user", "update", "robot", "--disabled")
	wantMatch(t, "disabled", ctl(0, "user", "token", "list", "robot"), `robot +disabled `)
}

func TestStatement_UnclosedQuote(t *testing.T) {
	_, ctl := deviceCluster(t)
	const start = "subnets:\n  - prefix: 10.71.0.0/24\n    name: "
	const next = "\n  - prefix: 10.72.0.0/24\n    note: "
	for text, want := range map[string]string{
		start + `"Phones` + next + `"a b"`:        `:3:11: .*quote`,
		start + `'Phones` + next + `'a b'`:        `:3:11: .*quote`,
		start + `"Phones` + next + `a`:            `:3:11: .*quote`,
		start + "\"a\n      b\"" + next + `a: b:`: `:6:\d+: `,
	} {
		wantMatch(t, text, ctl(1, "config", "validate", configFile(t, text+"\n")), want)
	}
}

func TestStatement_PoolsAndClassesOfASubnet(t *testing.T) {
	_, ctl := deviceCluster(t)
	ctl(0, "config", "apply", "--yes", configFile(t, `
options: {domain-name-servers: [10.67.0.53]}
by-class: [{classes: [pxe], lease: 7m, next-server: 10.67.0.68}]
classes: [{name: toys, test: 'pkt.option(60) == "toy"', options: {ntp-servers: 10.67.0.123}}]
subnets:
  - {prefix: 10.67.0.0/16}
  - prefix: 10.71.0.0/24
    next-server: 10.67.0.69
    options: {boot-file-name: [{classes: [pxe], value: a.efi}]}
    pools:
      - {range: 10.71.0.10-10.71.0.19, options: {domain-name-servers: [10.71.0.53]}}
      - {range: 10.71.0.20-10.71.0.29, until: 2020-01-01T00:00:00Z}
`))
	page := ctl(0, "subnet", "show", "10.71.0.0/24")
	for _, want := range []string{
		`\nclosed +pool 10.71.0.20-10.71.0.29 has been closed since 2020`,
		`\noverride +pool 10.71.0.10-10.71.0.19: domain-name-servers 10.71.0.53\n`,
		`\noverride +global, for pxe: lease.default 7m\n`,
		`\noverride +subnet 10.71.0.0/24, for pxe: boot-file-name a.efi\n`,
		`\noverride +class toys: ntp-servers 10.67.0.123\n`,
	} {
		wantMatch(t, "subnet", page, want)
	}
	wantNoMatch(t, "subnet", page, `closed +pool 10.71.0.10|10.67.0.68`)
}

func TestStatement_ReserveKeepsTheSentName(t *testing.T) {
	for name, want := range map[string]string{"打印机": "-", "desk": "desk"} {
		_, ctl := officeDevice(t, name)
		ctl(0, "lease", "reserve", "10.71.0.10")
		wantMatch(t, "reservation", ctl(0, "reservation", "list"), officeCard+` +`+want+` `)
		wantMatch(t, "device", ctl(0, "device", "list", "--search", officeCard), `\n`+name+` `)
	}
}

func TestStatement_BroadcastIsNoDevice(t *testing.T) {
	_, ctl := deviceCluster(t)
	got := ctl(1, "reservation", "add", "--address", "10.71.0.5", "--hardware", "ff:ff:ff:ff:ff:ff")
	wantMatch(t, "add", got, `broadcast address`)
}

func TestStatement_ErrorsHideAURL(t *testing.T) {
	_, ctl := deviceCluster(t)
	for _, receiver := range []string{
		`{name: a, url: "ftp://example.org/SECRET"}`, `{name: a, url: "example.org/SECRET"}`,
		`{name: a, url: "https://example.org/SECRET x"}`, `{name: a, url: "tcp://example.org/SECRET"}`,
		`{name: a, syslog: "https://example.org/SECRET"}`, `{name: a, url: "https://u:SECRET/x@example.org"}`,
		`{name: a, url: "https://example.org\\SECRET"}`, `{name: a, url: ["https://example.org/SECRET"]}`,
		`https://example.org/SECRET`,
	} {
		for _, key := range []string{"event-receivers", "reservation-sources"} {
			got := ctl(1, "config", "validate", configFile(t, key+":\n  - "+receiver+"\n"))
			wantNoMatch(t, receiver, got, `(?i)SECRET`)
		}
	}
}

func TestStatement_LongNumbersKeepTheirColumn(t *testing.T) {
	c, ctl := officeDevice(t, "desk")
	ctl(0, "lease", "release", "10.71.0.10")
	c.Restore()
	ctl(0, "config", "apply", "--yes", configFile(t, deviceSite+"lease: 2h\n"))
	wantMatch(t, "audit", ctl(0, "audit", "list"), `^NUMBER +TIME(?s:.*)\n\d{10}  2(?s:.*)\n1 {11}2`)
	wantMatch(t, "history", ctl(0, "config", "history"), `^REVISION +TIME.*\n\d{10}  2.*\n2 {11}2`)
}
