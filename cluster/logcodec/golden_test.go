package logcodec_test

import (
	"bytes"
	"encoding/hex"
	"flag"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"port67/cluster/logcodec"
	"port67/storage"
	"port67/storage/access"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/receiver"
	"port67/storage/reservation"
	"port67/storage/zone"
)

var (
	update  = flag.Bool("update", false, "write the golden files of the next release anew")
	release = flag.String("release", "", "keep the golden files of the next release as those of this one")
)

// golden returns the path of a file that a release wrote. The .log file has one entry per line, with its
// kinds and its bytes in hex. The .state file has the refusals of each entry, and the digest of the final
// state. The .snapshot file is a snapshot of that state. Files of past releases are never changed. The files
// of the next release grow until make golden RELEASE=1.2.3 saves them.
func golden(name, ext string) string { return "../testdata/releases/" + name + ext }

const next = "next"

// story is the log of a small cluster with every kind of command. Entries may be appended, but existing
// entries were written by released software and are never changed.
func story() []storage.Entry {
	addr := netip.MustParseAddr
	clients := make([]storage.Client, 3)
	for i := range clients {
		hw := []byte{2, 0x67, 0, 0, 0, byte(i + 1)}
		clients[i] = storage.Client{Key: lease.HardwareKey(1, hw), HType: 1, CHAddr: string(hw)}
	}
	clients[1].Key = lease.ClientIDKey([]byte("\xff\x00\x01id"))
	clients[1].Hostname = "printer"
	clients[1].Classes = []string{"known", "blue"}
	clients[1].RelayInfo = "\x01\x04ge-0"
	firmware, booted := clients[0], clients[0]
	firmware.Key, firmware.Firmware = lease.ClientIDKey([]byte("\x00uuid")), true
	booted.Key = lease.ClientIDKey([]byte("\xffduid"))
	unnamed := clients[1]
	unnamed.Unnamed = true
	renewable := clients[2]
	renewable.XID = 0x67006701
	n1 := storage.Node{
		ID: "0e67c1de-0000-4000-8000-000000000001", Name: "n1", PeerAddr: "10.67.0.2:6701",
		AdminAddr: "10.67.0.2:6702", Addresses: []netip.Addr{addr("10.67.0.2")}, Level: 1, Version: "0.1.0",
	}
	n2 := storage.Node{
		ID: "0e67c1de-0000-4000-8000-000000000002", Name: "n2", PeerAddr: "10.67.0.3:6701", Level: 1,
	}
	n3 := n2
	n3.ID = "0e67c1de-0000-4000-8000-000000000003"
	later := n1
	later.Level = 2
	latest := later
	latest.Level = 3
	level4 := latest
	level4.Level = 4
	level5 := latest
	level5.Level = 5
	level6 := level5
	level6.Level = 6
	authority := []byte{0x30, 0x83}
	host, router := clients[0], clients[0]
	host.Key = lease.AddressesKey(1, []byte("\x00\x04duid"))
	router.Key = lease.PrefixesKey(1, []byte("\x00\x04duid"))
	link := "10.67.0.0/16"
	buckets := storage.SetBuckets{Epoch: 1}
	for b := range buckets.Owners {
		buckets.Owners[b] = []storage.NodeID{n1.ID, n2.ID}[b%2]
	}
	hash := [32]byte{0: 0x67, 31: 1}
	one := func(at lease.Instant, c ...storage.Command) storage.Entry {
		return storage.Entry{At: at, Commands: c}
	}
	t := lease.Genesis
	entries := []storage.Entry{
		one(t, storage.Found{ClusterID: "c1", CACert: []byte{0x30, 0x82}, CAKey: []byte{0x30, 0x81}, Node: n1}),
		one(t+1, storage.SetConfig{
			Config: goldenConfig(), Source: "subnets: …\n", Author: "root via socket", Comment: "the first",
			Wall: 1_800_000_000,
		}),
		one(t+2, storage.AddToken{Hash: hash, Expires: t + 3602}),
		one(t+3, storage.UseToken{Hash: hash, Node: n2}),
		one(t+4, storage.PutNode{Node: n2}, storage.SetLevel{Level: 1}, buckets),
		one(t+5, storage.Offer{Client: clients[0], Link: link, Wish: addr("10.67.1.10"), Asked: addr("10.67.1.9")}),
		one(t+6,
			storage.Bind{
				Client: clients[0], Link: link, Addr: addr("10.67.1.10"), Mode: storage.Selecting, AskedLease: 600,
			},
			storage.Bind{Client: clients[1], Link: link, Addr: addr("10.67.1.11"), Mode: storage.Selecting},
			storage.Bind{Client: clients[2], Link: link, Addr: addr("10.67.1.11"), Mode: storage.Selecting}),
		one(t+7, storage.Bind{Client: clients[2], Link: link, Mode: storage.InitReboot}),
		one(t+300, storage.Extend{
			Addr: addr("10.67.1.11"), Key: clients[1].Key, AskedLease: 3600, Classes: clients[1].Classes,
			RelayInfo: clients[1].RelayInfo,
		}),
		one(t+301, storage.Bind{Client: clients[2], Link: link, Addr: addr("10.67.1.12"), Mode: storage.Selecting}),
		one(t+302, storage.Release{Addr: addr("10.67.1.10"), Key: clients[0].Key}),
		one(t+303, storage.Decline{Addr: addr("10.67.1.12"), Key: clients[2].Key, Held: true}),
		one(t+304, storage.ReleaseLease{Addr: addr("10.67.1.11"), Author: "anna"}),
		one(t+305, storage.Tick{}),
		one(t+306, storage.ClearDeclined{Addr: addr("10.67.1.12"), Author: "anna"}),
		one(t+307, storage.DeleteLease{Addr: addr("10.67.1.10"), Force: true, Author: "anna"}),
		one(t+308, storage.AdvanceTime{By: 60, Author: "anna"}),
		one(t+399, storage.ReplaceNode{Old: n2.ID, Node: n3}, storage.ReplaceNode{Old: n3.ID, Node: n2}),
		one(t+400, storage.DrainNode{ID: n3.ID, Drained: true}, storage.RemoveNode{ID: n3.ID}),
		one(t+401, storage.Checkpoint{Index: 3, Digest: hash}),
		one(t+402,
			storage.ReleaseLease{Addr: addr("10.67.1.11"), Author: "anna", Client: clients[2].Key},
			storage.ReleaseLease{Addr: addr("10.67.1.11"), Author: "anna", Client: clients[1].Key}),
		one(t+403,
			storage.DeleteLease{Addr: addr("10.67.1.11"), Force: true, Author: "anna", Client: clients[2].Key},
			storage.DeleteLease{Addr: addr("10.67.1.11"), Force: true, Author: "anna", Client: clients[1].Key}),
		one(t+404,
			storage.TakeLease{
				Client: clients[1], Addr: addr("10.67.1.20"), Left: 1800, AckedTime: 3600, Age: 1800, Author: "anna",
			},
			storage.TakeLease{Addr: addr("10.67.1.21"), Left: 600, Declined: true, Author: "anna"}),
		one(t+405, storage.Bind{Client: firmware, Link: link, Addr: addr("10.67.1.30"), Mode: storage.Selecting}),
		one(t+406,
			storage.Bind{Client: booted, Link: link, Addr: addr("10.67.1.30"), Mode: storage.Selecting},
			storage.Extend{Addr: addr("10.67.1.30"), Key: booted.Key, HType: booted.HType, CHAddr: booted.CHAddr},
			storage.Decline{Addr: addr("10.67.1.31"), Key: booted.Key, HType: booted.HType, CHAddr: booted.CHAddr},
			storage.Release{Addr: addr("10.67.1.30"), Key: booted.Key, HType: booted.HType, CHAddr: booted.CHAddr}),
		one(t+407, storage.Conflict{Addr: addr("10.67.1.33"), CHAddr: "\x02\x67\x00\x00\x00\x30"}),
		one(t+408, storage.Bind{Client: renewable, Link: link, Addr: addr("10.67.1.40"), Mode: storage.Selecting}),
		one(t+409, storage.Extend{Addr: addr("10.67.1.40"), Key: renewable.Key, XID: 0x67006702}),
		one(t+410, storage.PutAccount{Account: access.Account{
			Name: "anna", Role: access.Operator, Subnets: []netip.Prefix{netip.MustParsePrefix("10.67.0.0/16")},
			Password: "$argon2id$…",
		}}, storage.AddAPIToken{Token: access.Token{
			Hash: hash, Account: "anna", Name: "monitoring", Role: access.Viewer, Session: true, Expires: t + 5000,
		}}),
		one(t+411, storage.PutAccount{Expected: 1, Account: access.Account{Name: "anna", Role: access.Viewer}}),
		one(t+412, storage.RevokeAPIToken{Hash: hash}, storage.DeleteAccount{Name: "bert"}),
		one(t+413, storage.Audited{
			Origin: access.Origin{
				Author: "anna", Role: access.Operator, Source: "10.67.0.9", Method: "LeaseService/ReleaseLease",
				Subject: "lease 10.67.1.40", Wall: 1_800_000_413,
			},
			Command: storage.ReleaseLease{Addr: addr("10.67.1.40"), Author: "anna"},
		}),
		one(t+414, storage.EndRecovery{Author: "anna"}),
		one(t+415, storage.PutNode{Node: later}, storage.SetLevel{Level: 2}),
		one(t+416, storage.PutNode{Node: latest}, storage.SetLevel{Level: 3}),
		one(t+417, storage.Batch{Commands: []storage.Command{
			storage.Bind{Client: host, Link: "floor-3/6", Addr: addr("2001:db8:67::ab"), Mode: storage.Rapid},
			storage.Bind{Client: router, Link: "floor-3/6", Addr: addr("2001:db8:1000:ab00::"), Bits: 56, Mode: storage.Rapid},
			storage.Offer{Client: router, Link: "floor-3/6", Asked: addr("::"), Bits: 60},
			storage.Release{Addr: addr("2001:db8:1000:ab00::"), Bits: 56, Key: router.Key},
			storage.Decline{Addr: addr("2001:db8:67::ab"), Key: host.Key},
		}}),
		one(t+418,
			storage.Extend{Addr: addr("2001:db8:1000:ab00::"), Bits: 56, Key: router.Key},
			storage.TakeLease{Client: router, Addr: addr("2001:db8:1000:ab00::"), Bits: 56, Left: 1800, AckedTime: 3600},
			storage.ReleaseLease{Addr: addr("2001:db8:1000:ab00::"), Bits: 56, Author: "anna"},
			storage.DeleteLease{Addr: addr("2001:db8:1000:ab00::"), Bits: 56, Author: "anna"}),
		one(t+419,
			storage.Bind{Client: renewable, Link: link, Addr: addr("10.67.1.40"), Mode: storage.Selecting},
			storage.Release{Addr: addr("10.67.1.40"), Key: renewable.Key, XID: 0x67006703}),
		one(t+420,
			storage.LeadZones{Node: n1.ID},
			storage.PutZoneKey{Key: zone.Key{Name: "port67", Algorithm: "hmac-sha256", Secret: []byte("secret")}},
			storage.PutZoneKey{Key: zone.Key{
				Name: "ad", Algorithm: zone.GSSTSIG, Secret: []byte{5, 2}, Principal: "port67@AD.EXAMPLE.ORG", KDC: "10.67.0.10",
			}},
			storage.DeleteZoneKey{Name: "ad"}),
		one(t+421,
			storage.NoteRecords{Term: 1, Records: []zone.Record{
				{
					Addr: addr("10.67.1.11"), Name: "printer.example.org", Client: clients[1].Key, Forward: zone.Present,
					Reverse: zone.Uncertain, Written: t + 420,
				},
				{Addr: addr("2001:db8:67::ab"), Name: "db.example.org", Client: host.Key, Refused: zone.Static, Written: t + 420},
				{Addr: addr("10.67.1.12"), Name: "web.example.org", Refused: zone.Taken, Written: t + 420},
			}, Troubles: []zone.Trouble{{Zone: "example.org", Since: t + 420, Why: "no answer from 10.67.0.53"}}},
			storage.NoteRecords{Term: 2, Troubles: []zone.Trouble{{Zone: "example.org"}}},
			storage.RetryNames{Name: "db.example.org"}),
		one(t+430, storage.Bind{Client: unnamed, Link: link, Addr: addr("10.67.1.50"), Mode: storage.Selecting}),
		one(t+431, storage.ChangeReservations{Author: "anna", Changes: []storage.ReservationChange{
			{Record: reservation.Record{
				Subnet: netip.MustParsePrefix("10.67.0.0/16"), Address: addr("10.67.0.101"), Hostname: "printer",
				Hardware: [][]byte{{2, 0x67, 0, 0, 0, 10}}, ClientID: [][]byte{{1, 2, 3}}, DUID: [][]byte{{0, 3, 0, 1, 2}},
				Name: "printer 2", Note: "A3", Labels: []reservation.Label{{Key: "rack", Value: "b12"}},
			}},
			{Choose: true, Record: reservation.Record{
				Subnet: netip.MustParsePrefix("10.67.0.0/16"), Place: reservation.RelayIdentity{Circuit: "port 7", Remote: "switch", Relay: "dc"},
			}},
		}}),
		one(t+432, storage.ChangeReservations{Changes: []storage.ReservationChange{
			{Expected: 1, Delete: true, Record: reservation.Record{Number: 1}},
		}}),
		one(t+440,
			storage.PutReceiverKey{Key: receiver.Key{
				Receiver: "ipam", Secrets: [][]byte{[]byte("a secret of 24 octets .."), []byte("a secret of 25 octets ...")},
				Authorization: "Bearer word", Authority: []byte("-----BEGIN CERTIFICATE-----"),
			}},
			storage.NoteReceivers{Receivers: []receiver.Receiver{{
				Name:  "ipam",
				Place: receiver.Place{Index: 67, Ordinal: 1, Lapsed: t + 400, Alarms: 3}, Alarms: []receiver.Alarm{{Subject: "node n2", Text: "not heard from"}},
				Why: "no answer from 10.67.0.80:443", Since: t + 400, Stopped: true, Dropped: 2,
			}}},
			storage.ResumeReceiver{Receiver: "ipam"}, storage.DeleteReceiverKey{Receiver: "ipam"}),
		one(t+450, storage.PutNode{Node: level4}, storage.SetLevel{Level: 4}),
		one(t+451, storage.Checkpoint{Index: 3, Digest: hash, Wall: 1_800_000_451}),
		one(t+460, storage.PutNode{Node: level5}, storage.SetLevel{Level: 5}),
		one(t+461,
			storage.ChangeAuthority{Step: storage.AuthorityAdded, Cert: authority, Key: []byte{0x30, 0x84}},
			storage.ChangeAuthority{Step: storage.AuthoritySwitched, Cert: authority, Ready: []storage.NodeID{n1.ID}},
			storage.Conclude{Failed: true}),
		one(t+470,
			storage.PutSourceKey{Name: "netbox", Key: storage.SourceKey{Origin: "https://netbox.example.org:443", Authorization: "Token word", Authority: "-----BEGIN CERTIFICATE-----"}},
			storage.ChangeReservations{Changes: []storage.ReservationChange{{Delete: true, Record: reservation.Record{Number: 2, Source: "netbox"}}}},
			storage.NoteSource{Name: "netbox", Failed: true, Status: storage.SourceStatus{
				Records: 67, Refused: 1, Problems: "row 2: no address", Ended: true, Losses: 12, Digest: "0a1b", Trouble: "status 403",
			}},
			storage.PauseSource{Name: "netbox", Paused: true}),
		one(t+480, storage.PutNode{Node: level6}, storage.SetLevel{Level: 6},
			storage.BeginRecovery{Term: 7, Since: t + 420, Wall: 1_800_000_480}, storage.ForgetOldMembers{},
			storage.RemoveNode{ID: n2.ID, Sought: true}, storage.EndWaits{Through: 3}),
	}
	return append(entries, dualStackStory(t+500, n1)...)
}

