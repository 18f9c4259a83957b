package access

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strconv"
	"strings"

	"port67/storage/lease"
)

// trailMax is the number of records that a Trail keeps. Older records exist only in exports.
const trailMax = 10_000

// textLenMax is the maximum length of each text in a record, in bytes.
const textLenMax = 256

// Origin identifies the author of a change, and the call that requested it.
type Origin struct {
	Author string
	Role   Role
	Source string // the address that the call came from, or "socket"
	Method string // Service/Method
	// Subject describes the object of the change, for people.
	Subject string
	Wall    int64 // seconds since 1970, by the clock of the node that was called
}

// Recorded returns o as a Record holds it, with texts of one line and of limited length.
func (o Origin) Recorded() Origin {
	for _, text := range []*string{&o.Author, &o.Source, &o.Method, &o.Subject} {
		*text = oneLine(*text)
	}
	return o
}

// Record is one change through the admin API. It holds the hash of the preceding record, so no record can be
// altered, removed or inserted without changing all later records.
type Record struct {
	Number uint64 // 1, 2, 3 …; the record of a restore skips numbers
	Origin
	// Outcome is "granted" or the name of a refusal. A change that takes more than one command has two records
	// with the same Origin: "begun", and then "granted" or "failed".
	Outcome  string
	Revision uint64        // of the configuration after the change
	At       lease.Instant // cluster time
	Previous [sha256.Size]byte
	Hash     [sha256.Size]byte
	// Diff has the old and new values (level 10). It has its own hashes, so that Hash stays as earlier
	// releases verify it.
	Diff ChainLink
}

// restoreMethod is the Method of the record of a restore (level 11).
const restoreMethod = "port67d/Restore"

// IsRestore reports whether r is the record of a restore. It follows the last record of the backup.
func (r *Record) IsRestore() bool { return r.Method == restoreMethod }

// Sum returns the hash that r must have: the SHA-256 of its fields, each followed by a newline. Hashes are
// written in hex, numbers in decimal, and the role by its name.
func (r *Record) Sum() [sha256.Size]byte {
	var b bytes.Buffer
	for _, text := range []string{
		hex.EncodeToString(r.Previous[:]), strconv.FormatUint(r.Number, 10), r.Author, r.Role.String(), r.Source,
		r.Method, r.Subject, r.Outcome, strconv.FormatUint(r.Revision, 10), strconv.FormatInt(int64(r.At), 10),
		strconv.FormatInt(r.Wall, 10),
	} {
		b.WriteString(text)
		b.WriteByte('\n')
	}
	return sha256.Sum256(b.Bytes())
}

// Trail holds the newest records, oldest first. The elements of its slice are never changed, so a copy of a
// Trail is not affected by later changes.
type Trail struct{ records []Record }

// NewTrail returns a Trail of records. It recomputes their numbers, links and hashes, starting from the first
// record. The record of a restore keeps its number.
func NewTrail(records []Record) Trail {
	for i := range records {
		r := &records[i]
		if i > 0 {
			r.Previous = records[i-1].Hash
		}
		if i > 0 && !r.IsRestore() {
			r.Number = records[i-1].Number + 1
		}
		r.Hash = r.Sum()
	}
	return Trail{records}
}

// Add adds a record, and sets its number, link and hash.
func (t *Trail) Add(r Record) { t.add(t.Last().Number+1, r) }

// AddRestore is Add for the record of a restore. number must be higher than all lost numbers.
func (t *Trail) AddRestore(number uint64, r Record) {
	r.Method = restoreMethod
	t.add(number, r)
}

func (t *Trail) add(number uint64, r Record) {
	r.Origin = r.Recorded()
	last := t.Last()
	r.Number = number
	r.Previous = last.Hash
	r.Hash = r.Sum()
	r.Diff.Chain(last.Diff.Hash, r.Hash)
	t.records = append(t.records, r)
	if n := len(t.records) - trailMax; n > 0 {
		t.records = t.records[n:]
	}
}

// oneLine truncates text to textLenMax, and replaces control characters with spaces.
func oneLine(text string) string {
	if len(text) > textLenMax {
		text = text[:textLenMax]
	}
	return strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f {
			return ' '
		}
		return r
	}, strings.ToValidUTF8(text, "?"))
}

// Last returns the newest record, or the zero Record if there is none.
func (t *Trail) Last() Record {
	if len(t.records) == 0 {
		return Record{}
	}
	return t.records[len(t.records)-1]
}

// Records returns the stored records, oldest first. The caller must not change them.
func (t *Trail) Records() []Record { return t.records }

// Verify returns the number of the first record that breaks the chain, because it was altered or a record is
// missing. It returns 0 if the chain is intact. The link of the first record is not checked.
func Verify(records []Record) uint64 {
	for i := range records {
		r := &records[i]
		if r.Hash != r.Sum() || i > 0 && !isLinked(records, i) {
			return r.Number
		}
	}
	return 0
}

// isLinked reports whether records[i] continues the records before it.
func isLinked(records []Record, i int) bool {
	r, before := &records[i], &records[i-1]
	if r.IsRestore() {
		return r.Number > before.Number && (r.Previous == [sha256.Size]byte{} || Preceding(records, i) >= 0)
	}
	return r.Previous == before.Hash && r.Number == before.Number+1
}

// Preceding returns the index of the record that records[i] continues, or -1. That is i-1, unless an export
// contains records that a restore has lost.
func Preceding(records []Record, i int) int {
	if !records[i].IsRestore() {
		return i - 1
	}
	return slices.IndexFunc(records[:i], func(r Record) bool { return r.Hash == records[i].Previous })
}
