package access

import (
	"reflect"
	"strings"
	"testing"
	"unicode/utf8"
)

// Exports are verified by this form, so it must stay as access.proto describes it.
func TestEncode(t *testing.T) {
	d := Diff{Salt: "s", Omitted: 12, Objects: []DiffObject{
		{Name: "pool ü", Kind: Changed, Fields: []DiffField{{Name: "note", After: "1:a,\n"}}}, {Name: "b", Kind: Removed},
	}}
	const want = "1:s,2:12,7:pool ü,7:changed,1:1,4:note,0:,5:1:a,\n,1:b,7:removed,1:0,"
	if got := d.Encode(); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := (Stored{Text: want}).Decode(); !reflect.DeepEqual(got, d) {
		t.Errorf("got %+v, want %+v", got, d)
	}
}

func TestAdd_CutsWithACount(t *testing.T) {
	var d Diff
	for range 1000 {
		d.Add(DiffObject{Name: "pool", Kind: Added, Fields: []DiffField{{Name: "note", After: strings.Repeat("x", 100)}}})
	}
	if n := len(d.Encode()); len(d.Objects)+d.Omitted != 1000 || n > DiffLenMax+16 || n < DiffLenMax-200 {
		t.Errorf("got %d objects and %d omitted in %d bytes, want 1000 in about %d", len(d.Objects), d.Omitted, n, DiffLenMax)
	}
}

func TestAdd_LongValuesShowTheirDifference(t *testing.T) {
	var d Diff
	long := strings.Repeat("ü", 3000)
	d.Add(DiffObject{Kind: Changed, Fields: []DiffField{{Before: long + "old" + long, After: long + "new" + long}}})
	f := d.Objects[0].Fields[0]
	if !strings.Contains(f.Before, "üoldü") || !strings.Contains(f.After, "ünewü") || !strings.HasSuffix(f.After, "more bytes)") {
		t.Errorf("got %q and %q", f.Before, f.After)
	}
}

// No text of a user can break the stored form, or pose as the place of a chosen address.
func FuzzStored(f *testing.F) {
	f.Add("1:\x00,", "\xff9:")
	f.Fuzz(func(t *testing.T, before, after string) {
		Stored{Text: before}.Decode()
		var d Diff
		d.Add(DiffObject{Name: after, Fields: []DiffField{{Before: before, After: after}, {Name: "address", Chosen: true}}})
		s, _ := Stored{Text: d.Encode()}.WithChosen("10.67.1.5")
		d.Objects[0].Fields[1].After = "10.67.1.5"
		if got := s.Decode(); !reflect.DeepEqual(got.Objects, d.Objects) || !utf8.ValidString(s.Text) {
			t.Errorf("got %+v, want %+v", got.Objects, d.Objects)
		}
	})
}
