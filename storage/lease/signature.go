package lease

import (
	"math/bits"
	"slices"
	"strings"
)

// This file lets a search skip nearly all leases without reading them (design/admin.md#searching). The
// signature of a value is a few bits of a word, and a lease is stored with the union of the signatures of its
// values, as in a Bloom filter. A lease that lacks a signature lacks the value. A lease that has the
// signature must still be compared with the value.

// Signature is one signature, or the union of several signatures. The signature of an empty value is 0, which
// fits every lease.
type Signature uint64

// AnySignature is the union of all signatures.
const AnySignature = ^Signature(0)

// OctetsSignature returns the signature of an identifier.
func OctetsSignature(octets string) Signature { return of(octets, 0) }

// TextSignature returns the signature of a text. It ignores the case of ASCII letters.
func TextSignature(text string) Signature { return of(text, 'a'-'A') }

// NameSignature is like TextSignature, but also ignores the domain of a host name.
func NameSignature(name string) Signature {
	if dot := strings.IndexByte(name, '.'); dot >= 0 {
		name = name[:dot]
	}
	return TextSignature(name)
}

// of chooses six bits, so a lease with five values has the signature of another value in 0.3 % of all cases.
// The hash may be weak, because a collision costs only the reading of a lease.
func of(value string, ignored byte) Signature {
	if value == "" {
		return 0
	}
	const golden = 0x9e3779b97f4a7c15
	h := uint64(len(value))
	for i := range len(value) {
		h = bits.RotateLeft64(h, 9) ^ uint64(value[i]|ignored)
	}
	high, low := bits.Mul64(h, golden)
	h = (high ^ low) * golden
	return 1<<(h>>58) | 1<<(h>>52&63) | 1<<(h>>46&63) | 1<<(h>>40&63) | 1<<(h>>34&63) | 1<<(h>>28&63)
}

// setMax is the number of signatures whose tests cost as much as reading a lease.
const setMax = 128

// Signatures holds the signatures of the values that a search wants.
type Signatures []Signature

// Add adds a signature. A Signatures with too many signatures stops growing, and then fits every lease.
func (s *Signatures) Add(c Signature) {
	switch {
	case len(*s) > setMax || slices.Contains(*s, c):
	case len(*s) == setMax:
		*s = slices.Insert(*s, 0, 0)
	default:
		*s = append(*s, c)
	}
}

// Fits reports whether a union contains one of the signatures.
func (s Signatures) Fits(union Signature) bool {
	for _, c := range s {
		if union&c == c {
			return true
		}
	}
	return false
}
