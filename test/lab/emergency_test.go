//go:build lab

package lab

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"port67/cluster/logcodec"
	"port67/ops/load"
)

const addReservation = "dhcpctl reservation add --address 10.67.0.77 --hardware 02:67:00:00:05:09"

// holders returns the hardware address of each lease that node i knows.
func (r *rig) holders(i int) map[string]string {
	r.t.Helper()
	all := map[string]string{}
	for addr, l := range r.leases(i) {
		all[addr] = l.Hardware
	}
	return all
}

// stillHas checks that node i has the leases, the reservation and the configuration from before an emergency.
func (r *rig) stillHas(i int, before map[string]string) {
	r.t.Helper()
	now := r.holders(i)
	missing := maps.Clone(before)
	maps.DeleteFunc(missing, func(addr, client string) bool { return now[addr] == client })
	if len(before) == 0 || len(missing) > 0 {
		r.t.Errorf("n%d lacks %d of %d leases: %v", i, len(missing), len(before), missing)
	}
	r.at(i).sees("dhcpctl reservation list", `10\.67\.0\.77`)
	r.at(i).sees("dhcpctl config show", `10\.70\.1\.0-10\.70\.255\.250`)
}

// claims returns the lease that each client believes to have.
func (r *rig) claims() map[string]load.Claim {
	all := map[string]load.Claim{}
	for _, c := range r.load.Checker().Held(r.load.Now()) {
		all[c.Client] = c
	}
	return all
}

// renewAll waits until every client has extended the lease that it had before. The clients send their request
// every ten seconds, because by themselves they would repeat it only after many minutes.
func (r *rig) renewAll(crowd *load.Crowd, before map[string]load.Claim) {
	r.t.Helper()
	var due time.Duration
	r.must(Poll(r.t.Context(), "every client renews", 2*time.Minute, func(context.Context) error {
		if now := r.load.Now(); now >= due {
			crowd.Renew(200)
			due = now + 10*time.Second
		}
		now := r.claims()
		for client, c := range before {
			if now[client].Until <= c.Until {
				return fmt.Errorf("%s has not renewed %v", client, c.Addr)
			}
		}
		return nil
	}))
}

// TestEmergency_PowerCut is the drill: three nodes lose power while clients come, and only one
// machine starts. The cluster is too young for a snapshot. The operator types what the survivor prints, and no
// client loses its address.
//
//lab:quick
func TestEmergency_PowerCut(t *testing.T) {
	r := newRig(t, Options{}, load.Options{NoUnicast: true, Relays: []load.Relay{via("10.70.0.1", 1, 2, 3)}})
	n1, n2, n3 := r.at(1), r.at(2), r.at(3)
	n1.types(addReservation)
	crowd := r.load.Add(load.Group{Clients: 1000, Rate: 50})
	r.bound(crowd, 150)
	onDisk := r.holders(2)
	r.must(errors.Join(n2.node.Kill(), n1.node.Kill(), n3.node.Kill(), os.RemoveAll(n1.node.Data())))

	r.must(n2.node.Start())
	command := n2.sees("dhcpctl status", takeOverAdvice)
	n2.finds(n2.page("take-over"), `^(`+command+`)\n`)
	n2.admitsItsUnappliedLog(command)
	before := r.claims()
	said := n2.types(command)
	r.stillHas(2, onDisk)
	if _, err := n2.try(command + " --yes"); err == nil {
		t.Errorf("%s succeeds a second time", command)
	}
	n2.types(n2.finds(said, `as root on a node, run (.*)`))

	// The machine of n3 starts again, and n1 is replaced.
	n3.rejoinsByItself(2)
	r.renewAll(crowd, before)
	n2.types("dhcpctl cluster remove n1")
	n1.joins(n2.types("dhcpctl cluster token"))
	for _, o := range []operator{n2, n3} {
		o.sees("dhcpctl events --after 0 --kind lease --count 1", `lease +10\.70\.`)
	}

	// The host of the clients has all addresses of the pool, and must not answer probes for free ones.
	_, err := r.host.Exec(t.Context(), "sh", "-c", "echo 1 >/proc/sys/net/ipv4/icmp_echo_ignore_all")
	r.must(err)
	end := n2.finds(said, `if new devices cannot wait, run (.*)`)
	n2.sees("dhcpctl doctor", `cannot wait: `+regexp.QuoteMeta(end)+`\n`)
	n2.sees(showFile(t, "docs/operations/emergency.md"), regexp.QuoteMeta(end))
	n2.types(end)
	n2.sees("dhcpctl doctor", `is probed.*\n.*→ no action is needed`)
	r.bound(r.load.Add(load.Group{Clients: 20, Rate: 20}), 20)
	after := r.claims()
	for client, c := range before {
		if after[client].Addr != c.Addr {
			t.Errorf("%s had %v, and has %v", client, c.Addr, after[client].Addr)
		}
	}
	r.stillHas(3, onDisk)
	t.Logf("FIGURE %d clients have compared their addresses before and after the power cut", len(before))
}

