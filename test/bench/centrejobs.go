package main

import (
	"context"
	"crypto/sha512"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"port67/internal/wallclock"
	"port67/test/lab"
)

// job is one row of the table of the data centre.
type job struct {
	name     string
	settings settings
	// run does the job once, and fails unless the result is right. prepare is not measured, and may be nil.
	prepare, run func(*centre, context.Context) error
	// step is the duration of one step, if the job consists of equal steps and takes seconds.
	step time.Duration

	runs    int  // in one measurement; 0: as many as begin within repeatFor
	mayGrow bool // the job is not about one machine or zone
	refusal bool // refusalMaxMs applies
	withCtl bool // the processor time of dhcpctl counts too
}

// jobs returns all jobs. The refusals come last, because a node that accepts their input may end.
// The card comes before without-quorum, because the end of that setting lets every reserved address wait.
func jobs() []job {
	scripts := settings{top: "boot-all-subnets: on\nboot-scripts:\n" +
		scriptEntry("user-data", installerScript()) + scriptEntry("vendor-data", vendorScript)}
	secondary := settings{top: "ddns: {domain: example.org, transfer: [10.67.0.100]}\n"}
	ownDomain := settings{top: secondary.top, last: ", ddns: {domain: " + rackDomain + "}"}
	brackets := strings.Repeat("[", 32<<10-32) + strings.Repeat("]", 32<<10-32)
	return []job{
		{name: "Kea's API finds a host by each of 3 keys", run: (*centre).findHost},
		{name: "Kea's API finds a lease by each of 4 keys", run: (*centre).findLease},
		{
			name: "the zone of one /24 is transferred", settings: secondary,
			prepare: (*centre).awaitNames, run: (*centre).transferRack,
		},
		{
			name: "20 new names, with a secondary server", settings: secondary,
			prepare: (*centre).awaitNames, run: (*centre).addNames, step: nameEvery,
		},
		{
			name: "name list searches for one name", settings: secondary,
			run: (*centre).searchName, mayGrow: true,
		},
		{
			name: "the forward zone of one rack is transferred", settings: ownDomain,
			prepare: (*centre).awaitNames, run: (*centre).transferDomain,
		},
		{
			name: "a card is replaced, with old-device-gone", run: (*centre).replaceCard, runs: 4,
			settings: settings{top: "identity: {old-device-gone: on}\n"},
		},
		{
			name: "one subnet with without-quorum changes", run: (*centre).changeRack, mayGrow: true,
			settings: settings{rack: ", without-quorum: {reservations: on, lease: 10m}"},
		},
		{
			name: "40 machines fetch a YAML script of 6 KiB", settings: scripts,
			prepare: (*centre).changePasswords, run: (*centre).fetchScripts, runs: 1,
		},
		{
			name: "a reservation changes among 60 password hashes", settings: scripts,
			prepare: (*centre).changePasswords, run: (*centre).changeName,
		},
		{
			name: "the same, and check cluster judges all pools", settings: scripts,
			prepare: (*centre).changePasswords, run: (*centre).changeAndCheck, mayGrow: true,
		},
		{
			name: "refusal of a label with nested merge keys", settings: scripts,
			prepare: (*centre).acceptLabel, run: (*centre).refuseLabel, refusal: true,
		},
		{
			name: "refusal of a script with nested merge keys", settings: scripts,
			run: refuseScript(mergeKeys()), mayGrow: true, refusal: true,
		},
		{
			name: "refusal of a script with 64 KiB of brackets", settings: scripts,
			run: refuseScript(brackets), mayGrow: true, refusal: true,
		},
	}
}

// expect returns an error unless an answer contains all parts.
func expect(answer string, parts ...string) error {
	for _, part := range parts {
		if !strings.Contains(answer, part) {
			return fmt.Errorf("the answer lacks %q: %.300s", part, answer)
		}
	}
	return nil
}

// rack returns another rack in each turn, from all parts of the data centre.
func (c *centre) rack() int { return c.turn * 37 % c.racks }

func (c *centre) findHost(ctx context.Context) error {
	m := inRack(c.rack(), reservedPerRack-1)
	return errors.Join(
		c.find(ctx, m, "reservation-get-by-address", `"ip-address": %q`, m.address),
		c.find(ctx, m, "reservation-get-by-id", `"identifier-type": "hw-address", "identifier": %q`, m.hardware),
		c.find(ctx, m, "reservation-get-by-hostname", `"hostname": %q`, m.name))
}

func (c *centre) findLease(ctx context.Context) error {
	m := inRack(c.rack(), leasesPerRack-1)
	return errors.Join(
		c.find(ctx, m, "lease4-get", `"ip-address": %q`, m.address),
		c.find(ctx, m, "lease4-get-by-hw-address", `"hw-address": %q`, m.hardware),
		c.find(ctx, m, "lease4-get-by-client-id", `"client-id": %q`, "01:"+m.hardware),
		c.find(ctx, m, "lease4-get-by-hostname", `"hostname": %q`, m.name))
}