func goldenConfig() *config.Config {
	hour := lease.Seconds(3600)
	return &config.Config{
		Settings: config.Settings{Lease: config.LeaseTimes{Default: &hour}},
		Booking:  config.Booking{FactorPercent: 200, Grace: 120, GracePermille: 10, Pause: 60},
		Decline:  config.Decline{Quarantine: 86400},
		Subnets: []config.Subnet{{
			Prefix: netip.MustParsePrefix("10.67.0.0/16"),
			Pools: []config.Pool{{Range: config.AddrRange{
				First: netip.MustParseAddr("10.67.1.10"), Last: netip.MustParseAddr("10.67.1.200"),
			}}},
			Reservations: []config.Reservation{{
				Hardware: [][]byte{{2, 0x67, 0, 0, 0, 9}}, Address: netip.MustParseAddr("10.67.0.100"),
			}},
		}},
	}
}

// TestGolden_OldLogsAreReadForEver checks that the writer still produces the same bytes, and that the reader
// still decodes them. A changed line means a broken upgrade.
func TestGolden_OldLogsAreReadForEver(t *testing.T) {
	if *update {
		writeGolden(t)
	}
	octets := readGolden(t, next)
	entries := story()
	if len(octets) != len(entries) {
		t.Fatalf("the golden log has %d entries, the story has %d", len(octets), len(entries))
	}
	seen := map[string]bool{}
	for i, want := range entries {
		got, err := logcodec.Decode(octets[i])
		if err != nil {
			t.Errorf("entry %d: %v", i+1, err)
			continue
		}
		if diff := cmp.Diff(want, got, sameAddr); diff != "" {
			t.Errorf("entry %d: story (-), golden (+):\n%s", i+1, diff)
		}
		b, err := logcodec.Encode(want)
		if err != nil || hex.EncodeToString(b) != hex.EncodeToString(octets[i]) {
			t.Errorf("entry %d is now written as\n%x (%v), it was\n%x", i+1, b, err, octets[i])
		}
		for _, c := range got.Commands {
			seen[reflect.TypeOf(c).Name()] = true
		}
	}
	for _, k := range kinds() {
		if name := reflect.TypeOf(k).Name(); !seen[name] {
			t.Errorf("no golden entry has a %s", name)
		}
	}
}

