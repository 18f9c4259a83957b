//go:build lab

package lab

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	"github.com/insomniacslk/dhcp/dhcpv4"
)

// renew renews the lease of client n.
func (c *crowd4) renew(ctx context.Context, n int) error {
	m, err := c.ask(ctx, n, dhcpv4.WithMessageType(dhcpv4.MessageTypeRequest),
		dhcpv4.WithClientIP(c.addrs[n].AsSlice()), dhcpv4.WithOption(dhcpv4.OptHostName(c.names[n])))
	if err == nil && m.MessageType() != dhcpv4.MessageTypeAck {
		err = fmt.Errorf("client %d cannot renew: %s", n, m.Summary())
	}
	return err
}

// A restore from a backup keeps all DNS names, including those of clients that arrived after the backup. If a
// client does not renew, its name is removed together with its lease, provided that the lease is in the
// backup. Otherwise the commands in docs/operations/names.md remove the name.
func TestDNSUpdates_AfterARestore(t *testing.T) {
	ctx := t.Context()
	l := newLab(t, Options{Nodes: 1, Config: updateConfig + DefaultConfig, Log: t.Output()})
	defer closeLab(t, l)
	s, n1, c := startZoneServers(t, l), l.Node(1), newCrowd4(t, l)
	sh := func(line string) {
		t.Helper()
		dhcpctl := fmt.Sprintf("cd %s; dhcpctl() { %s --socket %s \"$@\"; }\n", s.dir, l.opts.Ctl, n1.Socket())
		if out, err := n1.Exec(ctx, "bash", "-ec", dhcpctl+line); err != nil {
			t.Fatalf("%s: %v\n%s", line, err, out)
		}
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	sh("dhcpctl zone key add port67 < port67.key")
	come := func(from, to int) {
		var all []int
		for n := from; n < to; n++ {
			all = append(all, n)
		}
		c.every(t, all, func(n int) error { return c.bind(ctx, n, fmt.Sprint("client-", n)) })
		forward, _ := c.zones()
		s.await(ctx, "10.67.0.53", "example.org", forward)
	}
	come(0, 50)
	key, err := age.GenerateX25519Identity()
	must(err)
	must(os.WriteFile(filepath.Join(s.dir, "backup.key"), []byte(key.String()), 0o600))
	sh("dhcpctl backup create port67.backup --recipient " + key.Recipient().String())
	come(50, 100)
	forward, _ := c.zones()

	must(n1.Kill())
	must(os.RemoveAll(n1.Data()))
	sh(fmt.Sprintf("%s init --node %s --restore port67.backup --identity backup.key", l.opts.Daemon, n1.NodeFile()))
	must(n1.Start())
	must(l.WaitServing(ctx, 1))
	// So far, the restore may be a drill, so a lease that ends here keeps its name.
	sh(fmt.Sprintf("dhcpctl lease delete %s --force --yes", c.addrs[1]))
	sh("dhcpctl cluster status | grep 'DNS updates wait'")
	<-time.After(3 * time.Second)
	s.await(ctx, "10.67.0.53", "example.org", forward)
	var here, gone []int
	for n := range 100 {
		if n%5 == 0 {
			gone = append(gone, n)
		} else {
			here = append(here, n)
		}
	}
	c.every(t, here, func(n int) error { return c.renew(ctx, n) })
	s.await(ctx, "10.67.0.53", "example.org", forward)
	sh("dhcpctl cluster recovery end --yes")
	// The leases in the backup are still valid, so their names remain.
	s.await(ctx, "10.67.0.53", "example.org", forward)
	for _, n := range gone {
		if n < 50 {
			sh(fmt.Sprintf("dhcpctl lease delete %s --force --yes", c.addrs[n]))
		}
		delete(c.names, n)
	}
	page := readFile(t, "../../docs/operations/names.md")
	_, page, _ = strings.Cut(page, "## Names after a restore")
	page, _, _ = strings.Cut(page, "\n## ")
	want, _ := c.zones()
	var lost []string // records of clients that are not in the backup
	for _, n := range gone {
		if n >= 50 {
			lost = append(lost, fmt.Sprintf("client-%d.example.org. %s", n, c.addrs[n]))
		}
	}
	before := slices.Concat(want, lost)
	slices.Sort(before)
	s.await(ctx, "10.67.0.53", "example.org", before)
	blocks := strings.Split(page, "```")
	for i := 1; i < len(blocks); i += 2 {
		sh(strings.TrimPrefix(blocks[i], "sh\n"))
	}
	s.await(ctx, "10.67.0.53", "example.org", want)
}