// find sends a command of Kea whose answer must describe m. arguments has a verb for the key.
func (c *centre) find(ctx context.Context, m machine, command, arguments, key string) error {
	answer, err := c.kea(ctx, command, fmt.Sprintf(arguments, key))
	if err != nil {
		return err
	}
	return expect(answer, m.address, m.hardware, m.name)
}

// awaitNames waits until the node has opened its DNS port, and has indexed the names of its leases. It asks
// for a machine without a reservation, and avoids the last rack, which can have another domain.
func (c *centre) awaitNames(ctx context.Context) error {
	return lab.Poll(ctx, "a name", jobMax, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, time.Second) // A closed port does not refuse every query.
		defer cancel()
		return c.resolve(ctx, inRack(c.racks-2, leasesPerRack-1).name+".example.org.")
	})
}

func (c *centre) transferRack(ctx context.Context) error {
	rack := c.rack()
	return c.expectZone(ctx, fmt.Sprintf("%d.%d.16.in-addr.arpa.", rack&255, rack>>8), rack, "example.org")
}

// rackDomain is the domain that only the last rack has.
const rackDomain = "lab.example.org"

func (c *centre) transferDomain(ctx context.Context) error {
	return c.expectZone(ctx, rackDomain+".", c.racks-1, rackDomain)
}

// expectZone transfers a zone, which must have the names of all machines of a rack in a domain.
func (c *centre) expectZone(ctx context.Context, zone string, rack int, domain string) error {
	records, err := c.transfer(ctx, zone)
	if err != nil {
		return err
	}
	var names []string
	for i := range leasesPerRack {
		names = append(names, inRack(rack, i).name+"."+domain+".")
	}
	return expect(records, names...)
}

func (c *centre) searchName(ctx context.Context) error {
	m := inRack(c.rack(), leasesPerRack-1)
	list, err := c.ctl(ctx, "name", "list", "--search", m.name)
	return errors.Join(err, expect(list, m.name+".example.org", m.address))
}

// nameEvery is the time between two new names. It is so long that the node notices each name separately.
const nameEvery = 250 * time.Millisecond

// addNames binds clients with host names.
func (c *centre) addNames(ctx context.Context) error {
	const count, rate = 20, int(time.Second / nameEvery)
	notices := c.notices.Load()
	relay := *c.testbed
	relay.addr = netip.MustParseAddr("10.67.2.200") // The other clients occupy the port of the first address.
	clients, err := openCrowd(&relay)
	if err != nil {
		return err
	}
	named := dialect4{relay: relay.addr, run: byte(runs), named: true}
	clients.dialect = named
	if err := errors.Join(clients.run(ctx, count, rate, 0), ctx.Err()); err != nil {
		return err
	}
	if err := c.resolve(ctx, named.hostname(count-1)+".example.org."); err != nil {
		return err
	}
	return lab.Poll(ctx, "a NOTIFY", jobMax, func(context.Context) error {
		if c.notices.Load() == notices {
			return errors.New("the secondary server has received none")
		}
		return nil
	})
}

// changeRack changes without-quorum.lease of the first rack.
func (c *centre) changeRack(ctx context.Context) error {
	lease := fmt.Sprintf("lease: %ds", 300+c.turn%300)
	if err := c.apply(ctx, strings.Replace(c.config(c.settings), "lease: 10m", lease, 1)); err != nil {
		return err
	}
	active, err := c.ctl(ctx, "config", "show")
	if err != nil {
		return err
	}
	return expect(active, lease)
}

// replaceCard gives a reservation to another card, and waits until the leader has deleted the old lease.
func (c *centre) replaceCard(ctx context.Context) error {
	const sweeps = 600 * time.Millisecond // The leader looks four times per second, and again after a deletion.
	m := inRack(c.replaced/reservedPerRack, c.replaced%reservedPerRack)
	c.replaced++
	card := "0e" + m.hardware[2:]
	if _, err := c.ctl(ctx, "reservation", "update", m.address, "--hardware", card, "--yes"); err != nil {
		return err
	}
	wallclock.Sleep(ctx, sweeps)
	return lab.Poll(ctx, "the deletion of the old lease", jobMax, func(ctx context.Context) error {
		answer, err := c.kea(ctx, "lease4-get", fmt.Sprintf(`"ip-address": %q`, m.address))
		return errors.Join(err, expect(answer, "Lease not found"))
	})
}

// installerScript returns an answer file for Ubuntu's installer.
func installerScript() string {
	text := `#cloud-config
autoinstall:
  version: 1
  identity:
    hostname: {{hostname}}
    realname: "{{name}}"
    username: {{label.user}}
    password: "{{label.password}}"
  locale: {{label.locale}}
  apt:
    proxy: {{label.proxy}}
  storage:
    config:
      - {id: system, type: disk, ptable: gpt, path: {{label.disk}}}
`
	for i := 1; len(text) < 6<<10; i++ {
		text += fmt.Sprintf("      - id: part-%[1]d\n        type: partition\n        device: system\n"+
			"        number: %[1]d\n        size: %[1]dG\n", i)
	}
	return text
}

const vendorScript = "#cloud-config\nhostname: {{hostname}}\nsite: {{label.site}}\n"