// TestGolden_P9_P14_MeansForEverWhatItMeant replays the log of every release and restores its snapshot. Both
// must reach the state that the release had, and behave the same from there.
func TestGolden_P9_P14_MeansForEverWhatItMeant(t *testing.T) {
	if *update {
		s, came := replay(t, next)
		var b bytes.Buffer
		if _, err := s.Freeze().WriteTo(&b); err != nil {
			t.Fatal(err)
		}
		write(t, golden(next, ".state"), []byte(came))
		write(t, golden(next, ".snapshot"), b.Bytes())
	}
	logs, err := filepath.Glob(golden("*", ".log"))
	if err != nil || len(logs) == 0 {
		t.Fatalf("%d golden logs, %v", len(logs), err)
	}
	for _, log := range logs {
		name := strings.TrimSuffix(filepath.Base(log), ".log")
		t.Run(name, func(t *testing.T) {
			replayed, came := replay(t, name)
			if diff := cmp.Diff(string(read(t, golden(name, ".state"))), came); diff != "" {
				t.Errorf("then (-), today (+):\n%s", diff)
			}
			restored, err := storage.Restore(bytes.NewReader(read(t, golden(name, ".snapshot"))))
			if err != nil {
				t.Fatal(err)
			}
			for i, e := range story() {
				if restored.Digest() != replayed.Digest() {
					t.Fatalf("%d entries after the snapshot the states differ", i)
				}
				e.At += 500
				index := storage.ViewOf(replayed).Index() + 1
				restored.Apply(index, e)
				replayed.Apply(index, e)
			}
		})
	}
}

