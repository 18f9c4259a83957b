package api

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"net/netip"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Ranking finds one page of a sorted list in one pass. It holds at most two pages, regardless of the number
// of items. Items are ordered by a key and then by a tie, which identifies the item. Empty keys come last in
// both directions.
type Ranking[T any] struct {
	Field      string // order_by without its direction
	Descending bool

	orderBy string
	size    int
	after   *ranked[T] // the last item of the previous page; nil for the first page
	first   []ranked[T]
	more    bool // whether an item after the first size items was seen
}

type ranked[T any] struct {
	key, tie []byte
	item     T
}

// RankingFor returns an empty Ranking for the page that follows a token. A token holds orderBy, and the tie
// and the key of the previous page's last item.
func RankingFor[T any](orderBy, token string, size int) (*Ranking[T], error) {
	r := &Ranking[T]{orderBy: orderBy, size: size}
	r.Field, r.Descending = strings.CutSuffix(orderBy, " desc")
	token, err := DecodePage(token)
	if err != nil || token == "" {
		return r, err
	}
	rest, same := strings.CutPrefix(token, orderBy+",")
	digits, key, _ := strings.Cut(rest, ",")
	tie, err := hex.DecodeString(digits)
	if !same || err != nil {
		return r, ErrField("page_token", "invalid for this order: leave it out to get the first page")
	}
	r.after = &ranked[T]{key: []byte(key), tie: tie}
	return r, nil
}

func (r *Ranking[T]) compare(key, tie []byte, b *ranked[T]) int {
	if (len(key) == 0) != (len(b.key) == 0) {
		return cmp.Compare(len(b.key), len(key))
	}
	c := bytes.Compare(key, b.key)
	if c == 0 {
		c = bytes.Compare(tie, b.tie)
	}
	if r.Descending {
		return -c
	}
	return c
}

// Add offers an item. It keeps no reference to key and tie.
func (r *Ranking[T]) Add(key, tie []byte, item T) {
	if r.more && r.compare(key, tie, &r.first[r.size-1]) > 0 ||
		r.after != nil && r.compare(key, tie, r.after) <= 0 {
		return
	}
	both := slices.Concat(key, tie)
	if r.first = append(r.first, ranked[T]{both[:len(key)], both[len(key):], item}); len(r.first) >= 2*r.size {
		r.trim()
	}
}

// trim sorts the items and discards all but one page.
func (r *Ranking[T]) trim() {
	slices.SortFunc(r.first, func(a, b ranked[T]) int { return r.compare(a.key, a.tie, &b) })
	if len(r.first) > r.size {
		r.first, r.more = r.first[:r.size], true
	}
}

// Page returns the items of the page, and the token of the next page.
func (r *Ranking[T]) Page() (items []T, token string) {
	r.trim()
	for i := range r.first {
		items = append(items, r.first[i].item)
	}
	if r.more {
		last := &r.first[r.size-1]
		token = EncodePage(r.orderBy + "," + hex.EncodeToString(last.tie) + "," + string(last.key))
	}
	return items, token
}

// AddressKey appends the sort key of an address, with IPv4 before IPv6. It appends nothing for the zero Addr.
func AddressKey(key []byte, a netip.Addr) []byte {
	if !a.IsValid() {
		return key
	}
	octets := a.As16()
	return append(append(key, byte(a.BitLen())), octets[16-a.BitLen()/8:]...)
}

// TimeKey appends the sort key of a time. It appends nothing for 0, which means unset.
func TimeKey[T ~int64](key []byte, t T) []byte {
	if t == 0 {
		return key
	}
	return binary.BigEndian.AppendUint64(key, uint64(t)^1<<63)
}

// NaturalKey appends a sort key that ignores case and compares numbers by value, so that pc-9 comes before
// PC-10. Each number is preceded by its length.
func NaturalKey(key []byte, text string) []byte {
	for i := 0; i < len(text); {
		switch c := text[i]; {
		case c >= utf8.RuneSelf:
			r, n := utf8.DecodeRuneInString(text[i:])
			key, i = utf8.AppendRune(key, unicode.ToLower(r)), i+n
			continue
		case c < '0' || c > '9':
			if c >= 'A' && c <= 'Z' {
				c += 'a' - 'A'
			}
			key, i = append(key, c), i+1
			continue
		}
		end := i
		for end < len(text) && text[end] >= '0' && text[end] <= '9' {
			end++
		}
		digits := strings.TrimLeft(text[i:end], "0")
		key, i = append(append(key, '0', byte(min(len(digits), 255))), digits...), end
	}
	return key
}
