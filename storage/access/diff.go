package access

import (
	"strconv"
	"strings"
	"unicode/utf8"
)

// This file holds the old and new values of an audit record: their limits, their stored form, and the chain
// of hashes that protects them.
//
// The old and new values of an audit record are cut at 8 KiB, so 10,000 records need at most 80 MiB, and
// usually about 2 MiB. The values have a second chain of hashes, because the formula of a record's hash is
// published, and dhcpctl 1.0.0 drops fields that it does not know. The chain covers a digest of the values,
// so a viewer can verify an export without the values of accounts. The values of accounts have a salt,
// because a role could otherwise be guessed from its digest.

const (
	// DiffLenMax is the maximum size of the listed objects of one record in their stored form, in bytes.
	DiffLenMax = 8 << 10
	// valueLenMax is the maximum length of a name or a value in bytes, without the marks of a cut.
	valueLenMax = 1 << 10
	// contextLen is the number of equal bytes that stay before the first difference of two long values.
	contextLen = 80
)

// The kinds of a DiffObject.
const (
	Added   = "added"
	Changed = "changed"
	Removed = "removed"
)

// Diff lists what one change has done.
type Diff struct {
	// Salt is random text in a diff that not everybody may read, so that its digest reveals no value.
	Salt    string
	Objects []DiffObject
	// Omitted is the number of further objects, including a listed object that lacks some of its fields.
	Omitted int

	size int // of Objects in the stored form
}

// DiffObject is something that was added, changed or removed, such as a pool or an account.
type DiffObject struct {
	Name   string
	Kind   string
	Fields []DiffField
}

// DiffField is one value of a DiffObject. An empty text means that the value is not set.
type DiffField struct {
	Name, Before, After string
	// Chosen is true if After is an address that Apply chooses (see Stored.WithChosen).
	Chosen bool
}

// Full reports whether d lists no further objects.
func (d *Diff) Full() bool { return d.Omitted > 0 }

// Add lists o with as many fields as fit into DiffLenMax. It only counts an object that does not fit.
func (d *Diff) Add(o DiffObject) {
	if d.Full() {
		d.Omitted++
		return
	}
	listed := DiffObject{Name: cut(o.Name), Kind: o.Kind}
	d.size += storedLen(listed.Name, listed.Kind, strconv.Itoa(len(o.Fields)))
	for _, f := range o.Fields {
		f = f.shortened()
		d.size += storedLen(f.Name, f.Before, f.After)
		if d.size > DiffLenMax {
			break
		}
		listed.Fields = append(listed.Fields, f)
	}
	if d.size > DiffLenMax {
		d.Omitted = 1
	}
	if d.size <= DiffLenMax || len(listed.Fields) > 0 {
		d.Objects = append(d.Objects, listed)
	}
}

// shortened returns f with valid texts of limited length. Long values lose their common beginning, so that
// their first difference remains visible.
func (f DiffField) shortened() DiffField {
	same := 0
	for same < min(len(f.Before), len(f.After)) && f.Before[same] == f.After[same] {
		same++
	}
	if max(len(f.Before), len(f.After)) > valueLenMax && same > contextLen {
		from := runeStart(f.Before, same-contextLen)
		f.Before = "…" + f.Before[from:]
		f.After = "…" + f.After[from:]
	}
	if f.Chosen {
		return DiffField{Name: f.Name, Before: cut(f.Before), After: chosen}
	}
	return DiffField{Name: cut(f.Name), Before: cut(f.Before), After: cut(f.After)}
}

// cut returns text as valid UTF-8 without NUL. A long text ends with the number of the omitted bytes.
func cut(text string) string {
	if len(text) > valueLenMax {
		end := runeStart(text, valueLenMax)
		text = text[:end] + "… (" + strconv.Itoa(len(text)-end) + " more bytes)"
	}
	return strings.ReplaceAll(strings.ToValidUTF8(text, "?"), chosen, "?")
}

// runeStart returns the start of the character that contains the byte at i.
func runeStart(text string, i int) int {
	for i > 0 && !utf8.RuneStart(text[i]) {
		i--
	}
	return i
}