// replay applies the log of a release, and returns the state and the results.
func replay(t *testing.T, name string) (*storage.State, string) {
	t.Helper()
	var b strings.Builder
	s := storage.New()
	for i, octets := range readGolden(t, name) {
		e, err := logcodec.Decode(octets)
		if err != nil {
			t.Fatal(err)
		}
		b.WriteString(strconv.Itoa(i + 1))
		for _, r := range s.Apply(uint64(i+1), e) {
			fmt.Fprintf(&b, " %d", r.Refusal)
		}
		b.WriteString("\n")
	}
	fmt.Fprintf(&b, "digest %x\n", s.Digest())
	return s, b.String()
}

// TestGolden_EveryReleaseIsKept: every release with a date in the changelog has golden files. With -release,
// the test saves the files of the next release under that name.
func TestGolden_EveryReleaseIsKept(t *testing.T) {
	exts := []string{".log", ".state", ".snapshot"}
	if *release != "" {
		for _, ext := range exts {
			if _, err := os.Stat(golden(*release, ext)); err == nil {
				t.Fatalf("%s is there already, and never changes", golden(*release, ext))
			}
			write(t, golden(*release, ext), read(t, golden(next, ext)))
		}
	}
	heading := regexp.MustCompile(`(?m)^## v?([0-9]+\.[0-9]+\.[0-9]+\S*) – [0-9]`)
	for _, found := range heading.FindAllStringSubmatch(string(read(t, "../../CHANGELOG.md")), -1) {
		for _, ext := range exts {
			if _, err := os.Stat(golden(found[1], ext)); err != nil {
				t.Errorf("%v: run make golden RELEASE=%s on the released source", err, found[1])
			}
		}
	}
}