// admitsItsUnappliedLog checks a node that has restarted without a quorum: it names the same command everywhere,
// never claims that there is no configuration, and creates no backup.
func (o operator) admitsItsUnappliedLog(command string) {
	o.t.Helper()
	ready, _ := o.node.get(o.t.Context(), o.node.MetricsURL()+"/readyz") // The node is not ready.
	outputs := map[string]string{"/readyz": ready}
	for _, line := range []string{
		"dhcpctl cluster status", "dhcpctl doctor", "dhcpctl config show --stale", "dhcpctl config history --stale",
		"dhcpctl lease list --stale", "dhcpctl reservation list --stale",
		"dhcpctl explain --hardware 02:67:00:00:00:09 --link 10.70.0.0/16",
		"echo secret >key; dhcpctl backup create stale.backup --stale --passphrase-file key",
	} {
		outputs[line], _ = o.try(line)
		if !strings.Contains(outputs[line], command) {
			o.t.Errorf("%s does not name the command:\n%s", line, outputs[line])
		}
	}
	outputs["subnet list"], _ = o.try("dhcpctl subnet list --stale")
	for line, out := range outputs {
		if strings.Contains(out, "no configuration") || strings.Contains(out, "config apply") {
			o.t.Errorf("%s advises a new configuration:\n%s", line, out)
		}
	}
	if _, err := os.Stat(filepath.Join(o.node.Dir, "stale.backup")); err == nil {
		o.t.Error("the node has created a backup without its log")
	}
	if out := outputs["dhcpctl doctor"]; strings.Contains(out, "finalize") || strings.Contains(out, "add a subnet") {
		o.t.Errorf("doctor gives advice about the empty state:\n%s", out)
	}
	o.sees("dhcpctl doctor", `cannot apply its log(?s:.*)still on the disk`)
}

// TestEmergency_OneClusterManyFaults follows the advice for faults that cost no data, one after the other.
//
//lab:long
func TestEmergency_OneClusterManyFaults(t *testing.T) {
	r := newRig(t, Options{Nodes: 4, Members: 3, Build: []string{"-tags", "faults,grpcnotrace"}},
		load.Options{Relays: []load.Relay{via("10.70.0.1", 1, 2, 3)}})
	n1, n2, n3, n4 := r.at(1), r.at(2), r.at(3), r.at(4)
	n1.types(addReservation)
	r.holding(r.load.Add(load.Group{Clients: 30, Rate: 100}), 30)
	before := r.holders(1)

	t.Log("The wrong configuration was applied.")
	n1.types("echo 'subnets: [{prefix: 10.67.0.0/16}]' >wrong.yaml\ndhcpctl config apply wrong.yaml --yes")
	n1.types(n1.page("dhcpctl config rollback"))
	r.stillHas(1, before)

	t.Log("A node was left drained.")
	n1.types("dhcpctl node drain n2")
	undrain := n2.sees(readyz, `; (dhcpctl node undrain.*) gives`)
	n1.sees("dhcpctl doctor", `n2 is drained: unless it is restarting, run `+undrain+`, `)
	n1.types(undrain)
	r.must(r.WaitVoters(t.Context(), 1, 3))

	t.Log("Two nodes are down, and one of them starts again.")
	r.must(errors.Join(n2.node.Kill(), n3.node.Kill()))
	n1.sees("dhcpctl doctor", `start n\d and n\d, or repair the network`)
	start := n3.sees("dhcpctl doctor", `start port67d: (systemctl start port67)`)
	if page := n3.page("^systemctl start"); page != start+"\n" {
		t.Errorf("doctor says %q, and the page %q", start, page)
	}
	n3.types(start)
	r.stillHas(3, before)

	t.Log("A node is removed as lost, comes back, and is replaced.")
	remove := n1.sees("dhcpctl doctor", `if the node is permanently lost: (dhcpctl cluster remove n2)`)
	page := strings.ReplaceAll(n1.blockOf("install.md", "cluster remove n3"), "n3", "n2")
	if !strings.Contains(page, remove) {
		t.Errorf("doctor says %q, and the page %q", remove, page)
	}
	r.must(r.WaitVoters(t.Context(), 1, 2))
	token := n1.types(remove + "\ndhcpctl cluster token\n")
	r.must(n2.node.Start())
	r.removed(2)
	n2.moveDataAside()
	n2.joins(token)
	r.stillHas(2, before)

	t.Log("A node is cloned.")
	r.must(r.WaitVoters(t.Context(), 1, 3))
	r.must(n3.node.Kill())
	r.must(os.CopyFS(n4.node.Data(), os.DirFS(n3.node.Data())))
	n3.types(start)
	r.holding(r.load.Add(load.Group{Clients: 5}), 5)
	r.steady(1)
	r.must(n4.node.Start())
	n4.sees("cat log", "empty the folder here, and join as a separate node")
	_ = n4.node.Wait(t.Context()) // The clone ends with the error that the log has.
	n4.moveDataAside()

	t.Log("The clone tries to join with a token that is used up, and with one that is not a token.")
	again := n4.sees(indented(token, 2), "already used or expired; create a new one with `(.*)`")
	n4.sees("port67d join --token secret "+n1.node.Addr+":6701", "use the token that `"+again+"` prints")

	t.Log("All clocks are two years behind, so the new node gets a certificate that has expired.")
	r.setClocks(-2 * 365 * 24 * time.Hour)
	n4.joins(n1.types(again))
	r.stillHas(4, before)
	n4.repairsItsCertificate(n1)
	r.stillHas(4, before)
	r.stillHas(3, before)
}

