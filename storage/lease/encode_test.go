package lease

import (
	"net/netip"
	"reflect"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// full returns a lease in which every field has a different non-zero value.
func full(t testing.TB) Lease {
	var l Lease
	v := reflect.ValueOf(&l).Elem()
	for i := range v.NumField() {
		f := v.Field(i)
		switch f.Interface().(type) {
		case netip.Addr:
			f.Set(reflect.ValueOf(netip.MustParseAddr("2000::"))) // A prefix of any length can begin there.
		case Status:
			f.Set(reflect.ValueOf(Declined))
		case Restored:
			f.Set(reflect.ValueOf(Certain))
		case Terms:
			f.Set(reflect.ValueOf(Revocable))
		case Instant:
			f.SetInt(int64(1000 + i))
		case Seconds, uint8, uint32:
			f.SetUint(uint64(10 + i))
		case Key, Machines, string:
			f.SetString(string(rune('a' + i)))
		case bool:
			f.SetBool(true)
		default:
			t.Fatalf("field %s: teach this test to set a %s", v.Type().Field(i).Name, f.Type())
		}
	}
	return l
}

// TestParseLease_EveryField fails when a field of Lease is not encoded.
func TestParseLease_EveryField_P14(t *testing.T) {
	want := full(t)
	got, err := ParseLease(string(want.Append(nil)))
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, got, sameAddr); diff != "" {
		t.Errorf("encoded (-), parsed (+):\n%s", diff)
	}
}

func TestParseLease_RefusesWhatIsNoLease(t *testing.T) {
	l := full(t)
	good := l.Append(nil)
	for n := range len(good) {
		if _, err := ParseLease(string(good[:n])); err == nil {
			t.Errorf("the first %d of %d octets were taken for a lease", n, len(good))
		}
	}
	if _, err := ParseLease(string(append(good, 0))); err == nil {
		t.Error("an octet too many was passed over")
	}
	for _, bits := range []uint8{0, 1, 2, 128, 255} { // 2000::/2 is 0::/2.
		l.Bits = bits
		if prefix := l.Append(nil); bits > 0 && !refused(prefix) || bits == 0 && refused(prefix) {
			t.Errorf("a prefix of length %d: refused: %t", bits, bits == 0)
		}
	}
	l.XID, l.ReleaseXID, l.Bits, l.Restored = 0, 0, 0, NotRestored
	l.Terms, l.FirmUntil, l.Earlier, l.Reserved = Unstated, 0, "", false
	l.Claimed = 0
	l.VendorClass = ""
	if last := l.Append(nil); !refused(append(last[:len(last)-1], 0)) || !refused(append(last[:len(last)-1], 10)) {
		t.Error("a third byte of flags was taken that is empty, or has an unknown flag")
	}
	l.Moved = false
	flag := l.Append(nil)
	if flag[len(flag)-1] = flagMore; !refused(flag) || !refused(append(flag, 0)) || !refused(append(flag, 3)) {
		t.Error("a flag for Restored was taken whose value does not follow, or is unknown")
	}
	if flag[len(flag)-1] = flagXID; !refused(flag) || !refused(append(flag, 0, 0, 0, 0)) {
		t.Error("a flag for a transaction was taken that does not follow, or is 0")
	}
	l.Status = 77
	if _, err := ParseLease(string(l.Append(nil))); err == nil {
		t.Error("status 77 was taken")
	}
}

func refused(b []byte) bool { _, err := ParseLease(string(b)); return err != nil }

// FuzzParseLease checks that Append reproduces, byte for byte, every input that ParseLease accepts.
func FuzzParseLease(f *testing.F) {
	l := full(f)
	f.Add(string(l.Append(nil)))
	f.Fuzz(func(t *testing.T, record string) {
		l, err := ParseLease(record)
		if err == nil && string(l.Append(nil)) != record {
			t.Errorf("%x parses to %+v, and that is written as %x", record, l, l.Append(nil))
		}
	})
}

func TestStatusAt(t *testing.T) {
	l := Lease{Booked: 100, Reusable: 110, Withheld: 130}
	for _, c := range []struct {
		status, at99, at115, at130 Status
	}{
		{Bound, Bound, Expired, Expired},
		{Released, Released, Expired, Expired},
		{Offered, Offered, Offered, Expired},
		{Declined, Declined, Declined, Expired},
	} {
		l.Status = c.status
		if a, b, d := l.StatusAt(99), l.StatusAt(115), l.StatusAt(130); a != c.at99 || b != c.at115 || d != c.at130 {
			t.Errorf("%v: %v, %v, %v; want %v, %v, %v", c.status, a, b, d, c.at99, c.at115, c.at130)
		}
	}
}