func read(t *testing.T, file string) []byte {
	t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func write(t *testing.T, file string, content []byte) {
	t.Helper()
	if err := os.WriteFile(file, content, 0o644); err != nil {
		t.Fatal(err)
	}
}

func writeGolden(t *testing.T) {
	t.Helper()
	var b strings.Builder
	b.WriteString("# The log of a small cluster. Lines are added, never changed.\n")
	for _, e := range story() {
		octets, err := logcodec.Encode(e)
		if err != nil {
			t.Fatal(err)
		}
		var names []string
		for _, c := range e.Commands {
			names = append(names, reflect.TypeOf(c).Name())
		}
		fmt.Fprintf(&b, "%s %x\n", strings.Join(names, "+"), octets)
	}
	write(t, golden(next, ".log"), []byte(b.String()))
}

func readGolden(t *testing.T, name string) [][]byte {
	t.Helper()
	var out [][]byte
	for line := range strings.Lines(string(read(t, golden(name, ".log")))) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		_, digits, _ := strings.Cut(strings.TrimSpace(line), " ")
		b, err := hex.DecodeString(digits)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		out = append(out, b)
	}
	return out
}

// The addresses that dualStackStory grants.
const (
	claimedAddress  = "10.67.1.60"
	formerAddress   = "10.68.1.60"
	reservedAddress = "10.67.0.100"
	hostAddress     = "2001:db8:67::1ab"
	routerPrefix    = "2001:db8:1000:ab00::"
)

