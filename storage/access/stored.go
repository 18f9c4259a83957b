package access

import (
	"crypto/sha256"
	"encoding/hex"
	"strconv"
	"strings"
)

// chosen stands for an address that Apply chooses. No other text contains it.
const chosen = "\x00"

// Stored is a Diff as the log and the snapshots have it. The zero value means that no values were recorded.
type Stored struct {
	Text string // the result of Diff.Encode
	// Restricted is true if only administrators may read Text.
	Restricted bool
}

// Encode returns d as a sequence of netstrings. Hashes cover the result, so its form never changes.
func (d *Diff) Encode() string {
	if d.Salt == "" && d.Omitted == 0 && len(d.Objects) == 0 {
		return ""
	}
	b := appendTexts(nil, d.Salt, strconv.Itoa(d.Omitted))
	for _, o := range d.Objects {
		b = appendTexts(b, o.Name, o.Kind, strconv.Itoa(len(o.Fields)))
		for _, f := range o.Fields {
			b = appendTexts(b, f.Name, f.Before, f.After)
		}
	}
	return string(b)
}

func appendTexts(b []byte, texts ...string) []byte {
	for _, text := range texts {
		b = strconv.AppendInt(b, int64(len(text)), 10)
		b = append(b, ':')
		b = append(b, text...)
		b = append(b, ',')
	}
	return b
}

// storedLen returns the number of bytes that appendTexts adds.
func storedLen(texts ...string) (n int) {
	for _, text := range texts {
		n += len(strconv.Itoa(len(text))) + len(":,") + len(text)
	}
	return n
}

// Decode is the inverse of Diff.Encode. It stops at the first invalid netstring.
func (s Stored) Decode() (d Diff) {
	rest := s.Text
	next := func() string {
		digits, after, _ := strings.Cut(rest, ":")
		n, err := strconv.Atoi(digits)
		if err != nil || n < 0 || n >= len(after) {
			rest = ""
			return ""
		}
		rest = after[n+1:]
		return after[:n]
	}
	d.Salt = next()
	d.Omitted, _ = strconv.Atoi(next())
	for rest != "" {
		o := DiffObject{Name: next(), Kind: next()}
		for n, _ := strconv.Atoi(next()); n > 0 && rest != ""; n-- {
			o.Fields = append(o.Fields, DiffField{Name: next(), Before: next(), After: next()})
		}
		d.Objects = append(d.Objects, o)
	}
	return d
}

// WithChosen returns s with address in the first field that is still marked as Chosen. It reports false if
// there is no such field.
func (s Stored) WithChosen(address string) (Stored, bool) {
	before, after, found := strings.Cut(s.Text, string(appendTexts(nil, chosen)))
	if found {
		s.Text = before + string(appendTexts(nil, address)) + after
	}
	return s, found
}

// Digest returns the SHA-256 of the text of s.
func (s Stored) Digest() [sha256.Size]byte { return sha256.Sum256([]byte(s.Text)) }

// ChainLink is the part of an audit record that belongs to the chain of diffs. The chain begins with the
// first record that has values, and includes every later record. Earlier records have the zero ChainLink.
type ChainLink struct {
	Stored
	Previous, Hash [sha256.Size]byte
}

// Chained reports whether l belongs to the chain.
func (l *ChainLink) Chained() bool { return l.Hash != [sha256.Size]byte{} }

// Chain sets the hashes of l, which belongs to the record with the hash record. previous is the Hash of the
// preceding ChainLink.
func (l *ChainLink) Chain(previous, record [sha256.Size]byte) {
	if l.Stored == (Stored{}) && previous == [sha256.Size]byte{} {
		return
	}
	l.Previous = previous
	l.Hash = DiffSum(previous, record, l.Digest(), l.Restricted)
}

// DiffSum returns the Hash of a ChainLink. It needs only the digest of the values, so that people who may not
// read the values can verify the chain.
func DiffSum(previous, record, digest [sha256.Size]byte, restricted bool) [sha256.Size]byte {
	return sha256.Sum256([]byte(hex.EncodeToString(previous[:]) + "\n" + hex.EncodeToString(record[:]) + "\n" +
		hex.EncodeToString(digest[:]) + "\n" + strconv.FormatBool(restricted) + "\n"))
}