// TestEmergency_MemoryErrors changes a log entry of one node: first after the entry got its checksum, then
// before, so that the states of the nodes differ.
func TestEmergency_MemoryErrors(t *testing.T) {
	r := newRig(t, Options{}, load.Options{Relays: []load.Relay{via("10.70.0.1", 1, 2, 3)}})
	healthy, wrong := r.at(r.leader()), r.at(r.follower())
	healthy.types(addReservation + " --hostname printer-a")
	r.holding(r.load.Add(load.Group{Clients: 10}), 10)
	before := r.holders(wrong.node.Index)
	alter := func(change func([]byte) ([]byte, error)) {
		r.must(wrong.node.Kill())
		r.must(alterLog(wrong.node.Data(), "printer-a", change))
		r.must(wrong.node.Start())
	}
	const remedy = `.*run (dhcpctl cluster remove \w+) and then dhcpctl cluster token`
	replace := func(remove string) {
		t.Helper()
		token := healthy.types(remove + "\ndhcpctl cluster token")
		_ = wrong.node.Kill() // The node may have ended by itself.
		r.must(os.RemoveAll(wrong.node.Data() + ".aside"))
		wrong.moveDataAside()
		wrong.joins(token)
		r.stillHas(wrong.node.Index, before)
		wrong.sees("dhcpctl reservation list", "printer-a")
		r.must(r.WaitVoters(t.Context(), healthy.node.Index, 3))
	}

	alter(func(b []byte) ([]byte, error) {
		return bytes.ReplaceAll(b, []byte("printer-a"), []byte("printer-b")), nil
	})
	replace(wrong.sees("cat log", `checksum`+remedy))

	alter(func(b []byte) ([]byte, error) {
		entry, err := logcodec.Decode(b)
		if err != nil {
			return nil, err
		}
		entry.Commands = nil
		return logcodec.Encode(entry)
	})
	r.load.Add(load.Group{Clients: 120, Rate: 1}) // Nodes compare their states only while the log grows.
	replace(healthy.sees("dhcpctl doctor", `differs`+remedy))
	r.steady(healthy.node.Index)
}

// TestEmergency_LostDataFolders follows the alarm about a data folder that is moved, then about one that is
// emptied, and then about all three.
func TestEmergency_LostDataFolders(t *testing.T) {
	r := newRig(t, Options{}, load.Options{Relays: []load.Relay{via("10.70.0.1", 1, 2, 3)}})
	n1, n2, n3 := r.at(1), r.at(2), r.at(3)
	n1.types(addReservation)
	r.holding(r.load.Add(load.Group{Clients: 10}), 10)
	before := r.holders(1)
	const empty, passphrase = "find data -mindepth 1 -delete", "echo a long passphrase >secret\n"

	t.Log("A folder is moved, and moved back.")
	n2.types("mv data moved")
	n1.sees("dhcpctl check cluster", `CRITICAL.*data folder.* n2`)
	n2.types("mv moved data")
	n1.sees("dhcpctl check cluster", `^[A-Z ]*OK`)

	t.Log("The folder of the leader is emptied.")
	if r.leader() != 2 {
		n1.types("dhcpctl cluster transfer n2")
	}
	n2.types(empty)
	advice := n1.sees("dhcpctl doctor", `→ (do not stop the node.*)`)
	backup := n1.finds(advice, `(dhcpctl backup create .*?) \(`)
	if page := n1.page("dhcpctl backup create"); page != backup+"\n" {
		t.Errorf("doctor says %q, and the page %q", backup, page)
	}
	n2.types(passphrase + backup)
	n1.types("dhcpctl cluster transfer n1")
	token := n1.types(n1.finds(advice, `(dhcpctl cluster remove n2)`) + "\ndhcpctl cluster token")
	_ = n2.node.Kill() // The node may have ended by itself.
	n2.moveDataAside()
	n2.joins(token)
	r.stillHas(2, before)
	r.must(r.WaitVoters(t.Context(), 1, 3))
	r.must(os.RemoveAll(n2.node.Data() + ".aside"))

	t.Log("The folders of all nodes are emptied.")
	all := []operator{n1, n2, n3}
	for _, o := range all {
		o.types(empty)
	}
	restore := n1.sees("dhcpctl doctor", `(port67d init --restore .*?) on one`)
	n1.types(passphrase + backup)
	for _, o := range all {
		o.types("systemctl stop port67")
		o.moveDataAside()
	}
	n1.types(restore + "\nsystemctl start port67")
	n2.joins(n1.types("dhcpctl cluster token"))
	r.stillHas(2, before)
}