// dualStackStory continues story from the time t with the feature levels 7 to 12. n1 is the only member.
func dualStackStory(t lease.Instant, n1 storage.Node) []storage.Entry {
	addr := netip.MustParseAddr
	one := func(at lease.Instant, c ...storage.Command) storage.Entry {
		return storage.Entry{At: at, Commands: c}
	}
	upgrade := func(at lease.Instant, level uint32) storage.Entry {
		n1.Level = level
		return one(at, storage.PutNode{Node: n1}, storage.SetLevel{Level: level})
	}
	card := func(last byte) storage.Client {
		hardware := []byte{2, 0x67, 0, 0, 0, last}
		return storage.Client{Key: lease.HardwareKey(1, hardware), HType: 1, CHAddr: string(hardware)}
	}
	bind := func(c storage.Client, link, a string, bits uint8) storage.Bind {
		return storage.Bind{Client: c, Link: link, Addr: addr(a), Bits: bits, Mode: storage.Selecting}
	}
	laptop := card(6)
	laptop.Hostname = "laptop"
	host := card(7)
	host.Key = lease.AddressesKey(1, []byte("\x00\x04router"))
	router := card(7)
	router.Key = lease.PrefixesKey(1, []byte("\x00\x04router"))
	withIPv6 := n1
	withIPv6.Level = 9
	withIPv6.Addresses6 = []netip.Addr{addr("2001:db8:67::2")}
	level10 := withIPv6
	level10.Level = 10
	level11 := withIPv6
	level11.Level = 11
	level12 := withIPv6
	level12.Level = 12
	bootHost := reservation.Record{
		Subnet:   netip.MustParsePrefix("10.67.0.0/16"),
		Address:  addr("10.67.0.102"),
		Hardware: [][]byte{{2, 0x67, 0, 0, 0, 11}},
		Extras:   [][]byte{{10, 67, 0, 69}, []byte("boot"), []byte("ipxe.efi")},
	}
	withNames := dualStackConfig()
	withNames.AlwaysSend6 = []uint16{39}
	return []storage.Entry{
		upgrade(t, 7),
		one(t+1,
			storage.EndRecovery{TookOver: 7},
			storage.EndRecovery{Author: "anna"},
			storage.DrainNode{ID: n1.ID, Drained: true, Cause: storage.DrainForStop},
			storage.ChangeReservations{Changes: []storage.ReservationChange{{Record: bootHost}}}),
		upgrade(t+10, 8),
		one(t+11, storage.SetConfig{Expected: 1, Config: dualStackConfig(), Source: "subnets: …\n"}),
		one(t+12, bind(card(9), "10.67.0.0/16", reservedAddress, 0)),
		one(t+13, storage.Extend{Addr: addr(reservedAddress), Key: card(9).Key, OnlyEvent: true}),
		upgrade(t+20, 9),
		one(t+21, storage.PutNode{Node: withIPv6}),
		one(t+22, storage.Batch{Commands: []storage.Command{
			bind(host, "2001:db8:67::/64", hostAddress, 0),
			bind(router, "2001:db8:67::/64", routerPrefix, 56),
		}}),
		one(t+23, bind(laptop, "10.67.0.0/16", claimedAddress, 0)),
		one(t+24, bind(laptop, "10.68.0.0/16", formerAddress, 0)),
		one(t+26, storage.Extend{Addr: addr(claimedAddress), Key: laptop.Key, Booted: t + 25}),
		one(t+30, storage.PutNode{Node: level10}, storage.SetLevel{Level: 10}),
		one(t+31, storage.Audited{
			Origin:  access.Origin{Author: "anna", Role: access.Operator, Method: "ConfigService/ApplyConfig"},
			Command: storage.SetConfig{Expected: 2, Config: withNames, Source: "subnets: …\n"},
			Diff:    sampleValues(),
		}),
		one(t+40, storage.BeginRecovery{Term: 8, Since: t + 35, Wall: 1_800_000_600}),
		one(t+50, storage.PutNode{Node: level11}, storage.SetLevel{Level: 11}),
		one(t+51, storage.ConfirmRestore{Credentials: true}, storage.ConfirmRestore{Labels: true}),
		one(t+51, storage.SetTicket{Ticket: "5eed", TookOver: storage.TakeOver{Node: n1.ID, Wall: 1_800_000_000}}),
		one(t+51, storage.NoteFile{Author: "job", Revision: 3}),
		one(t+51, storage.NoteSync{Forget: true},
			storage.NoteSync{Run: storage.SyncRun{Host: "head", Trouble: "the file is empty", Every: 10, Trial: true}}),
		one(t+60, storage.PutNode{Node: level12}, storage.SetLevel{Level: 12}),
		one(t+61, storage.TakeLease{
			Client: storage.Client{
				Key: lease.ClientIDKey([]byte("\x01card-9")), HType: 1, CHAddr: "card-9", Varies: true,
			},
			Addr: addr("10.99.0.9"), Left: 1800, AckedTime: 3600, Age: 1800,
		}),
	}
}