// scriptEntry returns a script as an entry of boot-scripts.
func scriptEntry(name, text string) string {
	return "  " + name + ": |\n    " + strings.ReplaceAll(strings.TrimSpace(text), "\n", "\n    ") + "\n"
}

// password returns the current password hash of an installer.
func (c *centre) password(m machine) string {
	sum := sha512.Sum512([]byte(c.secret + m.name))
	text := strings.ReplaceAll(base64.RawStdEncoding.EncodeToString(sum[:]), "+", ".")
	return "$6$" + text[:16] + "$" + text
}

// changePasswords gives each installer a new hash, so that no fetch repeats an earlier fetch.
func (c *centre) changePasswords(ctx context.Context) error {
	c.secret = fmt.Sprint(c.turn)
	rows := "address,hardware,hostname,name,password,disk,user,locale,proxy\n"
	for i := range installers {
		m := installer(i)
		disk := "/dev/nvme0n1"
		if i == faultyInstaller {
			disk = "disk #2"
		}
		rows += fmt.Sprintf("%s,%s,%s,Server %d,%s,%s,ops,en_GB.UTF-8,http://proxy.example.org:3128\n",
			m.address, m.hardware, m.name, i, c.password(m), disk)
	}
	if _, err := c.ctlWithFile(ctx, rows, "import", "csv", "--apply", "--yes"); err != nil {
		return err
	}
	_, err := c.ctl(ctx, "status") // The node checks the new values now, and not during the job.
	return err
}

// fetchScripts lets all machines fetch their scripts at the same time.
func (c *centre) fetchScripts(ctx context.Context) error {
	var all errgroup.Group
	for i := range 40 {
		all.Go(func() error {
			m := installer(i)
			_, script, err := c.fetch(ctx, m, "user-data")
			if err != nil {
				return err
			}
			return expect(script, "hostname: "+m.name+"\n", c.password(m), "id: part-50\n")
		})
	}
	return all.Wait()
}

// changeName changes a value that the script uses, and fetches the script with that value.
func (c *centre) changeName(ctx context.Context) error {
	name := fmt.Sprint("Spare ", c.turn)
	if _, err := c.ctl(ctx, "reservation", "update", installer(0).address, "--name", name); err != nil {
		return err
	}
	_, script, err := c.fetch(ctx, installer(0), "user-data")
	return errors.Join(err, expect(script, name))
}

// changeAndCheck is changeName, followed by the check that must warn of faultyInstaller.
func (c *centre) changeAndCheck(ctx context.Context) error {
	if err := c.changeName(ctx); err != nil {
		return err
	}
	verdict, err := c.ctl(ctx, "check", "cluster")
	if _, warns := errors.AsType[*lab.CtlError](err); !warns {
		return errors.Join(errors.New("check cluster has not warned"), err)
	}
	return expect(verdict, "WARNING", "cannot get the boot script")
}

// mergeKeys returns a YAML mapping of 1 KiB, in which each value merges the previous value four times.
func mergeKeys() string {
	text := "{m0: &m0 {size: 1}"
	for i := 1; len(text) < 1<<10; i++ {
		text += fmt.Sprintf(", m%d: &m%[1]d {<<: [*m%d, *m%[2]d, *m%[2]d, *m%[2]d]}", i, i-1)
	}
	return text + "}"
}

// fetchWithLabel stores a label of vendorScript, and returns the HTTP status with which its machine gets the
// script.
func (c *centre) fetchWithLabel(ctx context.Context, value string) (int, error) {
	m := installer(faultyInstaller)
	label := fmt.Sprintf(`"site=[%d, %s]"`, c.turn, value)
	if _, err := c.ctl(ctx, "reservation", "update", m.address, "--label", label, "--yes"); err != nil {
		return 0, err
	}
	status, _, err := c.fetch(ctx, m, "vendor-data")
	return status, err
}

// acceptLabel shows that refuseLabel has no other reason than the merge keys.
func (c *centre) acceptLabel(ctx context.Context) error {
	status, err := c.fetchWithLabel(ctx, "{m0: {size: 1}}")
	if err == nil && status != http.StatusOK {
		return fmt.Errorf("HTTP status %d with a harmless label, want the script", status)
	}
	return err
}

func (c *centre) refuseLabel(ctx context.Context) error {
	status, err := c.fetchWithLabel(ctx, mergeKeys())
	if err == nil && status < http.StatusBadRequest {
		return fmt.Errorf("HTTP status %d, want a refusal", status)
	}
	return err
}

// refuseScript returns a job in which config apply must refuse a script with a value, and name the script.
func refuseScript(value string) func(*centre, context.Context) error {
	return func(c *centre, ctx context.Context) error {
		script := scriptEntry("excess.yaml", fmt.Sprintf("a: {{hostname}}\nb: %d\nc: %s", c.turn, value))
		err := c.apply(ctx, c.config(c.settings)+script)
		if refusal, is := errors.AsType[*lab.CtlError](err); is {
			return expect(refusal.Text, "excess.yaml")
		}
		return errors.Join(errors.New("config apply has not refused the script"), err)
	}
}
