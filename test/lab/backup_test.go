//go:build lab

package lab

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"port67/ops/load"
)

// shortLeases has a lease time that is short enough for a test to wait for the end of a recovery, and long
// enough for leases to outlast the loss of all nodes.
const shortLeases = `lease: {default: 90s, min: 10s, max: 90s}
subnets:
  - prefix: 10.67.0.0/16
    pools:
      - range: 10.67.1.0-10.67.255.250
  - prefix: 10.70.0.0/16
    pools:
      - range: 10.70.1.0-10.70.4.250
`

// TestBackup_P1_EverythingIsLost takes a full backup while clients arrive, and a backup of the changes after
// more clients have arrived. It then kills all nodes and deletes their data. The cluster that is restored
// from both backups knows all leases, and knows that they are still valid. All clients keep their addresses,
// and no new client gets one of these addresses.
//
//lab:quick
func TestBackup_P1_EverythingIsLost(t *testing.T) {
	r := newRig(t, Options{Config: shortLeases}, load.Options{Relays: []load.Relay{via("10.70.0.1", 1, 2, 3)}})
	old := r.load.Add(load.Group{Clients: 400, Rate: 100})
	r.bound(old, 200)
	identity, folder := filepath.Join(r.Dir(), "identity"), filepath.Join(r.Dir(), "backups")
	key, err := age.GenerateX25519Identity()
	r.must(err)
	r.must(os.WriteFile(identity, []byte(key.String()), 0o600))
	r.must(os.Mkdir(folder, 0o700))
	save := []string{"backup", "create", "--directory", folder, "--recipient", key.Recipient().String()}
	_, err = r.Ctl(t.Context(), 2, save...)
	r.must(err)
	r.bound(old, 400)
	_, err = r.Ctl(t.Context(), 3, append(save, "--incremental")...)
	r.must(err)
	files, err := filepath.Glob(filepath.Join(folder, "*.backup"))
	r.must(err)
	held := r.load.Checker().Held(r.load.Now())

	for _, n := range r.Nodes() {
		r.must(n.Kill())
		r.must(os.RemoveAll(n.Data()))
	}
	n1 := r.Node(1)
	out, err := n1.Exec(t.Context(), r.opts.Daemon, "init", "--node", n1.NodeFile(), "--restore", files[0],
		"--identity", identity)
	r.must(err)
	t.Log(out)
	if !strings.Contains(out, "The 400 restored leases") || !strings.Contains(out, "400 of these leases are certainly") {
		t.Error("the restore does not say that all 400 bookings certainly still run")
	}
	r.restart(1)
	var known struct{ Leases []json.RawMessage }
	out, err = r.Ctl(t.Context(), 1, "lease", "list", "-o", "json")
	r.must(err)
	r.must(json.Unmarshal([]byte(out), &known))
	if n := len(known.Leases); n < 400 {
		t.Errorf("the cluster knows %d leases, want those after the backup as well: 400", n)
	}
	if !strings.Contains(out, `"from_backup": true`) || strings.Contains(out, "LEASE_STATUS_EXPIRED") {
		t.Error("the leases are not shown as bound and from the backup")
	}
	r.must(r.Grow(t.Context(), 2))
	r.must(r.Grow(t.Context(), 3))
	recovery := func() string {
		out, err := r.Ctl(t.Context(), 1, "cluster", "status", "-o", "json")
		r.must(err)
		var s struct{ Recovery string }
		r.must(json.Unmarshal([]byte(out), &s))
		return s.Recovery
	}
	fresh := r.load.Add(load.Group{Clients: 100, Rate: 100})
	r.renewed(old, 400)
	early := fresh.Report().Bound
	if recovery() == "" {
		t.Error("the cluster does not say that it recovers")
	} else if early > 0 {
		t.Errorf("%d new clients were bound while the cluster recovers", early)
	}
	if rep := old.Report(); rep.Expired+rep.Refused > 0 {
		t.Errorf("%d leases ran out, %d were refused; want all renewed", rep.Expired, rep.Refused)
	}
	now := map[string]string{}
	for _, c := range r.load.Checker().Held(r.load.Now()) {
		now[c.Client] = c.Addr.String()
	}
	for _, c := range held {
		if now[c.Client] != c.Addr.String() {
			t.Errorf("%s had %v and has %q", c.Client, c.Addr, now[c.Client])
		}
	}
	_, err = r.Ctl(t.Context(), 3, "cluster", "recovery", "end", "--yes")
	r.must(err)
	r.bound(fresh, 100)
	if recovery() != "" {
		t.Error("the recovery has not ended")
	}
	r.pass(5 * time.Second)
	r.steady(1)
}