// sampleValues returns the old and new values of an audit record, in their stored form.
func sampleValues() access.Stored {
	const text = "4:salt,1:0,6:global,7:changed,1:1,12:always-send6,0:,11:client-fqdn,"
	return access.Stored{Text: text, Restricted: true}
}

// dualStackConfig adds names, a second link, IPv6 and the keys of levels 7 and 8 to goldenConfig.
func dualStackConfig() *config.Config {
	between := func(first, last string) config.AddrRange {
		return config.AddrRange{First: netip.MustParseAddr(first), Last: netip.MustParseAddr(last)}
	}
	c := goldenConfig()
	c.Lease.Max = c.Lease.Default
	c.Lease.Single = true
	c.DDNS.Domain = new("example.org")
	c.Identity.OldDeviceGone = new(true)
	c.Subnets[0].Reservations[0].Keep = true
	c.Subnets = append(c.Subnets,
		config.Subnet{
			Prefix: netip.MustParsePrefix("10.68.0.0/16"),
			Pools:  []config.Pool{{Range: between("10.68.1.10", "10.68.1.200")}},
		},
		config.Subnet{
			Prefix: netip.MustParsePrefix("2001:db8:67::/64"),
			Pools: []config.Pool{
				{Range: between("2001:db8:67::100", "2001:db8:67::1ff")},
				{Range: between("2001:db8:1000::", "2001:db8:1000:ffff:ffff:ffff:ffff:ffff"), Length: 56},
			},
		})
	return c
}

