package writer

import (
	"bytes"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/storagetest"
	"port67/storage/zone"
	"port67/test/testenv"
)

// restore restores the cluster from backup.
func (w *world) restore(backup []byte) {
	w.t.Helper()
	s, err := storage.Restore(bytes.NewReader(backup))
	if err != nil {
		w.t.Fatal(err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if r := s.Revive(storage.Found{
		ClusterID: "another", CACert: []byte{1}, CAKey: []byte{2}, Node: storagetest.Member("n1", "10.67.0.2"),
	}, 0); r.Refusal != storage.Granted {
		w.t.Fatal(r.Detail)
	}
	w.alone.State = s
	if err := w.alone.Own(func(int) storage.NodeID { return "n1" }); err != nil {
		w.t.Fatal(err)
	}
}

// renew renews the address that lines shows for the name of client n.
func (w *world) renew(n int, lines []string) {
	w.t.Helper()
	name := fmt.Sprint("client-", n)
	c := storage.Client{HType: 1, CHAddr: string([]byte{2, 0x67, 1, 0, 0, byte(n)}), Hostname: name}
	c.Key = lease.HardwareKey(1, []byte(c.CHAddr))
	for _, line := range lines {
		text, _ := strings.CutPrefix(line, name+".example.org ")
		if a, err := netip.ParseAddr(text); err == nil {
			if r := w.apply(storage.Bind{Client: c, Addr: a, Mode: storage.Renewing}); r.Refusal != storage.Granted {
				w.t.Fatalf("client %d cannot renew: %s", n, r.Detail)
			}
			return
		}
	}
	w.t.Fatalf("client %d has no name in %q", n, lines)
}

func (w *world) backup() []byte {
	w.mu.Lock()
	defer w.mu.Unlock()
	var b bytes.Buffer
	if _, err := w.alone.State.Freeze().WriteTo(&b); err != nil {
		w.t.Fatal(err)
	}
	return b.Bytes()
}

// After a restore, the names in the backup remain until their clients have had time to renew. A client that
// arrived after the backup gets its name with its next renewal, even without a DHCID.
func TestWriter_AfterARestore(t *testing.T) {
	for _, marked := range []bool{true, false} {
		testenv.Bubble(t, func(t *testing.T) {
			w := newWorld(t, 1, func(c *config.Config) {
				long(c)
				c.Zones[0].DHCID = &marked
			})
			stop := w.run(1)
			for n := range 4 {
				w.bind(n, fmt.Sprint("client-", n))
			}
			<-time.After(time.Minute)
			backup := w.backup()
			w.bind(4, "client-4")
			<-time.After(time.Minute)
			before := w.everything()
			stop()

			w.restore(backup)
			defer w.run(1)()
			<-time.After(time.Hour)
			if got := w.everything(); !slices.Equal(got, before) {
				t.Errorf("marked %t: an hour after the restore there is %q, want %q", marked, got, before)
			}
			w.renew(0, before)
			w.renew(4, before)
			<-time.After(time.Minute)
			if got := w.everything(); !slices.Equal(got, before) {
				t.Errorf("marked %t: after renewals there is %q, want %q", marked, got, before)
			}
			w.Read(func(v storage.View) {
				for _, r := range v.ZoneRecordsNamed("client-4.example.org") {
					if r.Refused != 0 || r.Forward != zone.Present {
						t.Errorf("marked %t: the cluster does not know client 4 in the zone: %+v", marked, r)
					}
				}
			})
			w.apply(storage.EndRecovery{})
			for _, a := range w.fromBackup() { // Their names last as long as their leases.
				w.apply(storage.DeleteLease{Addr: a, Force: true})
			}
			<-time.After(time.Minute)
			w.judge(nil, marked)
			if got := w.everything(); len(got) >= len(before) {
				t.Errorf("marked %t: names of clients stay that were not heard from: %q", marked, got)
			}
		})
	}
}

// fromBackup returns the addresses of the leases that were not renewed since the restore.
func (w *world) fromBackup() (all []netip.Addr) {
	w.Read(func(v storage.View) {
		for l := range v.Leases(netip.Addr{}) {
			if l.Restored != lease.NotRestored {
				all = append(all, l.Addr)
			}
		}
	})
	return all
}
