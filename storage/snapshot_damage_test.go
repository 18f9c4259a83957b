package storage

import (
	"bytes"
	"strings"
	"testing"

	"port67/storage/lease"
)

// TestRestore_RefusesDamage: every changed or missing byte is detected.
func TestRestore_RefusesDamage(t *testing.T) {
	w := world{t: t, s: everything(t)}
	good := w.snapshot()
	for i := range good {
		if i%7 == 0 {
			if _, err := Restore(bytes.NewReader(good[:i])); err == nil {
				t.Fatalf("the first %d of %d octets were taken for a snapshot", i, len(good))
			}
		}
		bad := bytes.Clone(good)
		bad[i] ^= 0x10
		if _, err := Restore(bytes.NewReader(bad)); err == nil {
			t.Fatalf("a flipped bit in octet %d of %d was not noticed", i, len(good))
		}
	}
}

func TestRestore_SaysWhatIsWrong(t *testing.T) {
	w := world{t: t, s: everything(t)}
	good := w.snapshot()
	end := bytes.LastIndex(good, []byte("\x03end"))
	with := func(name string, payload []byte) []byte {
		var b bytes.Buffer
		b.Write(good[:end])
		sw := sectionWriter{to: &b}
		sw.section(name, payload)
		b.Write(good[end:])
		return b.Bytes()
	}
	other := bytes.Clone(good[:end])
	for _, c := range []struct {
		name string
		b    []byte
		want string
	}{
		{"empty", nil, "begins with"},
		{"another format", []byte("port67 state 2\nwhatever follows"), "cannot read"},
		{"a section of a later release", with("futures", []byte{1}), `"futures"): unknown section, written by a later release`},
		{"a section twice", with("nodes", []byte{0}), `"nodes"): out of order`},
		{"no end", other, "the last section is missing"},
		{"other leases than under the digest", with("leases", appendText(nil, (&lease.Lease{
			Addr: addr("10.67.0.13"), Client: "c", Status: lease.Bound,
		}).Append(nil))), "digest"},
		{"a lease that is none", with("leases", []byte{1, 9}), "lease: "},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := Restore(bytes.NewReader(c.b))
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("error %v, want it to say %q", err, c.want)
			}
		})
	}
}

// FuzzRestore: any accepted input is a valid state that survives another snapshot and restore.
func FuzzRestore(f *testing.F) {
	var b bytes.Buffer
	_, _ = everything(f).Freeze().WriteTo(&b)
	f.Add(b.Bytes())
	b.Reset()
	_, _ = New().Freeze().WriteTo(&b)
	f.Add(b.Bytes())
	f.Fuzz(func(t *testing.T, in []byte) {
		s, err := Restore(bytes.NewReader(in))
		if err != nil {
			return
		}
		w := world{t: t, s: s}
		if w.restored().s.Digest() != s.Digest() {
			t.Error("restored to another state")
		}
	})
}

// FuzzSections puts arbitrary bytes into each section of a good snapshot, with a correct checksum so that
// they reach the parser. A section must be refused, or be written back unchanged.
func FuzzSections(f *testing.F) {
	var b bytes.Buffer
	_, _ = everything(f).Freeze().WriteTo(&b)
	parts := sectionsOf(f, b.Bytes())
	for i, p := range parts {
		f.Add(uint8(i), p.payload)
	}
	f.Fuzz(func(t *testing.T, which uint8, payload []byte) {
		i := int(which) % (len(parts) - 1) // The last is the digest.
		r := restorer{state: New()}
		for k, p := range parts[:len(parts)-1] {
			if k == i {
				p.payload = payload
			}
			if r.take(p.name, p.payload) != nil {
				return
			}
			r.sections++
		}
		w := world{t: t, s: r.state}
		if again := w.restored().s; again.Digest() != r.state.Digest() {
			t.Errorf("section %q: %x is restored to another state", parts[i].name, payload)
		}
	})
}

type part struct {
	name    string
	payload []byte
}

func sectionsOf(tb testing.TB, snapshot []byte) (parts []part) {
	r := restorer{from: bytes.NewReader(snapshot[len(snapshotHeader):])}
	for len(parts) == 0 || parts[len(parts)-1].name != endSection {
		name, payload, err := r.next()
		if err != nil {
			tb.Fatal(err)
		}
		parts = append(parts, part{name, payload})
	}
	return parts
}