// TestEmergency_SingleNode follows the advice on a node that is alone, from its first start to a damaged disk.
func TestEmergency_SingleNode(t *testing.T) {
	r := newRig(t, Options{Nodes: 1, Members: -1}, load.Options{Relays: []load.Relay{via("10.70.0.1", 1)}})
	r.must(r.build(t.Context()))
	o := r.at(1)

	t.Log("The cluster has no configuration.")
	start, _, _ := strings.Cut(indented(o.types("port67d init"), 2), "\n")
	o.types(start)
	r.must(os.WriteFile(filepath.Join(o.node.Dir, "FILE"), []byte(singleConfig), 0o600))
	apply := o.sees("dhcpctl doctor", `→ (dhcpctl config apply FILE)`)
	o.sees("dhcpctl cluster status", "none yet: "+apply)
	o.sees(readyz, "apply one with "+apply)
	o.sees("dhcpctl explain --hardware 02:67:00:00:00:09 --link 10.70.0.0/16", "apply one with "+apply)
	o.sees(showFile(t, "ops/monitor/alerts.yaml"), "Apply a configuration with "+apply)
	o.types(apply + "\n" + addReservation)
	r.must(r.WaitServing(t.Context(), 1))
	r.holding(r.load.Add(load.Group{Clients: 30, Rate: 100}), 30)
	before := r.holders(1)

	t.Log("The only address of a link is in quarantine.")
	o.types("dhcpctl lease quarantine 10.68.0.10")
	o.types(o.sees("dhcpctl doctor", `(dhcpctl lease clear-declined (?:--all|[\d.]+\d))`))
	o.sees("dhcpctl doctor", `(?m)^ok +pools`)
	o.types("dhcpctl lease quarantine 10.68.0.10")
	fromOutcome := o.sees(showFile(t, "docs/outcomes.md"), `then run (dhcpctl lease clear-declined \w+)`)
	o.types(strings.Replace(fromOutcome, "ADDRESS", "10.68.0.10", 1))
	o.sees("dhcpctl doctor", `(?m)^ok +pools`)

	o.repairsFullPools()
	o.repairsTheReceiver(before)
	o.repairsAccess()
	o.repairsTheInterface()

	t.Log("The data folder is not mounted.")
	r.must(o.node.Kill())
	o.moveDataAside()
	o.sees("port67d run", "mount its disk first")
	r.must(os.Rename(o.node.Data()+".aside", o.node.Data()))

	t.Log("The file that marks a complete data folder is missing.")
	o.types("rm data/format")
	o.types(o.sees("port67d run", `(echo .*)`) + "\n" + start)
	r.stillHas(1, before)

	t.Log("The log is damaged, after the entries of the first clients.")
	o.types("dhcpctl reservation add --address 10.67.0.78 --hardware 02:67:00:00:05:0a --hostname unreadable\n" +
		"dhcpctl reservation add --address 10.67.0.79 --hardware 02:67:00:00:05:0b")
	r.must(o.node.Kill())
	o.types(`sed -i s/unreadable/unreadablE/ data/log/*.wal`)
	r.must(o.node.Start())
	o.sees("cat log", `cannot be read.*backup\.md`)
	_ = o.node.Wait(t.Context()) // The node ends with the error that the log has.
	if out := o.types(o.page("port67d init --restore")); !strings.Contains(out, "Warning: ") {
		t.Errorf("init does not warn of the damage:\n%s", out)
	}
	r.stillHas(1, before)
}