// TestGolden_TheSampleHasTheLatestLevel fails if a new feature level has no entries in the story. The sample
// of the release would otherwise repeat that of its predecessor, and protect none of the new data.
func TestGolden_TheSampleHasTheLatestLevel(t *testing.T) {
	s, _ := replay(t, next)
	if level := storage.ViewOf(s).Level(); level != storage.Level {
		t.Errorf("the sample ends at feature level %d, want %d: append entries with the new data to the story, "+
			"and run this package's tests with -update", level, storage.Level)
	}
}

// TestGolden_TheSnapshotHasTheDualStackSite fails if a refusal has kept a stored field out of the sample.
func TestGolden_TheSnapshotHasTheDualStackSite(t *testing.T) {
	s, err := storage.Restore(bytes.NewReader(read(t, golden(next, ".snapshot"))))
	if err != nil {
		t.Fatal(err)
	}
	v := storage.ViewOf(s)
	for address, wanted := range map[string]func(lease.Lease) bool{
		claimedAddress:  func(l lease.Lease) bool { return l.Claimed != 0 },
		formerAddress:   func(l lease.Lease) bool { return l.Moved },
		reservedAddress: func(l lease.Lease) bool { return l.Reserved },
		hostAddress:     func(l lease.Lease) bool { return l.Client.IsIA() },
		routerPrefix:    func(l lease.Lease) bool { return l.Bits == 56 },
	} {
		if l, _ := v.Lease(netip.MustParseAddr(address)); l.Status != lease.Bound || !wanted(l) {
			t.Errorf("the lease of %s is %+v", address, l)
		}
	}
	if n1 := v.Nodes()[0]; len(n1.Addresses6) == 0 {
		t.Errorf("node %s has no IPv6 address", n1.Name)
	}
	trail := v.Trail()
	if got := trail.Last().Diff.Stored; got != sampleValues() {
		t.Errorf("the last audit record has the values %+v", got)
	}
	if len(v.Config().Config.AlwaysSend6) == 0 || v.Recovery() == 0 {
		t.Errorf("got always-send6 %v and a recovery until %d, want both", v.Config().Config.AlwaysSend6,
			v.Recovery())
	}
}