// TestBackup_FromTheSurvivor permanently kills two of three nodes, and restores from the data
// folder of the third. That node continues as a new cluster that knows all leases, another node
// joins it, and new clients get addresses that do not answer a probe.
func TestBackup_FromTheSurvivor(t *testing.T) {
	r := newRig(t, Options{Config: shortLeases}, load.Options{Relays: []load.Relay{via("10.70.0.1", 1, 2, 3)}})
	old := r.load.Add(load.Group{Clients: 100, Rate: 100})
	r.bound(old, 100)
	for _, i := range []int{2, 3} {
		r.must(r.Node(i).Kill())
		r.must(os.RemoveAll(r.Node(i).Data()))
	}
	n1, before := r.at(1), r.claims()
	restored := n1.types(n1.page("port67d init --restore"))
	r.must(r.WaitServing(t.Context(), 1))
	r.at(2).joins(n1.types(n1.finds(restored, `(dhcpctl .*token) +# for each additional node`)))
	r.renewAll(old, before)
	// All addresses of the pool are local on the clients' host. If the host answered the probes, one node
	// would take an address out of service while the other node offers it.
	_, err := r.host.Exec(t.Context(), "sh", "-c", "echo 1 >/proc/sys/net/ipv4/icmp_echo_ignore_all")
	r.must(err)
	n1.types(n1.finds(restored, `If they cannot wait: (.*)`))
	r.bound(r.load.Add(load.Group{Clients: 20, Rate: 20}), 20)
}

// TestBackup_ToAMoment creates a reservation after the full backup, deletes it, and restores to a time at
// which it existed. Only the backup of the changes contains the creation and the deletion.
func TestBackup_ToAMoment(t *testing.T) {
	ctx := t.Context()
	l := newLab(t, Options{Nodes: 1, Log: t.Output()})
	defer closeLab(t, l)
	must := func(out string, err error) string {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	n, identity, folder := l.Node(1), filepath.Join(l.Dir(), "identity"), filepath.Join(l.Dir(), "backups")
	key, err := age.GenerateX25519Identity()
	must("", errors.Join(err, os.WriteFile(identity, []byte(key.String()), 0o600), os.Mkdir(folder, 0o700)))
	save := []string{"backup", "create", "--directory", folder, "--recipient", key.Recipient().String()}
	must(l.Ctl(ctx, 1, save...))
	must(l.Ctl(ctx, 1, "reservation", "add", "--address", "10.67.0.100", "--hardware", "02:67:00:00:00:01"))
	moment := time.Now().Truncate(time.Second).Add(time.Second)
	// Log entries are stamped in whole seconds of cluster time, which are not aligned with wall-clock
	// seconds.
	must("", Poll(ctx, "a later moment", time.Minute, func(context.Context) error {
		if time.Now().Before(moment.Add(3 * time.Second)) {
			return errors.New("not yet")
		}
		return nil
	}))
	must(l.Ctl(ctx, 1, "reservation", "delete", "10.67.0.100", "--yes"))
	must(l.Ctl(ctx, 1, append(save, "--incremental")...))
	files, err := filepath.Glob(filepath.Join(folder, "*.backup"))
	must("", errors.Join(err, n.Kill(), os.RemoveAll(n.Data())))

	t.Log(must(n.Exec(ctx, l.opts.Ctl, "backup", "restore", files[0], "--identity", identity, "--node", n.NodeFile(),
		"--until", moment.Format(time.DateTime))))
	must("", errors.Join(n.Start(), l.WaitServing(ctx, 1)))
	if out := must(l.Ctl(ctx, 1, "reservation", "list")); !strings.Contains(out, "10.67.0.100") {
		t.Errorf("the reservation is not back:\n%s", out)
	}
}
