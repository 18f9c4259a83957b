package backup

import (
	"bytes"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/storagetest"
)

// genesis is the Unix time of cluster time 0 in these tests.
const genesis = 1_800_000_000

// past is a cluster whose backups are in a folder. It gets an entry every ten seconds.
type past struct {
	*storagetest.NoQuorum
	t         *testing.T
	dir       string
	cert, key []byte
	identity  *age.X25519Identity
	entries   map[uint64]storage.Entry
	digests   map[uint64][32]byte
	ends      uint64 // where the last file ends
	missed    int64  // the seconds of an outage that is still to come
}

func newPast(t *testing.T) *past {
	t.Helper()
	p := &past{
		NoQuorum: storagetest.New(), t: t, dir: t.TempDir(), entries: map[uint64]storage.Entry{},
		digests: map[uint64][32]byte{},
	}
	p.cert, p.key = authority(t)
	var err error
	if p.identity, err = age.GenerateX25519Identity(); err == nil {
		err = os.WriteFile(filepath.Join(p.dir, "key"), []byte(p.identity.String()), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	p.do(storage.Found{ClusterID: "c1", CACert: p.cert, CAKey: p.key, Node: storagetest.Member("n1", "10.67.0.2")},
		storage.SetConfig{Config: &config.Config{Subnets: []config.Subnet{{
			Prefix: netip.MustParsePrefix("10.67.0.0/16"),
			Pools: []config.Pool{{Range: config.AddrRange{
				First: netip.MustParseAddr("10.67.0.10"), Last: netip.MustParseAddr("10.67.0.250"),
			}}},
		}}}}, bind(1))
	return p
}

func bind(i byte) storage.Bind {
	hardware := []byte{2, 0x67, 0, 0, 0, i}
	return storage.Bind{
		Client: storage.Client{Key: lease.HardwareKey(1, hardware), HType: 1, CHAddr: string(hardware)},
		Link:   "10.67.0.0/16", Addr: netip.AddrFrom4([4]byte{10, 67, 0, 10 + i}), Mode: storage.Selecting,
	}
}

// do applies commands, which must be granted.
func (p *past) do(commands ...storage.Command) {
	p.t.Helper()
	for _, c := range commands {
		p.Pass(10 * time.Second)
		if err := p.Must(c); err != nil {
			p.t.Fatal(err)
		}
		p.entries[p.Index] = storage.Entry{At: p.At, Commands: []storage.Command{c}}
		p.digests[p.Index] = p.State.Digest()
	}
}

// wall returns the time after an entry and before the next one.
func (p *past) wall(index uint64) time.Time {
	return time.Unix(genesis+int64(p.entries[index].At)+5-p.missed, 0).UTC()
}

// save writes a full backup, or the changes since the last file, and returns the file's name.
func (p *past) save(whole bool) string {
	p.t.Helper()
	m := Manifest{Created: p.wall(p.Index), Node: "n1"}
	m.Describe(storage.ViewOf(p.State))
	var b bytes.Buffer
	var err error
	to := []age.Recipient{p.identity.Recipient()}
	if whole {
		err = Write(&b, &m, p.State.Freeze(), p.key, to)
	} else {
		if m.After, m.Zero = p.ends, genesis; m.After == m.Index {
			m.Created = m.Created.Add(time.Second)
		}
		err = Write(&b, &m, Changes(func(put func(uint64, []byte) error) error {
			for i := m.After + 1; i <= m.Index; i++ {
				if err := put(i, []byte{byte(i)}); err != nil {
					return err
				}
			}
			return nil
		}), p.key, to)
	}
	path := filepath.Join(p.dir, m.Name())
	if err == nil {
		err = os.WriteFile(path, b.Bytes(), 0o600)
	}
	if err != nil {
		p.t.Fatal(err)
	}
	p.ends = m.Index
	return path
}

// restore restores a backup with all changes up to until. In these files an entry is represented by its
// index.
func (p *past) restore(path string, until time.Time) (*Restored, error) {
	return Restore(path, RestoreOptions{
		Keys: Keys{Identity: filepath.Join(p.dir, "key")}, Until: until,
		Decode: func(b []byte) (storage.Entry, error) { return p.entries[uint64(b[0])], nil },
	})
}

func (p *past) want(path string, until time.Time, index uint64) {
	p.t.Helper()
	r, err := p.restore(path, until)
	if err != nil {
		p.t.Errorf("up to entry %d: %v", index, err)
	} else if r.State.Digest() != p.digests[index] {
		p.t.Errorf("up to entry %d: another state, of entry %d", index, storage.ViewOf(r.State).Index())
	}
}

// TestRestore_AtEveryEntry: for any requested time, the restored state is the state that the cluster had
// then. This holds for each earlier full backup, even if a later backup lies in between.
func TestRestore_AtEveryEntry(t *testing.T) {
	p := newPast(t)
	first, begun := p.save(true), p.Index
	p.do(bind(2), bind(3))
	p.save(false)
	p.do(storage.Release{Addr: bind(2).Addr, Key: bind(2).Client.Key})
	second, later := p.save(true), p.Index
	p.ends-- // The changes continue from the previous changes.
	p.do(bind(4), storage.AdvanceTime{By: 100_000}, bind(5))
	p.save(false)
	p.save(false) // Nothing has happened.
	p.do(bind(6))
	p.save(false)
	for i := begun; i <= p.Index; i++ {
		p.want(first, p.wall(i), i)
		if i >= later {
			p.want(second, p.wall(i), i)
		}
	}
	p.want(first, time.Time{}, p.Index)
	p.want(second, time.Time{}, p.Index)
	for _, until := range []time.Time{p.wall(begun).Add(-time.Second), p.wall(p.Index).Add(time.Second)} {
		if _, err := p.restore(first, until); err == nil {
			t.Errorf("until %v: nobody says that there is no such state", until)
		}
	}
}

// TestRestore_NamesWhatIsWrong: the error names a file that is missing, damaged or from another history. The
// data before that file is restored only on request.
func TestRestore_NamesWhatIsWrong(t *testing.T) {
	for name, spoil := range map[string]func(p *past, third string) error{
		"missing": func(p *past, _ string) error {
			all, _ := list(p.dir, "c1", changesSuffix)
			return os.Remove(all[1])
		},
		"altered": func(_ *past, third string) error {
			b, err := os.ReadFile(third)
			if err != nil {
				return err
			}
			b[len(b)/2] ^= 1
			return os.WriteFile(third, b, 0o600)
		},
		"cut off": func(_ *past, third string) error { return os.Truncate(third, 700) },
		"another history": func(p *past, third string) error {
			e := p.entries[p.Index]
			e.Commands = []storage.Command{bind(77)}
			p.entries[p.Index] = e
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPast(t)
			whole := p.save(true)
			good := uint64(0)
			var third string
			for i := range 3 {
				p.do(bind(byte(2 + i)))
				if third = p.save(false); i == 1 {
					good = p.Index
				}
			}
			if err := spoil(p, third); err != nil {
				t.Fatal(err)
			}
			if name == "missing" {
				good--
			}
			hint := "--until " + p.wall(good).Format(time.RFC3339)
			_, err := p.restore(whole, time.Time{})
			if err == nil || !strings.Contains(err.Error(), third) || !strings.Contains(err.Error(), hint) {
				t.Fatalf("error is %v, want one with %s and %s", err, third, hint)
			}
			p.want(whole, p.wall(good), good)
		})
	}
}

// TestPrune_KeepsWhatGoesOnFromTheOldest: changes are removed together with the full backup that they
// precede.
func TestPrune_KeepsWhatGoesOnFromTheOldest(t *testing.T) {
	p := newPast(t)
	var whole, changes []string
	for i := range 3 {
		whole = append(whole, p.save(true))
		p.do(bind(byte(2 + i)))
		changes = append(changes, p.save(false))
		p.do(storage.Tick{})
	}
	if err := Prune(whole[2], "c1", 2); err != nil {
		t.Fatal(err)
	}
	left, err := list(p.dir, "c1", "")
	if want := slices.Concat(changes[1:], whole[1:]); err != nil || !slices.Equal(left, want) {
		t.Errorf("left are %v, %v; want %v", left, err, want)
	}
	ends, err := Ends(p.dir, "c1")
	if err != nil || len(ends) != 2 || ends[0].After == 0 || ends[1].After != 0 || ends[0].Index < ends[1].Index {
		t.Errorf("the newest are %+v, %v", ends, err)
	}
}

// The cluster was off for an hour between two backups. The changes from before that hour keep their times.
func TestRestore_UntilAMomentBeforeAnOutage(t *testing.T) {
	p := newPast(t)
	p.missed = 3600
	p.do(storage.Checkpoint{Wall: genesis + int64(p.At) + 10 - p.missed})
	first := p.save(true)
	p.do(bind(2))
	index, until := p.Index, p.wall(p.Index)
	p.do(bind(3))
	p.missed = 0
	p.do(storage.Checkpoint{Wall: genesis + int64(p.At) + 10})
	p.save(false)
	p.want(first, until, index)
}
